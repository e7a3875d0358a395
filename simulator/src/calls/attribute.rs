//! Extended attributes.
//!
//! Before Linux 6.6, files in memory have no attributes of the namespace `user`. So the simulator keeps those itself, on any
//! kernel, and lists no others. The real kernel serves all other files.

use super::{
    argument::{flags, registers},
    error,
    name::{Found, PathAt},
};
use crate::{
    Clock, Subject,
    kernel::{Descriptor, Inode, Kernel, Kind, Reply, Stop},
    linux::{Pointer, descriptor, vdso::SCRATCH},
};
use bytes::Bytes;
use nix::{errno::Errno, fcntl::AtFlags, libc::*};

const NAMESPACE: &[u8] = b"user.";
const NAME_BYTES_MAX: usize = 255;
/// The limit for a value, and for a list of names.
const VALUE_BYTES_MAX: usize = 65536;

flags! {
    pub struct SetFlags: i32 { XATTR_CREATE, XATTR_REPLACE }
}

/// The first argument of a call, in the form that the prefix of its name gives it.
#[derive(Clone, Copy)]
enum Target {
    Path(Pointer<u8>, AtFlags),
    Open(Descriptor),
}

/// Defines the three handlers of an operation: for a path, for a path that may be a symbolic link, and for a descriptor.
macro_rules! handlers {
    ($path:ident $link:ident $open:ident => $operation:ident($($name:ident: $type:ty),*)) => {
        pub(super) fn $path(&mut self, path: Pointer<u8>, $($name: $type),*) -> Reply {
            self.$operation(Target::Path(path, AtFlags::empty()), $($name),*)
        }

        pub(super) fn $link(&mut self, path: Pointer<u8>, $($name: $type),*) -> Reply {
            self.$operation(Target::Path(path, AtFlags::AT_SYMLINK_NOFOLLOW), $($name),*)
        }

        pub(super) fn $open(&mut self, descriptor: Descriptor, $($name: $type),*) -> Reply {
            self.$operation(Target::Open(descriptor), $($name),*)
        }
    };
}

impl Kernel {
    handlers!(sys_getxattr sys_lgetxattr sys_fgetxattr => get_attribute(name: Pointer<u8>, value: Pointer<u8>, room: usize));
    handlers!(sys_listxattr sys_llistxattr sys_flistxattr => list_attributes(names: Pointer<u8>, room: usize));
    handlers!(sys_removexattr sys_lremovexattr sys_fremovexattr => remove_attribute(name: Pointer<u8>));
    handlers!(
        sys_setxattr sys_lsetxattr sys_fsetxattr
            => set_attribute(name: Pointer<u8>, value: Pointer<u8>, length: usize, flags: SetFlags)
    );

    fn get_attribute(&mut self, target: Target, name: Pointer<u8>, value: Pointer<u8>, room: usize) -> Reply {
        let name = self.attribute_name(name)?;
        if !name.starts_with(NAMESPACE) {
            return Err(Stop::Pass);
        }
        let found = self.file_in_memory(target)?;
        self.check_access(target, R_OK)?;
        if name == NAMESPACE {
            return error(EINVAL);
        }
        let bytes = self.inodes.attributes(found.inode).and_then(|all| all.get(&name)).ok_or(Errno::ENODATA)?;
        self.put_if_room(value, room, bytes)
    }

    fn list_attributes(&mut self, target: Target, names: Pointer<u8>, room: usize) -> Reply {
        let found = self.file_in_memory(target)?;
        let mut list = Vec::new();
        for name in self.inodes.attributes(found.inode).into_iter().flat_map(|all| all.keys()) {
            list.extend_from_slice(name);
            list.push(0);
        }
        self.put_if_room(names, room, &list)
    }

    fn set_attribute(
        &mut self,
        target: Target,
        name: Pointer<u8>,
        value: Pointer<u8>,
        length: usize,
        flags: SetFlags,
    ) -> Reply {
        if !SetFlags::all().contains(flags) {
            return error(EINVAL);
        }
        if length > VALUE_BYTES_MAX {
            return error(E2BIG);
        }
        let value = self.memory.read_array(value, length)?;
        self.change_attribute(target, name, Some(value.into()), flags)
    }

