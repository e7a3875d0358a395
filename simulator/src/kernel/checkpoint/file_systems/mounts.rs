//! Gives mount namespaces the mounts that they have had.
//!
//! A mount or an unmount propagates to other namespaces, so all lists are read again after each one. A restored mount has a
//! new ID and a new peer group.

use super::{
    namespace::Namespace,
    path::{below, locate, refusal},
    store::Store,
};
use crate::linux::mount::{self, Mount, Propagation};
use nix::mount::{MntFlags, MsFlags, umount2};
use rustc_hash::{FxHashMap, FxHashSet};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
    rc::Rc,
};

pub struct SavedMounts {
    pub namespace: Rc<Namespace>,
    pub mounts: Vec<Mount>,
}

/// The differences of one namespace. The lists leave out the mounts that are inside of listed ones.
struct Comparison<'a> {
    namespace: &'a Namespace,
    /// Each saved mount that exists, with its present state.
    pairs: Vec<(&'a Mount, Mount)>,
    /// Each with the present ID of its parent.
    missing: Vec<(&'a Mount, u64)>,
    surplus: Vec<Mount>,
}

pub struct Remounting<'a> {
    saved: &'a [SavedMounts],
    store: &'a Store,
    /// The devices that the real machine has mounted and unmounted since the checkpoint.
    arrived: BTreeSet<u64>,
    gone: BTreeSet<u64>,
    comparisons: Vec<Comparison<'a>>,
}

/// Groups mounts by their parents. The root has none.
fn by_parent(mounts: &[Mount]) -> FxHashMap<Option<u64>, Vec<&Mount>> {
    let ids = FxHashSet::from_iter(mounts.iter().map(|mount| mount.id));
    let mut children = FxHashMap::<_, Vec<_>>::default();
    for mount in mounts {
        let has_parent = mount.parent != mount.id && ids.contains(&mount.parent);
        children.entry(has_parent.then_some(mount.parent)).or_default().push(mount);
    }
    children
}

/// Returns whether a present mount serves as a saved one. A slave whose master was unmounted cannot get another one.
fn can_stay(old: &Mount, new: &Mount) -> bool {
    let has_lost_master = old.propagation.master.is_some() && new.propagation.master.is_none();
    new.device == old.device && new.root == old.root && new.path == old.path && !has_lost_master
}

impl<'a> Remounting<'a> {
    /// `outer_devices` are those that the store has had at the checkpoint.
    pub fn new(saved: &'a [SavedMounts], store: &'a Store, outer_devices: &BTreeSet<u64>) -> io::Result<Self> {
        for SavedMounts { namespace, .. } in saved {
            if !namespace.has_same_root()? {
                return Err(io::Error::other("a program has replaced the root folder of its namespace"));
            }
        }
        let present = store.outer_devices()?;
        let arrived = &present - outer_devices;
        let gone = outer_devices - &present;
        Ok(Remounting { saved, store, arrived, gone, comparisons: Vec::new() })
    }

