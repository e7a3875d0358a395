//! Copies of a file system at one moment, from which each state can be built that a crash could have left then.

use super::{Data, State, Volume, durability::Survivors};
use crate::{
    copy::data_of,
    disk::{FileSystem, Loss, content::Share, lock},
    seed,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    hash::{DefaultHasher, Hash, Hasher},
    io,
    os::unix::fs::FileExt,
    sync::{Arc, Mutex},
    time::Instant,
};

const PAGE_BYTES: usize = 4096;
/// The number of random losses among which the different ones are looked for. The rarest extreme of one file comes once in 20.
const DRAWS: u64 = 96;

/// Bytes, each part after its offset.
type Parts = Vec<(u64, Vec<u8>)>;

/// A file system at one moment, with all that was not synced.
pub struct SavedDisk {
    file_system: FileSystem,
    state: State,
    files: BTreeMap<u64, Parts>,
    /// The writes through memory maps that had not been reported.
    mapped: BTreeMap<u64, Parts>,
}

impl SavedDisk {
    /// Returns the memory that the copy takes.
    pub fn bytes(&self) -> u64 {
        self.files.values().flatten().map(|(_, bytes)| bytes.len() as u64).sum()
    }

    /// Returns losses that leave different states. Those come first that keep all or nothing of the names, of the overwrites of
    /// a file, and of its new length; then those that keep parts, and then all others.
    pub fn losses(&self, seed: u64) -> Vec<Loss> {
        let drawn = (0..DRAWS).map(|draw| Loss::Subset(seed::derive(seed, &format!("loss/{draw}")) >> 1));
        let (mut shapes, mut plans, mut ranked) = (BTreeSet::new(), Vec::new(), Vec::new());
        for loss in [Loss::Whole].into_iter().chain(drawn) {
            let plan = self.state.plan_loss(self.file_system, loss);
            if !plans.contains(&plan) {
                let shape = self.shape(&plan);
                let parts = shape.iter().filter(|share| **share == Share::Part).count();
                ranked.push((!shapes.insert(shape), parts, loss));
                plans.push(plan);
            }
        }
        ranked.sort_by_key(|(is_repeated, parts, _)| (*is_repeated, *parts));
        ranked.into_iter().map(|(.., loss)| loss).collect()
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

    /// Copies the file system. `used` has the files as their programs see them.
    pub fn save(&self, used: impl Iterator<Item = (u64, File)>) -> io::Result<SavedDisk> {
        self.age(Instant::now());
        let state = self.state().copy();
        let mut files = BTreeMap::new();
        for file in state.regular_files() {
            files.insert(file, data_of(&*self.backing.file(file)?)?);
        }
        let mut mapped = BTreeMap::new();
        for (file, used) in used {
            let parts = data_of(&used)?;
            if files.get(&file).is_some_and(|known| *known != parts) {
                mapped.insert(file, self.differences(file, &parts)?);
            }
        }
        Ok(SavedDisk { file_system: self.file_system, state, files, mapped })
    }

    /// Returns the pages that differ from those of a file.
    fn differences(&self, file: u64, parts: &Parts) -> io::Result<Parts> {
        let mut differences = Parts::new();
        for (start, bytes) in parts {
            let known = self.read(file, *start, bytes.len())?;
            let pages = bytes[..known.len()].chunks(PAGE_BYTES).zip(known.chunks(PAGE_BYTES));
            for (offset, (page, known)) in (*start..).step_by(PAGE_BYTES).zip(pages) {
                differences.extend((page != known).then(|| (offset, page.to_vec())));
            }
        }
        Ok(differences)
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
        for (file, parts) in &saved.mapped {
            let content = state.content(*file)?;
            parts.iter().try_for_each(|(offset, bytes)| lock(&content).write(*offset, bytes))?;
        }
        if loss.is_none() {
            self.store_all(&mut state);
        }
        drop(state);
        self.lose_power(loss.unwrap_or(Loss::Whole)).map(drop)
    }

    /// Returns a hash of all names and bytes.
    pub fn fingerprint(&self) -> io::Result<u64> {
        let mut hasher = DefaultHasher::new();
        let names = BTreeMap::from_iter(self.paths().into_iter().map(|(file, path)| (path, file)));
        for (path, file) in names {
            let metadata = self.metadata(file)?;
            (path, metadata.file_type(), metadata.length, metadata.links).hash(&mut hasher);
            if self.state().content(file).is_ok() {
                data_of(&*self.backing.file(file)?)?.hash(&mut hasher);
            }
        }
        Ok(hasher.finish())
    }
}
