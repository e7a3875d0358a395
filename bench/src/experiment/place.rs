//! The folder for the nodes' data during a measurement.

use serde::Serialize;
use std::{
    fs, io,
    path::{Path, PathBuf},
};
use whitewater_model::{
    exit::Failure,
    store::{RunDir, new_folder},
};

/// The first fields of each measurement of clusters, as `--format json` prints them.
#[derive(Debug, Serialize)]
pub struct Site {
    version: u32,
    pub host: String,
    /// The type of the file system that contains the nodes' data.
    pub filesystem: String,
    pub nodes: usize,
}

/// A temporary folder that is removed when the value is dropped.
pub struct Place {
    path: PathBuf,
    filesystem: String,
}

impl Place {
    /// Creates a new folder inside `data`.
    pub fn make(data: &Path) -> Result<Place, Failure> {
        let refuse = |error: io::Error| Failure::bad_input(format!("--data {}: {error}", data.display()));
        let path =
            new_folder(data, &format!("bench-{}", std::process::id())).and_then(fs::canonicalize).map_err(refuse)?;
        let mounts = fs::read_to_string("/proc/self/mounts").unwrap_or_default();
        let filesystem = filesystem(&mounts, &path).unwrap_or("an unknown file system").to_owned();
        if matches!(filesystem.as_str(), "tmpfs" | "ramfs") {
            let data = data.display();
            eprintln!(
                "warning: --data {data} is in memory ({filesystem}); nothing that is synced there takes any time"
            );
        }
        Ok(Place { path, filesystem })
    }

    pub fn site(&self, nodes: usize) -> Site {
        Site { version: 1, host: whitewater_plan::host(), filesystem: self.filesystem.clone(), nodes }
    }

    /// Returns the folder for the nodes of one cluster.
    pub fn of(&self, cluster: &str) -> RunDir {
        RunDir::new(self.path.join(cluster))
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_dir_all(&self.path) {
            eprintln!("warning: {} was not removed: {error}", self.path.display());
        }
    }
}

/// Returns the type of the file system that contains a path: that of the mount point with the longest matching path. If
/// several have the same path, the last one counts.
fn filesystem<'a>(mounts: &'a str, path: &Path) -> Option<&'a str> {
    let mounts = mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(1);
        Some((Path::new(fields.next()?), fields.next()?))
    });
    mounts
        .filter(|(point, _)| path.starts_with(point))
        .max_by_key(|(point, _)| point.components().count())
        .map(|(_, kind)| kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_mount_above_a_path_is_found() {
        let mounts = "/dev/a / ext4 rw 0 0\ntmpfs /tmp tmpfs rw 0 0\n/dev/b /tmp/disk xfs rw 0 0\n";
        let of = |path| filesystem(mounts, Path::new(path));
        assert_eq!(of("/home/x"), Some("ext4"));
        assert_eq!(of("/tmp/x"), Some("tmpfs"));
        assert_eq!(of("/tmp/disk/x"), Some("xfs"));
        assert_eq!(of("/tmpx"), Some("ext4"));
    }
}