    fn compare(&self, SavedMounts { namespace, mounts }: &'a SavedMounts) -> io::Result<Comparison<'a>> {
        let present = namespace.mounts()?;
        let mut present = by_parent(&present);
        let mut saved = by_parent(mounts);
        let mut comparison = Comparison { namespace, pairs: Vec::new(), missing: Vec::new(), surplus: Vec::new() };
        let mut parents = vec![(None, None)];
        while let Some((old_parent, new_parent)) = parents.pop() {
            let mut candidates = present.remove(&new_parent).unwrap_or_default();
            for old in saved.remove(&old_parent).unwrap_or_default() {
                if let Some(position) = candidates.iter().position(|new| can_stay(old, new)) {
                    let new = candidates.remove(position);
                    parents.push((Some(old.id), Some(new.id)));
                    comparison.pairs.push((old, new.clone()));
                } else if !self.gone.contains(&old.device) {
                    let parent = new_parent.ok_or_else(|| io::Error::other("a root folder has changed"))?;
                    comparison.missing.push((old, parent));
                }
            }
            for mut new in candidates.into_iter().filter(|new| !self.arrived.contains(&new.device)) {
                // A path leads only to the highest of several mounts.
                while let Some(above) = present.get(&Some(new.id)).into_iter().flatten().find(|it| it.path == new.path)
                {
                    new = above;
                }
                comparison.surplus.push(new.clone());
            }
        }
        Ok(comparison)
    }

    /// Removes the mounts that the checkpoint has not had, as far as paths lead to them.
    pub fn remove_surplus(&mut self) -> io::Result<()> {
        loop {
            self.comparisons = self.saved.iter().map(|saved| self.compare(saved)).collect::<io::Result<_>>()?;
            let mut has_removed = false;
            for Comparison { namespace, surplus, .. } in &self.comparisons {
                for mount in surplus.iter().filter(|mount| namespace.locate_on(mount.id, &mount.path).is_some()) {
                    // A locked mount goes away only together with its master.
                    let flags = MntFlags::MNT_DETACH | MntFlags::UMOUNT_NOFOLLOW;
                    has_removed |= namespace.run(|| Ok(umount2(&mount.path, flags).is_ok()))?;
                }
            }
            if !has_removed {
                return Ok(());
            }
        }
    }

    /// The files must be restored. `stored` has the roots of the mounts in the store, by their devices.
    pub fn add_missing(&mut self, stored: &BTreeMap<u64, &File>) -> io::Result<()> {
        let mut tried = BTreeSet::new();
        loop {
            self.remove_surplus()?;
            let pairs = self.comparisons.iter().flat_map(|comparison| &comparison.pairs);
            let mounted = BTreeSet::from_iter(pairs.map(|(mount, _)| mount.device));
            // Bind mounts come first, because another file system may cover their sources.
            if !self.add_some(|device| mounted.contains(&device), stored, &mut tried)?
                && !self.add_some(|device| !mounted.contains(&device), stored, &mut tried)?
            {
                return self.finish();
            }
        }
    }

    /// Adds at most one mount for each chosen device, because its copies may propagate. Returns false if it has added none.
    fn add_some(
        &self,
        is_chosen: impl Fn(u64) -> bool,
        stored: &BTreeMap<u64, &File>,
        tried: &mut BTreeSet<u64>,
    ) -> io::Result<bool> {
        let mut missing = Vec::new();
        for Comparison { namespace, missing: own, .. } in &self.comparisons {
            missing.extend(own.iter().map(|&(mount, parent)| (*namespace, mount, parent)));
        }
        missing.retain(|(_, mount, _)| is_chosen(mount.device) && !tried.contains(&mount.id));
        // Masters bring their slaves along, and a mount must come before one that covers its mount point.
        missing.sort_by_key(|(_, it, _)| (it.propagation.master.is_some(), it.root.len(), Reverse(&it.path)));
        let mut devices = BTreeSet::new();
        for (namespace, mount, parent) in missing {
            if !devices.contains(&mount.device)
                && namespace.locate_on(parent, &mount.path).is_some()
                && self.add(namespace, mount, stored)?
            {
                tried.insert(mount.id);
                devices.insert(mount.device);
            }
        }
        Ok(!devices.is_empty())
    }

    /// Returns false if the mount has no source at present.
    fn add(&self, namespace: &Namespace, mount: &Mount, stored: &BTreeMap<u64, &File>) -> io::Result<bool> {
        if mount.root.as_bytes().ends_with(b"//deleted") {
            return Ok(false);
        }
        let Propagation { peer_group, master, is_unbindable } = mount.propagation;
        let mut changes = Vec::new();
        let mut copy = self.copy_present(mount, |other| other == mount.propagation);
        if copy.is_none() {
            copy = match (master, stored.get(&mount.device)) {
                (Some(_), _) => self.copy_present(mount, |other| other.peer_group == master),
                (None, Some(root)) => {
                    let source = locate(&below(root, &mount.root))?;
                    Some(self.store.namespace.run(|| mount::copy(&source, false))?)
                }
                (None, None) => self.copy_present(mount, |_| true),
            };
            let is_private = master.is_none() && stored.contains_key(&mount.device);
            if master.is_some() {
                changes.push(MsFlags::MS_SLAVE);
            } else if !is_private {
                changes.push(MsFlags::MS_PRIVATE);
            }
        }
        let Some(copy) = copy else { return Ok(false) };
        match (peer_group, master) {
            (Some(_), _) => changes.push(MsFlags::MS_SHARED),
            (None, None) if is_unbindable => changes.push(MsFlags::MS_UNBINDABLE),
            (None, None) => changes.push(MsFlags::MS_PRIVATE),
            (None, Some(_)) => {}
        }
        namespace.run(|| {
            mount::attach(&copy, &mount.path)?;
            changes.into_iter().try_for_each(|change| mount::change(&mount.path, change))
        })?;
        Ok(true)
    }

    /// Copies the part that `wanted` shows from an existing mount. `fits` gets the saved propagation of that one.
    fn copy_present(&self, wanted: &Mount, fits: impl Fn(Propagation) -> bool) -> Option<File> {
        for Comparison { namespace, pairs, .. } in &self.comparisons {
            for (_, new) in pairs.iter().filter(|(old, _)| old.device == wanted.device && fits(old.propagation)) {
                if let Ok(rest) = Path::new(&wanted.root).strip_prefix(&new.root)
                    && let Some(source) = namespace.locate_on(new.id, &PathBuf::from_iter(new.path.iter().chain(rest)))
                    // Linux does not uncover the files below the mounts of an outer user namespace.
                    && let Ok(copy) = namespace.run(|| mount::copy(&source, false).or_else(|_| mount::copy(&source, true)))
                {
                    return Some(copy);
                }
            }
        }
        None
    }

    /// Restores the flags of the mounts, and checks that no difference is left.
    fn finish(&self) -> io::Result<()> {
        let mut new_groups = FxHashMap::default();
        let mut old_groups = FxHashMap::default();
        let mut is_same_group = |old: Option<u64>, new: Option<u64>| {
            old.is_some() == new.is_some()
                && *new_groups.entry(old).or_insert(new) == new
                && *old_groups.entry(new).or_insert(old) == old
        };
        for Comparison { namespace, pairs, missing, surplus } in &self.comparisons {
            if let Some(mount) = surplus.first() {
                return Err(refusal(&mount.path, "cannot be unmounted"));
            }
            if let Some((mount, _)) = missing.first() {
                return Err(refusal(&mount.path, "cannot be mounted again"));
            }
            for (old, new) in pairs {
                let is_same = old.options == new.options
                    && old.propagation.is_unbindable == new.propagation.is_unbindable
                    && is_same_group(old.propagation.peer_group, new.propagation.peer_group)
                    && is_same_group(old.propagation.master, new.propagation.master);
                if !is_same || old.flags != new.flags && namespace.locate_on(new.id, &new.path).is_none() {
                    return Err(refusal(&old.path, "is mounted with other options"));
                }
                if old.flags != new.flags {
                    namespace.run(|| mount::change(&new.path, MsFlags::MS_REMOUNT | MsFlags::MS_BIND | old.flags))?;
                }
            }
        }
        Ok(())
    }
}
