//! Lets the first process act at exact moments: at its cues, and after each line that another process appends to a file.

use super::{FileId, Inode, Kernel};
use crate::{Cue, clock::NEVER};
use nix::libc::POLLIN;
use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};
use rustc_hash::FxHashMap;
use std::collections::VecDeque;

/// The greatest number of appends to a file whose times are kept.
const APPENDS_MAX: usize = 1024;

#[derive(Default)]
pub struct Cues {
    waiting: VecDeque<Cue>,
    /// The counter of the cues that have come, and the true time from which theirs count.
    pub listener: Option<(FileId, i64)>,
    /// The number of system calls before there was a listener.
    pub calls_before: u64,
    /// The counters of appends.
    pub counters: Vec<FileId>,
    /// Whether the first process runs until it waits, so that it acts before any other one makes a further call.
    pub(super) is_alert: bool,
    /// The length of each file after its last appends, with their true times.
    appends: FxHashMap<Inode, VecDeque<(u64, i64)>>,
}

impl Cues {
    pub(super) fn new(cues: &[Cue]) -> Cues {
        Cues { waiting: cues.iter().copied().collect(), ..Cues::default() }
    }

    pub(super) fn due(&self) -> i64 {
        self.listener.zip(self.waiting.front()).map_or(NEVER, |((_, epoch), cue)| epoch + cue.time)
    }

    pub fn grown_at(&self, file: Inode, length: u64) -> Option<i64> {
        let appends = self.appends.get(&file)?;
        appends.get(appends.partition_point(|(reached, _)| *reached < length)).map(|(_, time)| *time)
    }
}

impl Kernel {
    pub(super) fn give_cues(&mut self) {
        while let Some((counter, _)) = self.cues.listener.filter(|_| self.cues.due() <= self.now) {
            if let Some(seed) = self.cues.waiting.pop_front().and_then(|cue| cue.seed) {
                self.change_seed(seed);
            }
            self.alert(counter);
        }
    }

    pub fn change_seed(&mut self, seed: u64) {
        self.rng = Xoshiro256PlusPlus::seed_from_u64(seed);
        [self.entropy, self.network.rng] = [(); 2].map(|()| Xoshiro256PlusPlus::seed_from_u64(self.rng.random()));
    }

    /// Notes that the current call has given a file this length.
    pub fn note_append(&mut self, file: Inode, length: u64) {
        if self.thread().pid == self.first {
            return;
        }
        self.appended.note_growth(file, length, self.now);
        let appends = self.cues.appends.entry(file).or_default();
        appends.drain(..appends.len().saturating_sub(APPENDS_MAX));
        appends.push_back((length, self.now));
        self.cues.counters.retain(|counter| self.files.is_open(*counter));
        for counter in self.cues.counters.clone() {
            self.alert(counter);
            self.call.ends_turn = true;
        }
    }

    pub(super) fn alert(&mut self, counter: FileId) {
        self.file(counter).count += 1;
        self.notify(counter, POLLIN);
        self.cues.is_alert = true;
    }
}
