//! The extended attributes of an open file.

use nix::{errno::Errno, libc::*};
use std::{
    collections::BTreeMap,
    ffi::{CStr, CString},
    fs::File,
    io,
    os::fd::AsRawFd,
};

pub type Attributes = BTreeMap<CString, Vec<u8>>;

/// Makes a call that returns the needed length if its buffer is empty.
fn fetch(call: impl Fn(&mut [u8]) -> isize) -> Result<Vec<u8>, Errno> {
    let mut bytes = vec![0; Errno::result(call(&mut []))? as usize];
    if !bytes.is_empty() {
        let length = Errno::result(call(&mut bytes))?;
        bytes.truncate(length as usize);
    }
    Ok(bytes)
}

pub fn all(file: &File) -> io::Result<Attributes> {
    let file = file.as_raw_fd();
    // SAFETY: the kernel writes only to the buffer.
    let names = match fetch(|buffer| unsafe { flistxattr(file, buffer.as_mut_ptr().cast(), buffer.len()) }) {
        Err(Errno::EOPNOTSUPP) => Vec::new(),
        names => names?,
    };
    let mut attributes = Attributes::new();
    for name in names.split_inclusive(|byte| *byte == 0).flat_map(CStr::from_bytes_with_nul) {
        // SAFETY: the kernel reads the name, and writes only to the buffer.
        let value = fetch(|buffer| unsafe { fgetxattr(file, name.as_ptr(), buffer.as_mut_ptr().cast(), buffer.len()) });
        attributes.insert(name.to_owned(), value?);
    }
    Ok(attributes)
}

pub fn set(file: &File, name: &CStr, value: &[u8]) -> io::Result<()> {
    // SAFETY: the kernel reads only the name and the value.
    let result = unsafe { fsetxattr(file.as_raw_fd(), name.as_ptr(), value.as_ptr().cast(), value.len(), 0) };
    Ok(Errno::result(result).map(drop)?)
}

pub fn remove(file: &File, name: &CStr) -> io::Result<()> {
    // SAFETY: the kernel reads only the name.
    Ok(Errno::result(unsafe { fremovexattr(file.as_raw_fd(), name.as_ptr()) }).map(drop)?)
}
