//! Applies the entries of layers to a folder.
//!
//! Nothing outside of it can change: `Tree::place` resolves all links in the parents of a path, and no call follows a
//! link at its end. No other process changes the folder meanwhile, since it is private and locked.

use crate::{
    Limit, Problem,
    entries::{self, Entry},
    paths,
};
use nix::{
    fcntl::AT_FDCWD,
    sys::{
        stat::{Mode, UtimensatFlags, utimensat},
        time::TimeSpec,
    },
    unistd::mkfifo,
};
use sha2::{Digest, Sha256};
use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsStr,
    fs::{self, File, Permissions},
    io::{self, Read},
    os::unix::{
        ffi::OsStrExt,
        fs::{PermissionsExt, symlink},
    },
    path::{Path, PathBuf},
};
use tar::EntryType;

const WHITEOUT: &[u8] = b".wh.";
const OPAQUE: &[u8] = b".wh..wh..opq";
const FOLDER_MODE: u32 = 0o755;
const WITHOUT_SET_ID: u32 = 0o1777;
const EPOCH: TimeSpec = TimeSpec::new(0, 0);

/// Stands for a path, so that the memory does not depend on the lengths of paths.
type Key = [u8; 16];

fn key(path: &Path) -> Key {
    let mut key = Key::default();
    key.copy_from_slice(&Sha256::digest(path.as_os_str().as_bytes())[..size_of::<Key>()]);
    key
}

pub struct Tree {
    root: PathBuf,
    entries: u64,
    /// The paths that the present layer has written, with all parents. Its whiteouts spare these.
    in_layer: BTreeSet<Key>,
    /// They are set last, because each change in a folder changes its time.
    folder_times: BTreeMap<Key, TimeSpec>,
    skipped_devices: BTreeSet<Key>,
}

impl Tree {
    pub fn create(root: &Path) -> Result<Tree, Problem> {
        create_folder(root).map_err(Problem::writing(root))?;
        Ok(Tree {
            // Keys need one spelling of each path.
            root: root.iter().collect(),
            entries: 0,
            in_layer: BTreeSet::new(),
            folder_times: BTreeMap::new(),
            skipped_devices: BTreeSet::new(),
        })
    }

    pub fn begin_layer(&mut self) {
        self.in_layer.clear();
    }

    pub fn apply(&mut self, entry: &mut Entry<impl Read>) -> Result<(), Problem> {
        Limit::Entries.add(&mut self.entries, 1)?;
        if entry.header().entry_type().is_pax_global_extensions() {
            return Ok(());
        }
        let name = paths::normalise(&entry.path());
        let (Some(parent), Some(file_name)) = (name.parent(), name.file_name()) else {
            // As in Docker, a layer cannot change the type or the mode of the root.
            self.folder_times.insert(key(&self.root), modified(entry)?);
            return Ok(());
        };
        // The driver aufs leaves folders of its own in layers.
        if parent.iter().any(|folder| folder.as_bytes().starts_with(WHITEOUT)) {
            return Ok(());
        }
        let path = self.place(&name)?;
        let hidden = match file_name.as_bytes().strip_prefix(WHITEOUT) {
            None => return self.write(entry, &path),
            Some(b"" | b"." | b"..") => return Err(self.damaged(&path, "is a whiteout without a name")),
            Some(_) if file_name.as_bytes() == OPAQUE => {
                self.create_parents(&path)?;
                path.parent().unwrap_or(&self.root).to_owned()
            }
            Some(hidden) => path.with_file_name(OsStr::from_bytes(hidden)),
        };
        self.remove_lower(hidden).map_err(Problem::writing(&path))
    }

    /// The path on this machine for a normalised name.
    fn place(&self, name: &Path) -> Result<PathBuf, Problem> {
        let parent = paths::resolve(&self.root, name.parent().unwrap_or(name))
            .map_err(|cause| self.damaged(name, &format!("cannot be reached: {cause}")))?;
        Ok(self.root.iter().chain(&parent).chain(name.file_name()).collect())
    }

