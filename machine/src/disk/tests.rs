//! Compares the file system with a simple model of it over random operations and power failures.

use super::{
    FileSystem, Loss,
    volume::{Metadata, Volume, durability::Sync},
};
use crate::seed;
use nix::libc::{S_IFDIR, S_IFREG};
use rand::{RngExt, rngs::Xoshiro256PlusPlus, seq::IndexedRandom};
use std::{collections::BTreeMap, env, ffi::OsStr, ops::Range};

const ROOT: u64 = 1;
const NAMES: [&str; 6] = ["a", "b", "c", "d", "e", "f"];
const LENGTH_MAX: u64 = 6000;
const DIRECTORIES_MAX: usize = 6;
const SECTOR_BYTES: usize = 512;

/// The file of each name in each directory.
type Names = BTreeMap<(u64, &'static str), u64>;

/// A file system that keeps a copy of everything that is stored.
struct Model {
    files: BTreeMap<u64, Copies>,
    directories: Vec<u64>,
    /// The names after each change, each with the files that the change concerns, and whether it is a rename. Those before
    /// the first are stored.
    history: Vec<(Names, Vec<u64>, bool)>,
    /// How many changes there were before these.
    history_before: usize,
}

#[derive(Clone, Default)]
struct Copies {
    now: Vec<u8>,
    synced: Vec<u8>,
    /// When the sync began that stored the bytes.
    synced_at: usize,
}

/// The data that a sync has to store.
struct Begun {
    sync: Sync,
    file: u64,
    bytes: Vec<u8>,
    at: usize,
    /// The last change of names to store.
    change: usize,
}

fn empty_volume(folder: &tempfile::TempDir) -> Volume {
    Volume::create(folder.path().join("disk"), Metadata::new(S_IFDIR | 0o700, 0, 0), FileSystem::Ordered)
        .expect("a folder")
}

impl Model {
    fn names(&self) -> &Names {
        &self.history.last().expect("there is a first").0
    }

    fn change(&mut self, concerned: &[u64], is_rename: bool, change: impl FnOnce(&mut Names)) {
        let mut names = self.names().clone();
        change(&mut names);
        self.history.push((names, concerned.to_vec(), is_rename));
    }

    fn is_empty(&self, directory: u64) -> bool {
        !self.names().keys().any(|(parent, _)| *parent == directory)
    }

    /// Returns whether a directory is another one or is below it.
    fn is_within(&self, directory: u64, other: u64) -> bool {
        let above = |file: u64| self.names().iter().find(|(_, named)| **named == file).map(|((parent, _), _)| *parent);
        let mut next = Some(directory);
        while let Some(directory) = next {
            if directory == other {
                return true;
            }
            next = above(directory);
        }
        false
    }
}

struct Comparison {
    volume: Volume,
    model: Model,
    rng: Xoshiro256PlusPlus,
    begun: Vec<Begun>,
    time: usize,
}

impl Comparison {
    fn directory(&mut self) -> u64 {
        let drawn = *self.model.directories.choose(&mut self.rng).expect("the uppermost one is always there");
        if self.model.is_within(drawn, ROOT) { drawn } else { ROOT }
    }

    fn place(&mut self) -> (u64, &'static str) {
        (self.directory(), NAMES.choose(&mut self.rng).expect("names"))
    }

    fn range(&mut self) -> Range<u64> {
        let start = self.rng.random_range(0..LENGTH_MAX);
        start..start + self.rng.random_range(1..2000)
    }

    fn step(&mut self) {
        self.time += 1;
        let place = self.place();
        let found = self.model.names().get(&place).copied();
        match (self.rng.random_range(0..100), found) {
            (0..20, None) => self.make(place),
            (0..8, Some(file)) => self.remove(place, file),
            (8..16, Some(file)) => self.rename(place, file),
            (16..20, Some(file)) if self.model.files.contains_key(&file) => self.link(file),
            (20..60, Some(file)) if self.model.files.contains_key(&file) => self.write(file),
            (60..68, Some(file)) if self.model.files.contains_key(&file) => self.set_length(file),
            (68..85, Some(file)) => self.begin_sync(file),
            (68..72, None) => self.begin_sync(place.0),
            (85..98, _) => self.end_sync(),
            (98, _) => self.lose_power(),
            _ => {}
        }
    }

    fn make(&mut self, (directory, name): (u64, &'static str)) {
        let is_file = self.model.directories.len() >= DIRECTORIES_MAX || self.rng.random_bool(0.8);
        let metadata = Metadata::new(if is_file { S_IFREG } else { S_IFDIR } | 0o700, 0, 0);
        let file = self.volume.make(directory, OsStr::new(name), metadata).expect("made").number;
        self.volume.forget(file, 1);
        if is_file {
            self.model.files.insert(file, Copies::default());
        } else {
            self.model.directories.push(file);
        }
        self.model.change(&[directory, file], false, |names| {
            names.insert((directory, name), file);
        });
    }

    fn remove(&mut self, (directory, name): (u64, &'static str), file: u64) {
        let removed = self.volume.remove(directory, OsStr::new(name));
        assert_eq!(removed.is_ok(), self.model.is_empty(file));
        if removed.is_ok() {
            self.model.change(&[directory, file], false, |names| {
                names.remove(&(directory, name));
            });
        }
    }

    fn rename(&mut self, from: (u64, &'static str), file: u64) {
        let to = self.place();
        let replaced = self.model.names().get(&to).copied();
        // The kernel refuses these, or does nothing.
        let is_file = |file: u64| self.model.files.contains_key(&file);
        if replaced.is_some_and(|replaced| replaced == file || is_file(replaced) != is_file(file))
            || self.model.is_within(to.0, file)
        {
            return;
        }
        let renamed = self.volume.rename((from.0, OsStr::new(from.1)), (to.0, OsStr::new(to.1)));
        assert_eq!(renamed.is_ok(), replaced.is_none_or(|replaced| self.model.is_empty(replaced)));
        if renamed.is_ok() {
            let concerned: Vec<u64> = [from.0, to.0, file].into_iter().chain(replaced).collect();
            self.model.change(&concerned, true, |names| {
                names.remove(&from);
                names.insert(to, file);
            });
        }
    }

    fn link(&mut self, file: u64) {
        let (directory, name) = self.place();
        let linked = self.volume.link(file, directory, OsStr::new(name));
        assert_eq!(linked.is_err(), self.model.names().contains_key(&(directory, name)));
        if linked.is_ok() {
            self.volume.forget(file, 1);
            self.model.change(&[directory, file], false, |names| {
                names.insert((directory, name), file);
            });
        }
    }

    fn write(&mut self, file: u64) {
        let (range, byte) = (self.range(), self.rng.random());
        let bytes = vec![byte; (range.end - range.start) as usize];
        self.volume.write(file, range.start, &bytes).expect("written");
        let now = &mut self.model.files.get_mut(&file).expect("a file").now;
        now.resize(now.len().max(range.end as usize), 0);
        now[range.start as usize..range.end as usize].copy_from_slice(&bytes);
    }

    fn set_length(&mut self, file: u64) {
        let length = self.rng.random_range(0..LENGTH_MAX);
        self.volume.set_length(file, length).expect("done");
        self.model.files.get_mut(&file).expect("a file").now.resize(length as usize, 0);
    }

    fn begin_sync(&mut self, file: u64) {
        let is_data_only = self.rng.random();
        let history = &self.model.history;
        let last = history
            .iter()
            .rposition(|(_, concerned, is_rename)| concerned.contains(&file) && !(is_data_only && *is_rename));
        let bytes = self.model.files.get(&file).map(|copies| copies.now.clone()).unwrap_or_default();
        let change = self.model.history_before + last.unwrap_or(0);
        let sync = self.volume.begin_sync(file, is_data_only);
        self.begun.push(Begun { sync, file, bytes, at: self.time, change });
    }

    fn end_sync(&mut self) {
        if self.begun.is_empty() {
            return;
        }
        let place = self.rng.random_range(0..self.begun.len());
        let Begun { sync, file, bytes, at, change } = self.begun.remove(place);
        self.volume.end_sync(sync, true).expect("stored");
        if let Some(copies) = self.model.files.get_mut(&file).filter(|copies| copies.synced_at < at) {
            (copies.synced, copies.synced_at) = (bytes, at);
        }
        let stored = change.saturating_sub(self.model.history_before);
        self.model.history.drain(..stored);
        self.model.history_before += stored;
        self.model.history[0].1.clear();
    }

    fn lose_power(&mut self) {
        let random = self.rng.random();
        let loss = *[Loss::Whole, Loss::Torn(random), Loss::Subset(random)].choose(&mut self.rng).expect("some");
        self.begun.clear();
        self.volume.lose_power(loss).expect("the disk below works");
        let mut left = Names::new();
        let mut directories = vec![ROOT];
        while let Some(directory) = directories.pop() {
            for (name, file) in self.volume.list(directory) {
                let name = NAMES.into_iter().find(|known| name == *known).expect("a name that was given");
                left.insert((directory, name), file.number);
                directories.extend((file.file_type() == S_IFDIR).then_some(file.number));
            }
        }
        let is_reachable = |names: &Names| names.iter().all(|entry| left.get(entry.0) == Some(entry.1));
        let mut histories = self.model.history.iter().map(|(names, ..)| names);
        let is_known = match loss {
            Loss::Whole => histories.next() == Some(&left),
            _ => histories.any(|names| names.len() == left.len() && is_reachable(names)),
        };
        assert!(is_known, "{loss:?} leaves names that there never were: {left:?}");
        for file in left.values() {
            let Some(copies) = self.model.files.get_mut(file) else { continue };
            let bytes = self.volume.read(*file, 0, usize::MAX).expect("read");
            assert_possible(loss, copies, &bytes);
            *copies = Copies { now: bytes.clone(), synced: bytes, synced_at: self.time };
        }
        self.model.files.retain(|file, _| left.values().any(|named| named == file));
        self.model.directories.retain(|file| *file == ROOT || left.values().any(|named| named == file));
        self.model.history_before += self.model.history.len();
        self.model.history = vec![(left, Vec::new(), false)];
    }
}

fn assert_possible(loss: Loss, copies: &Copies, left: &[u8]) {
    let Copies { now, synced, .. } = copies;
    if loss == Loss::Whole {
        assert!(left == synced, "all that was synced is left, and nothing else");
        return;
    }
    assert!((now.len().min(synced.len())..=now.len().max(synced.len())).contains(&left.len()));
    for (number, sector) in left.chunks(SECTOR_BYTES).enumerate() {
        let is_from = |copy: &[u8]| {
            let mut old = copy.get(number * SECTOR_BYTES..).unwrap_or_default().to_vec();
            old.resize(old.len().max(SECTOR_BYTES), 0);
            old[..sector.len()] == *sector
        };
        assert!(is_from(now) || is_from(synced), "sector {number} is neither the old nor the new one");
    }
}

/// With `DISK_OPERATIONS=1000000` in the environment, this takes some minutes.
#[test]
fn what_was_synced_survives_power_failures_and_nothing_appears_that_never_was() {
    let count = env::var("DISK_OPERATIONS").map_or(20_000, |count| count.parse().expect("a number"));
    for seed in 0..count / 5000 {
        let folder = tempfile::tempdir().expect("a folder");
        let history = vec![Default::default()];
        let model = Model { files: BTreeMap::new(), directories: vec![ROOT], history, history_before: 0 };
        let mut comparison = Comparison {
            volume: empty_volume(&folder),
            model,
            rng: seed::rng(seed, "disk"),
            begun: Vec::new(),
            time: 0,
        };
        for _ in 0..5000 {
            comparison.step();
        }
        for (file, copies) in &comparison.model.files {
            if comparison.model.names().values().any(|named| named == file) {
                assert_eq!(comparison.volume.read(*file, 0, usize::MAX).as_ref(), Ok(&copies.now));
            }
        }
    }
}

#[test]
fn what_a_sync_has_failed_to_store_is_lost_although_later_syncs_succeed() {
    let folder = tempfile::tempdir().expect("a folder");
    let volume = empty_volume(&folder);
    let file = volume.make(ROOT, OsStr::new("log"), Metadata::new(S_IFREG | 0o600, 0, 0)).expect("a file").number;
    let sync = || volume.finish_sync(volume.begin_sync(file, false));
    volume.write(file, 0, &[1; 1024]).expect("written");
    sync().expect("stored");
    volume.write(file, 0, &[2; 1024]).expect("written");
    volume.faults.fail_syncs(1);
    sync().expect_err("it fails");
    sync().expect("there is nothing left to store");
    volume.write(file, 512, &[3; 512]).expect("written");
    sync().expect("the second sector is stored");
    assert_eq!(volume.read(file, 0, 512).expect("read"), [2; 512], "the cache has it");
    let unsynced = volume.lose_power(Loss::Whole).expect("the disk below works");
    assert_eq!(unsynced.to_string(), "nothing");
    assert_eq!(volume.read(file, 0, 1024).expect("read"), [[1; 512], [3; 512]].concat());
}

#[test]
fn what_was_not_synced_is_named() {
    let folder = tempfile::tempdir().expect("a folder");
    let volume = empty_volume(&folder);
    let make = |directory, name: &str, mode| {
        volume.make(directory, OsStr::new(name), Metadata::new(mode | 0o700, 0, 0)).expect("made").number
    };
    let directory = make(ROOT, "wal", S_IFDIR);
    let log = make(directory, "0.tmp", S_IFREG);
    volume.write(log, 0, &[1; 100]).expect("written");
    volume.finish_sync(volume.begin_sync(log, true)).expect("stored, with its name and its directory");
    volume.rename((directory, OsStr::new("0.tmp")), (directory, OsStr::new("0.wal"))).expect("renamed");
    volume.write(log, 100, &[1; 30]).expect("written");
    let unsynced = volume.lose_power(Loss::Whole).expect("the disk below works");
    assert_eq!(unsynced.to_string(), "30 bytes of wal/0.wal, the name wal/0.tmp, the name wal/0.wal");
    assert_eq!(unsynced.numbers(), [("bytes", 30), ("files", 1), ("names", 2)]);
    assert_eq!(volume.list(directory).len(), 1);
    volume.look_up(directory, OsStr::new("0.tmp")).expect("it has its old name again");
}
