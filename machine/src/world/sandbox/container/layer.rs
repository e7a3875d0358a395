//! The changes of a container to the files of its image. They are kept in memory, so no disk fault reaches them.

use crate::{
    mounts::{CHANGES, sorted_names},
    view::{self, Viewer},
    world::sandbox::ROOTS,
};
use std::{
    io,
    net::IpAddr,
    path::{Path, PathBuf},
};

/// By convention, these folders have no data that has to survive a crash.
const FOLDERS_WITHOUT_DATA: [&str; 9] =
    ["dev", "etc", "run", "tmp", "var/cache", "var/lock", "var/log", "var/run", "var/tmp"];
const NAMES_OF_CACHES: [&str; 2] = [".cache", "__pycache__"];

/// Returns a file outside of all mounts in which a node may have stored data, or `None` if the node has no image.
pub fn file_outside_volumes(node: &str, address: IpAddr) -> io::Result<Option<PathBuf>> {
    let has_image = view::find(address, Viewer::Node).is_some_and(|view| view.instance().is_some());
    // The node itself sees its changes only together with the image.
    let Some(view) = view::find(address, Viewer::Client).filter(|_| has_image) else { return Ok(None) };
    view.run(|| first_data_file(&Path::new(ROOTS).join(node).join(CHANGES)))
}

fn first_data_file(changes: &Path) -> io::Result<Option<PathBuf>> {
    let mut open = vec![PathBuf::new()];
    while let Some(path) = open.pop() {
        let is_cache = NAMES_OF_CACHES.iter().any(|name| path.ends_with(name));
        if is_cache || FOLDERS_WITHOUT_DATA.iter().any(|folder| path == Path::new(folder)) {
            continue;
        }
        let real = changes.join(&path);
        let names = match real.symlink_metadata() {
            // Mount points and lock files are empty.
            Ok(file) if file.is_file() && file.len() > 0 => return Ok(Some(Path::new("/").join(path))),
            Ok(file) if file.is_dir() => sorted_names(&real),
            other => other.map(|_| Vec::new()),
        };
        match names {
            // The node is still running.
            Err(error) if error.kind() == io::ErrorKind::NotFound && path.parent().is_some() => {}
            names => open.extend(names?.into_iter().rev().map(|name| path.join(name))),
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn logs_caches_and_empty_files_are_no_data() {
        let changes = tempfile::tempdir().expect("a folder");
        let write = |name: &str, text: &str| {
            let path = changes.path().join(name);
            fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
            fs::write(path, text).expect("a file");
            first_data_file(changes.path()).expect("readable files")
        };
        for (name, text) in [("var/log/app", "up"), ("app/__pycache__/main.pyc", "code"), ("var/lib/app/lock", "")] {
            assert_eq!(write(name, text), None, "{name}");
        }
        assert_eq!(write("var/lib/app/tmp/rows", "1"), Some("/var/lib/app/tmp/rows".into()));
    }
}
