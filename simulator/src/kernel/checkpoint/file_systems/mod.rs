//! Saves the files and the mounts of a simulation, and rolls them back in place.
//!
//! | step of a restore | in |
//! | --- | --- |
//! | remove the later mounts | `mounts` |
//! | roll back each tmpfs, through a mount that no program sees | `tmpfs`, `names`, `node`, `content`, `store` |
//! | make overlays show their restored layers | `overlay` |
//! | add the missing mounts | `mounts` |
//! | check the files that cannot be rolled back | `usage` |
//! | make deleted files anew, and open files again | `unnamed`, `reference` |
//!
//! A file that is made anew gets its old number from [`identity`].
//!
//! Files of the real machine are never written. If a program has changed one, a run from the start would find that change,
//! and the beginning in a checkpoint has not. So the tree then refuses to save and to restore.

mod content;
mod initial;
pub mod journal;
mod mounts;
mod names;
mod namespace;
mod node;
mod overlay;
mod path;
mod reference;
mod store;
mod tmpfs;
mod unnamed;
mod usage;

use crate::{
    branch::{Step, Unsupported},
    kernel::{Inode, Kernel, identity},
    linux::{Tid, descriptor, page_bytes},
};
use content::Chunks;
use journal::Journal;
use mounts::{Remounting, SavedMounts};
use nix::{
    libc::{O_NOFOLLOW, O_TMPFILE, S_IFMT, S_IFSOCK, makedev},
    sys::statfs::{TMPFS_MAGIC, fstatfs},
};
use node::Access;
use overlay::Overlay;
use path::{link_to, path_of, refusal};
use reference::{Held, Place, Reference, open_existing};
use rustc_hash::{FxHashMap, FxHashSet};
use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    fs::{self, File},
    io,
    os::unix::fs::MetadataExt,
    path::Path,
    rc::{Rc, Weak},
};
use store::Store;
use tmpfs::{Context, SavedTmpfs, Tmpfs};
use unnamed::Unnamed;
use usage::{Handles, Usage};

/// The types of file systems in which a program cannot store anything.
const STATELESS: [&str; 3] = ["proc", "sysfs", "devpts"];
/// Each opening of this device makes a new terminal.
const PTMX: u64 = makedev(5, 2);

pub struct FileSystems {
    store: Rc<Store>,
    journal: Rc<RefCell<Journal>>,
    overlays: Vec<Overlay>,
    /// The file systems of all checkpoints, by their devices.
    saved_systems: BTreeMap<u64, Weak<Tmpfs>>,
    chunks: Chunks,
    handles: Handles,
    /// Whether a restore has failed among the files, so that their numbers and the caches of overlays cannot be trusted.
    is_damaged: bool,
    /// The files without a name, and the files of Unix sockets, from `restore` until `finish`.
    unnamed: BTreeMap<Inode, File>,
    sockets: FxHashMap<Inode, Access>,
}

pub struct SavedFiles {
    /// By their devices.
    systems: BTreeMap<u64, SavedTmpfs>,
    /// The upper layer of each overlay.
    layers: Vec<Vec<overlay::Entry>>,
    mounts: Vec<SavedMounts>,
    outer_devices: BTreeSet<u64>,
    usage: Usage,
    references: Vec<Reference>,
    unnamed: BTreeMap<Inode, Unnamed>,
}

#[derive(Clone, Copy, Debug)]
pub struct FileRef(usize);

impl SavedFiles {
    /// Counts the contents that it shares with other checkpoints, too.
    pub fn bytes(&self) -> u64 {
        let named = self.systems.values().flat_map(|saved| saved.listing.nodes.values()).map(Rc::as_ref);
        let contents = named.chain(self.unnamed.values().map(|file| &file.node)).flat_map(|node| &node.content);
        let chunks = contents.flat_map(|content| &content.chunks);
        FxHashMap::from_iter(chunks.map(|(_, chunk)| (Rc::as_ptr(chunk), chunk.0.len() as u64))).values().sum()
    }

    fn sockets(&self) -> FxHashMap<Inode, Access> {
        let in_memory = self.systems.iter().flat_map(|(&device, saved)| {
            saved.listing.nodes.iter().map(move |(&number, node)| (Inode { device, number }, node.access))
        });
        let in_overlays = self.layers.iter().flatten().flat_map(|entry| &entry.shown).map(|it| (it.inode, it.access));
        in_memory.chain(in_overlays).filter(|(_, access)| access.mode & S_IFMT == S_IFSOCK).collect()
    }
}

impl FileSystems {
    /// No program may have started.
    pub fn new() -> io::Result<FileSystems> {
        let store = Rc::new(Store::new()?);
        let initial = initial::find(&store)?;
        Ok(FileSystems {
            journal: Journal::begin(Rc::clone(&store), initial.systems),
            store,
            overlays: initial.overlays,
            saved_systems: BTreeMap::new(),
            chunks: Chunks::new(),
            handles: Handles::default(),
            is_damaged: false,
            unnamed: BTreeMap::new(),
            sockets: FxHashMap::default(),
        })
    }

