//! The events of runs that leave no trace in the status of a file. Without a tree, nothing is noted.
//!
//! They concern the real kernel, so they outlast the `Kernel` of the run in which they have happened.

use super::{namespace::Namespace, store::Store, tmpfs::Tmpfs};
use crate::{
    kernel::{Inode, identity},
    linux::Tid,
};
use rustc_hash::FxHashSet;
use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io,
    rc::{Rc, Weak},
};

pub(super) struct Journal {
    pub store: Rc<Store>,
    /// The file systems of the present run, by their devices.
    pub systems: BTreeMap<u64, Rc<Tmpfs>>,
    /// The files whose content can change while their times stay.
    pub mapped: FxHashSet<Inode>,
    /// The devices from before the simulation on which a program has changed a file.
    pub written: BTreeSet<u64>,
}

thread_local! {
    static JOURNAL: RefCell<Weak<RefCell<Journal>>> = RefCell::default();
}

fn note(change: impl FnOnce(&mut Journal)) {
    if let Some(journal) = JOURNAL.with_borrow(Weak::upgrade) {
        change(&mut journal.borrow_mut());
    }
}

pub fn note_write(device: u64) {
    note(|journal| _ = journal.written.insert(device));
}

pub fn note_shared_map(inode: Inode) {
    note(|journal| {
        if journal.systems.contains_key(&inode.device) {
            journal.mapped.insert(inode);
        }
    });
}

pub fn note_watch(device: u64) {
    note(|journal| {
        if let Some(system) = journal.systems.get(&device) {
            system.is_disk.set(true);
        }
    });
}

/// Notes a new tmpfs. Later, its root may have no path.
pub fn note_mount(tid: Tid, device: u64) {
    note(|journal| {
        identity::retain(|other| other != device);
        // The next checkpoint is refused if it finds a file system that is not in the journal.
        let _reported_later = journal.add_system(tid, device);
    });
}

impl Journal {
    pub fn begin(store: Rc<Store>, systems: BTreeMap<u64, Rc<Tmpfs>>) -> Rc<RefCell<Journal>> {
        let journal = Journal { store, systems, mapped: FxHashSet::default(), written: BTreeSet::new() };
        let journal = Rc::new(RefCell::new(journal));
        JOURNAL.set(Rc::downgrade(&journal));
        journal
    }

    fn add_system(&mut self, tid: Tid, device: u64) -> io::Result<()> {
        self.mapped.retain(|inode| inode.device != device);
        let namespace = Namespace::open(File::open(format!("/proc/{tid}/ns/mnt"))?)?;
        let mounts = namespace.mounts()?;
        let mut copies = mounts.iter().filter(|mount| mount.device == device);
        let mount = copies.find(|it| namespace.locate_on(it.id, &it.path).is_some()).ok_or(io::ErrorKind::NotFound)?;
        let new = Tmpfs::new(&self.store, &namespace, mount)?;
        // Otherwise a run would keep the disk from before each power failure in memory.
        let is_mounted = |device| mounts.iter().any(|mount| mount.device == device);
        self.systems.retain(|device, old| !old.is_disk.get() || old.path != new.path || is_mounted(*device));
        self.systems.insert(device, Rc::new(new));
        Ok(())
    }
}
