//! The calls that read or change the status of a file or of a file system.

use super::name::{Found, PathAt};
use crate::{
    Change, Clock, FILE_BYTES_MAX,
    clock::SECOND,
    kernel::{BLOCK_BYTES, Descriptor, Kernel, Reply, Stop},
    linux::{Plain, Pointer},
};
use nix::{fcntl::AtFlags, libc::*};

/// The number of files for which each file system seems to have room.
const FILES_MAX: u64 = 1 << 20;

/// The way in which a call sets one time of a file.
#[derive(Clone, Copy)]
enum NewTime {
    Omitted,
    Now,
    /// The real kernel has checked and stored a time that the program has given.
    Given,
}

impl NewTime {
    fn of(time: timespec) -> NewTime {
        match time.tv_nsec {
            UTIME_OMIT => NewTime::Omitted,
            UTIME_NOW => NewTime::Now,
            _ => NewTime::Given,
        }
    }
}

impl Kernel {
    /// Serves lstat(2), too.
    pub(super) fn sys_stat(&mut self, _path: Pointer<u8>, result: Pointer<stat>) -> Reply {
        self.status(result)
    }

    pub(super) fn sys_fstat(&mut self, descriptor: Descriptor, result: Pointer<stat>) -> Reply {
        if self.process().may_have_own_users {
            return self.status(result);
        }
        let status = self.look_up_descriptor(descriptor)?.status;
        self.show_status(status, result)
    }

    pub(super) fn sys_newfstatat(
        &mut self,
        directory: Descriptor,
        path: Pointer<u8>,
        result: Pointer<stat>,
        flags: AtFlags,
    ) -> Reply {
        if self.names_descriptor(PathAt { directory, path }, flags) {
            return self.sys_fstat(directory, result);
        }
        self.status(result)
    }

    fn status(&mut self, result: Pointer<stat>) -> Reply {
        self.perform()?;
        self.show_status(self.memory.read(result)?, result)
    }

    fn show_status(&mut self, mut status: stat, result: Pointer<stat>) -> Reply {
        self.virtualize_status(&mut status);
        self.memory.write(result, &status)?;
        Ok(0)
    }

    /// Returns only the fields that stat(2) has.
    pub(super) fn sys_statx(
        &mut self,
        directory: Descriptor,
        path: Pointer<u8>,
        flags: AtFlags,
        _wanted: u32,
        result: Pointer<statx>,
    ) -> Reply {
        let flags = AtFlags::from_bits_retain(flags.bits() & !AT_STATX_SYNC_TYPE);
        let mut status = self.look_up(PathAt { directory, path }, flags)?.status;
        self.virtualize_status(&mut status);
        let mut extended = <statx as Plain>::zeroed();
        extended.stx_mask = STATX_BASIC_STATS;
        extended.stx_blksize = status.st_blksize as u32;
        extended.stx_nlink = status.st_nlink as u32;
        extended.stx_uid = status.st_uid;
        extended.stx_gid = status.st_gid;
        extended.stx_mode = status.st_mode as u16;
        extended.stx_ino = status.st_ino;
        extended.stx_size = status.st_size as u64;
        extended.stx_blocks = status.st_blocks as u64;
        extended.stx_atime.tv_sec = status.st_atime;
        extended.stx_atime.tv_nsec = status.st_atime_nsec as u32;
        extended.stx_mtime.tv_sec = status.st_mtime;
        extended.stx_mtime.tv_nsec = status.st_mtime_nsec as u32;
        extended.stx_ctime.tv_sec = status.st_ctime;
        extended.stx_ctime.tv_nsec = status.st_ctime_nsec as u32;
        extended.stx_rdev_major = major(status.st_rdev);
        extended.stx_rdev_minor = minor(status.st_rdev);
        extended.stx_dev_major = major(status.st_dev);
        extended.stx_dev_minor = minor(status.st_dev);
        self.memory.write(result, &extended)?;
        Ok(0)
    }

