//! The links in `/proc/PID/fd`. Tools find the process of a socket by the number in such a link.

use crate::{
    calls::argument::registers,
    kernel::{Descriptor, Inode, Kernel, Reply, Stop},
    linux::{Pointer, vdso::SCRATCH},
};
use nix::libc::*;

/// More than a target such as `socket:[12345]` needs.
const TARGET_BYTES_MAX: usize = 64;

impl Kernel {
    pub fn sys_readlink(&mut self, path: Pointer<u8>, buffer: Pointer<u8>, size: i32) -> Reply {
        self.sys_readlinkat(Descriptor(AT_FDCWD), path, buffer, size)
    }

    /// Gives a socket or a pipe the number that stat(2) shows. The real one differs between runs.
    pub fn sys_readlinkat(
        &mut self,
        directory: Descriptor,
        path: Pointer<u8>,
        buffer: Pointer<u8>,
        size: i32,
    ) -> Reply {
        if size <= 0 || !self.memory.read_string(path)?.last().is_some_and(u8::is_ascii_digit) {
            return Err(Stop::Pass);
        }
        let scratch = Pointer::<u8>::new(SCRATCH);
        let length = self.execute(SYS_readlinkat, registers![directory, path, scratch, TARGET_BYTES_MAX])?;
        let real = self.memory.read_array(scratch, length as usize)?;
        let Some(kind) = ["socket:[", "pipe:["].into_iter().find(|kind| real.starts_with(kind.as_bytes())) else {
            return Err(Stop::Pass);
        };
        let place = scratch.cast::<stat>();
        if self.execute(SYS_newfstatat, registers![directory, path, place, 0]).is_err() {
            return Err(Stop::Pass);
        }
        let status = self.memory.read(place)?;
        let mut target = format!("{kind}{}]", self.inodes.number(Inode::of(&status)));
        target.truncate(size as usize);
        self.memory.write_array(buffer, target.as_bytes())?;
        Ok(target.len() as i64)
    }
}
