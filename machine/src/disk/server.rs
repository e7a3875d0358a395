//! Answers the kernel's requests to a file system.
//!
//! Everything that this module leaves out, the kernel does by itself: locks, permissions, memory maps, and the cache for
//! reading. It passes each write on at once, and what was written through a memory map when the map or the file is synced
//! or closed.

use super::{
    FileCall,
    kernel_cache::KernelCache,
    volume::{Metadata, Volume},
    watch::{self, Reached},
};
use fuser::{
    BackgroundSession, Config, Errno, FallocateFlags, FileAttr, FileHandle, FileType, Filesystem, FopenFlags,
    Generation, INodeNo, InitFlags, IoctlFlags, KernelConfig, LockOwner, Mode, MountOption, OpenFlags, Owner,
    RenameFlags, ReplyAttr, ReplyCreate, ReplyData, ReplyDirectory, ReplyEmpty, ReplyEntry, ReplyIoctl, ReplyLseek,
    ReplyOpen, ReplyStatfs, ReplyWrite, ReplyXattr, Request, SecurityContext, SetAttr, TimeOrNow, WriteFlags,
    XattrFlags,
};
use nix::{errno::Errno as Error, libc, sys::statvfs::statvfs, unistd::Whence};
use std::{
    ffi::{OsStr, OsString},
    hash::{DefaultHasher, Hash, Hasher},
    io,
    ops::Range,
    os::unix::ffi::OsStrExt,
    path::Path,
    sync::Arc,
    time::{Duration, SystemTime},
};

/// The device through which the kernel sends the requests.
pub const DEVICE: &str = "/dev/fuse";
/// How long the kernel may keep what it knows. Only its own requests change anything.
const TTL: Duration = Duration::from_secs(3600);
/// How many requests are served at the same time, besides slow syncs.
const THREADS: usize = 2;

pub(super) fn mount(volume: &Arc<Volume>, path: &Path) -> io::Result<BackgroundSession> {
    let cache = KernelCache::default();
    let server = Server { volume: Arc::clone(volume), cache: cache.clone() };
    let session = serve(server, path, THREADS, &[MountOption::DefaultPermissions])?;
    cache.connect(&session);
    Ok(session)
}

pub fn serve(
    system: impl Filesystem,
    path: &Path,
    threads: usize,
    options: &[MountOption],
) -> io::Result<BackgroundSession> {
    // Each thread of a mount has a buffer of 16 MiB, and uses little of it. After the first one is freed, glibc would take the
    // next ones from its heap and clear them. That costs gigabytes in a search, and slows down each `fork`.
    whitewater_linux::allocator::map_from(8 << 20);
    let mut config = Config::default();
    config.mount_options = [&[MountOption::FSName("whitewater".to_owned())], options].concat();
    // A node that root has started may become another user.
    config.acl = fuser::SessionACL::All;
    config.n_threads = Some(threads);
    fuser::spawn_mount(system, path, &config)
}

/// The kernel makes some requests for no thread.
fn is_killed(thread: u32) -> bool {
    watch::is_killed(thread).unwrap_or(false)
}

struct Server {
    volume: Arc<Volume>,
    cache: KernelCache,
}

/// A function that sends a result with a reply of this type.
type Answer<R, T> = fn(R, Result<T, Error>);

/// Answers with the error of a result, or else as the last argument says. The types of replies share no trait for that.
macro_rules! answer {
    ($reply:ident, $result:expr, $value:pat => $send:expr) => {
        match $result {
            Ok($value) => $send,
            Err(error) => $reply.error(code(error)),
        }
    };
}

impl Server {
    /// Refuses a call that real file systems serve.
    fn refuse(&self, request: &Request, call: &'static str, error: Error) -> Error {
        self.volume.usage().note_refusal(call, request.pid());
        error
    }

    fn count(&self, request: &Request, call: FileCall, file: INodeNo, name: Option<&OsStr>) -> Option<(Reached, u64)> {
        Some((self.volume.count(request.pid(), call, file.0, name)?, file.0))
    }

