//! Makes the packed files of a run the root folder of this process.
//!
//! The manifest may come from anywhere. Its files are created in a file system in memory that only this process sees,
//! and never through a symbolic link.

use super::{Entry, MANIFEST, Manifest, STORE, Special, collect::content_name};
use crate::{mounts, simulation::OF_KERNEL, store::RunDir};
use flate2::read::GzDecoder;
use nix::{
    fcntl::AT_FDCWD,
    sys::{
        stat::{Mode, SFlag, UtimensatFlags, mknod, utimensat},
        time::TimeSpec,
    },
};
use simulator::{FILE_BYTES_MAX, PRIVATE_FOLDERS};
use std::{
    collections::BTreeSet,
    fs::{self, File, Permissions},
    io::{self, Read, Write},
    os::{
        fd::AsRawFd,
        unix::fs::{PermissionsExt, symlink},
    },
    path::{Component, Path, PathBuf},
    time::{Duration, SystemTime},
};

/// The new root folder is built here. A simulation hides this folder anyway, and no run lies in it.
const STAGE: &str = "/sys";
/// The rights to read, write and execute, and the sticky bit.
const MODE_BITS: u32 = 0o1777;
/// On a folder, the setgid bit grants no rights.
const FOLDER_MODE_BITS: u32 = 0o3777;

/// This thread must have a mount namespace of its own.
pub(in crate::simulation) fn enter(run: &RunDir) -> io::Result<()> {
    let manifest = Manifest::read(run).map_err(io::Error::other)?;
    let stores = Vec::from_iter(run.path().ancestors().map(|folder| folder.join(STORE)).filter(|it| it.is_dir()));
    let root = Path::new(STAGE);
    mounts::mount_memory(root, &format!("size={FILE_BYTES_MAX},mode=755"))?;
    unpack(&manifest, &stores, root)?;
    show_devices(root)?;
    mounts::enter_root(root)
}

/// Mounts the machine's `/dev`, but keeps the packed `/dev/shm`, because files of other programs would change the run.
fn show_devices(root: &Path) -> io::Result<()> {
    let shared_memory = root.join("dev/shm");
    let packed = File::open(&shared_memory)?;
    mounts::bind(Path::new("/dev"), &root.join("dev"))?;
    if shared_memory.is_dir() && !shared_memory.is_symlink() {
        mounts::bind(Path::new(&format!("/proc/self/fd/{}", packed.as_raw_fd())), &shared_memory)?;
    }
    Ok(())
}

fn unpack(manifest: &Manifest, stores: &[PathBuf], root: &Path) -> io::Result<()> {
    let below_root = |path: &Path| root.join(path.strip_prefix("/").unwrap_or(path));
    let mut folders = BTreeSet::from([Path::new("/")]);
    for folder in OF_KERNEL.iter().chain(&PRIVATE_FOLDERS).chain(&["/etc"]).map(Path::new) {
        fs::create_dir_all(below_root(folder))?;
        folders.extend(folder.ancestors());
    }
    // The map has each folder before its entries.
    for (path, entry) in &manifest.entries {
        let is_plain = path.components().skip(1).all(|part| matches!(part, Component::Normal(_)));
        if !is_plain || !path.parent().is_some_and(|parent| folders.contains(parent)) {
            let path = path.to_string_lossy();
            return Err(io::Error::other(format!("{MANIFEST}: {} lies in no packed folder", path.escape_debug())));
        }
        let is_needed_folder = folders.contains(path.as_path());
        let created = match entry {
            Entry::Folder { .. } if is_needed_folder => Ok(()),
            Entry::Folder { mode } => {
                folders.insert(path);
                create_folder(&below_root(path), *mode)
            }
            Entry::Link { target } => symlink(target, below_root(path)),
            Entry::File { mode, modified_ns, special: Some(special), .. } => {
                create_special(&below_root(path), *special, *mode, Duration::from_nanos(*modified_ns))
            }
            Entry::File { mode, length, modified_ns, content, special: None } => {
                let bytes = content.as_ref().map(|name| read_content(name, *length, stores)).transpose();
                bytes.and_then(|bytes| {
                    let mut file = File::create_new(below_root(path))?;
                    file.write_all(&bytes.unwrap_or_default())?;
                    file.set_len(*length)?;
                    file.set_permissions(Permissions::from_mode(mode & MODE_BITS))?;
                    file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_nanos(*modified_ns))
                })
            }
        };
        created.map_err(|error| io::Error::other(format!("{}: {error}", path.to_string_lossy().escape_debug())))?;
    }
    Ok(())
}

