//! The files that the mounts of containers show. Nodes see each other's changes, but the user's files stay as they are.

use super::{
    Mount,
    mount_table::MountTable,
    survey::{Survey, has_runs},
};
use crate::{
    copy::copy_file,
    mounts::{self, mount_memory, mount_overlay, sorted_names},
    world::sandbox::roots::MEMORY_OPTIONS,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File, Permissions},
    io,
    os::unix::fs::{PermissionsExt, symlink},
    path::{Path, PathBuf},
    time::SystemTime,
};

pub(super) struct Sources {
    /// A folder in memory.
    folder: PathBuf,
    entries: usize,
    mounts: MountTable,
    /// The writable copy of each path of the machine, by the path as the user has written it.
    copies: BTreeMap<PathBuf, PathBuf>,
    shared: BTreeMap<String, PathBuf>,
}

impl Sources {
    /// `paths` has the real path, without symbolic links, for each one that the user has written.
    pub fn create(folder: PathBuf, paths: &BTreeMap<PathBuf, PathBuf>) -> io::Result<Sources> {
        fs::create_dir(&folder)?;
        mount_memory(&folder, &MEMORY_OPTIONS)?;
        let mut sources = Sources {
            folder,
            entries: 0,
            mounts: MountTable::read()?,
            copies: BTreeMap::new(),
            shared: BTreeMap::new(),
        };
        let all = BTreeSet::from_iter(paths.values().map(PathBuf::as_path));
        for outermost in all.iter().filter(|path| !path.ancestors().skip(1).any(|above| all.contains(above))) {
            let copy = sources.new_entry();
            let copied = sources.show_copy(outermost, &copy);
            copied.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", outermost.display())))?;
            for (written, real) in paths {
                if let Ok(rest) = real.strip_prefix(outermost) {
                    let inside = PathBuf::from_iter(copy.iter().chain(rest));
                    // A node may fill this folder through the outer mount.
                    if !inside.exists() {
                        fs::create_dir_all(&inside)?;
                    }
                    sources.copies.insert(written.clone(), inside);
                }
            }
        }
        Ok(sources)
    }

    pub fn open(&mut self, mount: &Mount) -> io::Result<File> {
        let new = self.new_entry();
        match mount {
            Mount::Path(path) => return mounts::open(&self.copies[path]),
            Mount::Shared(name) => {
                let folder = self.shared.entry(name.clone()).or_insert(new);
                fs::create_dir_all(&folder)?;
                return mounts::open(folder);
            }
            Mount::Memory => {
                fs::create_dir(&new)?;
                fs::set_permissions(&new, Permissions::from_mode(0o1777))?;
            }
            Mount::Text(text) => {
                fs::write(&new, text)?;
                fs::set_permissions(&new, Permissions::from_mode(if text.starts_with("#!") { 0o755 } else { 0o644 }))?;
                // A simulation shows the real time of a file that is older than its start.
                File::open(&new)?.set_modified(SystemTime::UNIX_EPOCH)?;
            }
        }
        mounts::open(&new)
    }

    pub fn empty_folder(&mut self) -> io::Result<File> {
        let new = self.new_entry();
        fs::create_dir(&new)?;
        mounts::open(&new)
    }

    fn new_entry(&mut self) -> PathBuf {
        self.entries += 1;
        self.folder.join(self.entries.to_string())
    }

    fn show_copy(&mut self, source: &Path, copy: &Path) -> io::Result<()> {
        let status = fs::symlink_metadata(source)?;
        if !status.is_dir() {
            return copy_entry(source, copy);
        }
        // An overlay starts at once, but only a tracer can rename the folders that a program finds there.
        let survey = Survey::of(source);
        if survey.can_be_copied {
            return copy_tree(source, copy, &has_runs);
        }
        fs::create_dir(copy)?;
        // An overlay does not show the mounts in its folder, so each entry beside them gets its own.
        if !self.mounts.has_foreign_mount_in(source) {
            match mount_overlay(&mounts::open(source)?, &self.new_entry(), copy) {
                Ok(()) => {
                    survey.runs.iter().try_for_each(|runs| mount_memory(&copy.join(runs), "mode=755"))?;
                    return fs::set_permissions(copy, status.permissions());
                }
                // Linux refuses some file systems, and may refuse a project with the disks of another run.
                Err(error) if error.kind() == io::ErrorKind::InvalidInput => {}
                Err(error) => return Err(error),
            }
        }
        // `sorted_names` would take a closed folder for an empty one.
        fs::read_dir(source)?;
        for name in sorted_names(source)? {
            let entry = source.join(&name);
            let copy = copy.join(name);
            let is_hidden = self.mounts.is_own(&entry) || has_runs(&entry);
            match if is_hidden { fs::create_dir(copy) } else { self.show_copy(&entry, &copy) } {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                shown => {
                    shown.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", entry.display())))?
                }
            }
        }
        fs::set_permissions(copy, status.permissions())
    }
}

/// Copies a folder with modes and times. The folders for which `is_skipped` returns true stay empty.
pub(super) fn copy_tree(source: &Path, copy: &Path, is_skipped: &dyn Fn(&Path) -> bool) -> io::Result<()> {
    fs::create_dir_all(copy)?;
    // `sorted_names` would take a closed folder for an empty one.
    fs::read_dir(source)?;
    for name in sorted_names(source)? {
        let entry = source.join(&name);
        if !fs::symlink_metadata(&entry)?.is_dir() {
            copy_entry(&entry, &copy.join(name))?;
        } else if is_skipped(&entry) {
            fs::create_dir(copy.join(name))?;
        } else {
            copy_tree(&entry, &copy.join(name), is_skipped)?;
        }
    }
    fs::set_permissions(copy, fs::metadata(source)?.permissions())
}

/// Sockets and pipes are of no use without their processes, and are left out.
fn copy_entry(source: &Path, copy: &Path) -> io::Result<()> {
    let status = fs::symlink_metadata(source)?;
    if status.is_symlink() {
        symlink(fs::read_link(source)?, copy)?;
    } else if status.is_file() {
        copy_file(source, copy)?;
        File::open(copy)?.set_modified(status.modified()?)?;
    }
    Ok(())
}
