//! The mount points that this thread sees.

use std::{
    ffi::OsStr,
    fs, io,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

/// The source of the file systems that Whitewater serves.
const OWN_SOURCE: &[u8] = b"whitewater";

/// The paths are escaped as in fstab(5).
#[derive(Default)]
pub(super) struct MountTable {
    own: Vec<PathBuf>,
    foreign: Vec<PathBuf>,
}

impl MountTable {
    pub fn read() -> io::Result<MountTable> {
        let mut table = MountTable::default();
        for line in fs::read("/proc/thread-self/mounts")?.split(|byte| *byte == b'\n') {
            let mut fields = line.split(|byte| *byte == b' ');
            let points = if fields.next() == Some(OWN_SOURCE) { &mut table.own } else { &mut table.foreign };
            points.extend(fields.next().map(|point| PathBuf::from(OsStr::from_bytes(point))));
        }
        Ok(table)
    }

    pub fn is_own(&self, path: &Path) -> bool {
        self.own.contains(&escaped(path))
    }

    pub fn has_foreign_mount_in(&self, folder: &Path) -> bool {
        let folder = escaped(folder);
        self.foreign.iter().any(|point| point.starts_with(&folder) && *point != folder)
    }
}

fn escaped(path: &Path) -> PathBuf {
    let mut bytes = Vec::new();
    for byte in path.as_os_str().as_bytes() {
        if b" \t\n\\".contains(byte) {
            bytes.extend(format!("\\{byte:03o}").bytes());
        } else {
            bytes.push(*byte);
        }
    }
    OsStr::from_bytes(&bytes).into()
}
