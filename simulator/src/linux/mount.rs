//! Reads `/proc/PID/mountinfo`, and copies mounts from one namespace to another.

use nix::{NixPath, errno::Errno, libc::*, mount::MsFlags};
use std::{
    ffi::OsString,
    fs::{self, File},
    io,
    os::{
        fd::{AsRawFd, FromRawFd},
        unix::ffi::OsStringExt,
    },
    path::{Path, PathBuf},
};

// The crate `libc` lacks these.
const FSPICK_CLOEXEC: u32 = 1;
const FSPICK_EMPTY_PATH: u32 = 8;
const FSCONFIG_CMD_RECONFIGURE: u32 = 7;
const MOVE_MOUNT_F_EMPTY_PATH: u32 = 4;

/// A line of `mountinfo`.
#[derive(Clone, Debug, PartialEq)]
pub struct Mount {
    pub id: u64,
    pub parent: u64,
    pub device: u64,
    /// The part of the file system that the mount shows. It ends with `//deleted` if that part has lost its name.
    pub root: OsString,
    pub path: PathBuf,
    pub flags: MsFlags,
    pub propagation: Propagation,
    pub kind: String,
    pub source: OsString,
    /// The options of the file system, as the kernel escapes them.
    pub options: Vec<u8>,
}

/// See mount_namespaces(7).
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Propagation {
    pub peer_group: Option<u64>,
    pub master: Option<u64>,
    pub is_unbindable: bool,
}

impl Mount {
    pub fn parse_all(text: &[u8]) -> io::Result<Vec<Mount>> {
        let lines = text.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
        let mounts: Option<_> = lines.map(Mount::parse).collect();
        mounts.ok_or_else(|| io::Error::other("the list of mounts has an unknown form"))
    }

    fn parse(line: &[u8]) -> Option<Mount> {
        let fields = Vec::from_iter(line.split(|byte| *byte == b' '));
        let [id, parent, device, root, path, flags, ref tags @ .., b"-", kind, source, options] = fields[..] else {
            return None;
        };
        let text = |field| str::from_utf8(field).ok();
        let group = |name: &str| tags.iter().find_map(|tag| text(tag)?.strip_prefix(name)?.parse().ok());
        let (major, minor) = text(device)?.split_once(':')?;
        Some(Mount {
            id: text(id)?.parse().ok()?,
            parent: text(parent)?.parse().ok()?,
            device: makedev(major.parse().ok()?, minor.parse().ok()?),
            root: unescape(root),
            path: unescape(path).into(),
            flags: text(flags)?.split(',').map(flag).collect(),
            propagation: Propagation {
                peer_group: group("shared:"),
                master: group("master:"),
                is_unbindable: tags.iter().any(|tag| tag == b"unbindable"),
            },
            kind: String::from_utf8_lossy(kind).into_owned(),
            source: unescape(source),
            options: options.to_vec(),
        })
    }

    pub fn option(&self, name: &str) -> Option<OsString> {
        let mut options = self.options.split(|byte| *byte == b',');
        options.find_map(|option| option.strip_prefix(name.as_bytes())?.strip_prefix(b"=")).map(unescape)
    }
}

fn flag(name: &str) -> MsFlags {
    match name {
        "ro" => MsFlags::MS_RDONLY,
        "nosuid" => MsFlags::MS_NOSUID,
        "nodev" => MsFlags::MS_NODEV,
        "noexec" => MsFlags::MS_NOEXEC,
        "noatime" => MsFlags::MS_NOATIME,
        "nodiratime" => MsFlags::MS_NODIRATIME,
        "relatime" => MsFlags::MS_RELATIME,
        "nosymfollow" => MsFlags::from_bits_retain(MS_NOSYMFOLLOW),
        _ => MsFlags::empty(),
    }
}

