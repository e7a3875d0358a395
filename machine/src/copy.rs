//! Copies files with their holes and their extended attributes. Databases reserve much more space than they use.

use nix::{
    errno::Errno,
    unistd::{Whence, lseek},
};
use rustix::fs::{XattrFlags, getxattr, listxattr, setxattr};
use std::{
    fs::{self, File},
    io,
    os::unix::fs::{FileExt, symlink},
    path::Path,
};

/// The limit of Linux for the value of an extended attribute, and for the names of those of a file.
const ATTRIBUTE_BYTES_MAX: usize = 65536;

/// Copies the extended attributes of the namespace `user`, as far as the file system of the copy takes them.
pub fn copy_attributes(from: &Path, to: &Path) {
    let mut names = vec![0; ATTRIBUTE_BYTES_MAX];
    let length = listxattr(from, &mut names[..]).unwrap_or(0);
    for name in names[..length].split(|byte| *byte == 0).filter(|name| name.starts_with(b"user.")) {
        let mut value = vec![0; ATTRIBUTE_BYTES_MAX];
        let length = getxattr(from, name, &mut value[..]);
        if let Err(error) = length.and_then(|length| setxattr(to, name, &value[..length], XattrFlags::empty())) {
            crate::warnings::warn_about(to, format!("the attribute {} cannot be copied: {error}", name.escape_ascii()));
        }
    }
}

pub fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let (source, target) = (File::open(from)?, File::create(to)?);
    copy_attributes(from, to);
    target.set_permissions(source.metadata()?.permissions())?;
    copy_content(&source, &target)
}

/// `target` must be empty.
pub(crate) fn copy_content(source: &File, target: &File) -> io::Result<()> {
    let mut written = 0;
    for_each_part(source, |offset, bytes| {
        written = offset + bytes.len() as u64;
        target.write_all_at(&bytes, offset)
    })?;
    let length = lseek(source, 0, Whence::SeekEnd)?.cast_unsigned();
    if written == length { Ok(()) } else { target.set_len(length) }
}

/// Returns the bytes of a file without its holes, each part after its offset.
pub(crate) fn data_of(file: &File) -> io::Result<Vec<(u64, Vec<u8>)>> {
    let mut parts = Vec::new();
    for_each_part(file, |offset, bytes| {
        parts.push((offset, bytes));
        Ok(())
    })?;
    Ok(parts)
}

fn for_each_part(file: &File, mut each: impl FnMut(u64, Vec<u8>) -> io::Result<()>) -> io::Result<()> {
    let mut next = 0;
    loop {
        let start = match lseek(file, next, Whence::SeekData) {
            Err(Errno::ENXIO) => return Ok(()),
            start => start?,
        };
        next = lseek(file, start, Whence::SeekHole)?.min(start + (4 << 20));
        let mut bytes = vec![0; (next - start) as usize];
        file.read_exact_at(&mut bytes, start as u64)?;
        each(start as u64, bytes)?;
    }
}

/// Copies a folder, whose regular files `place` copies or links. Sockets and pipes are of no use without their processes.
pub fn copy_folder(from: &Path, to: &Path, place: &dyn Fn(&Path, &Path) -> io::Result<()>) -> io::Result<()> {
    copy_folder_without(from, to, place, &|_| false)
}

/// As [`copy_folder`], but leaves out the folders for which `is_skipped` returns true.
#[doc(hidden)]
pub fn copy_folder_without(
    from: &Path,
    to: &Path,
    place: &dyn Fn(&Path, &Path) -> io::Result<()>,
    is_skipped: &dyn Fn(&Path) -> bool,
) -> io::Result<()> {
    fs::create_dir_all(to)?;
    copy_attributes(from, to);
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (source, target) = (entry.path(), to.join(entry.file_name()));
        match entry.file_type()? {
            kind if kind.is_dir() && !is_skipped(&source) => copy_folder_without(&source, &target, place, is_skipped)?,
            kind if kind.is_file() => place(&source, &target)?,
            kind if kind.is_symlink() && !target.is_symlink() => symlink(fs::read_link(source)?, target)?,
            _ => {}
        }
    }
    Ok(())
}
