//! The memory of a traced process.

use super::{Buffer, Buffers, Plain, Pointer, Tid, Unpadded};
use nix::{errno::Errno, libc};
use std::{mem::MaybeUninit, ptr, slice};

/// The size of a page is a multiple of this on each machine.
pub const PAGE_BYTES_MIN: u64 = 4096;

/// Returns the size of a page on this machine.
pub fn page_bytes() -> u64 {
    // SAFETY: the function takes a number.
    unsafe { libc::sysconf(libc::_SC_PAGESIZE) }.cast_unsigned()
}

const _: () = assert!(size_of::<Buffer>() == size_of::<libc::iovec>());

/// Each method fails with EFAULT if the process itself could not use the address.
#[derive(Clone, Copy)]
pub struct Memory(pub Tid);

impl Memory {
    /// # Safety
    /// `call` must be allowed to read or to write the local bytes.
    unsafe fn transfer(self, call: i64, local: *mut u8, length: usize, remote: &[Buffer]) -> Result<(), Errno> {
        let vector = libc::iovec { iov_base: local.cast(), iov_len: length };
        // SAFETY: a `Buffer` has the layout of an `iovec`, and its address is one of the other process.
        let is_whole = length == 0
            || unsafe { libc::syscall(call, self.0, &vector, 1_u64, remote.as_ptr(), remote.len(), 0_u64) }
                == length as i64;
        if is_whole { Ok(()) } else { Err(Errno::EFAULT) }
    }

    fn copy_from<T: Plain>(self, remote: &[Buffer], values: &mut [T]) -> Result<(), Errno> {
        // SAFETY: the values are borrowed exclusively, and each pattern of bits is valid for them.
        unsafe { self.transfer(libc::SYS_process_vm_readv, values.as_mut_ptr().cast(), size_of_val(values), remote) }
    }

    fn copy_to<T>(self, remote: &[Buffer], values: &[T]) -> Result<(), Errno> {
        let local = ptr::from_ref(values).cast_mut().cast();
        // SAFETY: this call only reads the local bytes.
        unsafe { self.transfer(libc::SYS_process_vm_writev, local, size_of_val(values), remote) }
    }

    /// Reads the first bytes of some buffers.
    pub fn gather(self, buffers: &Buffers, count: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = vec![0; count];
        self.copy_from(&buffers.0, &mut bytes).map(|()| bytes)
    }

    /// Writes to the beginning of some buffers.
    pub fn scatter(self, buffers: &Buffers, bytes: &[u8]) -> Result<(), Errno> {
        self.copy_to(&buffers.0, bytes)
    }

    pub fn read<T: Plain>(self, pointer: Pointer<T>) -> Result<T, Errno> {
        let mut value = T::zeroed();
        self.copy_from(&extent(pointer, 1), slice::from_mut(&mut value)).map(|()| value)
    }

    pub fn read_optional<T: Plain>(self, pointer: Option<Pointer<T>>) -> Result<Option<T>, Errno> {
        pointer.map(|pointer| self.read(pointer)).transpose()
    }

    /// The caller must limit a count that comes from the program.
    pub fn read_array<T: Plain>(self, first: Pointer<T>, count: usize) -> Result<Vec<T>, Errno> {
        let mut values = vec![T::zeroed(); count];
        self.copy_from(&extent(first, count), &mut values).map(|()| values)
    }

    pub fn write<T: Unpadded>(self, pointer: Pointer<T>, value: &T) -> Result<(), Errno> {
        self.write_array(pointer, slice::from_ref(value))
    }

    /// Does nothing for a null pointer, with which a program declines a result.
    pub fn write_optional<T: Unpadded>(self, pointer: Option<Pointer<T>>, value: &T) -> Result<(), Errno> {
        pointer.map_or(Ok(()), |pointer| self.write(pointer, value))
    }

    pub fn write_array<T: Unpadded>(self, first: Pointer<T>, values: &[T]) -> Result<(), Errno> {
        self.copy_to(&extent(first, values.len()), values)
    }

    /// Writes a structure that has zeros besides the fields that `fill` sets. It is never moved, so its padding has zeros, too.
    pub fn write_with<T: Plain>(self, pointer: Pointer<T>, fill: impl FnOnce(&mut T)) -> Result<(), Errno> {
        let mut value = [MaybeUninit::<T>::zeroed()];
        // SAFETY: zeros are a valid value.
        fill(unsafe { value[0].assume_init_mut() });
        self.copy_to(&extent(pointer, 1), &value)
    }

    /// Reads a string of at most PATH_MAX bytes, without the null byte at its end.
    pub fn read_string(self, start: Pointer<u8>) -> Result<Vec<u8>, Errno> {
        let mut string = Vec::new();
        while string.len() < libc::PATH_MAX as usize {
            // The next page may not exist.
            let next = start.element(string.len());
            let rest_of_page = PAGE_BYTES_MIN - next.address() % PAGE_BYTES_MIN;
            string.extend(self.read_array(next, rest_of_page.min(256) as usize)?);
            if let Some(end) = string.iter().position(|byte| *byte == 0) {
                string.truncate(end);
                return Ok(string);
            }
        }
        Err(Errno::ENAMETOOLONG)
    }

    pub fn read_buffers(self, vectors: Pointer<libc::iovec>, count: usize) -> Result<Buffers, Errno> {
        if count > libc::UIO_MAXIOV as usize {
            return Err(Errno::EINVAL);
        }
        let buffer = |vector: libc::iovec| Buffer { start: Pointer::from_raw(vector.iov_base), length: vector.iov_len };
        Ok(Buffers(self.read_array(vectors, count)?.into_iter().map(buffer).collect()))
    }
}

/// Returns the bytes of an array.
fn extent<T>(first: Pointer<T>, count: usize) -> [Buffer; 1] {
    [Buffer { start: first.cast(), length: count * size_of::<T>() }]
}