/// Replaces each backslash and its three octal digits.
fn unescape(mut field: &[u8]) -> OsString {
    let mut bytes = Vec::with_capacity(field.len());
    loop {
        field = match field {
            [b'\\', high @ b'0'..=b'3', middle @ b'0'..=b'7', low @ b'0'..=b'7', rest @ ..] => {
                bytes.push((high - b'0') << 6 | (middle - b'0') << 3 | (low - b'0'));
                rest
            }
            [byte, rest @ ..] => {
                bytes.push(*byte);
                rest
            }
            [] => return OsString::from_vec(bytes),
        };
    }
}

/// Returns the ID of the mount through which a file was opened.
pub fn id_of(file: &File) -> io::Result<u64> {
    let text = fs::read_to_string(format!("/proc/self/fdinfo/{}", file.as_raw_fd()))?;
    let id = text.lines().find_map(|line| line.strip_prefix("mnt_id:")?.trim().parse().ok());
    id.ok_or_else(|| io::Error::other("the kernel does not name the mount of a file"))
}

/// Returns a bind mount of a file of this thread's namespace. It is in no namespace until [`attach`].
pub fn copy(source: &File, is_recursive: bool) -> io::Result<File> {
    let depth = if is_recursive { AT_RECURSIVE } else { 0 };
    let flags = OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | (AT_EMPTY_PATH | depth).cast_unsigned();
    // SAFETY: the kernel reads only the empty path.
    let number = Errno::result(unsafe { syscall(SYS_open_tree, source.as_raw_fd(), c"".as_ptr(), flags) })?;
    // SAFETY: nothing else owns a new descriptor.
    Ok(unsafe { File::from_raw_fd(number as i32) })
}

pub fn attach(copy: &File, target: &Path) -> io::Result<()> {
    // SAFETY: the kernel reads only the two paths.
    let result = target.with_nix_path(|target| unsafe {
        syscall(SYS_move_mount, copy.as_raw_fd(), c"".as_ptr(), AT_FDCWD, target.as_ptr(), MOVE_MOUNT_F_EMPTY_PATH)
    })?;
    Ok(Errno::result(result).map(drop)?)
}

/// Changes the flags or the propagation of a mount.
pub fn change(target: &Path, flags: MsFlags) -> io::Result<()> {
    Ok(nix::mount::mount(None::<&str>, target, None::<&str>, flags, None::<&str>)?)
}

/// Remounts a file system with the options that it has, so that the kernel forgets its cached names that are not in use.
/// That fails for a file system of an outer user namespace.
pub fn reconfigure(root: &File) -> io::Result<()> {
    // SAFETY: the kernel reads only the empty path.
    let result = unsafe { syscall(SYS_fspick, root.as_raw_fd(), c"".as_ptr(), FSPICK_CLOEXEC | FSPICK_EMPTY_PATH) };
    // SAFETY: nothing else owns a new descriptor.
    let context = unsafe { File::from_raw_fd(Errno::result(result)? as i32) };
    // SAFETY: the call takes numbers and null pointers.
    let result = unsafe { syscall(SYS_fsconfig, context.as_raw_fd(), FSCONFIG_CMD_RECONFIGURE, 0_usize, 0_usize, 0) };
    Ok(Errno::result(result).map(drop)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_path_of_any_bytes_is_read_back(name: Vec<u8>, master: Option<u64>) {
            let escape = |byte: &u8| match byte {
                b' ' | b'\t' | b'\n' | b'\\' | b',' => format!("\\{byte:03o}").into_bytes(),
                _ => vec![*byte],
            };
            let path = Vec::from_iter(name.iter().flat_map(escape));
            let tag = master.map(|group| format!(" master:{group}")).unwrap_or_default();
            let parts: [&[u8]; 6] = [b"7 2 0:9 / ", &path, b" ro", tag.as_bytes(), b" - overlay  rw,upperdir=", &path];
            let mounts = Mount::parse_all(&parts.concat())?;
            let name = OsString::from_vec(name);
            prop_assert_eq!(mounts[0].path.as_os_str(), &name);
            prop_assert_eq!(mounts[0].option("upperdir"), Some(name));
            prop_assert_eq!(mounts[0].propagation.master, master);
        }
    }
}
