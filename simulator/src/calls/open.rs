//! Opening files, which may create or empty them, or wait for the other end of a named pipe.

use super::{
    error,
    name::{Found, Place},
};
use crate::{
    Change, Name,
    kernel::{Descriptor, Kernel, Progress, Reply, Restart, Stop},
    linux::descriptor,
};
use bytes::Bytes;
use nix::libc::*;
use std::fs;

/// The file that has a made-up text for a moment.
const MADE_UP: &str = "/sys/.text";

impl Kernel {
    pub(super) fn open(&mut self, place: Place, flags: i32, mode: u64) -> Reply {
        if let Progress::OpenedPipe(pipe) = self.call.progress {
            return self.await_writer(pipe);
        }
        let path = self.memory.path(place.1)?;
        self.log_path(&path);
        let reply = self.open_path(place, &path, flags, mode);
        if reply == error(ENOENT) {
            self.note_missing(&path);
        }
        reply
    }

    fn open_path(&mut self, place: Place, path: &[u8], flags: i32, mode: u64) -> Reply {
        if flags & O_ACCMODE == O_RDONLY && (self.is_hidden)(path) {
            return error(ENOENT);
        }
        if self.appended.has_suffix(path) {
            let flags = flags & !O_TRUNC | O_APPEND;
            let number = self.open_watched(place, flags, mode)?;
            return self.add_opening(number as u64, flags).map(|()| number);
        }
        if flags & (O_ACCMODE | O_PATH) == O_RDONLY
            && let Some(text) = self.made_up_file(place.0.into(), path, flags & O_DIRECTORY != 0)?
        {
            fs::write(MADE_UP, text)?;
            let reply = self.execute(SYS_open, &[self.lend_path(MADE_UP.as_bytes())?, flags as u64]);
            fs::remove_file(MADE_UP)?;
            return reply;
        }
        self.open_watched(place, flags, mode)
    }

    /// Opens a file, and tells the watcher of its disk what that changes.
    fn open_watched(&mut self, place: Place, flags: i32, mode: u64) -> Reply {
        let (device, change) = match self.effect_of_open(place, flags)? {
            None => return self.open_file(place, flags, mode),
            // A program finds its log under names such as `/dev/stderr`.
            Some((device, Change::SetLength { file, .. })) if self.appended.has((device, file)) => {
                return self.open_file(place, flags & !O_TRUNC | O_APPEND, mode);
            }
            Some(effect) => effect,
        };
        self.change(device, change, &mut |kernel, change| {
            let descriptor = kernel.open_file(place, flags, mode)?;
            if let Change::Make { file, mode, .. } = change {
                Found { inode: (_, *file), mode: *mode, .. } = kernel.look_up(Place(descriptor as u64, 0), 0)?;
            }
            Ok(descriptor)
        })
    }

    fn effect_of_open(&mut self, place: Place, flags: i32) -> Reply<Option<(u64, Change)>> {
        let make = |(device, name)| Some((device, Change::Make { name, file: 0, mode: 0, target: Bytes::new() }));
        let is_unnamed = flags & O_TMPFILE == O_TMPFILE;
        if flags & O_PATH != 0 || flags & (O_CREAT | O_TRUNC) == 0 && !is_unnamed {
            return Ok(None);
        }
        Ok(match self.look_up(place, 0) {
            Ok(Found { inode: (device, directory), .. }) if is_unnamed => make((device, Name(directory, Bytes::new()))),
            Ok(Found { inode: (device, file), mode, .. }) if mode & S_IFMT == S_IFREG && flags & O_TRUNC != 0 => {
                Some((device, Change::SetLength { file, length: 0 }))
            }
            Err(_) if flags & O_CREAT != 0 => {
                let (device, name) = self.split(place)?;
                if self.disks.has(device) && flags & O_EXCL == 0 && self.look_up(place, AT_SYMLINK_NOFOLLOW).is_ok() {
                    return Err(Stop::Unsupported("to create the target of a symbolic link on a watched disk"));
                }
                make((device, name))
            }
            _ => None,
        })
    }

    fn open_file(&mut self, place: Place, flags: i32, mode: u64) -> Reply {
        let may_wait = flags & (O_NONBLOCK | O_PATH) == 0;
        // Before Linux 6.6, files in memory refuse O_DIRECT. It has no effect on them.
        let reply = self.execute(SYS_openat, &[place.0, place.1, (flags & !O_DIRECT | O_NONBLOCK) as u64, mode]);
        if reply == error(ENXIO) && may_wait && self.look_up(place, 0)?.mode & S_IFMT == S_IFIFO {
            self.try_later(Restart::IfAsked)?;
        }
        let number = reply?;
        self.files.are_streams_touched = true;
        let duplicate = descriptor::borrow(&self.process().handle, number as i32)?;
        descriptor::set_flags(&duplicate, flags & !O_DIRECT);
        self.note_input(&duplicate);
        if may_wait
            && flags & O_ACCMODE == O_RDONLY
            && std::os::unix::fs::FileTypeExt::is_fifo(&duplicate.metadata()?.file_type())
        {
            self.call.progress = Progress::OpenedPipe(number.into());
            return self.await_writer(number.into());
        }
        Ok(number)
    }

    /// Waits until the named pipe that the call has opened has a writer, or has had one.
    fn await_writer(&mut self, pipe: Descriptor) -> Reply {
        let number = pipe.0 as u64;
        let (file, _) = self.hold(number)?;
        let duplicate = &mut self.file(file).duplicate;
        let flags = descriptor::flags(duplicate);
        descriptor::set_flags(duplicate, flags | O_NONBLOCK);
        // An empty pipe returns the end of the file unless it has a writer.
        let has_writer = descriptor::events(duplicate) != 0 || std::io::Read::read(duplicate, &mut [0]).is_err();
        descriptor::set_flags(duplicate, flags);
        match if has_writer { Ok(()) } else { self.try_later(Restart::IfAsked) } {
            Err(signal @ Stop::Signal(_)) => {
                self.assign(number as i32, None);
                self.execute(SYS_close, &[number]).and(Err(signal))
            }
            waited => waited.map(|()| number as i64),
        }
    }
}
