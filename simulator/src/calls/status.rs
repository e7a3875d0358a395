//! The calls that read or change the status of a file or of a file system.

use super::name::Place;
use crate::{
    Change, Clock, FILE_BYTES_MAX,
    clock::SECOND,
    kernel::{Kernel, Reply, Stop},
    linux::vdso::SCRATCH,
};
use nix::libc::*;

impl Kernel {
    pub(super) fn status(&mut self, address: u64) -> Reply {
        self.perform()?;
        let mut status = self.memory.words(address)?;
        self.virtualize_status(&mut status);
        self.memory.put_words(address, &status)?;
        Ok(0)
    }

    /// statx(2), with the fields that stat(2) has.
    pub(super) fn extended_status(&mut self, Place(directory, path): Place, flags: u64, address: u64) -> Reply {
        self.execute(SYS_newfstatat, &[directory, path, SCRATCH, flags & !(AT_STATX_SYNC_TYPE as u64)])?;
        let mut status = self.memory.words(SCRATCH)?;
        self.virtualize_status(&mut status);
        let [device, inode, links, mode_and_user, group, special, size, block, blocks, ref times @ ..] = status;
        let pair = |low: i64, high: i64| low & 0xffff_ffff | high << 32;
        let devices = [special, device].map(|it| pair(major(it as u64).into(), minor(it as u64).into()));
        let (mask, owner) = (pair(STATX_BASIC_STATS.into(), block), pair(links, mode_and_user >> 32));
        let start = [mask, 0, owner, pair(group, mode_and_user), inode, size, blocks, 0];
        self.memory.put_words(
            address,
            &[&start[..], &times[..2], &[0; 2], &times[4..6], &times[2..4], &devices, &[0; 14]].concat(),
        )?;
        Ok(0)
    }

    pub(super) fn space(&mut self, place: Place, address: u64) -> Reply {
        let (device, _) = self.look_up(place, 0)?.inode;
        let is_full = match self.ask_before(device, &Change::Space) {
            Err(Stop::Error(_)) => true,
            answer => answer.map(|()| false)?,
        };
        self.perform()?;
        // Each file system is empty, unless its watcher has said that it is full.
        let blocks = FILE_BYTES_MAX as i64 / self.memory.words::<2>(address)?[1].max(1);
        let free = if is_full { 0 } else { blocks };
        self.memory.put_words(address + 16, &[blocks, free, free, 1 << 20, 1 << 20, 0])?;
        Ok(0)
    }

    pub(super) fn set_times(&mut self, place: Place, address: u64, flags: u64) -> Reply {
        self.perform()?;
        let (found, now) = (self.look_up(place, flags as i32)?, self.time(Clock::Wall));
        let [_, accessed, _, modified] = match address {
            0 => [UTIME_NOW; 4],
            _ if self.call.number == SYS_utimensat => self.memory.words(address)?,
            _ => [0; 4],
        };
        let times = self.times(found.inode);
        times[2] = now;
        for ((time, given), [seconds, ns]) in times.iter_mut().zip([accessed, modified]).zip(found.times) {
            match given {
                UTIME_OMIT => {}
                UTIME_NOW => *time = now,
                _ => *time = seconds.saturating_mul(SECOND).saturating_add(ns),
            }
        }
        Ok(0)
    }

    pub(super) fn set_attribute(&mut self, place: Place) -> Reply {
        let is_watched = self.look_up(place, 0).is_ok_and(|found| self.disks.has(found.inode.0));
        // Programs that copy files try to set access lists, and expect file systems without them.
        match is_watched {
            true if self.memory.path(self.call.arguments[1])?.starts_with(b"user.") => {
                Err(Stop::Unsupported("on a watched disk"))
            }
            true => super::error(EOPNOTSUPP),
            false => Err(Stop::Pass),
        }
    }
}
