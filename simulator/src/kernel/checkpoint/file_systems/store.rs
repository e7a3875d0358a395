//! A mount namespace that no program sees, with one more mount of each file system of the simulation.
//!
//! Such a mount keeps its file system alive after a program has unmounted it. It has no mounts inside, so it shows the
//! files below mount points, and never a file of the real machine.

use super::{
    namespace::{Namespace, OWN_NAMESPACE, leave},
    path::refusal,
};
use crate::linux::mount::{self, Mount};
use nix::{
    mount::MsFlags,
    sched::{CloneFlags, unshare},
};
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    rc::Rc,
};

/// The folder for the mount points. It has no mounts of the real machine that programs see.
const FOLDER: &str = "/sys";

pub struct Store {
    pub namespace: Namespace,
}

pub struct StoredMount {
    pub root: File,
    point: PathBuf,
    store: Rc<Store>,
}

impl Store {
    pub fn new() -> io::Result<Store> {
        let file = leave(|| {
            unshare(CloneFlags::CLONE_NEWNS)?;
            nix::mount::mount(Some("tmpfs"), FOLDER, Some("tmpfs"), MsFlags::empty(), None::<&str>)?;
            File::open(OWN_NAMESPACE)
        })?;
        Ok(Store { namespace: Namespace::open(file)? })
    }

    pub fn add(self: &Rc<Store>, namespace: &Namespace, mount: &Mount) -> io::Result<StoredMount> {
        let source = namespace.locate_on(mount.id, &mount.path).ok_or_else(|| refusal(&mount.path, "is covered"))?;
        let root = namespace.run(|| mount::copy(&source, false))?;
        let point = Path::new(FOLDER).join(mount.device.to_string());
        self.namespace.run(|| {
            fs::create_dir(&point)?;
            mount::attach(&root, &point)?;
            mount::change(&point, MsFlags::MS_PRIVATE)
        })?;
        Ok(StoredMount { root, point, store: Rc::clone(self) })
    }

    /// Returns the devices that no program has mounted. Later mounts of the real machine arrive here, too.
    pub fn outer_devices(&self) -> io::Result<BTreeSet<u64>> {
        let mounts = self.namespace.mounts()?;
        let folder = mount::id_of(&File::open(self.namespace.reach(Path::new(FOLDER)))?)?;
        Ok(mounts.iter().filter(|mount| mount.parent != folder).map(|mount| mount.device).collect())
    }
}

impl Drop for StoredMount {
    fn drop(&mut self) {
        // Linux removes a mount together with its mount point, if the caller is in another namespace.
        let _only_costs_memory = fs::remove_dir(self.store.namespace.reach(&self.point));
    }
}
