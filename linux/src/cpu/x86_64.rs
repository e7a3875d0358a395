//! x86-64.

use crate::vdso::Patch;
use nix::libc;
use std::{ffi::CStr, io};

#[cfg(target_arch = "x86_64")]
std::arch::global_asm!(include_str!("x86_64.s"), options(raw));

/// The functions of the vDSO that read the time, each with the system call that does the same.
pub const CLOCKS: &[(&CStr, libc::c_long)] = &[
    (c"__vdso_clock_gettime", libc::SYS_clock_gettime),
    (c"__vdso_gettimeofday", libc::SYS_gettimeofday),
    #[cfg(target_arch = "x86_64")]
    (c"__vdso_time", libc::SYS_time),
];
/// The length of `syscall`.
pub const CALL_BYTES: i64 = 2;
pub const JUMP_BYTES_MAX: usize = 5;
/// The instruction `jmp` with a distance of 32 bits, which counts from its end.
const JUMP: u8 = 0xe9;

/// Positions in `struct user_regs_struct`.
pub mod register {
    pub const COUNT: usize = 27;
    pub const ARGUMENTS: [usize; 6] = [14, 13, 12, 7, 9, 8];
    pub const RESULT: usize = 10;
    pub const NUMBER: usize = 15;
    pub const INSTRUCTION: usize = 16;
    pub const STACK: usize = 19;
    /// At the beginning of a call, this has the value that the result replaces.
    pub const REPLACED: usize = NUMBER;
    /// Whether PTRACE_POKEUSER sets one.
    pub const CAN_BE_POKED: bool = true;
}

/// Lets the function at an offset of the vDSO jump to a later offset.
pub fn jump(offset: u64, target: u64) -> io::Result<Patch> {
    let distance = (target - offset - JUMP_BYTES_MAX as u64) as u32;
    Ok(Patch { offset, code: [&[JUMP][..], &distance.to_le_bytes()].concat() })
}
