//! The memory of a traced thread, as numbers of 32 bits.

use nix::{errno::Errno, libc};

#[derive(Clone, Copy)]
pub(super) struct Memory(pub u32);

impl Memory {
    pub fn read<const N: usize>(self, address: u64) -> nix::Result<[u32; N]> {
        let mut numbers = [0; N];
        self.read_into(address, &mut numbers)?;
        Ok(numbers)
    }

    pub fn read_into(self, address: u64, numbers: &mut [u32]) -> nix::Result<()> {
        let local = libc::iovec { iov_base: numbers.as_mut_ptr().cast(), iov_len: size_of_val(numbers) };
        let remote = libc::iovec { iov_base: address as *mut _, ..local };
        // SAFETY: the kernel writes only to the numbers, which are borrowed exclusively.
        let count = unsafe { libc::process_vm_readv(self.0.cast_signed(), &local, 1, &remote, 1, 0) };
        if count == local.iov_len.cast_signed() { Ok(()) } else { Err(Errno::EFAULT) }
    }

    /// Returns the bytes before the first zero.
    pub fn read_string(self, address: u64, buffer: &mut [u8]) -> nix::Result<&[u8]> {
        for (length, address) in (0..buffer.len()).zip(address..) {
            // An aligned number does not reach into the next page, which may be unmapped.
            let [number] = self.read(address & !3)?;
            buffer[length] = number.to_ne_bytes()[(address & 3) as usize];
            if buffer[length] == 0 {
                return Ok(&buffer[..length]);
            }
        }
        Err(Errno::ENAMETOOLONG)
    }

    pub fn write(self, address: u64, numbers: &[u32]) -> nix::Result<()> {
        let local = libc::iovec { iov_base: numbers.as_ptr().cast_mut().cast(), iov_len: size_of_val(numbers) };
        let remote = libc::iovec { iov_base: address as *mut _, ..local };
        // SAFETY: the kernel only reads from this process.
        let count = unsafe { libc::process_vm_writev(self.0.cast_signed(), &local, 1, &remote, 1, 0) };
        if count == local.iov_len.cast_signed() { Ok(()) } else { Err(Errno::EFAULT) }
    }
}
