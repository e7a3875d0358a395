//! The locks of files.

use crate::{calls::argument::registers, linux::injector::Injector};
use nix::{errno::Errno, libc::*};

pub enum Lock {
    /// The operation of flock(2).
    Whole(i32),
    /// The command of fcntl(2), and its argument.
    Range(i32, flock),
}

impl Lock {
    /// Reads a line as in `/proc/locks`, such as `1: POSIX ADVISORY WRITE 17 00:2b:5 0 EOF`.
    pub fn parse(line: &str) -> Option<Lock> {
        let [_, family, _, access, _, _, first, last] = Vec::from_iter(line.split_whitespace())[..] else {
            return None;
        };
        let is_exclusive = access == "WRITE";
        let command = match family {
            "FLOCK" => return Some(Lock::Whole(if is_exclusive { LOCK_EX } else { LOCK_SH })),
            "POSIX" => F_SETLK,
            "OFDLCK" => F_OFD_SETLK,
            _ => return None,
        };
        let l_type = if is_exclusive { F_WRLCK } else { F_RDLCK } as i16;
        let l_start = first.parse().ok()?;
        let l_len = if last == "EOF" { 0 } else { last.parse::<i64>().ok()? - l_start + 1 };
        Some(Lock::Range(command, flock { l_type, l_whence: SEEK_SET as i16, l_start, l_len, l_pid: 0 }))
    }

    pub fn acquire(&self, process: Injector, number: i32) -> Result<(), Errno> {
        match *self {
            Lock::Whole(operation) => process.call(SYS_flock, registers![number, operation | LOCK_NB])?,
            Lock::Range(command, range) => {
                process.call(SYS_fcntl, registers![number, command, process.lend(range)?])?
            }
        };
        Ok(())
    }
}