    /// Carries out an operation, and answers with its result. One that is held has a thread of its own.
    fn serve<R: Send + 'static, T: 'static>(
        &self,
        reached: Option<(Reached, u64)>,
        (answer, reply): (Answer<R, T>, R),
        work: impl FnOnce(&Volume) -> Result<T, Error> + Send + 'static,
    ) {
        let Some((mut reached, file)) = reached else { return answer(reply, work(&self.volume)) };
        let volume = Arc::clone(&self.volume);
        self.volume.in_background(move || {
            let result = volume.hold_change(&mut reached, (file, 0..0), is_killed).and_then(|_| work(&volume));
            answer(reply, result.inspect(|_| _ = reached.hold(true, is_killed)));
        });
    }
}

impl Filesystem for Server {
    fn init(&mut self, _: &Request, config: &mut KernelConfig) -> io::Result<()> {
        // Without this, the kernel asks for the attribute `security.capability` before each write.
        let _slower = config.add_capabilities(InitFlags::FUSE_HANDLE_KILLPRIV_V2);
        // With this, a direct write that a full disk cuts short would fail with EIO.
        config.remove_capabilities(InitFlags::FUSE_ASYNC_DIO);
        Ok(())
    }

    fn lookup(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        entry(reply, self.volume.look_up(parent.0, name));
    }

    fn forget(&self, _: &Request, ino: INodeNo, nlookup: u64) {
        self.volume.forget(ino.0, nlookup);
    }

    fn getattr(&self, _: &Request, ino: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        attributes(reply, self.volume.metadata(ino.0));
    }

    fn setattr(
        &self,
        request: &Request,
        ino: INodeNo,
        changes: SetAttr,
        _: Option<FileHandle>,
        _: bool,
        reply: ReplyAttr,
    ) {
        let SetAttr { mode, uid, gid, size, atime, mtime, .. } = changes;
        let shortens = size.is_some_and(|size| self.volume.metadata(ino.0).is_ok_and(|file| size < file.length));
        let reached = shortens.then(|| self.count(request, FileCall::Truncate, ino, None)).flatten();
        let change = move |metadata: &mut Metadata| {
            metadata.mode = mode.map_or(metadata.mode, |mode| metadata.file_type() | permissions(mode));
            metadata.user = uid.unwrap_or(metadata.user);
            metadata.group = gid.unwrap_or(metadata.group);
            metadata.accessed = atime.map_or(metadata.accessed, time);
            metadata.modified = mtime.map_or(metadata.modified, time);
        };
        self.serve(reached, (attributes, reply), move |volume| {
            size.map_or(Ok(()), |size| volume.set_length(ino.0, size))?;
            volume.change(ino.0, change)
        });
    }

    fn readlink(&self, _: &Request, ino: INodeNo, reply: ReplyData) {
        answer!(reply, self.volume.target(ino.0), target => reply.data(target.as_os_str().as_bytes()));
    }

    fn mknod(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        kind: FileType,
        mode: Mode,
        _: Mode,
        rdev: u32,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let mode = type_bits(kind) | permissions(mode);
        let metadata = Metadata { device: rdev, ..Metadata::new(mode, owner.uid, owner.gid) };
        entry(reply, self.volume.make(parent.0, name, metadata));
    }

    fn mkdir(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: Mode,
        _: Mode,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let metadata = Metadata::new(libc::S_IFDIR | permissions(mode), owner.uid, owner.gid);
        let (reached, name) = (self.count(request, FileCall::Create, parent, Some(name)), name.to_owned());
        self.serve(reached, (entry, reply), move |volume| volume.make(parent.0, &name, metadata));
    }

    fn unlink(&self, request: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let (reached, name) = (self.count(request, FileCall::Delete, parent, Some(name)), name.to_owned());
        self.serve(reached, (empty, reply), move |volume| volume.remove(parent.0, &name));
    }

    fn rmdir(&self, request: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        self.unlink(request, parent, name, reply);
    }

    fn symlink(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        target: &Path,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let metadata = Metadata::new(libc::S_IFLNK | 0o777, owner.uid, owner.gid);
        entry(reply, self.volume.make_link(parent.0, name, metadata, target));
    }

