//! The names of files.

use super::journal::{ChangedName, Journal};
use std::{
    collections::BTreeMap,
    ffi::{OsStr, OsString},
    path::PathBuf,
};

/// The number of the directory above all others.
pub(super) const ROOT: u64 = 1;

/// The names in all directories. Files and directories are identified by numbers.
#[derive(Clone, Default)]
pub(super) struct Names {
    directories: BTreeMap<u64, BTreeMap<OsString, u64>>,
    /// How many names each file has.
    links: BTreeMap<u64, u32>,
    /// The result of [`Names::paths`], until a name changes.
    paths: Option<BTreeMap<u64, PathBuf>>,
    pub journal: Journal,
}

impl Names {
    pub fn find(&self, directory: u64, name: &OsStr) -> Option<u64> {
        self.directories.get(&directory)?.get(name).copied()
    }

    pub fn list(&self, directory: u64) -> impl Iterator<Item = (&OsString, u64)> {
        self.directories.get(&directory).into_iter().flatten().map(|(name, file)| (name, *file))
    }

    pub fn links(&self, file: u64) -> u32 {
        self.links.get(&file).copied().unwrap_or_default()
    }

    /// Returns whether a file has a name, or can get one back in a power failure.
    pub fn is_used(&self, file: u64) -> bool {
        self.links(file) > 0 || self.journal.names().any(|name| name.before == Some(file))
    }

    /// Forgets a file that is not used.
    pub fn forget(&mut self, file: u64) {
        self.directories.remove(&file);
        self.links.remove(&file);
    }

    /// Makes each of these names, in a directory, that of another file, or of none. A power failure undoes all of it or
    /// nothing.
    pub fn change(&mut self, names: &[(u64, &OsStr, Option<u64>)]) {
        let change = names.iter().map(|&(directory, name, after)| {
            let before = self.set(directory, name, after);
            ChangedName { directory, name: name.to_owned(), before, after }
        });
        let change = change.collect();
        self.journal.add(change, None);
    }

    /// Returns the names that stand for another file than on the disk, or for none.
    pub fn unsynced(&self) -> Vec<PathBuf> {
        let (paths, mut stored) = (self.paths(), BTreeMap::new());
        for ChangedName { directory, name, before, .. } in self.journal.names() {
            stored.entry((*directory, name)).or_insert(*before);
        }
        let changed = stored.into_iter().filter(|((directory, name), before)| self.find(*directory, name) != *before);
        changed.filter_map(|((directory, name), _)| Some(paths.get(&directory)?.join(name))).collect()
    }

    /// Undoes the changes that are not stored.
    pub fn lose_power(&mut self) {
        for name in self.journal.take(&self.journal.all()).into_iter().flat_map(|entry| entry.names).rev() {
            self.set(name.directory, &name.name, name.before);
        }
        // A directory that has lost its name takes the names in it along.
        let paths = self.paths();
        for (_, names) in self.directories.iter_mut().filter(|(directory, _)| !paths.contains_key(directory)) {
            names.values().for_each(|file| *self.links.entry(*file).or_default() -= 1);
            names.clear();
        }
    }

    /// Returns a path for each file that has one.
    pub fn paths(&self) -> BTreeMap<u64, PathBuf> {
        let (mut paths, mut left) = (BTreeMap::from([(ROOT, PathBuf::new())]), vec![ROOT]);
        while let Some(directory) = left.pop() {
            for (name, file) in self.list(directory) {
                let path = paths[&directory].join(name);
                paths.insert(file, path);
                left.push(file);
            }
        }
        paths
    }

    pub fn path(&mut self, file: u64) -> Option<PathBuf> {
        let paths = self.paths.take().unwrap_or_else(|| self.paths());
        self.paths.insert(paths).get(&file).cloned()
    }

    fn set(&mut self, directory: u64, name: &OsStr, after: Option<u64>) -> Option<u64> {
        self.paths = None;
        let names = self.directories.entry(directory).or_default();
        let before = match after {
            Some(file) => names.insert(name.to_owned(), file),
            None => names.remove(name),
        };
        if let Some(file) = before {
            *self.links.entry(file).or_default() -= 1;
        }
        if let Some(file) = after {
            *self.links.entry(file).or_default() += 1;
        }
        before
    }
}
