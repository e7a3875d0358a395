//! `normalise` and `resolve` see a path as a process does whose root is the image. Their results are relative to this
//! root, and have no `..`.

use nix::errno::Errno;
use std::{
    ffi::OsString,
    fs,
    io::{self, ErrorKind},
    path::{Component, Path, PathBuf},
};

/// As many as Linux follows in one path.
pub const MOST_LINKS: usize = 40;

/// Looks at no file.
pub fn normalise(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => normal.push(name),
            Component::ParentDir => _ = normal.pop(),
            _ => {}
        }
    }
    normal
}

/// No component of the result is a symbolic link. Components that do not exist are kept.
pub fn resolve(root: &Path, path: &Path) -> io::Result<PathBuf> {
    let mut pending: Vec<OsString> = path.iter().rev().map(OsString::from).collect();
    let mut resolved = PathBuf::new();
    let mut links = 0;
    while let Some(name) = pending.pop() {
        match name.as_encoded_bytes() {
            b"/" => resolved.clear(),
            b"." => {}
            b".." => _ = resolved.pop(),
            _ => match fs::read_link(root.join(&resolved).join(&name)) {
                Ok(_) if links == MOST_LINKS => return Err(Errno::ELOOP.into()),
                Ok(target) => {
                    links += 1;
                    pending.extend(target.iter().rev().map(OsString::from));
                }
                Err(error) if is_absent(&error) || error.kind() == ErrorKind::InvalidInput => resolved.push(name),
                Err(error) => return Err(error),
            },
        }
    }
    Ok(resolved)
}

pub fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
}

/// Removes whatever is at a path of this machine. It does not follow a link at its end.
pub fn remove(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(metadata) if metadata.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(error) if is_absent(&error) => Ok(()),
        Err(error) => Err(error),
    }
}

pub fn sorted_children(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut children = fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    children.sort();
    Ok(children)
}