    fn rename(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        newparent: INodeNo,
        newname: &OsStr,
        flags: RenameFlags,
        _: Option<Owner>,
        reply: ReplyEmpty,
    ) {
        if self.volume.is_killed_before((newparent.0, newname)) {
            // The process can only end when its request does.
            let volume = Arc::clone(&self.volume);
            self.volume.in_background(move || {
                volume.faults.await_cut();
                reply.error(Errno::EIO);
            });
            return;
        }
        // The kernel itself refuses to replace a file that must not be replaced.
        let rename = match flags.difference(RenameFlags::RENAME_NOREPLACE) {
            RenameFlags::RENAME_EXCHANGE => Volume::exchange,
            flags if flags.is_empty() => Volume::rename,
            _ => return reply.error(code(self.refuse(request, "renameat2 with RENAME_WHITEOUT", Error::EINVAL))),
        };
        let reached = self.count(request, FileCall::Rename, newparent, Some(newname));
        let (from, to) = (name.to_owned(), newname.to_owned());
        self.serve(reached, (empty, reply), move |volume| rename(volume, (parent.0, &from), (newparent.0, &to)));
    }

    fn link(&self, request: &Request, ino: INodeNo, newparent: INodeNo, newname: &OsStr, reply: ReplyEntry) {
        let reached = self.count(request, FileCall::Create, newparent, Some(newname));
        let name = newname.to_owned();
        self.serve(reached, (entry, reply), move |volume| volume.link(ino.0, newparent.0, &name));
    }

    fn open(&self, _: &Request, _: INodeNo, _: OpenFlags, _: bool, reply: ReplyOpen) {
        // With this answer, the kernel opens files by itself from now on, and keeps what it has in its cache.
        reply.error(Errno::ENOSYS);
    }

    fn opendir(&self, _: &Request, _: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        reply.error(Errno::ENOSYS);
    }

    fn create(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: Mode,
        _: Mode,
        _: OpenFlags,
        _: bool,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyCreate,
    ) {
        let metadata = Metadata::new(libc::S_IFREG | permissions(mode), owner.uid, owner.gid);
        let (reached, name) = (self.count(request, FileCall::Create, parent, Some(name)), name.to_owned());
        self.serve(reached, (created, reply), move |volume| volume.make(parent.0, &name, metadata));
    }

    fn tmpfile(
        &self,
        _: &Request,
        parent: INodeNo,
        mode: Mode,
        _: Mode,
        _: OpenFlags,
        _: bool,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyCreate,
    ) {
        let metadata = Metadata::new(libc::S_IFREG | permissions(mode), owner.uid, owner.gid);
        // The kernel takes one link away.
        created(reply, self.volume.make_unnamed(parent.0, metadata).map(|file| Metadata { links: 1, ..file }));
    }

    fn flush(&self, _: &Request, ino: INodeNo, _: FileHandle, _: LockOwner, reply: ReplyEmpty) {
        self.volume.close(ino.0);
        reply.ok();
    }

    fn read(
        &self,
        _: &Request,
        ino: INodeNo,
        _: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        answer!(reply, self.volume.read(ino.0, offset, size as usize), bytes => reply.data(&bytes));
    }

    fn write(
        &self,
        request: &Request,
        ino: INodeNo,
        _: FileHandle,
        offset: u64,
        data: &[u8],
        flags: WriteFlags,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        // No program waits for the writes that come from memory maps.
        let is_call = !flags.contains(WriteFlags::FUSE_WRITE_CACHE);
        let reached = is_call.then(|| self.count(request, FileCall::Write, ino, None)).flatten();
        let Some((mut reached, file)) = reached else {
            let count = write(&self.volume, ino.0, offset, data);
            // Linux keeps the pages of a memory map in its cache after a failed writeback, so this disk does, too.
            if is_call {
                self.cache.forget(&self.volume, ino.0, unwritten(offset, data, count));
            }
            return written(reply, count);
        };
        let (volume, cache, data) = (Arc::clone(&self.volume), self.cache.clone(), data.to_vec());
        self.volume.in_background(move || {
            let part = volume.hold_change(&mut reached, (file, offset..offset + data.len() as u64), is_killed);
            let taken = part.map(|part| &data[..part.map_or(data.len(), |count| count as usize)]);
            let count = taken.and_then(|data| write(&volume, file, offset, data));
            cache.forget(&volume, file, unwritten(offset, &data, count));
            written(reply, count);
        });
    }

    fn fallocate(
        &self,
        request: &Request,
        ino: INodeNo,
        _: FileHandle,
        offset: u64,
        length: u64,
        mode: FallocateFlags,
        reply: ReplyEmpty,
    ) {
        match self.volume.allocate(ino.0, offset..offset + length, mode.bits()) {
            // The disk below has no holes.
            Err(error @ Error::EOPNOTSUPP) => reply.error(code(self.refuse(request, "fallocate", error))),
            allocated => empty(reply, allocated),
        }
    }

