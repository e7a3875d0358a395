//! The calls that create, change and remove the names of files.
//!
//! The calling thread looks paths up for the simulator, because it may have its own mounts and its own working directory.

use super::argument::{flags, registers};
use crate::{
    Change, Name,
    kernel::{Descriptor, Inode, Kernel, Reply, Stop},
    linux::{Pointer, vdso::SCRATCH},
};
use bytes::Bytes;
use nix::{fcntl::AtFlags, libc::*, sys::stat::fstat};

flags! {
    pub struct RenameFlags: u32 { RENAME_EXCHANGE }
}

/// The places for a status and for a path in the memory that all processes share with the simulator.
pub const SCRATCH_STATUS: Pointer<stat> = Pointer::new(SCRATCH);
const SCRATCH_PATH: Pointer<u8> = SCRATCH_STATUS.element(1).cast();

/// A path in the memory of the program, and the directory in which it begins if it is relative.
#[derive(Clone, Copy)]
pub struct PathAt {
    pub directory: Descriptor,
    pub path: Pointer<u8>,
}

impl PathAt {
    /// Returns a path from the working directory.
    pub fn here(path: Pointer<u8>) -> PathAt {
        PathAt { directory: Descriptor(AT_FDCWD), path }
    }
}

/// A file with its real status.
#[derive(Clone, Copy)]
pub struct Found {
    pub inode: Inode,
    pub status: stat,
}

impl Found {
    fn new(status: stat) -> Found {
        Found { inode: Inode::of(&status), status }
    }

    pub fn file_type(&self) -> u32 {
        self.status.st_mode & S_IFMT
    }
}

impl Kernel {
    /// Puts a path where the current thread can read it, until the next one is put there.
    pub(super) fn lend_path(&self, path: &[u8]) -> Reply<Pointer<u8>> {
        assert!(path.len() <= PATH_MAX as usize + 256, "a path fits into the shared memory");
        self.memory.write_array(SCRATCH_PATH, &[path, &[0]].concat())?;
        Ok(SCRATCH_PATH)
    }

    /// Returns whether a path stands for its descriptor itself.
    pub(super) fn names_descriptor(&self, at: PathAt, flags: AtFlags) -> bool {
        flags == AtFlags::AT_EMPTY_PATH && at.directory.0 >= 0 && self.memory.read(at.path) == Ok(0)
    }

    pub(super) fn look_up(&mut self, at: PathAt, flags: AtFlags) -> Reply<Found> {
        if !self.process().may_have_own_users && self.names_descriptor(at, flags) {
            return self.look_up_descriptor(at.directory);
        }
        self.execute(SYS_newfstatat, registers![at.directory, at.path, SCRATCH_STATUS, flags])?;
        Ok(Found::new(self.memory.read(SCRATCH_STATUS)?))
    }

    /// Looks a path up, and does not follow a symbolic link at its end.
    pub(super) fn look_up_name(&mut self, at: PathAt) -> Reply<Found> {
        self.look_up(at, AtFlags::AT_SYMLINK_NOFOLLOW)
    }

    pub(super) fn look_up_descriptor(&mut self, descriptor: Descriptor) -> Reply<Found> {
        let (file, _) = self.find(descriptor)?;
        Ok(Found::new(fstat(&self.file(file).duplicate)?))
    }

    /// Returns the device of the directory that has the last name of a path, and that name.
    pub(super) fn split(&mut self, at: PathAt) -> Reply<(u64, Name)> {
        let mut path = self.memory.read_string(at.path)?;
        self.log_path(&path);
        while path.ends_with(b"/") {
            path.pop();
        }
        let (parent, name) = path.split_at(path.iter().rposition(|byte| *byte == b'/').map_or(0, |slash| slash + 1));
        let parent = PathAt { path: self.lend_path(parent)?, ..at };
        let Inode { device, number: directory } = self.look_up(parent, AtFlags::AT_EMPTY_PATH)?.inode;
        Ok((device, Name(directory, Bytes::copy_from_slice(name))))
    }

    /// Serves mknod(2), too.
    pub(super) fn sys_mkdir(&mut self, path: Pointer<u8>) -> Reply {
        self.make(PathAt::here(path), Bytes::new())
    }

    /// Serves mknodat(2), too.
    pub(super) fn sys_mkdirat(&mut self, directory: Descriptor, path: Pointer<u8>) -> Reply {
        self.make(PathAt { directory, path }, Bytes::new())
    }

    pub(super) fn sys_symlink(&mut self, target: Pointer<u8>, path: Pointer<u8>) -> Reply {
        self.sys_symlinkat(target, Descriptor(AT_FDCWD), path)
    }

    pub(super) fn sys_symlinkat(&mut self, target: Pointer<u8>, directory: Descriptor, path: Pointer<u8>) -> Reply {
        self.make(PathAt { directory, path }, self.memory.read_string(target)?.into())
    }

    /// Creates a directory, a special file, or a symbolic link with this target.
    fn make(&mut self, at: PathAt, target: Bytes) -> Reply {
        self.add_name(at, |name, file, mode| Change::Make { name, file, mode, target: target.clone() })
    }