    pub(super) fn sys_statfs(&mut self, path: Pointer<u8>, result: Pointer<statfs64>) -> Reply {
        let device = self.look_up(PathAt::here(path), AtFlags::empty())?.inode.device;
        self.space(device, result)
    }

    pub(super) fn sys_fstatfs(&mut self, descriptor: Descriptor, result: Pointer<statfs64>) -> Reply {
        let device = self.look_up_descriptor(descriptor)?.inode.device;
        self.space(device, result)
    }

    /// Only the private folders and the watched disks show their use, because other file systems have files of the real
    /// machine. A watcher may say that its disk is full.
    fn space(&mut self, device: u64, result: Pointer<statfs64>) -> Reply {
        let is_full = match self.ask_before(device, Change::Space) {
            Ok(()) => false,
            Err(Stop::Error(_)) => true,
            Err(other) => return Err(other),
        };
        self.perform()?;
        let mut system = self.memory.read(result)?;
        if self.inodes.is_of_host(device) {
            system.f_type = EXT4_SUPER_MAGIC;
            system.f_bsize = BLOCK_BYTES.into();
            system.f_frsize = BLOCK_BYTES.into();
            system.f_flags = 0;
        }
        let initial = self.storage.initial_blocks.get(&device).copied().or(self.disks.has(device).then_some(0));
        let used = initial.map_or(0, |initial| (system.f_blocks - system.f_bfree).saturating_sub(initial));
        system.f_blocks = FILE_BYTES_MAX / system.f_bsize.max(1) as u64;
        system.f_bfree = if is_full { 0 } else { system.f_blocks.saturating_sub(used) };
        system.f_bavail = system.f_bfree;
        system.f_files = FILES_MAX;
        system.f_ffree = FILES_MAX;
        // The real ID is random.
        system.f_fsid = <statfs64 as Plain>::zeroed().f_fsid;
        self.memory.write(result, &system)?;
        Ok(0)
    }

    /// Serves utime(2), too. Only the real kernel reads the times.
    pub(super) fn sys_utimes(&mut self, path: Option<Pointer<u8>>, times: Option<Pointer<[timeval; 2]>>) -> Reply {
        self.sys_futimesat(Descriptor(AT_FDCWD), path, times)
    }

    pub(super) fn sys_futimesat(
        &mut self,
        directory: Descriptor,
        path: Option<Pointer<u8>>,
        times: Option<Pointer<[timeval; 2]>>,
    ) -> Reply {
        let time = if times.is_some() { NewTime::Given } else { NewTime::Now };
        self.set_times(directory, path, AtFlags::empty(), [time; 2])
    }

    pub(super) fn sys_utimensat(
        &mut self,
        directory: Descriptor,
        path: Option<Pointer<u8>>,
        times: Option<Pointer<[timespec; 2]>>,
        flags: AtFlags,
    ) -> Reply {
        let times = self.memory.read_optional(times)?.map_or([NewTime::Now; 2], |times| times.map(NewTime::of));
        self.set_times(directory, path, flags, times)
    }

    /// Without a path, the descriptor is the file itself.
    fn set_times(
        &mut self,
        directory: Descriptor,
        path: Option<Pointer<u8>>,
        flags: AtFlags,
        [accessed, modified]: [NewTime; 2],
    ) -> Reply {
        self.perform()?;
        let Found { inode, status } = match path {
            Some(path) => self.look_up(PathAt { directory, path }, flags)?,
            None => self.look_up_descriptor(directory)?,
        };
        let now = self.time(Clock::Wall);
        let choose = |new, old, seconds: i64, ns| match new {
            NewTime::Omitted => old,
            NewTime::Now => now,
            NewTime::Given => seconds.saturating_mul(SECOND).saturating_add(ns),
        };
        let times = self.times(inode);
        times.accessed = choose(accessed, times.accessed, status.st_atime, status.st_atime_nsec);
        times.modified = choose(modified, times.modified, status.st_mtime, status.st_mtime_nsec);
        times.changed = now;
        Ok(0)
    }
}