    fn lseek(&self, _: &Request, ino: INodeNo, _: FileHandle, offset: u64, whence: fuser::Whence, reply: ReplyLseek) {
        let whence = if whence == fuser::Whence::Hole { Whence::SeekHole } else { Whence::SeekData };
        answer!(reply, self.volume.seek(ino.0, offset.cast_signed(), whence), offset => reply.offset(offset.cast_unsigned()));
    }

    fn getxattr(&self, _: &Request, ino: INodeNo, name: &OsStr, size: u32, reply: ReplyXattr) {
        sized(reply, size, self.volume.attribute(ino.0, name));
    }

    fn listxattr(&self, _: &Request, ino: INodeNo, size: u32, reply: ReplyXattr) {
        sized(reply, size, self.volume.attribute_names(ino.0));
    }

    fn setxattr(
        &self,
        _: &Request,
        ino: INodeNo,
        name: &OsStr,
        value: &[u8],
        flags: XattrFlags,
        _: u32,
        _: bool,
        reply: ReplyEmpty,
    ) {
        empty(reply, self.volume.set_attribute(ino.0, name, Some(value), flags.bits()));
    }

    fn removexattr(&self, _: &Request, ino: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        empty(reply, self.volume.set_attribute(ino.0, name, None, libc::XATTR_REPLACE));
    }

    fn ioctl(
        &self,
        request: &Request,
        _: INodeNo,
        _: FileHandle,
        _: IoctlFlags,
        command: u32,
        _: &[u8],
        _: u32,
        reply: ReplyIoctl,
    ) {
        let call = match command.to_be_bytes() {
            [.., b'f', 1 | 2] => "ioctl FS_IOC_GETFLAGS or FS_IOC_SETFLAGS",
            [.., b'X', 31 | 32] => "ioctl FS_IOC_FSGETXATTR or FS_IOC_FSSETXATTR",
            [.., b'f' | b'v', _] => "an ioctl of ext4",
            // Real file systems refuse the others too, such as those for terminals.
            _ => return reply.error(Errno::ENOTTY),
        };
        reply.error(code(self.refuse(request, call, Error::ENOTTY)));
    }

    /// A sync that takes long has a thread of its own, and delays no other request.
    fn fsync(&self, request: &Request, file: INodeNo, _: FileHandle, is_data_only: bool, reply: ReplyEmpty) {
        let volume = Arc::clone(&self.volume);
        let is_slow = volume.faults.are_syncs_slow();
        let mut sync = volume.begin_sync(file.0, is_data_only);
        // The kernel makes some requests for no thread.
        sync.thread = Some(request.pid()).filter(|thread| *thread != 0);
        if let Some((mut reached, _)) = self.count(request, FileCall::Sync, file, None) {
            return self
                .volume
                .in_background(move || empty(reply, volume.finish_held_sync(sync, &mut reached, is_killed)));
        }
        let finish = move || empty(reply, volume.finish_sync(sync));
        if is_slow { self.volume.in_background(finish) } else { finish() }
    }

    fn fsyncdir(&self, request: &Request, ino: INodeNo, handle: FileHandle, _: bool, reply: ReplyEmpty) {
        self.fsync(request, ino, handle, false, reply);
    }

    fn readdir(&self, _: &Request, ino: INodeNo, _: FileHandle, offset: u64, mut reply: ReplyDirectory) {
        let own = |name: &str, position| (position, ino.0, FileType::Directory, OsString::from(name));
        let mut entries = vec![own(".", 1), own("..", 2)];
        for (name, file) in self.volume.list(ino.0) {
            entries.push((position(&name), file.number, file_type(&file), name));
        }
        entries.sort_by_key(|(position, ..)| *position);
        for (position, file, kind, name) in entries.into_iter().filter(|(position, ..)| *position > offset) {
            if reply.add(INodeNo(file), position, kind, name) {
                break;
            }
        }
        reply.ok();
    }

    fn statfs(&self, _: &Request, _: INodeNo, reply: ReplyStatfs) {
        let has_space = self.volume.report_space();
        let free = |blocks| if has_space { blocks } else { 0 };
        match statvfs(&self.volume.backing.folder) {
            Ok(below) => reply.statfs(
                below.blocks(),
                free(below.blocks_free()),
                free(below.blocks_available()),
                below.files(),
                below.files_free(),
                below.block_size() as u32,
                below.name_max() as u32,
                below.fragment_size() as u32,
            ),
            Err(error) => reply.error(code(error)),
        }
    }
}