    /// Returns the memory of all checkpoints, with the file systems that only they keep alive.
    pub fn bytes(&self) -> u64 {
        let journal = self.journal.borrow();
        let others = self.saved_systems.iter().filter(|(device, _)| !journal.systems.contains_key(device));
        let blocks: u64 = others.filter_map(|(_, system)| system.upgrade()?.used_blocks().ok()).sum();
        self.chunks.bytes() + blocks * page_bytes()
    }

    /// Returns whether the files of a device are rolled back.
    pub fn is_restored(&self, device: u64) -> bool {
        self.journal.borrow().systems.contains_key(&device) || self.overlays.iter().any(|it| it.device == device)
    }

    fn check_state(&self) -> io::Result<()> {
        if self.is_damaged {
            return Err(io::Error::other("an earlier restore has failed"));
        }
        if !self.journal.borrow().written.iter().all(|device| self.is_restored(*device)) {
            return Err(io::Error::other(
                "a program has changed a file of the real machine, or has opened one for writing",
            ));
        }
        Ok(())
    }

    /// All threads must be stopped. They notice nothing.
    pub fn save(&mut self, kernel: &Kernel) -> Result<SavedFiles, Unsupported> {
        self.save_all(kernel).to("save the files")
    }

    fn save_all(&mut self, kernel: &Kernel) -> io::Result<SavedFiles> {
        self.check_state()?;
        self.chunks.forget_unused();
        let mut restored = BTreeSet::from_iter(self.overlays.iter().map(|overlay| overlay.device));
        restored.extend(self.journal.borrow().systems.keys());
        let usage = Usage::of(kernel, &mut self.handles, |device| restored.contains(&device))?;
        let outer_devices = self.store.outer_devices()?;
        let mut mounts = Vec::new();
        for namespace in usage.namespaces.values() {
            mounts.push(SavedMounts { namespace: Rc::clone(namespace), mounts: namespace.mounts()? });
        }
        let mut devices = outer_devices.clone();
        for mount in mounts.iter().flat_map(|saved| &saved.mounts) {
            if devices.insert(mount.device) && !restored.contains(&mount.device) && !STATELESS.contains(&&*mount.kind) {
                return Err(refusal(&mount.path, &format!("has a new file system of the type {}", mount.kind)));
            }
        }

        let journal = &mut *self.journal.borrow_mut();
        journal.systems.retain(|device, _| devices.contains(device));
        let layers = self.overlays.iter().map(|overlay| overlay.save(&kernel.inodes, &mut journal.mapped));
        let layers = layers.collect::<io::Result<_>>()?;
        let mut context = Context { chunks: &mut self.chunks, mapped: &journal.mapped };
        let mut systems = BTreeMap::new();
        for (&device, system) in &journal.systems {
            self.saved_systems.insert(device, Rc::downgrade(system));
            systems.insert(device, system.save(&kernel.inodes, &mut context)?);
        }
        Ok(SavedFiles {
            systems,
            layers,
            mounts,
            outer_devices,
            usage,
            references: Vec::new(),
            unnamed: BTreeMap::new(),
        })
    }

    /// Notes a file that a process uses, directly after [`FileSystems::save`]. The opening itself is not kept.
    pub fn remember(&mut self, saved: &mut SavedFiles, pid: Tid, file: &File) -> Result<FileRef, Unsupported> {
        let reference = self.refer_to(saved, file).to(&format!("save a file of process {pid}"))?;
        saved.references.push(reference);
        Ok(FileRef(saved.references.len() - 1))
    }

