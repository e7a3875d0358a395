//! Follows the disks and the messages of a deterministic trial, notes when each point is passed, and saves the disk for a walk.

use super::{FilePoint, Hosts, Names, Passing, Recording, Saved, TriedState, notes::Notes};
use crate::{
    disk::{FileCall, Follower, NodeDisk, SeenCall, is_meant, pattern_of},
    lock,
    machine::monotonic_ns,
    seed,
    test::Walk,
};
use simulator::guest;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    mem,
    path::PathBuf,
    sync::{Arc, Mutex},
};

/// The greatest number of passings that a run notes.
const PASSINGS_MAX: usize = 5000;
/// A fault needs up to half of this time from its cue until it waits for a call, in ns.
const QUIET_NS: u64 = 300_000;
/// The greatest number of calls without such a pause that can be told apart.
const RECENT_MAX: usize = 512;
/// The greatest size of a disk that is saved, and of all saved disks and notes. Each check needs a copy.
const DISK_BYTES_MAX: u64 = 128 << 20;
const SAVED_BYTES_MAX: u64 = 512 << 20;
/// A walk saves the disk at most so many times for each state that it may check.
const SAVED_PER_STATE: usize = 4;

#[derive(Default)]
pub(crate) struct Recorder(Mutex<State>);

#[derive(Default)]
struct State {
    /// The start of the workload on the monotonic clock; `None` while nothing is recorded.
    epoch: Option<u64>,
    /// The orders for a walk, and the folder of the notes.
    walk: Option<(Walk, PathBuf)>,
    is_creating: bool,
    names: Names,
    hosts: Hosts,
    nodes: BTreeMap<String, Calls>,
    cases: BTreeMap<u32, u64>,
    saved: Vec<Saved>,
    saved_bytes: u64,
    recording: Recording,
}

/// The calls of one node so far.
#[derive(Default)]
struct Calls {
    /// The last two that differ, the later one first.
    last: [Option<(FileCall, String)>; 2],
    /// The context of the last one.
    before: String,
    recent: VecDeque<(u64, FileCall, PathBuf)>,
    of_paths: BTreeMap<(FileCall, PathBuf), u64>,
    of_points: BTreeMap<FilePoint, u64>,
    /// The points that have had a write that a fault can cut short.
    with_long_write: BTreeSet<FilePoint>,
}

impl Recorder {
    /// Begins to record these disks. `notes` is the folder of the commands' notes.
    pub fn begin<'a>(
        self: &Arc<Recorder>,
        disks: impl Iterator<Item = (&'a String, &'a NodeDisk)>,
        hosts: Hosts,
        epoch: u64,
        walk: Option<(Walk, PathBuf)>,
    ) {
        let mut state = lock(&self.0);
        state.epoch = Some(epoch);
        state.hosts = hosts;
        state.recording.lacks_passings = guest::begin_sample().is_err();
        let saves = walk.is_some();
        state.walk = walk;
        drop(state);
        for (node, disk) in disks {
            let (recorder, node) = (Arc::clone(self), node.clone());
            disk.follow(Follower { see: Box::new(move |call| lock(&recorder.0).add(&node, call)), saves });
        }
    }

    /// Notes whether a command `first_` has yet to succeed.
    pub fn note_creation(&self, is_creating: bool) {
        lock(&self.0).is_creating = is_creating;
    }

    pub fn stop(&self) {
        let state = &mut *lock(&self.0);
        let Some(epoch) = state.epoch.take() else { return };
        let sample = guest::end_sample().ok();
        state.recording.lacks_passings |= sample.as_ref().is_none_or(|sample| sample.is_full);
        state.recording.add_sample(&sample.unwrap_or_default(), &state.hosts, epoch);
    }

    /// Returns the saved disks, and the number of occurrences of each case.
    pub fn take_saved(&self) -> (Vec<Saved>, BTreeMap<u32, u64>) {
        let mut state = lock(&self.0);
        (mem::take(&mut state.saved), state.cases.clone())
    }

    pub fn note_state(&self, state: TriedState) {
        lock(&self.0).recording.states.push(state);
    }

    /// Notes that a check of the last state did not end.
    pub fn note_hang(&self) {
        lock(&self.0).recording.states.last_mut().into_iter().for_each(|state| state.has_hung = true);
    }

    pub fn take_recording(&self) -> Recording {
        let mut state = lock(&self.0);
        Recording { cases: Vec::from_iter(mem::take(&mut state.cases)), ..mem::take(&mut state.recording) }
    }
}

