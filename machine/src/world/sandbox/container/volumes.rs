//! The volumes of a container, which are folders in the data of its node.
//!
//! A served disk is mounted anew after each power failure, and a bind mount would keep the old one in use. So the volumes
//! are mounted for each start of the node.

use super::{Instance, Mount, root::show, sources::copy_tree};
use crate::{
    lock,
    mounts::{self, forbid_writes, sorted_names},
    view::{self, Viewer},
};
use nix::{
    errno::Errno,
    mount::{MntFlags, umount2},
};
use std::{collections::BTreeMap, fs, io, net::IpAddr, path::Path};

/// Prepares the container with this address for a start, if there is one. Its disk must be mounted.
pub fn mount_volumes(address: IpAddr) -> io::Result<()> {
    in_container(address, |instance, data| {
        instance.clear_memory()?;
        instance.mount_volumes(data)
    })
}

/// Releases the disk of the container with this address, if there is one.
pub fn unmount_volumes(address: IpAddr) -> io::Result<()> {
    in_container(address, |instance, _| {
        for target in lock(&instance.on_disk).drain(..).rev() {
            match umount2(&target, MntFlags::MNT_DETACH) {
                // Linux has removed the mount, because a fault has deleted its mount point.
                Err(Errno::ENOENT | Errno::EINVAL) => {}
                unmounted => unmounted?,
            }
        }
        Ok(())
    })
}

fn in_container(address: IpAddr, work: impl FnOnce(&Instance, &Path) -> io::Result<()> + Send) -> io::Result<()> {
    let Some(view) = view::find(address, Viewer::Node) else { return Ok(()) };
    let Some(instance) = Instance::of(&view) else { return Ok(()) };
    view.run(|| work(instance, &view.data))
}

impl Instance {
    fn is_mount_point(&self, path: &Path) -> bool {
        self.mount_points.iter().any(|point| point == path) || self.container.volumes.contains_key(path)
    }

    fn mount_volumes(&self, data: &Path) -> io::Result<()> {
        let volumes = &self.container.volumes;
        let is_in_volume = |path: &Path| path.ancestors().skip(1).any(|above| volumes.contains_key(above));
        let mut sources = BTreeMap::new();
        for target in self.mount_points.iter().filter(|target| is_in_volume(target)) {
            sources.insert(target, mounts::open(target)?);
        }
        for (target, name) in volumes {
            let folder = data.join(name);
            if !folder.exists() {
                copy_tree(target, &folder, &|path| self.is_mount_point(path)).map_err(|error| {
                    io::Error::new(error.kind(), format!("the files at {} cannot be copied: {error}", target.display()))
                })?;
            }
            sources.insert(target, mounts::open(&folder)?);
        }
        for (target, source) in &sources {
            show(source, target)?;
            if !is_in_volume(target) {
                lock(&self.on_disk).push(target.to_path_buf());
            }
        }
        let mut read_only = self.container.read_only.iter().filter(|target| volumes.contains_key(*target));
        read_only.try_for_each(|target| forbid_writes(target))
    }

    /// A container gets an empty tmpfs at each start.
    fn clear_memory(&self) -> io::Result<()> {
        let mut folders = self.container.mounts.iter().filter(|(_, mount)| **mount == Mount::Memory);
        folders.try_for_each(|(folder, _)| self.clear(folder))
    }

    /// Removes all entries of a folder except for mounts, and the folders that lead to them.
    fn clear(&self, folder: &Path) -> io::Result<()> {
        for entry in sorted_names(folder)?.into_iter().map(|name| folder.join(name)) {
            if self.is_mount_point(&entry) || entry == self.container.directory {
                continue;
            }
            let is_folder = fs::symlink_metadata(&entry)?.is_dir();
            match if is_folder { fs::remove_dir(&entry) } else { fs::remove_file(&entry) } {
                // Linux reports a mount point before it looks at its entries.
                Err(error) if error.kind() == io::ErrorKind::ResourceBusy => {}
                Err(error) if error.kind() == io::ErrorKind::DirectoryNotEmpty => {
                    self.clear(&entry)?;
                    let _has_mounts = fs::remove_dir(&entry);
                }
                removed => removed?,
            }
        }
        Ok(())
    }
}
