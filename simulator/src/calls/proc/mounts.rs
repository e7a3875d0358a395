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

/// Returns the file systems in memory that belong to the simulation, from the real text of `mountinfo`. The order of its lines
/// depends on the kernel.
fn own_mounts(real: &str) -> BTreeMap<String, Mount> {
    let own_size = format!("size={}k,nr_inodes={}", FILE_BYTES_MAX >> 10, 1 << 20);
    let own = Vec::from_iter(real.lines().filter_map(|line| {
        let [_, _, device, root, path, .., kind, _, options] = Vec::from_iter(line.split(' '))[..] else { return None };
        let (major, minor) = device.split_once(':')?;
        let device = makedev(major.parse().ok()?, minor.parse().ok()?);
        (kind == "tmpfs" && options.contains(&own_size)).then_some((path, root, device))
    }));
    let is_private = |path: &str| PRIVATE_FOLDERS.contains(&path) || path == "/sys";
    let mut mounts = BTreeMap::new();
    for &(path, root, device) in &own {
        // A private folder appears again inside a mounted folder of the machine, but not in a packed copy of that.
        let is_repeated = root == "/" && own.iter().any(|&(path, _, other)| is_private(path) && other == device);
        if is_private(path) || !is_repeated {
            let kind = if path == "/sys" { "sysfs" } else { "tmpfs" };
            mounts.insert(path.to_owned(), Mount { source: kind, kind, device });
        }
    }
    mounts
}

/// Returns the mounts that a thread has, by their paths as the kernel escapes them.
fn mounts(tid: Tid) -> Option<BTreeMap<String, Mount>> {
    let mut mounts = own_mounts(&fs::read_to_string(format!("/proc/{tid}/mountinfo")).ok()?);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_mount_of_a_private_folder_is_left_out_in_any_order() {
        let options = format!("rw,size={}k,nr_inodes={}", FILE_BYTES_MAX >> 10, 1 << 20);
        let mut lines = ["0:30 / /var/tmp", "0:31 / /run", "0:31 /up5 /run/up5", "0:30 / /run/up5/var/tmp"]
            .map(|mount| format!("9 1 {mount} rw - tmpfs tmpfs {options}\n"));
        for _ in 0..lines.len() {
            assert_eq!(Vec::from_iter(own_mounts(&lines.concat()).into_keys()), ["/run", "/run/up5", "/var/tmp"]);
            lines.rotate_left(1);
        }
    }
}