/// Writes as many bytes as there is space for, and returns their number.
fn write(volume: &Volume, file: u64, offset: u64, data: &[u8]) -> Result<usize, Error> {
    match volume.cut_for_space(file, offset, data.len() as u64).map(|count| count as usize) {
        Some(count) => volume.write_admitted(file, offset, &data[..count]).map(|()| count),
        None => volume.write(file, offset, data).map(|()| data.len()),
    }
}

/// Returns the offsets of the bytes that a write with this result has left out.
fn unwritten(offset: u64, data: &[u8], count: Result<usize, Error>) -> Range<u64> {
    offset + count.unwrap_or(0) as u64..offset + data.len() as u64
}

/// Returns the position of a name in its directory. It stays the same while other names come and go, so that a program
/// can delete files while it lists them.
fn position(name: &OsStr) -> u64 {
    let mut hasher = DefaultHasher::new();
    name.hash(&mut hasher);
    // The kernel's positions are signed, and the first ones are those of the directory itself and the one above.
    hasher.finish() >> 1 | 4
}

fn time(time: TimeOrNow) -> SystemTime {
    match time {
        TimeOrNow::SpecificTime(time) => time,
        TimeOrNow::Now => SystemTime::now(),
    }
}

fn permissions(mode: Mode) -> u32 {
    mode.bits().into()
}

fn type_bits(kind: FileType) -> u32 {
    match kind {
        FileType::Directory => libc::S_IFDIR,
        FileType::Symlink => libc::S_IFLNK,
        FileType::NamedPipe => libc::S_IFIFO,
        FileType::Socket => libc::S_IFSOCK,
        FileType::CharDevice => libc::S_IFCHR,
        FileType::BlockDevice => libc::S_IFBLK,
        FileType::RegularFile => libc::S_IFREG,
    }
}

fn file_type(file: &Metadata) -> FileType {
    match file.file_type() {
        libc::S_IFDIR => FileType::Directory,
        libc::S_IFLNK => FileType::Symlink,
        libc::S_IFIFO => FileType::NamedPipe,
        libc::S_IFSOCK => FileType::Socket,
        libc::S_IFCHR => FileType::CharDevice,
        libc::S_IFBLK => FileType::BlockDevice,
        _ => FileType::RegularFile,
    }
}

fn described(file: &Metadata) -> FileAttr {
    FileAttr {
        ino: INodeNo(file.number),
        size: file.length,
        blocks: file.sectors,
        atime: file.accessed,
        mtime: file.modified,
        ctime: file.changed,
        crtime: file.changed,
        kind: file_type(file),
        perm: (file.mode & 0o7777) as u16,
        nlink: file.links,
        uid: file.user,
        gid: file.group,
        rdev: file.device,
        blksize: 4096,
        flags: 0,
    }
}

fn code(error: Error) -> Errno {
    Errno::from_i32(error as i32)
}

fn entry(reply: ReplyEntry, file: Result<Metadata, Error>) {
    answer!(reply, file, file => reply.entry(&TTL, &described(&file), Generation(0)));
}

fn created(reply: ReplyCreate, file: Result<Metadata, Error>) {
    let flags = FopenFlags::FOPEN_KEEP_CACHE;
    answer!(reply, file, file => reply.created(&TTL, &described(&file), Generation(0), FileHandle(0), flags));
}

/// Answers a caller that has room for `size` bytes. With none, it asks how many it needs.
fn sized(reply: ReplyXattr, size: u32, bytes: Result<Vec<u8>, Error>) {
    match bytes {
        Ok(bytes) if size == 0 => reply.size(bytes.len() as u32),
        Ok(bytes) if bytes.len() > size as usize => reply.error(Errno::ERANGE),
        Ok(bytes) => reply.data(&bytes),
        Err(error) => reply.error(code(error)),
    }
}

fn written(reply: ReplyWrite, count: Result<usize, Error>) {
    answer!(reply, count, count => reply.written(count as u32));
}

fn attributes(reply: ReplyAttr, file: Result<Metadata, Error>) {
    answer!(reply, file, file => reply.attr(&TTL, &described(&file)));
}

fn empty(reply: ReplyEmpty, result: Result<(), Error>) {
    answer!(reply, result, () => reply.ok());
}
