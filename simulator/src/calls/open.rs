//! Opening files, which may create or empty them, or wait for the other end of a named pipe.

use super::{argument::registers, error, name::PathAt};
use crate::{
    Change, Name,
    kernel::{Descriptor, Inode, Kernel, Progress, Reply, Restart, Stop},
    linux::{Pointer, descriptor},
};
use bytes::Bytes;
use nix::{
    fcntl::{AtFlags, OFlag},
    libc::*,
};
use std::{fs, io::Read, os::unix::fs::FileTypeExt};

/// The file that has a made-up text for a moment.
const MADE_UP: &str = "/sys/.text";

fn is_read_only(flags: OFlag) -> bool {
    flags & OFlag::O_ACCMODE == OFlag::O_RDONLY
}

/// Returns the flags with which a program can only append to a file.
fn appending(flags: OFlag) -> OFlag {
    flags.difference(OFlag::O_TRUNC) | OFlag::O_APPEND
}

impl Kernel {
    pub(super) fn sys_creat(&mut self, path: Pointer<u8>, mode: mode_t) -> Reply {
        self.sys_open(path, OFlag::O_CREAT | OFlag::O_WRONLY | OFlag::O_TRUNC, mode)
    }

    pub(super) fn sys_open(&mut self, path: Pointer<u8>, flags: OFlag, mode: mode_t) -> Reply {
        self.sys_openat(Descriptor(AT_FDCWD), path, flags, mode)
    }

    pub(super) fn sys_openat(&mut self, directory: Descriptor, path: Pointer<u8>, flags: OFlag, mode: mode_t) -> Reply {
        if let Progress::OpenedPipe(pipe) = self.call.progress {
            return self.await_writer(pipe);
        }
        let at = PathAt { directory, path };
        let path = self.memory.read_string(path)?;
        self.log_path(&path);
        let reply = self.open_path(at, &path, flags, mode);
        if reply == error(ENOENT) {
            self.note_missing(&path);
        }
        reply
    }

    fn open_path(&mut self, at: PathAt, path: &[u8], flags: OFlag, mode: mode_t) -> Reply {
        if is_read_only(flags) && (self.is_hidden)(path) {
            return error(ENOENT);
        }
        if self.appended.has_suffix(path) {
            let number = self.open_watched(at, appending(flags), mode)?;
            self.add_opening(number.into(), appending(flags))?;
            return Ok(number);
        }
        if is_read_only(flags)
            && !flags.contains(OFlag::O_PATH)
            && let Some(text) = self.made_up_file(at.directory, path, flags.contains(OFlag::O_DIRECTORY))?
        {
            fs::write(MADE_UP, text)?;
            let reply = self.execute(SYS_openat, registers![AT_FDCWD, self.lend_path(MADE_UP.as_bytes())?, flags]);
            fs::remove_file(MADE_UP)?;
            return reply;
        }
        self.open_watched(at, flags, mode)
    }

    /// Opens a file, and tells the watcher of its disk what that changes.
    fn open_watched(&mut self, at: PathAt, flags: OFlag, mode: mode_t) -> Reply {
        let Some((device, change)) = self.effect_of_open(at, flags)? else { return self.open_file(at, flags, mode) };
        // A program finds its log under names such as `/dev/stderr`.
        if matches!(change, Change::SetLength { file, .. } if self.appended.has(Inode { device, number: file })) {
            return self.open_file(at, appending(flags), mode);
        }
        self.change(device, change, |kernel, change| {
            let descriptor = kernel.open_file(at, flags, mode)?;
            if let Change::Make { file, mode, .. } = change {
                let made = kernel.look_up_descriptor(descriptor.into())?;
                *file = made.inode.number;
                *mode = made.status.st_mode;
            }
            Ok(descriptor)
        })
    }

    /// Returns the device and the change, if opening would create or empty a file.
    fn effect_of_open(&mut self, at: PathAt, flags: OFlag) -> Reply<Option<(u64, Change)>> {
        let make = |name| Change::Make { name, file: 0, mode: 0, target: Bytes::new() };
        let is_unnamed = flags.contains(OFlag::O_TMPFILE);
        let may_change = is_unnamed || flags.intersects(OFlag::O_CREAT | OFlag::O_TRUNC);
        if !may_change || flags.contains(OFlag::O_PATH) {
            return Ok(None);
        }
        if let Ok(found) = self.look_up(at, AtFlags::empty()) {
            let Inode { device, number: file } = found.inode;
            if is_unnamed {
                return Ok(Some((device, make(Name(file, Bytes::new())))));
            }
            let is_emptied = found.file_type() == S_IFREG && flags.contains(OFlag::O_TRUNC);
            return Ok(is_emptied.then_some((device, Change::SetLength { file, length: 0 })));
        }
        if !flags.contains(OFlag::O_CREAT) {
            return Ok(None);
        }
        let (device, name) = self.split(at)?;
        if self.disks.has(device) && !flags.contains(OFlag::O_EXCL) && self.look_up_name(at).is_ok() {
            return Err(Stop::Unsupported("to create the target of a symbolic link on a watched disk"));
        }
        Ok(Some((device, make(name))))
    }

    fn open_file(&mut self, at: PathAt, flags: OFlag, mode: mode_t) -> Reply {
        let may_wait = !flags.intersects(OFlag::O_NONBLOCK | OFlag::O_PATH);
        // Before Linux 6.6, files in memory refuse O_DIRECT. It has no effect on them.
        let flags = flags.difference(OFlag::O_DIRECT);
        let reply = self.execute(SYS_openat, registers![at.directory, at.path, flags | OFlag::O_NONBLOCK, mode]);
        // A named pipe without a reader refuses a writer that does not wait.
        if reply == error(ENXIO) && may_wait && self.look_up(at, AtFlags::empty())?.file_type() == S_IFIFO {
            self.try_later(Restart::IfAsked)?;
        }
        let opened = Descriptor::from(reply?);
        self.files.are_streams_touched = true;
        let duplicate = descriptor::borrow(&self.process().handle, opened.0)?;
        descriptor::set_flags(&duplicate, flags.bits());
        let status = duplicate.metadata()?;
        if !flags.contains(OFlag::O_PATH) {
            self.note_input(&duplicate, &status);
        }
        if may_wait && is_read_only(flags) && status.file_type().is_fifo() {
            self.call.progress = Progress::OpenedPipe(opened);
            return self.await_writer(opened);
        }
        Ok(opened.into())
    }

    /// Waits until the named pipe that the call has opened has a writer, or has had one.
    fn await_writer(&mut self, pipe: Descriptor) -> Reply {
        let (file, _) = self.hold(pipe)?;
        let duplicate = &mut self.file(file).duplicate;
        let flags = descriptor::flags(duplicate);
        descriptor::set_flags(duplicate, flags | O_NONBLOCK);
        // An empty pipe returns the end of the file unless it has a writer.
        let has_writer = descriptor::events(duplicate) != 0 || duplicate.read(&mut [0]).is_err();
        descriptor::set_flags(duplicate, flags);
        let waited = if has_writer { Ok(()) } else { self.try_later(Restart::IfAsked) };
        if let Err(Stop::Signal(_)) = waited {
            self.assign(pipe, None);
            self.execute(SYS_close, registers![pipe])?;
        }
        waited.map(|()| pipe.into())
    }
}
