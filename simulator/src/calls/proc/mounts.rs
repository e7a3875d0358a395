//! The lists of mounts. They have the root, `/proc`, `/dev`, and the file systems in memory that belong to the simulation.
//! The other mounts of the real machine are left out.

use crate::{FILE_BYTES_MAX, PRIVATE_FOLDERS, kernel::Kernel, linux::Tid};
use nix::libc::{major, makedev, minor};
use std::{collections::BTreeMap, fs, os::unix::fs::MetadataExt};

struct Mount {
    source: &'static str,
    kind: &'static str,
    /// The real number of the device.
    device: u64,
}

/// Returns the mounts that a thread has, by their paths as the kernel escapes them.
fn mounts(tid: Tid) -> Option<BTreeMap<String, Mount>> {
    let mut mounts = BTreeMap::new();
    let own_size = format!("size={}k,nr_inodes={}", FILE_BYTES_MAX >> 10, 1 << 20);
    for line in fs::read_to_string(format!("/proc/{tid}/mountinfo")).ok()?.lines() {
        let [_, _, device, root, path, .., kind, _, options] = Vec::from_iter(line.split(' '))[..] else { continue };
        if kind == "tmpfs" && options.contains(&own_size) {
            let (major, minor) = device.split_once(':')?;
            let device = makedev(major.parse().ok()?, minor.parse().ok()?);
            // A private folder appears again inside a mounted folder of the machine, but not in a packed copy of that.
            let is_same = |folder: &&str| mounts.get(*folder).is_some_and(|it: &Mount| it.device == device);
            if root == "/" && PRIVATE_FOLDERS.iter().chain(&["/sys"]).any(is_same) {
                continue;
            }
            let kind = if path == "/sys" { "sysfs" } else { "tmpfs" };
            mounts.insert(path.to_owned(), Mount { source: kind, kind, device });
        }
    }
    for (path, source, kind) in [("/", "/dev/root", "ext4"), ("/proc", "proc", "proc"), ("/dev", "udev", "devtmpfs")] {
        if let Ok(status) = fs::metadata(format!("/proc/{tid}/root{path}")) {
            mounts.insert(path.to_owned(), Mount { source, kind, device: status.dev() });
        }
    }
    Some(mounts)
}

impl Kernel {
    /// Returns the text of `/proc/TID/mounts`.
    pub(super) fn mount_table(&self, tid: Tid) -> Option<String> {
        let line = |(path, Mount { source, kind, .. })| format!("{source} {path} {kind} rw 0 0\n");
        Some(mounts(tid)?.into_iter().map(line).collect())
    }

    /// Returns the text of `/proc/TID/mountinfo`. The devices have the numbers that stat(2) shows.
    pub(super) fn mount_info(&mut self, tid: Tid) -> Option<String> {
        let mut text = String::new();
        let mut paths: Vec<String> = Vec::new();
        for (path, Mount { source, kind, device }) in mounts(tid)? {
            // A mount has its position as its ID, and the paths are sorted, so the root is the first one.
            let parent = paths.iter().rposition(|other| path.starts_with(&format!("{other}/"))).unwrap_or(0) + 1;
            let device = self.inodes.device_to_show(device);
            let id = paths.len() + 1;
            text += &format!("{id} {parent} {}:{} / {path} rw - {kind} {source} rw\n", major(device), minor(device));
            paths.push(path);
        }
        Some(text)
    }
}