    fn refer_to(&mut self, saved: &mut SavedFiles, file: &File) -> io::Result<Reference> {
        let status = file.metadata()?;
        let inode = Inode::from(&status);
        let path = path_of(file)?;
        if status.rdev() == PTMX {
            return Err(refusal(&path, "is a terminal"));
        }
        if let Some(place) = Place::on_mount_of(file, &path, &saved.mounts).filter(|place| place.inode == inode) {
            return Ok(Reference::Named(place));
        }
        let is_restored = self.is_restored(inode.device);
        if status.nlink() == 0 && (is_restored || inode.device == unnamed::memfd_device()?) {
            let unnamed = match saved.unnamed.entry(inode) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(Unnamed::save(file, &saved.mounts, &mut self.chunks)?),
            };
            unnamed.add_opening(file);
            return Ok(Reference::Unnamed(inode));
        }
        let is_in_memory = fstatfs(file)?.filesystem_type() == TMPFS_MAGIC;
        if is_in_memory && !is_restored && !saved.outer_devices.contains(&inode.device) && status.rdev() == 0 {
            return Err(refusal(&path, "is on a file system that is no longer mounted"));
        }
        Ok(Reference::Held(Held::new(file)?))
    }

    /// No process of a branch may live, and the simulator must have closed its files.
    pub fn restore(&mut self, saved: &SavedFiles) -> Result<(), Unsupported> {
        self.restore_all(saved).to("restore the files")
    }

    fn restore_all(&mut self, saved: &SavedFiles) -> io::Result<()> {
        self.check_state()?;
        self.unnamed.clear();
        let systems = saved.systems.iter().map(|(device, saved)| (*device, Rc::clone(&saved.system)));
        self.journal.borrow_mut().systems = systems.collect();
        self.saved_systems.retain(|_, system| system.strong_count() > 0);
        identity::retain(|device| self.saved_systems.contains_key(&device));

        let store = Rc::clone(&self.store);
        let mut remounting = Remounting::new(&saved.mounts, &store, &saved.outer_devices)?;
        remounting.remove_surplus()?;
        self.restore_named(saved).inspect_err(|_| self.is_damaged = true)?;
        let mut stored = BTreeMap::from_iter(self.overlays.iter().map(|overlay| (overlay.device, &overlay.mount.root)));
        stored.extend(saved.systems.iter().map(|(device, saved)| (*device, &saved.system.mount.root)));
        remounting.add_missing(&stored)?;
        saved.usage.restore()?;
        for (&inode, file) in &saved.unnamed {
            self.unnamed.insert(inode, file.restore(inode, &mut self.chunks).inspect_err(|_| self.is_damaged = true)?);
        }
        self.sockets = saved.sockets();
        saved.systems.values().try_for_each(SavedTmpfs::restore_free_space)
    }

    fn restore_named(&mut self, saved: &SavedFiles) -> io::Result<()> {
        let mut spared = FxHashSet::default();
        for overlay in &self.overlays {
            let upper = saved.systems.get(&overlay.upper_root.device).ok_or(io::ErrorKind::NotFound)?;
            spared.extend(overlay.remove_new_files(&upper.listing)?);
        }
        let journal = self.journal.borrow();
        let mut context = Context { chunks: &mut self.chunks, mapped: &journal.mapped };
        for system in saved.systems.values() {
            system.restore(&spared, &mut context)?;
        }
        self.overlays.iter().zip(&saved.layers).try_for_each(|(overlay, entries)| overlay.refresh(entries))
    }

    /// Returns a new opening of a file, before [`FileSystems::finish`].
    pub fn open(&self, saved: &SavedFiles, file: FileRef, flags: i32) -> Result<File, Unsupported> {
        let opened = match &saved.references[file.0] {
            Reference::Named(place) => place.reach().and_then(|path| open_existing(&path, flags)),
            Reference::Held(held) => held.open(flags),
            // Only the opening that has made a file can have this flag.
            Reference::Unnamed(inode) if flags & O_TMPFILE == O_TMPFILE => {
                self.unnamed[inode].try_clone().inspect(|file| descriptor::set_flags(file, flags))
            }
            Reference::Unnamed(inode) => open_existing(&link_to(&self.unnamed[inode]), flags & !O_NOFOLLOW),
        };
        opened.to("open a file again")
    }

    /// Gives a new pipe, socket or file of a socket the identity of an old one, before [`FileSystems::finish`].
    pub fn alias(&mut self, new: &File, old: Inode) -> Result<(), Unsupported> {
        node::alias(&new.metadata().to("examine a new file")?, old);
        self.sockets.get(&old).map_or(Ok(()), |access| access.restore_open(new)).to("restore the mode of a socket")
    }

    /// Gives one of [`Simulation::files`](crate::Simulation::files) other bytes, as if it had had them from the start.
    pub fn replace(&mut self, kernel: &mut Kernel, path: &Path, bytes: &[u8]) -> Result<(), Unsupported> {
        self.rewrite(kernel, path, bytes).to("replace a file")
    }

    fn rewrite(&self, kernel: &mut Kernel, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let old = fs::metadata(path)?;
        let journal = self.journal.borrow();
        let Some(system) = journal.systems.get(&old.dev()).filter(|_| kernel.inodes.is_file_of_machine(&old)) else {
            return Err(refusal(path, "was changed by a program, or is outside of the private folders"));
        };
        let old_blocks = system.used_blocks()?;
        fs::write(path, bytes)?;
        let file = File::open(path)?;
        file.set_modified(old.modified()?)?;
        let new = file.metadata()?;
        node::mark_unchanged(&new);
        kernel.update_input(&file, &new);
        if let Some(initial) = kernel.storage.initial_blocks.get_mut(&old.dev()) {
            *initial = *initial + system.used_blocks()? - old_blocks;
        }
        Ok(())
    }

    /// Ends a restore. The next new file of each file system gets the number that it would get without a checkpoint.
    pub fn finish(&mut self, saved: &SavedFiles) -> Result<(), Unsupported> {
        for (inode, file) in std::mem::take(&mut self.unnamed) {
            saved.unnamed[&inode].seal(&file).to("seal a file")?;
        }
        for (&device, system) in &saved.systems {
            system.restore_next_number().to("restore the numbers of files")?;
            // A file of the machine has to get another time with its next change.
            if let Some(newest) = identity::edit(device, |device| device.unchanged.values().copied().max()) {
                node::outwait(newest).to("read the clock")?;
            }
        }
        Ok(())
    }
}
