//! A file system that appends to the files of a folder, whatever offset a program writes at. It ignores truncation, and
//! passes on only whole lines of each opening, so that the lines of two processes do not mix.

use crate::{disk, lock};
use fuser::{
    BackgroundSession, BsdFileFlags, Errno, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation,
    INodeNo, LockOwner, OpenFlags, ReplyAttr, ReplyEmpty, ReplyEntry, ReplyOpen, ReplyWrite, Request, TimeOrNow,
    WriteFlags,
};
use nix::unistd::{getgid, getuid};
use std::{
    collections::BTreeMap,
    ffi::OsStr,
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
    sync::Mutex,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

const TTL: Duration = Duration::from_secs(3600);
/// The beginning of a longer line is passed on.
const BEGUN_BYTES_MAX: usize = 1 << 20;

pub(super) fn mount(folder: &Path, at: &Path) -> io::Result<BackgroundSession> {
    File::options().read(true).write(true).open(disk::DEVICE)?;
    fs::create_dir(at)?;
    // The root has the inode 1.
    let system = Appending { paths: Mutex::new(vec![folder.to_owned(); 2]), open: Mutex::default() };
    disk::serve(system, at, 1).inspect_err(|_| _ = fs::remove_dir(at))
}

struct Appending {
    /// The real path of each inode.
    paths: Mutex<Vec<PathBuf>>,
    /// The real file of each opening, and the line that it has begun.
    open: Mutex<BTreeMap<u64, (File, Vec<u8>)>>,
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
        blksize: 4096,
        flags: 0,
    }
}

impl Filesystem for Appending {
    fn lookup(&self, _: &Request, _: INodeNo, name: &OsStr, reply: ReplyEntry) {
        let mut paths = lock(&self.paths);
        let path = paths[1].join(name);
        paths.push(path);
        reply.entry(&TTL, &attributes(INodeNo(paths.len() as u64 - 1)), Generation(0));
    }

    fn getattr(&self, _: &Request, ino: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        reply.attr(&TTL, &attributes(ino));
    }

    fn setattr(
        &self,
        _: &Request,
        ino: INodeNo,
        _: Option<u32>,
        _: Option<u32>,
        _: Option<u32>,
        _: Option<u64>,
        _: Option<TimeOrNow>,
        _: Option<TimeOrNow>,
        _: Option<SystemTime>,
        _: Option<FileHandle>,
        _: Option<SystemTime>,
        _: Option<SystemTime>,
        _: Option<SystemTime>,
        _: Option<BsdFileFlags>,
        _: bool,
        reply: ReplyAttr,
    ) {
        reply.attr(&TTL, &attributes(ino));
    }

    fn open(&self, _: &Request, ino: INodeNo, _: OpenFlags, _: bool, reply: ReplyOpen) {
        let mut open = lock(&self.open);
        let handle = open.last_key_value().map_or(0, |(last, _)| last + 1);
        match File::options().create(true).append(true).open(&lock(&self.paths)[ino.0 as usize]) {
            Ok(file) => {
                open.insert(handle, (file, Vec::new()));
                reply.opened(FileHandle(handle), FopenFlags::FOPEN_DIRECT_IO);
            }
            Err(_) => reply.error(Errno::EIO),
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
        let Some((file, begun)) = open.get_mut(&handle.0) else { return reply.error(Errno::EBADF) };
        let whole = data.iter().rposition(|byte| *byte == b'\n').map(|last| begun.len() + last + 1);
        begun.extend(data);
        let whole = whole.unwrap_or(if begun.len() > BEGUN_BYTES_MAX { begun.len() } else { 0 });
        match file.write_all(begun.drain(..whole).as_slice()) {
            Ok(()) => reply.written(data.len() as u32),
            Err(_) => reply.error(Errno::EIO),
        }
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
        match lock(&self.open).remove(&handle.0).map(|(mut file, begun)| file.write_all(&begun)) {
            Some(Err(_)) => reply.error(Errno::EIO),
            _ => reply.ok(),
        }
    }
}