    fn write(&mut self, entry: &mut Entry<impl Read>, path: &Path) -> Result<(), Problem> {
        let failed = Problem::writing(path);
        let time = modified(entry)?;
        let mode = entry.header().mode().map_err(Problem::in_stream)? & WITHOUT_SET_ID;
        let target = entry.link_target();
        let kind = entry.header().entry_type();
        self.create_parents(path)?;
        self.in_layer.insert(key(path));
        if kind.is_hard_link() {
            return self.link(path, &paths::normalise(&target));
        }
        // The oldest format marks a folder only with a slash.
        if kind.is_dir() || (kind.is_file() && entry.path().as_os_str().as_bytes().ends_with(b"/")) {
            if !is_folder(path) {
                paths::remove(path).map_err(&failed)?;
                fs::create_dir(path).map_err(&failed)?;
            }
            self.folder_times.insert(key(path), time);
            return set_mode(path, mode | 0o700).map_err(failed);
        }
        paths::remove(path).map_err(&failed)?;
        match kind {
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                entries::copy(entry, &File::create_new(path).map_err(&failed)?, path)?;
            }
            EntryType::Symlink if target.as_os_str().is_empty() => return Err(self.damaged(path, "links to nothing")),
            EntryType::Symlink => symlink(target, path).map_err(&failed)?,
            EntryType::Fifo => mkfifo(path, Mode::S_IRUSR).map_err(|errno| failed(errno.into()))?,
            EntryType::Char | EntryType::Block => {
                self.skipped_devices.insert(key(path));
                return Ok(());
            }
            _ => return Err(self.damaged(path, "has an unknown type")),
        }
        if !kind.is_symlink() {
            set_mode(path, mode | 0o400).map_err(&failed)?;
        }
        set_time(path, time).map_err(failed)
    }

    fn link(&self, path: &Path, target: &Path) -> Result<(), Problem> {
        if self.place(target)? == path {
            return Ok(());
        }
        paths::remove(path).map_err(Problem::writing(path))?;
        let original = self.place(target)?;
        match fs::symlink_metadata(&original) {
            Ok(found) if !found.is_dir() => fs::hard_link(original, path).map_err(Problem::writing(path)),
            _ if self.skipped_devices.contains(&key(&original)) => Ok(()),
            _ => Err(self.damaged(path, &format!("is a hard link to /{}, which is no file", target.display()))),
        }
    }

    fn create_parents(&mut self, path: &Path) -> Result<(), Problem> {
        let missing: Vec<_> = path.ancestors().skip(1).take_while(|parent| !is_folder(parent)).collect();
        for parent in missing.into_iter().rev() {
            Limit::Entries.add(&mut self.entries, 1)?;
            // As in an overlay, the folder hides a file of a lower layer.
            paths::remove(parent).and_then(|()| create_folder(parent)).map_err(Problem::writing(parent))?;
            self.folder_times.remove(&key(parent));
        }
        for parent in path.ancestors().skip(1) {
            if !self.in_layer.insert(key(parent)) {
                break;
            }
        }
        Ok(())
    }

    /// Removes what lower layers have at and below `path`.
    fn remove_lower(&self, path: PathBuf) -> io::Result<()> {
        let mut pending = vec![path];
        while let Some(path) = pending.pop() {
            if !self.in_layer.contains(&key(&path)) {
                paths::remove(&path)?;
            } else if is_folder(&path) {
                pending.extend(paths::sorted_children(&path)?);
            }
        }
        Ok(())
    }

    /// Simulations see the times, so a folder without an entry gets a fixed one.
    pub fn finish(self) -> io::Result<()> {
        let mut pending = vec![self.root];
        while let Some(folder) = pending.pop() {
            for child in fs::read_dir(&folder)? {
                let child = child?;
                if child.file_type()?.is_dir() {
                    pending.push(child.path());
                }
            }
            set_time(&folder, self.folder_times.get(&key(&folder)).copied().unwrap_or(EPOCH))?;
        }
        Ok(())
    }

    fn damaged(&self, path: &Path, what: &str) -> Problem {
        Problem::Damaged(format!("/{} {what}", path.strip_prefix(&self.root).unwrap_or(path).display()))
    }
}

/// Also refuses the extended headers that change the content, which `tar` would ignore.
fn modified(entry: &Entry<impl Read>) -> Result<TimeSpec, Problem> {
    if entry.records.keys().any(|key| key.starts_with(b"GNU.sparse.")) {
        return Err(Problem::Unsupported("sparse files in the format pax"));
    }
    let exact = entry.records.get(b"mtime".as_slice()).and_then(|text| parse_time(str::from_utf8(text).ok()?));
    Ok(exact.unwrap_or_else(|| TimeSpec::new(entry.header().mtime().unwrap_or(0).cast_signed(), 0)))
}

fn parse_time(text: &str) -> Option<TimeSpec> {
    let (seconds, fraction) = text.split_once('.').unwrap_or((text, ""));
    let nanoseconds: u32 = format!("{fraction:0<9.9}").parse().ok()?;
    Some(TimeSpec::new(seconds.parse().ok()?, nanoseconds.into()))
}

fn is_folder(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|metadata| metadata.is_dir())
}

fn create_folder(path: &Path) -> io::Result<()> {
    fs::create_dir(path)?;
    set_mode(path, FOLDER_MODE)
}

/// `path` must not be a link.
fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    fs::set_permissions(path, Permissions::from_mode(mode))
}

fn set_time(path: &Path, time: TimeSpec) -> io::Result<()> {
    Ok(utimensat(AT_FDCWD, path, &time, &time, UtimensatFlags::NoFollowSymlink)?)
}
