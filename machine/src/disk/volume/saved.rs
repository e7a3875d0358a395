//! Copies of a file system at one moment, from which each state can be built that a crash could have left then.

use super::{Data, State, Volume, durability::Survivors};
use crate::{
    copy::data_of,
    disk::{FileSystem, Loss, content::Share, lock},
    seed,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash, Hasher},
    io, mem,
    os::unix::fs::FileExt,
    sync::{Arc, Mutex},
    time::Instant,
};

/// The number of random losses among which the different ones are looked for. The rarest extreme of one file comes once in 40.
const DRAWS: u64 = 96;

/// Bytes, each part after its offset.
type Parts = Vec<(u64, Vec<u8>)>;

/// A file system at one moment, with all that was not synced.
pub struct SavedDisk {
    file_system: FileSystem,
    state: State,
    files: BTreeMap<u64, Arc<Parts>>,
    new_bytes: u64,
    boot: u64,
}

/// The files of the last copy. The next one shares those that have not changed.
#[derive(Default)]
pub(super) struct LastCopy {
    /// Each file with the number of its changes by then.
    files: BTreeMap<u64, (u64, Arc<Parts>)>,
}

impl SavedDisk {
    /// Returns the memory that the copy takes besides that of earlier ones.
    pub fn bytes(&self) -> u64 {
        self.new_bytes
    }

    /// Returns a number that is the same for two copies of a disk if they have stored the same.
    pub fn stores(&self) -> u64 {
        self.state.stores
    }

    /// Returns losses that leave different states, each with whether it is *extreme*: it keeps all or nothing of the names, of
    /// the overwrites of each file, of its new length, and of its appended bytes.
    /// These come first, then those that keep parts in a new way.
    pub fn losses(&self, seed: u64) -> Vec<(Loss, bool)> {
        let drawn = (0..DRAWS).map(|draw| Loss::Subset(seed::derive(seed, &format!("loss/{draw}")) >> 1));
        let (mut shapes, mut plans, mut ranked) = (BTreeSet::new(), Vec::new(), Vec::new());
        for loss in [Loss::Whole].into_iter().chain(drawn) {
            let plan = self.plan_loss(loss);
            if !plans.contains(&plan) {
                let shape = self.shape(&plan);
                let parts = shape.iter().filter(|share| **share == Share::Part).count();
                ranked.push((!shapes.insert(shape), parts, loss));
                plans.push(plan);
            }
        }
        ranked.sort_by_key(|(is_repeated, parts, _)| (*is_repeated, *parts));
        ranked.into_iter().map(|(is_repeated, parts, loss)| (loss, !is_repeated && parts == 0)).collect()
    }

    pub(super) fn plan_loss(&self, loss: Loss) -> Survivors {
        self.state.plan_loss(self.file_system, loss)
    }

    fn shape(&self, Survivors { entries, files }: &Survivors) -> Vec<Share> {
        let names = Share::of(entries.len() as u64, self.state.names.journal.len() as u64);
        files.values().flat_map(|file| file.shares).chain([names]).collect()
    }
}

impl State {
    /// Returns a copy that shares no content with this one.
    fn copy(&self) -> State {
        let mut copy = self.clone();
        for inode in copy.inodes.values_mut() {
            if let Data::Bytes(content) = &mut inode.data {
                let own = lock(content).clone();
                *content = Arc::new(Mutex::new(own));
            }
        }
        copy
    }

    fn regular_files(&self) -> Vec<u64> {
        self.inodes.keys().copied().filter(|file| self.content(*file).is_ok()).collect()
    }
}

impl Volume {
    /// Returns the space that all files take.
    pub fn bytes(&self) -> u64 {
        let state = self.state();
        let length = |file| Some(lock(&*state.content(file).ok()?).length());
        state.regular_files().into_iter().filter_map(length).sum()
    }

    /// Returns whether names, the length of this file, its bytes, and the bytes of other files are not synced.
    pub fn unsynced_sorts(&self, file: u64) -> [bool; 4] {
        let state = self.state();
        let is_dirty = |file: u64| state.content(file).is_ok_and(|it| lock(&it).unsynced_bytes().is_some());
        let has_grown = state.content(file).is_ok_and(|content| lock(&content).has_grown());
        let has_others = state.inodes.keys().any(|other| *other != file && is_dirty(*other));
        [state.names.journal.len() > 0, has_grown, is_dirty(file), has_others]
    }

    pub fn save(&self) -> io::Result<SavedDisk> {
        self.age(Instant::now());
        self.copy()
    }

    pub(super) fn copy(&self) -> io::Result<SavedDisk> {
        let state = self.state().copy();
        let mut last = lock(&self.last_copy);
        let mut known = mem::take(&mut last.files);
        let (mut files, mut new_bytes) = (BTreeMap::new(), 0);
        for file in state.regular_files() {
            let touches = state.inodes[&file].touches;
            let parts = match known.remove(&file).filter(|(known, _)| *known == touches) {
                Some((_, parts)) => parts,
                None => {
                    let parts = data_of(&*self.backing.file(file)?)?;
                    new_bytes += parts.iter().map(|(_, bytes)| bytes.len() as u64).sum::<u64>();
                    Arc::new(parts)
                }
            };
            last.files.insert(file, (touches, Arc::clone(&parts)));
            files.insert(file, parts);
        }
        let boot = lock(&self.boots).current;
        Ok(SavedDisk { file_system: self.file_system, state, files, new_bytes, boot })
    }

    /// Replaces everything with a copy, after a power failure if there is a loss. The kernel must have forgotten all files.
    pub fn load(&self, saved: &SavedDisk, loss: Option<Loss>) -> io::Result<()> {
        let mut state = self.state();
        state.regular_files().into_iter().for_each(|file| self.backing.remove(file));
        *state = saved.state.copy();
        for (number, parts) in &saved.files {
            self.backing.add(*number)?;
            let file = self.backing.file(*number)?;
            file.set_len(lock(&*state.content(*number)?).length())?;
            parts.iter().try_for_each(|(offset, bytes)| file.write_all_at(bytes, *offset))?;
        }
        if loss.is_none() {
            self.store_all(&mut state);
        }
        lock(&self.boots).kept = loss.is_none().then_some(saved.boot);
        drop(state);
        self.lose_power(loss.unwrap_or(Loss::Whole)).map(drop)
    }

    /// Returns a hash of all names and bytes, and of the metadata except for times.
    pub fn fingerprint(&self) -> io::Result<u64> {
        let mut hasher = DefaultHasher::new();
        let names = BTreeMap::from_iter(self.paths().into_iter().map(|(file, path)| (path, file)));
        for (path, file) in names {
            let metadata = self.metadata(file)?;
            (path, metadata.mode, metadata.user, metadata.group, metadata.length, metadata.links).hash(&mut hasher);
            self.target(file).ok().hash(&mut hasher);
            self.state().inode(file)?.attributes.hash(&mut hasher);
            if self.state().content(file).is_ok() {
                data_of(&*self.backing.file(file)?)?.hash(&mut hasher);
            }
        }
        Ok(hasher.finish())
    }
}
