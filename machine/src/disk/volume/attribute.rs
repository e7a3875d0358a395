//! Extended attributes. Their changes are in the journal, as those of names are, so a power failure can undo them.

use super::{Inode, State, Volume};
use crate::disk::journal::ChangedAttribute;
use nix::{errno::Errno, libc};
use rustix::fs::{XattrFlags, setxattr};
use std::{collections::BTreeSet, ffi::OsStr, io, os::unix::ffi::OsStrExt, path::Path};

impl Volume {
    pub fn attribute(&self, file: u64, name: &OsStr) -> Result<Vec<u8>, Errno> {
        self.state().inode(file)?.attributes.get(name).cloned().ok_or(Errno::ENODATA)
    }

    /// Returns the names of all attributes, each followed by a zero.
    pub fn attribute_names(&self, file: u64) -> Result<Vec<u8>, Errno> {
        Ok(self.state().inode(file)?.attributes.keys().flat_map(|name| [name.as_bytes(), &[0]].concat()).collect())
    }

    /// Returns whether an attribute needs new space for this value.
    pub fn grows_attribute(&self, file: u64, name: &OsStr, value: &[u8]) -> bool {
        self.attribute(file, name).ok().is_none_or(|old| old.len() < value.len())
    }

    /// Sets or removes an attribute. The flags are those of setxattr(2).
    pub fn set_attribute(&self, file: u64, name: &OsStr, value: Option<&[u8]>, flags: i32) -> Result<(), Errno> {
        let is_growth = value.is_some_and(|value| self.grows_attribute(file, name, value));
        let mut state = self.state();
        let inode = state.inode(file)?;
        let before = match (inode.attributes.contains_key(name), value) {
            (true, _) if flags & libc::XATTR_CREATE != 0 => return Err(Errno::EEXIST),
            (false, _) if flags & libc::XATTR_REPLACE != 0 => return Err(Errno::ENODATA),
            (_, Some(value)) => {
                self.admit_write(file, is_growth)?;
                inode.attributes.insert(name.to_owned(), value.to_owned())
            }
            (_, None) => inode.attributes.remove(name),
        };
        inode.touches += 1;
        state.names.journal.add_attribute(ChangedAttribute { file, name: name.to_owned(), before });
        self.record_attribute(&state, file);
        Ok(())
    }

    /// Gives a file outside of the volume the attributes of one inside.
    pub fn export_attributes(&self, file: u64, path: &Path) -> io::Result<()> {
        self.state().inode(file)?.export_attributes(path)
    }
}

impl Inode {
    pub(super) fn export_attributes(&self, path: &Path) -> io::Result<()> {
        Ok(self.attributes.iter().try_for_each(|(name, value)| setxattr(path, name, value, XattrFlags::empty()))?)
    }
}

impl State {
    /// Returns the size of the names and the values of the attributes whose changes are not stored, if there are any.
    pub(super) fn unsynced_attribute_bytes(&self, file: u64) -> Option<u64> {
        let names =
            BTreeSet::from_iter(self.names.journal.attributes().filter(|it| it.file == file).map(|it| &it.name));
        let attributes = &self.inodes.get(&file)?.attributes;
        let bytes = names.iter().map(|name| name.len() + attributes.get(*name).map_or(0, Vec::len));
        (!names.is_empty()).then(|| bytes.sum::<usize>() as u64)
    }

    /// Undoes the changes that are not stored, the last one first.
    pub(super) fn undo_attributes(&mut self) {
        for ChangedAttribute { file, name, before } in self.names.journal.attributes().rev() {
            // A file without a name is gone.
            let Some(inode) = self.inodes.get_mut(file) else { continue };
            match before {
                Some(value) => inode.attributes.insert(name.clone(), value.clone()),
                None => inode.attributes.remove(name),
            };
        }
    }
}