    fn remove_attribute(&mut self, target: Target, name: Pointer<u8>) -> Reply {
        self.change_attribute(target, name, None, SetFlags::XATTR_REPLACE)
    }

    fn change_attribute(&mut self, target: Target, name: Pointer<u8>, value: Option<Bytes>, flags: SetFlags) -> Reply {
        let name = self.attribute_name(name)?;
        let Found { inode, .. } = self.file_in_memory(target)?;
        let Inode { device, number: file } = inode;
        if !name.starts_with(NAMESPACE) {
            // Programs that copy files try to set access lists, and expect file systems without them.
            return if self.disks.has(device) && value.is_some() { error(EOPNOTSUPP) } else { Err(Stop::Pass) };
        }
        self.check_access(target, W_OK)?;
        let exists = self.inodes.attributes(inode).is_some_and(|all| all.contains_key(&name));
        if name == NAMESPACE {
            return error(EINVAL);
        } else if exists && flags.contains(SetFlags::XATTR_CREATE) {
            return error(EEXIST);
        } else if !exists && flags.contains(SetFlags::XATTR_REPLACE) {
            return error(ENODATA);
        }
        let subject = Subject::Attribute { file, name: name.clone(), value: value.clone() };
        self.ask_before(device, subject.clone())?;
        // If the real file takes the attribute too, the copy of the disk after the simulation has it.
        if self.perform() == Err(Stop::Gone) {
            return Err(Stop::Gone);
        }
        self.inodes.set_attribute(inode, name, value);
        self.times(inode).changed = self.time(Clock::Wall);
        self.note_user(device);
        let result = self.progress(0)?;
        self.ask_after(device, subject, result)
    }

    fn attribute_name(&self, name: Pointer<u8>) -> Reply<Bytes> {
        match self.memory.read_string(name) {
            Ok(name) if (1..=NAME_BYTES_MAX).contains(&name.len()) => Ok(name.into()),
            Ok(_) | Err(Errno::ENAMETOOLONG) => error(ERANGE),
            Err(other) => Err(other.into()),
        }
    }

    /// Finds a regular file or a directory in memory. For any other file, it leaves the call to the real kernel.
    fn file_in_memory(&mut self, target: Target) -> Reply<Found> {
        match target {
            Target::Open(descriptor) => {
                let (id, Kind::Private(_)) = self.find(descriptor)? else { return Err(Stop::Pass) };
                if descriptor::flags(&self.file(id).duplicate) & O_PATH != 0 {
                    return error(EBADF);
                }
                self.look_up_descriptor(descriptor)
            }
            Target::Path(path, flags) => {
                let found = self.look_up(PathAt::here(path), flags)?;
                if ![S_IFREG, S_IFDIR].contains(&found.file_type()) {
                    return Err(Stop::Pass);
                }
                let system = Pointer::<statfs64>::new(SCRATCH);
                self.execute(SYS_statfs, registers![path, system])?;
                if self.memory.read(system)?.f_type == TMPFS_MAGIC { Ok(found) } else { Err(Stop::Pass) }
            }
        }
    }

    /// An attribute has the permissions of the content of its file.
    fn check_access(&mut self, target: Target, access: i32) -> Reply {
        let PathAt { directory, path } = match target {
            Target::Path(path, _) => PathAt::here(path),
            Target::Open(directory) => PathAt { directory, path: self.lend_path(b"")? },
        };
        self.execute(SYS_faccessat2, registers![directory, path, access, AT_EACCESS | AT_EMPTY_PATH])
    }

    /// Returns the length of a result. With a room of 0, a program asks only for that.
    fn put_if_room(&self, place: Pointer<u8>, room: usize, bytes: &[u8]) -> Reply {
        if room > 0 {
            if bytes.len() > room.min(VALUE_BYTES_MAX) {
                return error(if room < VALUE_BYTES_MAX { ERANGE } else { E2BIG });
            }
            self.memory.write_array(place, bytes)?;
        }
        Ok(bytes.len() as i64)
    }
}
