//! Extended attributes. Like modes and owners, they survive power failures.

use super::Volume;
use nix::{errno::Errno, libc};
use std::{ffi::OsStr, os::unix::ffi::OsStrExt};

impl Volume {
    pub fn attribute(&self, file: u64, name: &OsStr) -> Result<Vec<u8>, Errno> {
        self.state().inode(file)?.attributes.get(name).cloned().ok_or(Errno::ENODATA)
    }

    /// Returns the names of all attributes, each followed by a zero.
    pub fn attribute_names(&self, file: u64) -> Result<Vec<u8>, Errno> {
        Ok(self.state().inode(file)?.attributes.keys().flat_map(|name| [name.as_bytes(), &[0]].concat()).collect())
    }

    /// Sets or removes an attribute. The flags are those of setxattr(2).
    pub fn set_attribute(&self, file: u64, name: &OsStr, value: Option<&[u8]>, flags: i32) -> Result<(), Errno> {
        let mut state = self.state();
        let inode = state.inode(file)?;
        match (inode.attributes.contains_key(name), value) {
            (true, _) if flags & libc::XATTR_CREATE != 0 => return Err(Errno::EEXIST),
            (false, _) if flags & libc::XATTR_REPLACE != 0 => return Err(Errno::ENODATA),
            (_, Some(value)) => {
                self.admit_write(file, false)?;
                inode.attributes.insert(name.to_owned(), value.to_owned())
            }
            (_, None) => inode.attributes.remove(name),
        };
        inode.is_touched = true;
        Ok(())
    }
}
