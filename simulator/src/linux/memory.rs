//! The memory of a traced process.

use super::Tid;
use nix::{errno::Errno, libc};
use std::{array, ptr};

const PAGE_BYTES: u64 = 4096;
/// The most that one call of Linux reads or writes.
const TRANSFER_BYTES_MAX: u64 = 0x7fff_f000;

/// Each method fails with EFAULT if the process itself could not use the address.
#[derive(Clone, Copy)]
pub struct Memory(pub Tid);

/// The parts of a read or a write, each with its address and its length.
pub struct Buffers(pub Vec<[u64; 2]>);

impl Buffers {
    pub fn length(&self) -> usize {
        self.0.iter().fold(0_u64, |sum, [_, length]| sum.saturating_add(*length)).min(TRANSFER_BYTES_MAX) as usize
    }

    pub fn skip(&mut self, mut bytes: u64) {
        for [address, length] in &mut self.0 {
            let skipped = bytes.min(*length);
            (*address, *length, bytes) = (*address + skipped, *length - skipped, bytes - skipped);
        }
    }
}

impl Memory {
    /// # Safety
    /// `call` must be allowed to read or to write the local bytes.
    unsafe fn transfer(self, call: i64, local: *mut [u8], remote: &[[u64; 2]]) -> Result<(), Errno> {
        let vector = libc::iovec { iov_base: local.cast(), iov_len: local.len() };
        // SAFETY: a pair of words has the layout of an `iovec`, and its address is one of the other process.
        let is_whole = local.is_empty()
            || unsafe { libc::syscall(call, self.0, &vector, 1_u64, remote.as_ptr(), remote.len(), 0_u64) }
                == local.len() as i64;
        if is_whole { Ok(()) } else { Err(Errno::EFAULT) }
    }

    pub fn gather(self, parts: &[[u64; 2]], count: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = vec![0; count];
        // SAFETY: the bytes belong to this function.
        unsafe { self.transfer(libc::SYS_process_vm_readv, &raw mut bytes[..], parts) }.map(|()| bytes)
    }

    pub fn scatter(self, parts: &[[u64; 2]], bytes: &[u8]) -> Result<(), Errno> {
        // SAFETY: this call only reads the local bytes.
        unsafe { self.transfer(libc::SYS_process_vm_writev, ptr::from_ref(bytes).cast_mut(), parts) }
    }

    pub fn bytes(self, address: u64, count: usize) -> Result<Vec<u8>, Errno> {
        self.gather(&[[address, count as u64]], count)
    }

    pub fn put(self, address: u64, bytes: &[u8]) -> Result<(), Errno> {
        self.scatter(&[[address, bytes.len() as u64]], bytes)
    }

    pub fn words<const N: usize>(self, address: u64) -> Result<[i64; N], Errno> {
        let bytes = self.bytes(address, 8 * N)?;
        Ok(array::from_fn(|index| i64::from_le_bytes(bytes.as_chunks().0[index])))
    }

    /// Does nothing for the address 0, with which a caller declines a result.
    pub fn put_words(self, address: u64, words: &[i64]) -> Result<(), Errno> {
        if address == 0 {
            Ok(())
        } else {
            self.put(address, &Vec::from_iter(words.iter().flat_map(|word| word.to_le_bytes())))
        }
    }

    pub fn int(self, address: u64) -> Result<i32, Errno> {
        Ok(i32::from_le_bytes(self.bytes(address, 4)?.as_chunks().0[0]))
    }

    /// Does nothing for the address 0.
    pub fn put_int(self, address: u64, value: i32) -> Result<(), Errno> {
        if address == 0 { Ok(()) } else { self.put(address, &value.to_le_bytes()) }
    }

    /// Reads a path, without the null byte at its end.
    pub fn path(self, address: u64) -> Result<Vec<u8>, Errno> {
        let mut path = Vec::new();
        while path.len() < libc::PATH_MAX as usize {
            // The next page may not exist.
            let next = address + path.len() as u64;
            path.extend(self.bytes(next, (PAGE_BYTES - next % PAGE_BYTES).min(256) as usize)?);
            if let Some(end) = path.iter().position(|byte| *byte == 0) {
                path.truncate(end);
                return Ok(path);
            }
        }
        Err(Errno::ENAMETOOLONG)
    }

    /// Reads an array of `struct iovec`.
    pub fn buffers(self, address: u64, count: u64) -> Result<Buffers, Errno> {
        if count > libc::UIO_MAXIOV as u64 {
            return Err(Errno::EINVAL);
        }
        let bytes = self.bytes(address, 16 * count as usize)?;
        Ok(Buffers(bytes.as_chunks().0.as_chunks().0.iter().map(|part| part.map(u64::from_le_bytes)).collect()))
    }
}
