//! The links in `/proc/PID/fd` and `/proc/PID/ns`. Tools find the process of a socket by the number in such a link.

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

    /// Gives a socket, a pipe or a namespace the number that stat(2) shows. The real one differs between runs.
    pub fn sys_readlinkat(
        &mut self,
        directory: Descriptor,
        path: Pointer<u8>,
        buffer: Pointer<u8>,
        size: i32,
    ) -> Reply {
        let name = self.memory.read_string(path)?;
        let is_of_namespace = name.rsplit(|byte| *byte == b'/').nth(1) == Some(b"ns");
        if size <= 0 || !is_of_namespace && !name.last().is_some_and(u8::is_ascii_digit) {
            return Err(Stop::Pass);
        }
        let scratch = Pointer::<u8>::new(SCRATCH);
        let length = self.execute(SYS_readlinkat, registers![directory, path, scratch, TARGET_BYTES_MAX])?;
        let real = self.memory.read_array(scratch, length as usize)?;
        let real = String::from_utf8_lossy(&real);
        let Some((kind, number)) = real.strip_suffix(']').and_then(|rest| rest.split_once(":[")) else {
            return Err(Stop::Pass);
        };
        let place = scratch.cast::<stat>();
        if self.execute(SYS_newfstatat, registers![directory, path, place, 0]).is_err() {
            return Err(Stop::Pass);
        }
        let status = self.memory.read(place)?;
        if number.parse() != Ok(status.st_ino) {
            return Err(Stop::Pass);
        }
        let mut target = format!("{kind}:[{}]", self.inodes.number(Inode::of(&status))).into_bytes();
        target.truncate(size as usize);
        self.memory.write_array(buffer, &target)?;
        Ok(target.len() as i64)
    }
}