    pub(super) fn sys_link(&mut self, old_path: Pointer<u8>, path: Pointer<u8>) -> Reply {
        self.sys_linkat(Descriptor(AT_FDCWD), old_path, Descriptor(AT_FDCWD), path)
    }

    pub(super) fn sys_linkat(
        &mut self,
        _old_directory: Descriptor,
        _old_path: Pointer<u8>,
        directory: Descriptor,
        path: Pointer<u8>,
    ) -> Reply {
        self.add_name(PathAt { directory, path }, |name, file, _| Change::Link { name, file })
    }

    /// `describe` gets the name, and afterwards also the number and the mode of the file.
    fn add_name(&mut self, at: PathAt, describe: impl Fn(Name, u64, u32) -> Change) -> Reply {
        let (device, name) = self.split(at)?;
        // A name that exists is no change, so it must not fail for lack of space.
        if self.look_up_name(at).is_ok() {
            return self.pass();
        }
        self.change(device, describe(name.clone(), 0, 0), |kernel, change| {
            kernel.perform()?;
            let Found { inode, status } = kernel.look_up_name(at)?;
            *change = describe(name, inode.number, status.st_mode);
            Ok(0)
        })
    }

    /// Serves rmdir(2), too.
    pub(super) fn sys_unlink(&mut self, path: Pointer<u8>) -> Reply {
        self.sys_unlinkat(Descriptor(AT_FDCWD), path)
    }

    pub(super) fn sys_unlinkat(&mut self, directory: Descriptor, path: Pointer<u8>) -> Reply {
        let at = PathAt { directory, path };
        let removed = self.look_up_name(at)?;
        let (device, name) = self.split(at)?;
        if self.appended.has_suffix(&name.1) {
            return Ok(0);
        }
        let reply = self.change(device, Change::Remove(name), |kernel, _| kernel.perform_removal(Some(removed)));
        self.refuse_for_mount(reply, [Some(removed), None])
    }

    pub(super) fn sys_rename(&mut self, old_path: Pointer<u8>, path: Pointer<u8>) -> Reply {
        self.sys_renameat(Descriptor(AT_FDCWD), old_path, Descriptor(AT_FDCWD), path)
    }

    pub(super) fn sys_renameat(
        &mut self,
        old_directory: Descriptor,
        old_path: Pointer<u8>,
        directory: Descriptor,
        path: Pointer<u8>,
    ) -> Reply {
        self.sys_renameat2(old_directory, old_path, directory, path, RenameFlags::empty())
    }

    pub(super) fn sys_renameat2(
        &mut self,
        old_directory: Descriptor,
        old_path: Pointer<u8>,
        directory: Descriptor,
        path: Pointer<u8>,
        flags: RenameFlags,
    ) -> Reply {
        let old = PathAt { directory: old_directory, path: old_path };
        let new = PathAt { directory, path };
        let moved = self.look_up_name(old)?;
        let replaced = self.look_up_name(new).ok();
        // Linux does nothing if both names are those of one file.
        if replaced.is_some_and(|replaced| replaced.inode == moved.inode) {
            return self.pass();
        }
        let (_, from) = self.split(old)?;
        let (device, to) = self.split(new)?;
        let is_exchange = flags.contains(RenameFlags::RENAME_EXCHANGE);
        let reply = self.change(device, Change::Rename { from, to, is_exchange }, |kernel, _| {
            kernel.perform_removal(replaced.filter(|_| !is_exchange))
        });
        self.refuse_for_mount(reply, [Some(moved), replaced])
    }

    /// Outside of the simulation, the files of its mounts are no mount points, and the call would succeed.
    fn refuse_for_mount(&self, reply: Reply, files: [Option<Found>; 2]) -> Reply {
        let is_mounted = files.iter().flatten().any(|file| self.mounted.contains(&file.inode));
        if is_mounted && reply == super::error(EBUSY) {
            return Err(Stop::Unsupported("for a file or a folder beside the project"));
        }
        reply
    }

    /// Makes a call that may take the last name of a file.
    fn perform_removal(&mut self, file: Option<Found>) -> Reply {
        self.perform()?;
        if let Some(file) = file {
            self.forget_if_deleted(file.inode);
            self.note_unlink(&file.status);
        }
        Ok(0)
    }

    /// A new file system in memory may get the device number of an earlier one, but must not get the state of its files.
    pub(super) fn sys_mount(
        &mut self,
        _source: Pointer<u8>,
        target: Pointer<u8>,
        kind: Pointer<u8>,
        flags: u64,
    ) -> Reply {
        const OF_EXISTING: u64 = MS_REMOUNT | MS_BIND | MS_MOVE | MS_SHARED | MS_PRIVATE | MS_SLAVE | MS_UNBINDABLE;
        if flags & OF_EXISTING != 0 || !self.memory.read_string(kind).is_ok_and(|kind| kind == b"tmpfs") {
            return self.pass();
        }
        let covered = self.look_up(PathAt::here(target), AtFlags::empty())?.status.st_dev;
        self.perform()?;
        // A path such as "." still leads to the covered directory.
        if let Ok(Found { inode: Inode { device, .. }, .. }) = self.look_up(PathAt::here(target), AtFlags::empty())
            && device != covered
        {
            self.forget_device(device);
            self.inodes.add_own(device);
        }
        Ok(0)
    }
}
