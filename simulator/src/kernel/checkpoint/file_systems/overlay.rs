//! Keeps an overlay right while the tmpfs with its upper layer is rolled back.
//!
//! Templates have their roots and their programs in the overlay, so it has to stay mounted, and it does not notice a change
//! of a layer. So new files are removed through the overlay, it forgets its cached names after the layer is restored, and
//! each file of the layer is then compared with the one that the overlay shows.

use super::{
    names::Listing,
    namespace::Namespace,
    node::{Access, alias, changed, mark_unchanged},
    path::{below, locate, refusal},
    store::{Store, StoredMount},
    tmpfs::Tmpfs,
};
use crate::{
    kernel::{Inode, inode::Inodes},
    linux::mount::{self, Mount},
};
use rustc_hash::{FxHashMap, FxHashSet};
use std::{
    collections::BTreeMap,
    fs::{self, File, Metadata},
    io,
    os::unix::fs::{FileTypeExt, MetadataExt},
    path::{Path, PathBuf},
    rc::Rc,
};

pub struct Overlay {
    pub device: u64,
    pub mount: StoredMount,
    pub upper_root: Inode,
    upper: File,
    lower: File,
}

/// A name in the upper layer.
pub struct Entry {
    path: PathBuf,
    /// `None` for a whiteout, which hides a file of the lower layer.
    pub shown: Option<Shown>,
}

pub struct Shown {
    pub inode: Inode,
    pub access: Access,
    is_of_machine: bool,
}

fn is_whiteout(status: &Metadata) -> bool {
    status.file_type().is_char_device() && status.rdev() == 0
}

impl Overlay {
    /// Returns `None` unless the overlay has one lower layer, its upper layer is on one of these file systems, and both are
    /// still at the paths in its options.
    pub fn find(
        store: &Rc<Store>,
        namespace: &Namespace,
        mount: &Mount,
        systems: &mut BTreeMap<u64, Tmpfs>,
    ) -> Option<Overlay> {
        let path = |option| mount.option(option).map(PathBuf::from).filter(|path| path.is_absolute());
        let upper = path("upperdir")?;
        let status = fs::metadata(&upper).ok()?;
        let system = systems.get_mut(&status.dev())?;
        if changed(&fs::metadata(&mount.path).ok()?) != changed(&status) {
            return None;
        }
        system.ignored.insert(fs::metadata(path("workdir")?).ok()?.ino());
        Some(Overlay {
            device: mount.device,
            upper_root: Inode::from(&status),
            upper: locate(&below(&system.mount.root, upper.strip_prefix(&system.path).ok()?)).ok()?,
            lower: locate(&path("lowerdir")?).ok()?,
            mount: store.add(namespace, mount).ok()?,
        })
    }

    fn merged(&self, path: &Path) -> PathBuf {
        below(&self.mount.root, path)
    }

    /// Lists a folder of the upper layer.
    fn list(&self, folder: &Path) -> io::Result<Vec<(PathBuf, Metadata)>> {
        let describe = |entry: fs::DirEntry| Ok((folder.join(entry.file_name()), entry.metadata()?));
        fs::read_dir(below(&self.upper, folder))?.map(|entry| describe(entry?)).collect()
    }

    /// Adds the files of the upper layer to `mapped`, because the simulator does not follow the maps of an overlay.
    pub fn save(&self, inodes: &Inodes, mapped: &mut FxHashSet<Inode>) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        let mut identities = FxHashMap::default();
        let mut left = self.list(Path::new("/"))?;
        while let Some((path, status)) = left.pop() {
            if status.is_dir() {
                left.extend(self.list(&path)?);
            } else if status.is_file() {
                mapped.insert(Inode::from(&status));
            }
            let mut shown = None;
            if !is_whiteout(&status) {
                let inode = Inode::from(&fs::symlink_metadata(self.merged(&path))?);
                // The first name of a copied file keeps the number of its original, but only while it is cached.
                if *identities.entry(status.ino()).or_insert(inode) != inode {
                    return Err(refusal(&path, "is a new hard link to a file of an image"));
                }
                let is_of_machine = inodes.is_file_of_machine(&status);
                shown = Some(Shown { inode, access: Access::of(&status), is_of_machine });
            }
            entries.push(Entry { path, shown });
        }
        Ok(entries)
    }

    /// Removes the files that the listing of the upper layer lacks. Returns the copies of lower folders that it lacks. They
    /// must stay, because the overlay may have them in use, and no program can tell them from their originals.
    pub fn remove_new_files(&self, listing: &Listing) -> io::Result<Vec<Inode>> {
        self.clear(Path::new("/"), Some(self.upper_root.number), listing)
    }

    /// `folder` is `None` if the listing lacks the folder at this path.
    fn clear(&self, path: &Path, folder: Option<u64>, listing: &Listing) -> io::Result<Vec<Inode>> {
        if let Some(node) = folder.and_then(|number| listing.nodes.get(&number)) {
            node.access.restore(&self.merged(path))?;
        }
        let mut spared = Vec::new();
        for (path, status) in self.list(path)? {
            let inode = Inode::from(&status);
            let saved = listing.find(folder, path.file_name().unwrap_or_default());
            let merged = self.merged(&path);
            if saved == Some(inode.number) {
                if status.is_dir() {
                    spared.extend(self.clear(&path, saved, listing)?);
                }
            } else if status.is_dir() {
                let inner = self.clear(&path, None, listing)?;
                // An overlay shows one link for a folder that both layers have.
                if fs::symlink_metadata(&merged)?.nlink() != 1 {
                    fs::remove_dir(merged)?;
                } else if saved.is_none() {
                    Access::of(&fs::symlink_metadata(below(&self.lower, &path))?).restore(&merged)?;
                    spared.push(inode);
                    spared.extend(inner);
                }
            } else if !is_whiteout(&status) {
                fs::remove_file(merged)?;
            }
        }
        Ok(spared)
    }

    /// Makes the overlay show its restored upper layer.
    pub fn refresh(&self, entries: &[Entry]) -> io::Result<()> {
        mount::reconfigure(&self.mount.root)?;
        for Entry { path, shown } in entries {
            let upper = fs::symlink_metadata(below(&self.upper, path))?;
            match (shown, fs::symlink_metadata(self.merged(path))) {
                (None, Err(error)) if error.kind() == io::ErrorKind::NotFound => {}
                (Some(shown), Ok(status)) if changed(&status) == changed(&upper) && status.nlink() > 0 => {
                    alias(&status, shown.inode);
                    if shown.is_of_machine {
                        mark_unchanged(&status);
                    }
                }
                _ => return Err(refusal(path, "of an image is in use by another checkpoint")),
            }
        }
        Ok(())
    }
}
