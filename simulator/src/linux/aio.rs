//! The parts of `linux/aio_abi.h` that `libc` lacks.

#![allow(non_camel_case_types, reason = "the names are those of the kernel")]

pub const IOCB_CMD_PREAD: u16 = 0;
pub const IOCB_CMD_PWRITE: u16 = 1;
pub const IOCB_CMD_FSYNC: u16 = 2;
pub const IOCB_CMD_FDSYNC: u16 = 3;
pub const IOCB_CMD_POLL: u16 = 5;
pub const IOCB_CMD_PREADV: u16 = 7;
pub const IOCB_CMD_PWRITEV: u16 = 8;

/// The request has an eventfd in `aio_resfd`.
pub const IOCB_FLAG_RESFD: u32 = 1;

#[derive(Clone, Copy)]
#[repr(C)]
pub struct io_event {
    /// The `aio_data` of the request.
    pub data: u64,
    /// The address of its `iocb`.
    pub obj: u64,
    /// The number of bytes, or a negative error.
    pub res: i64,
    pub res2: i64,
}