impl State {
    /// Returns the context of the call, or 0 while nothing is recorded.
    fn add(&mut self, node: &str, seen: &SeenCall<'_>) -> u32 {
        let Some(epoch) = self.epoch else { return 0 };
        let time = monotonic_ns().saturating_sub(epoch);
        let calls = self.nodes.entry(node.to_owned()).or_default();
        let point = calls.add(time, seen);
        let folded = self.names.fold(&point);
        let passed = calls.of_points.entry(folded.clone()).or_default();
        *passed += 1;
        // Early passings are cheap to reach again, and later ones have more data.
        let is_due = passed.is_power_of_two() && passed.trailing_zeros().is_multiple_of(2);
        // Few of a log's small appends cross the end of a block, and only those can be cut short.
        let is_first_long_write = seen.can_be_short && calls.with_long_write.insert(folded.clone());
        let is_noted = is_due || is_first_long_write;
        if is_noted && self.recording.passings.len() < PASSINGS_MAX {
            self.recording.passings.push(calls.passing(node, &point, seen));
        } else if is_noted {
            self.recording.lacks_passings = true;
        }
        if let Some((walk, _)) = &self.walk {
            let case =
                hash(&format!("{folded:?} {:?} {} {}", seen.unsynced_sorts(), self.is_creating, walk.runs_drivers));
            self.save_if_due(node, &point, case, seen);
        }
        point.context
    }

    fn save_if_due(&mut self, node: &str, point: &FilePoint, case: u32, seen: &SeenCall<'_>) {
        let Some((walk, notes)) = &self.walk else { return };
        let occurrence = self.cases.entry(case).or_default();
        *occurrence += 1;
        let known = walk.known.get(&case);
        // Writes are many, and must leave room for the rarer calls.
        let share = if point.call == FileCall::Write { SAVED_PER_STATE / 2 } else { SAVED_PER_STATE };
        let has_room = self.saved.len() < walk.states_max * share && self.saved_bytes < SAVED_BYTES_MAX;
        if *occurrence != known.map_or(1, |known| known.occurrence) || !has_room {
            return;
        }
        let notes = Notes::read(notes);
        let disk = (seen.disk_bytes() + notes.bytes() <= DISK_BYTES_MAX).then(|| seen.save().ok()).flatten();
        let Some(disk) = disk else {
            self.recording.is_too_large = true;
            return;
        };
        self.saved_bytes += disk.bytes() + notes.bytes();
        self.saved.push(Saved {
            passing: self.nodes[node].passing(node, point, seen),
            case,
            tried: known.map_or(0, |known| known.states),
            is_creating: self.is_creating,
            disk,
            notes,
        });
    }
}

impl Calls {
    fn add(&mut self, time: u64, SeenCall { call, path, stack, .. }: &SeenCall<'_>) -> FilePoint {
        let file = pattern_of(path);
        let this = Some((*call, file.clone()));
        if self.last[0] != this {
            self.before = match stack {
                0 => format!("{:?}", self.last),
                _ => format!("{:?}", self.last[0].as_ref().map(|(call, _)| call)),
            };
            self.last = [this, self.last[0].take()];
        }
        *self.of_paths.entry((*call, path.clone())).or_default() += 1;
        self.recent.push_front((time, *call, path.clone()));
        self.recent.truncate(RECENT_MAX);
        FilePoint { call: *call, file, context: hash(&format!("{stack} {}", self.before)) }
    }

    /// Describes the last call, which is at this point.
    fn passing(&self, node: &str, point: &FilePoint, seen: &SeenCall<'_>) -> Passing {
        let is_like = |call: FileCall, path: &PathBuf| call == point.call && is_meant(&point.file, path);
        let number =
            self.of_paths.iter().filter(|((call, path), _)| is_like(*call, path)).map(|(_, count)| count).sum();
        let time = self.recent.front().map_or(0, |(time, ..)| *time);
        let (mut first, mut number_since) = (time, 0);
        for (earlier, ..) in self.recent.iter().filter(|(_, call, path)| is_like(*call, path)) {
            if first - earlier > QUIET_NS {
                break;
            }
            first = *earlier;
            number_since += 1;
        }
        let since = first.saturating_sub(QUIET_NS * 2 / 3);
        let can_be_short = seen.can_be_short;
        Passing { point: point.clone(), node: node.to_owned(), time, number, since, number_since, can_be_short }
    }
}

/// Returns a hash that is the same in each version and on each machine.
fn hash(text: &str) -> u32 {
    seed::derive(0, text) as u32
}
