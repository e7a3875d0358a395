//! The pool's knowledge of one tree.

use super::{
    course::{Course, Cues, ProbeSet, StartId},
    server::Report,
};
use simulator::branch::{CheckpointId, Saved};
use std::collections::{BTreeSet, VecDeque};

/// A checkpoint for which no test has asked has to save so many system calls. They cost about twice as much as taking it.
const SAVED_CALLS_MIN: f64 = 15_000.0;
/// The simulator saves up to this much before the time that it is asked for.
const EARLY_NS_MAX: i64 = 10_000_000;
/// The number of earlier runs with which a test is compared.
const RUNS_MAX: usize = 32;

pub struct TreeState {
    pub start: StartId,
    pub probes: ProbeSet,
    /// The memory of its checkpoints after the last run.
    pub bytes: u64,
    /// The further memory that the running test may take; `None` if the tree is idle.
    pub reserved: Option<u64>,
    /// The number of the pool's last test that ran here.
    pub last_use: u64,
    /// The first one is the root, from which all others descend.
    checkpoints: Vec<Checkpoint>,
    runs: VecDeque<EarlierRun>,
    calls_per_ns: f64,
}

struct Checkpoint {
    saved: Saved,
    /// Those of the run that has saved it.
    cues: Cues,
    last_use: u64,
}

struct EarlierRun {
    cues: Cues,
    /// The times at which it has asked for a checkpoint in vain.
    missed: Vec<i64>,
}

impl TreeState {
    pub fn new(course: &Course) -> TreeState {
        TreeState {
            start: course.start,
            probes: course.probes,
            bytes: 0,
            reserved: None,
            last_use: 0,
            checkpoints: Vec::new(),
            runs: VecDeque::new(),
            calls_per_ns: 0.0,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.checkpoints.is_empty()
    }

    /// Returns the latest checkpoint at which a test can begin.
    pub fn best_for(&self, course: &Course) -> Option<Saved> {
        if self.start != course.start || course.probes.may_preempt && !self.probes.may_preempt {
            return None;
        }
        self.serving(&course.cues).max_by_key(|saved| saved.time)
    }

    fn serving(&self, cues: &Cues) -> impl Iterator<Item = Saved> {
        self.checkpoints.iter().filter(|it| it.saved.time <= it.cues.shared_until(cues)).map(|it| it.saved)
    }

    /// Returns the times at which a branch saves: those that it asks for, and the last one at which it leaves an earlier
    /// run, because further tests often leave there, too.
    pub fn times_to_save(&self, cues: &Cues, from: Saved, mut times: BTreeSet<i64>) -> Vec<i64> {
        let fork = self.runs.iter().map(|run| run.cues.shared_until(cues)).filter(|time| *time < i64::MAX).max();
        if let Some(fork) = fork {
            let before = times.range(..=fork).next_back().map_or(from.time, |time| from.time.max(*time));
            if (fork - before) as f64 * self.calls_per_ns >= SAVED_CALLS_MIN {
                times.insert(fork);
            }
        }
        let is_vain =
            |time: i64| self.runs.iter().any(|run| run.missed.contains(&time) && time <= run.cues.shared_until(cues));
        times.into_iter().filter(|time| *time > from.time + EARLY_NS_MAX && !is_vain(*time)).collect()
    }

    pub fn note_use(&mut self, from: Option<CheckpointId>, now: u64) {
        self.last_use = now;
        if let Some(checkpoint) = self.checkpoints.iter_mut().find(|it| Some(it.saved.id) == from) {
            checkpoint.last_use = now;
        }
    }

    pub fn note_run(&mut self, cues: &Cues, asked: &[i64], report: &Report) {
        self.reserved = None;
        self.bytes = report.bytes;
        for &saved in &report.saved {
            self.checkpoints.push(Checkpoint { saved, cues: cues.clone(), last_use: self.last_use });
        }
        let is_saved = |time: i64| report.saved.iter().any(|saved| (time - EARLY_NS_MAX..=time).contains(&saved.time));
        let missed = asked.iter().copied().filter(|time| !is_saved(*time));
        self.runs.push_front(EarlierRun { cues: cues.clone(), missed: missed.collect() });
        self.runs.truncate(RUNS_MAX);
        let of_start = self.checkpoints.first().map_or(0, |root| root.saved.calls);
        self.calls_per_ns = report.calls.saturating_sub(of_start) as f64 / report.length_ns.max(1) as f64;
    }

    /// Returns whether even the root serves only tests with certain cues.
    pub fn has_late_root(&self) -> bool {
        self.checkpoints.first().is_some_and(|root| root.saved.time > 0)
    }

    pub fn has_only_root(&self) -> bool {
        self.checkpoints.len() == 1
    }

    /// Returns the checkpoints that may be discarded, each with its use: the calls that it saves over the one before it, for
    /// each byte and for each test since its last use. The root goes last.
    pub fn discardable(&self, now: u64) -> impl Iterator<Item = (CheckpointId, f64)> {
        self.checkpoints.iter().skip(usize::from(!self.has_only_root())).map(
            move |Checkpoint { saved, cues, last_use }| {
                let before = self.serving(cues).filter(|other| other.time < saved.time).map(|other| other.calls).max();
                let age = 1 + now - if before.is_some() { *last_use } else { self.last_use };
                let calls = saved.calls.saturating_sub(before.unwrap_or(0));
                (saved.id, calls as f64 / saved.bytes.max(1) as f64 / age as f64)
            },
        )
    }

    pub fn forget(&mut self, id: CheckpointId) {
        self.checkpoints.retain(|it| it.saved.id != id);
    }
}