fn create_folder(path: &Path, mode: u32) -> io::Result<()> {
    fs::create_dir(path)?;
    fs::set_permissions(path, Permissions::from_mode(mode & FOLDER_MODE_BITS))
}

fn create_special(path: &Path, special: Special, mode: u32, modified: Duration) -> io::Result<()> {
    let kind = match special {
        Special::Fifo => SFlag::S_IFIFO,
        Special::Socket => SFlag::S_IFSOCK,
    };
    mknod(path, kind, Mode::empty(), 0)?;
    fs::set_permissions(path, Permissions::from_mode(mode & MODE_BITS))?;
    Ok(utimensat(AT_FDCWD, path, &TimeSpec::UTIME_OMIT, &modified.into(), UtimensatFlags::NoFollowSymlink)?)
}

fn read_content(name: &str, length: u64, stores: &[PathBuf]) -> io::Result<Vec<u8>> {
    if length > FILE_BYTES_MAX {
        return Err(io::Error::other(format!("it is longer than {} GiB", FILE_BYTES_MAX >> 30)));
    }
    let stored = stores.iter().map(|store| store.join(name)).find(|file| !name.contains('/') && file.is_file());
    let missing =
        format!("its content is missing. Copy the folder `{STORE}`, too; for a search, it is in that of the search");
    let mut bytes = Vec::new();
    let read =
        GzDecoder::new(File::open(stored.ok_or(io::Error::other(missing))?)?).take(length).read_to_end(&mut bytes);
    if read.is_err() || content_name(&bytes) != name {
        return Err(io::Error::other(format!("its content, {STORE}/{name}, is damaged")));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    fn file(content: Option<&str>) -> Entry {
        Entry::File { mode: 0o4755, length: 3, modified_ns: 7, content: content.map(str::to_owned), special: None }
    }

    /// Unpacks into the folder `root` of a new one, which is also the store.
    fn unpacked(entries: impl Fn(&Path) -> BTreeMap<PathBuf, Entry>) -> (tempfile::TempDir, io::Result<()>) {
        let top = tempfile::tempdir().expect("a folder");
        let manifest = Manifest { version: 1, entries: entries(top.path()), paths: Vec::new() };
        let result = unpack(&manifest, &[top.path().to_owned()], &top.path().join("root"));
        (top, result)
    }

    #[test]
    fn a_file_gets_no_special_rights_and_needs_its_true_content() {
        let (top, result) = unpacked(|_| [("/a".into(), file(None))].into());
        let status = fs::metadata(top.path().join("root/a")).expect("a file");
        assert!(result.is_ok() && status.permissions().mode() & 0o7777 == 0o755 && status.len() == 3);
        let error = |name: &str| {
            let (_top, result) = unpacked(|top| {
                fs::write(top.join("damaged.gz"), "abc").expect("a file");
                [("/a".into(), file(Some(name)))].into()
            });
            result.expect_err("no content").to_string()
        };
        assert!(error("damaged.gz").contains("is damaged"));
        assert!(error("other.gz").contains("is missing") && error("./damaged.gz").contains("is missing"));
    }

    proptest! {
        #[test]
        fn no_manifest_writes_outside_of_the_root_folder(
            entries in prop::collection::vec(("/?(a|b|etc|\\.\\.)(/(a|b|\\.\\.|\\.)){0,2}", 0..4), 0..6),
        ) {
            let (top, _any) = unpacked(|top| {
                let kinds = [file(None), Entry::Folder { mode: 0o755 }, Entry::Link { target: top.into() }, Entry::Link { target: "../a".into() }];
                entries.iter().map(|(path, kind)| (path.into(), kinds[*kind as usize].clone())).collect()
            });
            prop_assert_eq!(fs::read_dir(top.path()).expect("a folder").count(), 1);
        }
    }
}
