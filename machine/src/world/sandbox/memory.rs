//! The folders in memory that a node has for itself, and that a power failure clears.
//!
//! A real machine fills `/run` again when it boots. So the entries that come from an image or from the setup stay. tmpfs
//! numbers its files in the order of their creation, so a mark that is made after them tells them from later ones.

use super::{COMMANDS, Roots, image};
use crate::{
    mounts::{cover, sorted_names},
    view::{self, BOOT_MARK, SETUP_MARK, Viewer},
};
use std::{
    fs::{self, Metadata, Permissions},
    io,
    net::IpAddr,
    os::unix::fs::{MetadataExt, PermissionsExt},
    path::{Path, PathBuf},
};

pub(super) const SHARED_MEMORY: &str = "/dev/shm";
const RUN: &str = "/run";
const LOCKS: &str = "/run/lock";

/// Gives a node its own `/run`. Scripts keep their locks there, and rely on a reboot to remove them.
pub(super) fn cover_run(roots: &Roots, node: &str) -> io::Result<()> {
    let entries = [image::entries(roots, node, RUN)?, image::entries(roots, COMMANDS, RUN)?].concat();
    cover(RUN, "mode=755", |path| path != Path::new(LOCKS) && entries.iter().all(|entry| entry.target != path))?;
    fs::create_dir(LOCKS)?;
    for entry in entries {
        image::copy(&entry.source, &entry.target)?;
    }
    fs::set_permissions(LOCKS, Permissions::from_mode(0o1777))?;
    let names = Vec::from_iter(sorted_names(Path::new(RUN))?.iter().map(|name| format!("{RUN}/{}", name.display())));
    fs::write(BOOT_MARK, names.join("\n"))
}

/// Removes what the node with this address has put into its folders in memory.
pub(super) fn clear(address: IpAddr, has_own_run: bool) -> io::Result<()> {
    let view = view::find(address, Viewer::Node).ok_or(io::ErrorKind::NotFound)?;
    // The `/run` of a container is a part of its root folder, which Docker keeps, too.
    let has_own_run = has_own_run && view.instance().is_none();
    view.run(|| {
        Clearing { devices: vec![fs::metadata(SHARED_MEMORY)?.dev()], ..Clearing::default() }.clear(SHARED_MEMORY)?;
        if has_own_run { Clearing::of_run()?.clear(RUN) } else { Ok(()) }
    })
}

#[derive(Default)]
struct Clearing {
    /// Other devices are mounts, which may show files of the user.
    devices: Vec<u64>,
    marks: Vec<Metadata>,
    kept: Vec<PathBuf>,
}

impl Clearing {
    fn of_run() -> io::Result<Clearing> {
        let boot = fs::metadata(BOOT_MARK)?;
        // A mount of the user may have covered `/run` once more, with copies of its symbolic links.
        let devices = vec![fs::metadata(RUN)?.dev(), boot.dev()];
        let kept = fs::read_to_string(BOOT_MARK)?.lines().map(PathBuf::from).collect();
        let mut marks = vec![boot];
        if fs::read_to_string(SETUP_MARK).is_ok_and(|prepared| Path::new(&prepared).exists()) {
            marks.push(fs::metadata(SETUP_MARK)?);
        }
        Ok(Clearing { devices, marks, kept })
    }

    fn clear(&self, folder: impl AsRef<Path>) -> io::Result<()> {
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            let file = fs::symlink_metadata(&path)?;
            if !self.devices.contains(&file.dev()) {
                continue;
            }
            let precedes = |mark: &Metadata| file.dev() == mark.dev() && file.ino() <= mark.ino();
            let is_kept = self.marks.iter().any(precedes) || self.kept.contains(&path);
            if file.is_dir() {
                self.clear(&path)?;
                if !is_kept && fs::read_dir(&path)?.next().is_none() {
                    fs::remove_dir(path)?;
                }
            } else if !is_kept {
                fs::remove_file(path)?;
            }
        }
        Ok(())
    }
}
