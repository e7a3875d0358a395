//! Gives a tmpfs the names that it has had. A file that still exists is moved back, because that is cheaper than a copy.

use super::{node::Node, path::ASIDE};
use crate::kernel::Inode;
use rustc_hash::{FxHashMap, FxHashSet};
use std::{
    collections::BTreeMap,
    ffi::{OsStr, OsString},
    fs, io,
    os::unix::fs::DirEntryExt,
    path::{Path, PathBuf},
    rc::Rc,
};

/// The files of a file system. All numbers are those of [`Inode`].
#[derive(Default)]
pub struct Listing {
    pub root: u64,
    pub nodes: FxHashMap<u64, Rc<Node>>,
    pub folders: FxHashMap<u64, BTreeMap<OsString, u64>>,
}

impl Listing {
    pub fn find(&self, folder: Option<u64>, name: &OsStr) -> Option<u64> {
        self.folders.get(&folder?)?.get(name).copied()
    }
}

struct Renaming<'a> {
    listing: &'a Listing,
    device: u64,
    ignored: &'a FxHashSet<u64>,
    spared: &'a FxHashSet<Inode>,
    /// The folder in which files wait for their names.
    aside: PathBuf,
    waiting: FxHashSet<u64>,
    existing: FxHashSet<u64>,
    /// The names that are right, each with its folder.
    right: FxHashSet<(u64, &'a OsStr)>,
    paths: FxHashMap<u64, PathBuf>,
    missing_links: Vec<(u64, PathBuf)>,
}

/// Returns a path for each file of the listing. New files are empty. The `ignored` files stay as they are, and the `spared`
/// folders stay although the listing lacks them.
pub fn restore(
    root: &Path,
    device: u64,
    listing: &Listing,
    ignored: &FxHashSet<u64>,
    spared: &FxHashSet<Inode>,
) -> io::Result<FxHashMap<u64, PathBuf>> {
    let mut renaming = Renaming {
        listing,
        device,
        ignored,
        spared,
        aside: root.join(ASIDE),
        waiting: FxHashSet::default(),
        existing: FxHashSet::default(),
        right: FxHashSet::default(),
        paths: FxHashMap::from_iter([(listing.root, root.to_owned())]),
        missing_links: Vec::new(),
    };
    renaming.remove_wrong(root, Some(listing.root))?;
    let has_waiting = !renaming.waiting.is_empty();
    renaming.add_missing(root, listing.root)?;
    for (number, path) in &renaming.missing_links {
        fs::hard_link(&renaming.paths[number], path)?;
    }
    if has_waiting {
        fs::remove_dir_all(&renaming.aside)?;
    }
    Ok(renaming.paths)
}

impl Renaming<'_> {
    /// `folder` is `None` if the listing lacks the folder at this path.
    fn remove_wrong(&mut self, path: &Path, folder: Option<u64>) -> io::Result<()> {
        let listing = self.listing;
        for entry in fs::read_dir(path)?.collect::<io::Result<Vec<_>>>()? {
            if self.ignored.contains(&entry.ino()) {
                continue;
            }
            let inode = Inode::from_real(self.device, entry.ino());
            let path = entry.path();
            let kind = entry.file_type()?;
            let is_needed = listing.nodes.get(&inode.number).map_or(Ok(false), |node| node.fits(&path, kind))?;
            if kind.is_dir() {
                self.remove_wrong(&path, is_needed.then_some(inode.number))?;
            }
            if is_needed {
                self.existing.insert(inode.number);
                match folder.and_then(|it| Some((it, listing.folders[&it].get_key_value(&entry.file_name())?))) {
                    Some((folder, (name, number))) if *number == inode.number => _ = self.right.insert((folder, name)),
                    _ => self.put_aside(&path, inode.number)?,
                }
            } else if !kind.is_dir() {
                fs::remove_file(path)?;
            } else if !self.spared.contains(&inode) {
                fs::remove_dir(path)?;
            }
        }
        Ok(())
    }

    fn put_aside(&mut self, path: &Path, number: u64) -> io::Result<()> {
        if self.waiting.is_empty() {
            fs::create_dir(&self.aside)?;
        }
        if self.waiting.insert(number) {
            fs::rename(path, self.aside.join(number.to_string()))
        } else {
            fs::remove_file(path)
        }
    }

    fn add_missing(&mut self, path: &Path, folder: u64) -> io::Result<()> {
        let listing = self.listing;
        for (name, &number) in &listing.folders[&folder] {
            let path = path.join(name);
            if !self.right.contains(&(folder, name)) {
                if self.waiting.remove(&number) {
                    fs::rename(self.aside.join(number.to_string()), &path)?;
                } else if self.existing.insert(number) {
                    listing.nodes[&number].create(&path)?;
                } else {
                    self.missing_links.push((number, path));
                    continue;
                }
            }
            if listing.folders.contains_key(&number) {
                self.add_missing(&path, number)?;
            }
            self.paths.insert(number, path);
        }
        Ok(())
    }
}
