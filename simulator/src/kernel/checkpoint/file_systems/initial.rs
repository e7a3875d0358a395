//! Finds the file systems from before the first program that belong to the simulation. All others are the real machine's.

use super::{
    namespace::{Namespace, OWN_NAMESPACE},
    overlay::Overlay,
    path::refusal,
    store::Store,
    tmpfs::Tmpfs,
};
use crate::{PRIVATE_FOLDERS, SCRATCH_SOURCE, kernel::machine::SHARED_MEMORY, linux::mount};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io,
    os::unix::fs::MetadataExt,
    rc::Rc,
};

pub struct Initial {
    /// By their devices.
    pub systems: BTreeMap<u64, Rc<Tmpfs>>,
    pub overlays: Vec<Overlay>,
}

pub fn find(store: &Rc<Store>) -> io::Result<Initial> {
    let namespace = Namespace::open(File::open(OWN_NAMESPACE)?)?;
    let mut mounts = namespace.mounts()?;
    mounts.retain(|mount| mount.root == "/");
    // The path of an upper layer begins with the shortest one of its file system.
    mounts.sort_by_key(|mount| mount.path.as_os_str().len());
    let private = Vec::from_iter(PRIVATE_FOLDERS.into_iter().chain(["/sys"]).flat_map(fs::canonicalize));
    let mut systems = BTreeMap::new();
    for mount in mounts.iter().filter(|mount| mount.kind == "tmpfs" && mount.source == SCRATCH_SOURCE) {
        if !systems.contains_key(&mount.device)
            && let Some(root) = namespace.locate_on(mount.id, &mount.path)
        {
            // The first step fails for a file system of an outer user namespace.
            match mount::reconfigure(&root).and_then(|()| Tmpfs::new(store, &namespace, mount)) {
                Ok(system) => _ = systems.insert(mount.device, system),
                Err(error) if private.contains(&mount.path) => return Err(error),
                Err(_) => {}
            }
        }
    }
    for folder in private {
        if !systems.contains_key(&fs::metadata(&folder)?.dev()) {
            return Err(refusal(&folder, "shows a folder of the real machine, which no checkpoint may roll back"));
        }
    }
    let clock = fs::metadata(SHARED_MEMORY)?;
    systems.get_mut(&clock.dev()).ok_or(io::ErrorKind::NotFound)?.ignored.insert(clock.ino());
    let mut overlays: Vec<Overlay> = Vec::new();
    for mount in mounts.iter().filter(|mount| mount.kind == "overlay") {
        if overlays.iter().all(|overlay| overlay.device != mount.device) {
            overlays.extend(Overlay::find(store, &namespace, mount, &mut systems));
        }
    }
    Ok(Initial { systems: systems.into_iter().map(|(device, system)| (device, Rc::new(system))).collect(), overlays })
}
