//! The entries that an image has in `/run` and in the temporary folders. The folders of the view would hide them.

use super::{Roots, roots::root_of};
use crate::{
    mounts::{cover, sorted_names},
    view::NODES,
};
use std::{
    collections::BTreeMap,
    fs, io,
    os::unix::fs::{MetadataExt, lchown, symlink},
    path::{Path, PathBuf},
};

pub(in crate::world) const TEMPORARY_FOLDERS: [&str; 2] = ["/tmp", "/var/tmp"];

#[derive(Clone)]
pub(super) struct Entry {
    /// The path before the root folder is entered.
    pub source: PathBuf,
    pub target: PathBuf,
}

/// Lists a folder in the image of an owner, if it has one. Whitewater's own paths come before those of the image.
pub(super) fn entries(roots: &Roots, owner: &str, folder: &str) -> io::Result<Vec<Entry>> {
    let has_image = roots.layouts.get(owner).is_some_and(|layout| layout.root.is_some());
    let inside = root_of(owner).join(folder.trim_start_matches('/'));
    // From here, a symbolic link would lead to the files of the machine.
    if !has_image || !inside.canonicalize().is_ok_and(|real| real == inside) {
        return Ok(Vec::new());
    }
    let is_own = |target: &Path| {
        target.to_string_lossy().starts_with(NODES) || roots.kept.iter().any(|kept| kept.starts_with(target))
    };
    let names = sorted_names(&inside)?.into_iter();
    let entries = names.map(|name| Entry { source: inside.join(&name), target: Path::new(folder).join(name) });
    Ok(entries.filter(|entry| !is_own(&entry.target)).collect())
}

/// Adds the symbolic links of all images to the temporary folders, and a mount point for each other entry.
pub(super) fn make_temporary_mount_points(roots: &Roots) -> io::Result<()> {
    for folder in TEMPORARY_FOLDERS.into_iter().filter(|folder| Path::new(folder).is_dir()) {
        let mut sources = BTreeMap::new();
        for owner in roots.layouts.keys() {
            sources.extend(entries(roots, owner, folder)?.into_iter().map(|entry| (entry.target, entry.source)));
        }
        if !sources.is_empty() {
            cover(folder, "mode=1777", |path| !sources.contains_key(path))?;
        }
        for (target, source) in sources {
            match fs::symlink_metadata(&source)? {
                file if file.is_symlink() => symlink(fs::read_link(source)?, target)?,
                file if file.is_dir() => fs::create_dir(target)?,
                _ => fs::write(target, "")?,
            }
        }
    }
    Ok(())
}

/// Copies a file or a folder with modes and owners. It replaces no file.
pub(super) fn copy(source: &Path, target: &Path) -> io::Result<()> {
    let file = fs::symlink_metadata(source)?;
    if fs::symlink_metadata(target).is_ok_and(|present| !present.is_dir() || !file.is_dir()) {
        return Ok(());
    }
    if file.is_symlink() {
        return symlink(fs::read_link(source)?, target);
    }
    if file.is_dir() {
        fs::create_dir_all(target)?;
        for name in sorted_names(source)? {
            copy(&source.join(&name), &target.join(name))?;
        }
    } else if file.is_file() {
        fs::copy(source, target)?;
    } else {
        return Ok(());
    }
    // The sandbox of an ordinary user knows no other users.
    let _unknown = lchown(target, Some(file.uid()), Some(file.gid()));
    fs::set_permissions(target, file.permissions())
}
