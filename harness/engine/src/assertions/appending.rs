//! A file system that appends to the files of a folder, whatever offset a program writes at. It ignores truncation, and
//! passes on only whole lines of each opening, so that the lines of two processes do not mix.

use super::buffers::{Openings, now};
use crate::{checker::assertions::is_whole_object, disk, lock, own_failure::FirstError, threads};
use fuser::{
    BackgroundSession, Errno, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation, INodeNo, InitFlags,
    KernelConfig, LockOwner, OpenFlags, ReplyAttr, ReplyEmpty, ReplyEntry, ReplyOpen, ReplyWrite, Request, SetAttr,
    WriteFlags,
};
use nix::unistd::{getgid, getuid};
use simulator::{Opening, Unflushed};
use std::{
    collections::BTreeMap,
    ffi::OsStr,
    fs::{self, File},
    io::{self, Write},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::{Duration, UNIX_EPOCH},
};

const TTL: Duration = Duration::from_secs(3600);
/// The beginning of a longer line is passed on.
const BEGUN_BYTES_MAX: usize = 1 << 20;

pub(super) fn mount(
    folder: &Path,
    at: &Path,
    openings: Arc<Openings>,
    error: Arc<FirstError>,
) -> io::Result<BackgroundSession> {
    File::options().read(true).write(true).open(disk::DEVICE)?;
    fs::create_dir(at)?;
    // The root has the inode 1.
    let system = Appending { paths: Mutex::new(vec![folder.to_owned(); 2]), open: Mutex::default(), openings, error };
    // The kernel checks no permissions, so any user may write, and may set the mode of a file as one SDK demands.
    disk::serve(system, at, 1, &[]).inspect_err(|_| _ = fs::remove_dir(at))
}

struct Appending {
    /// The real path of each inode.
    paths: Mutex<Vec<PathBuf>>,
    open: Mutex<BTreeMap<u64, Handle>>,
    openings: Arc<Openings>,
    error: Arc<FirstError>,
}

struct Handle {
    /// The real file.
    file: File,
    /// The line that the program has begun.
    begun: Vec<u8>,
    /// The lines that the last process to close the file may have lost in a buffer, if it was killed.
    left: Unflushed,
}

impl Appending {
    fn fail(&self, error: &io::Error) -> Errno {
        self.error.note(error);
        Errno::EIO
    }
}

fn attributes(ino: INodeNo) -> FileAttr {
    let kind = if ino == INodeNo::ROOT { FileType::Directory } else { FileType::RegularFile };
    let ([atime, mtime, ctime, crtime], uid, gid) = ([UNIX_EPOCH; 4], getuid().as_raw(), getgid().as_raw());
    FileAttr {
        ino,
        size: 0,
        blocks: 0,
        atime,
        mtime,
        ctime,
        crtime,
        kind,
        perm: 0o777,
        nlink: 1,
        uid,
        gid,
        rdev: 0,
        // The C library gives a stream a buffer of this size, so it keeps no line back.
        blksize: 1,
        flags: 0,
    }
}

impl Filesystem for Appending {
    fn init(&mut self, _: &Request, config: &mut KernelConfig) -> io::Result<()> {
        // The parts of a long line must arrive in order.
        config.remove_capabilities(InitFlags::FUSE_ASYNC_DIO);
        Ok(())
    }

    fn lookup(&self, _: &Request, _: INodeNo, name: &OsStr, reply: ReplyEntry) {
        let mut paths = lock(&self.paths);
        let path = paths[1].join(name);
        paths.push(path);
        reply.entry(&TTL, &attributes(INodeNo(paths.len() as u64 - 1)), Generation(0));
    }

    fn getattr(&self, _: &Request, ino: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        reply.attr(&TTL, &attributes(ino));
    }

    fn setattr(&self, _: &Request, ino: INodeNo, _: SetAttr, _: Option<FileHandle>, _: bool, reply: ReplyAttr) {
        reply.attr(&TTL, &attributes(ino));
    }

    fn open(&self, request: &Request, ino: INodeNo, flags: OpenFlags, _: bool, reply: ReplyOpen) {
        let mut open = lock(&self.open);
        let handle = open.last_key_value().map_or(0, |(last, _)| last + 1);
        let file = File::options().create(true).append(true).open(&lock(&self.paths)[ino.0 as usize]);
        match file.and_then(|file| Ok((file.metadata()?.ino(), file))) {
            Ok((inode, file)) => {
                open.insert(handle, Handle { file, begun: Vec::new(), left: Unflushed::Nothing });
                if flags.0 & nix::libc::O_ACCMODE != nix::libc::O_RDONLY {
                    lock(&self.openings.open).insert(handle, (inode, Opening::new(request.pid(), flags.0, now())));
                }
                reply.opened(FileHandle(handle), FopenFlags::FOPEN_DIRECT_IO);
            }
            Err(error) => reply.error(self.fail(&error)),
        }
    }

    fn write(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        _: u64,
        data: &[u8],
        _: WriteFlags,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        let mut open = lock(&self.open);
        let Some(Handle { file, begun, .. }) = open.get_mut(&handle.0) else { return reply.error(Errno::EBADF) };
        lock(&self.openings.open).entry(handle.0).and_modify(|(_, opening)| opening.note_write(data));
        let whole = data.iter().rposition(|byte| *byte == b'\n').map(|last| begun.len() + last + 1);
        begun.extend(data);
        let mut whole = whole.unwrap_or(if begun.len() > BEGUN_BYTES_MAX { begun.len() } else { 0 });
        // The line break may stay in the program's buffer until its next line.
        if is_whole_object(&begun[whole..]) {
            whole = begun.len();
        }
        match file.write_all(begun.drain(..whole).as_slice()) {
            Ok(()) => reply.written(data.len() as u32),
            Err(error) => reply.error(self.fail(&error)),
        }
    }

    /// The kernel asks for this whenever a process closes a descriptor, also at its end.
    fn flush(&self, request: &Request, _: INodeNo, handle: FileHandle, _: LockOwner, reply: ReplyEmpty) {
        let unflushed = lock(&self.openings.open).get(&handle.0).map(|(_, opening)| opening.unflushed(now()));
        let left = unflushed.filter(|it| *it != Unflushed::Nothing && threads::is_dying_by_signal(request.pid()));
        lock(&self.open).entry(handle.0).and_modify(|handle| handle.left = left.unwrap_or_default());
        reply.ok();
    }

    fn release(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        _: Option<LockOwner>,
        _: bool,
        reply: ReplyEmpty,
    ) {
        let Some(Handle { mut file, begun, left }) = lock(&self.open).remove(&handle.0) else { return reply.ok() };
        let opening = lock(&self.openings.open).remove(&handle.0);
        if let Some((inode, _)) = opening.filter(|_| left != Unflushed::Nothing) {
            lock(&self.openings.killed).entry(inode).and_modify(|worst| *worst = left.max(*worst)).or_insert(left);
        }
        match file.write_all(&begun) {
            Ok(()) => reply.ok(),
            Err(error) => reply.error(self.fail(&error)),
        }
    }
}
