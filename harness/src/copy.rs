//! Copies files with their holes. Databases reserve much more space than they use.

use nix::{
    errno::Errno,
    unistd::{Whence, lseek},
};
use std::{
    fs::{self, File},
    io,
    os::unix::fs::{FileExt, symlink},
    path::Path,
};

pub(crate) fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let (source, target, mut next) = (File::open(from)?, File::create(to)?, 0);
    let status = source.metadata()?;
    target.set_permissions(status.permissions())?;
    loop {
        let start = match lseek(&source, next, Whence::SeekData) {
            Err(Errno::ENXIO) => return target.set_len(status.len()),
            start => start?,
        };
        next = lseek(&source, start, Whence::SeekHole)?.min(start + (4 << 20));
        let mut bytes = vec![0; (next - start) as usize];
        source.read_exact_at(&mut bytes, start as u64)?;
        target.write_all_at(&bytes, start as u64)?;
    }
}

/// Copies a folder, whose regular files `place` copies or links. Sockets and pipes are of no use without their processes.
pub(crate) fn copy_folder(from: &Path, to: &Path, place: &dyn Fn(&Path, &Path) -> io::Result<()>) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (source, target) = (entry.path(), to.join(entry.file_name()));
        match entry.file_type()? {
            kind if kind.is_dir() => copy_folder(&source, &target, place)?,
            kind if kind.is_file() => place(&source, &target)?,
            kind if kind.is_symlink() && !target.is_symlink() => symlink(fs::read_link(source)?, target)?,
            _ => {}
        }
    }
    Ok(())
}
