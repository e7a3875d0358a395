//! Saves and restores one file system in memory. Only the files whose status has changed are read or written.

use super::{
    content::Chunks,
    names::{self, Listing},
    namespace::Namespace,
    node::{Node, alias, changed, is_past, mark_unchanged},
    path::{below, open},
    store::{Store, StoredMount},
};
use crate::{
    kernel::{
        Inode,
        identity::{self, RealTime, Shift},
        inode::Inodes,
    },
    linux::mount::Mount,
};
use nix::{
    libc::{O_RDWR, O_TMPFILE, O_WRONLY},
    sys::statvfs::fstatvfs,
};
use rustc_hash::{FxHashMap, FxHashSet};
use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    fs::{self, Metadata},
    io,
    os::unix::fs::{DirEntryExt, MetadataExt},
    path::{Path, PathBuf},
    rc::{Rc, Weak},
};

pub struct Tmpfs {
    pub device: u64,
    pub mount: StoredMount,
    /// The path of its first mount.
    pub path: PathBuf,
    /// Whether it has had a watcher.
    pub is_disk: Cell<bool>,
    /// The real numbers of the files and folders that are neither saved nor restored.
    pub ignored: FxHashSet<u64>,
    /// By their real numbers.
    known: RefCell<FxHashMap<u64, Known>>,
}

/// A real file equals a saved one while it has this status.
struct Known {
    changed: RealTime,
    /// A read through a map fills a hole, and changes no time.
    blocks: u64,
    node: Weak<Node>,
}

pub struct SavedTmpfs {
    pub system: Rc<Tmpfs>,
    pub listing: Listing,
    /// The number of the next new file, if programs see the numbers of this file system.
    next_number: Option<u64>,
    used_blocks: u64,
}

/// The state that all file systems share while they are saved or restored.
pub struct Context<'a> {
    pub chunks: &'a mut Chunks,
    /// The files whose content can change while their times stay.
    pub mapped: &'a FxHashSet<Inode>,
}

impl Tmpfs {
    pub fn new(store: &Rc<Store>, namespace: &Namespace, mount: &Mount) -> io::Result<Tmpfs> {
        Ok(Tmpfs {
            device: mount.device,
            mount: store.add(namespace, mount)?,
            path: mount.path.clone(),
            is_disk: Cell::new(false),
            ignored: FxHashSet::default(),
            known: RefCell::default(),
        })
    }

    fn root(&self) -> PathBuf {
        below(&self.mount.root, "")
    }

    pub fn used_blocks(&self) -> io::Result<u64> {
        let space = fstatvfs(&self.mount.root)?;
        Ok(space.blocks() - space.blocks_free())
    }

    /// Uses up a real inode number, and returns it.
    fn take_number(&self) -> io::Result<u64> {
        // With both bits, the file is open for neither reading nor writing, so inotify reports no write.
        Ok(open(&self.root(), O_TMPFILE | O_WRONLY | O_RDWR)?.metadata()?.ino())
    }

    fn set_next_number(&self, translated: u64) -> io::Result<()> {
        let real = self.take_number()? + 1;
        identity::edit(self.device, |device| device.shifts.push(Shift { real, translated }));
        Ok(())
    }

    fn known_node(&self, status: &Metadata, context: &Context) -> Option<Rc<Node>> {
        let all = self.known.borrow();
        let known = all.get(&status.ino())?;
        let is_same = known.changed == changed(status) && known.blocks == status.blocks();
        known.node.upgrade().filter(|_| is_same && !context.mapped.contains(&Inode::from(status)))
    }

    fn note_equal(&self, status: &Metadata, node: &Rc<Node>) {
        let node = if is_past(changed(status)) { Rc::downgrade(node) } else { Weak::new() };
        self.known.borrow_mut().insert(status.ino(), Known { changed: changed(status), blocks: status.blocks(), node });
    }

    pub fn save(self: &Rc<Tmpfs>, inodes: &Inodes, context: &mut Context) -> io::Result<SavedTmpfs> {
        let mut listing = Listing::default();
        listing.root = self.save_file(&self.root(), &self.mount.root.metadata()?, &mut listing, inodes, context)?;
        let mut next_number = None;
        if !inodes.is_of_host(self.device) {
            let number = Inode::from_real(self.device, self.take_number()?).number;
            self.set_next_number(number)?;
            next_number = Some(number);
        }
        let used_blocks = self.used_blocks()?.saturating_sub(identity::surplus_blocks(self.device));
        Ok(SavedTmpfs { system: Rc::clone(self), listing, next_number, used_blocks })
    }

    /// Adds a file, or a folder with all files in it, and returns its number.
    fn save_file(
        &self,
        path: &Path,
        status: &Metadata,
        listing: &mut Listing,
        inodes: &Inodes,
        context: &mut Context,
    ) -> io::Result<u64> {
        let number = Inode::from(status).number;
        let node = match self.known_node(status, context) {
            Some(node) => node,
            None => {
                let mut node = Node::save(path, status, context.chunks)?;
                node.is_of_machine = inodes.is_file_of_machine(status);
                if node.is_of_machine || inodes.has_old_content(status.mode(), (status.mtime(), status.mtime_nsec())) {
                    node.modified = Some(status.modified()?);
                }
                Rc::new(node)
            }
        };
        self.note_equal(status, &node);
        listing.nodes.insert(number, node);
        if status.is_dir() {
            let mut entries = BTreeMap::new();
            for entry in fs::read_dir(path)? {
                let entry = entry?;
                if !self.ignored.contains(&entry.ino()) {
                    let inner = self.save_file(&entry.path(), &entry.metadata()?, listing, inodes, context)?;
                    entries.insert(entry.file_name(), inner);
                }
            }
            listing.folders.insert(number, entries);
        }
        Ok(number)
    }
}

impl SavedTmpfs {
    /// The `spared` folders stay although they were not saved.
    pub fn restore(&self, spared: &FxHashSet<Inode>, context: &mut Context) -> io::Result<()> {
        let system = &self.system;
        let paths = names::restore(&system.root(), system.device, &self.listing, &system.ignored, spared)?;
        identity::edit(system.device, |device| device.unchanged.clear());
        let mut living = FxHashSet::default();
        for (&number, path) in &paths {
            let node = &self.listing.nodes[&number];
            let mut status = fs::symlink_metadata(path)?;
            alias(&status, Inode { device: system.device, number });
            if !system.known_node(&status, context).is_some_and(|known| Rc::ptr_eq(&known, node)) {
                node.fill(path, &status, context.chunks)?;
                status = node.access.restore(path)?;
                system.note_equal(&status, node);
            }
            if node.is_of_machine {
                mark_unchanged(&status);
            }
            living.insert(status.ino());
        }
        system.known.borrow_mut().retain(|real, _| living.contains(real));
        identity::edit(system.device, |device| {
            device.aliases.retain(|real, inode| living.contains(real) || spared.contains(inode));
        });
        Ok(())
    }

    /// The deleted files of the checkpoint must exist again.
    pub fn restore_free_space(&self) -> io::Result<()> {
        let surplus = self.system.used_blocks()?.saturating_sub(self.used_blocks);
        identity::edit(self.system.device, |device| device.surplus_blocks = surplus);
        Ok(())
    }

    pub fn restore_next_number(&self) -> io::Result<()> {
        self.next_number.map_or(Ok(()), |number| self.system.set_next_number(number))
    }
}
