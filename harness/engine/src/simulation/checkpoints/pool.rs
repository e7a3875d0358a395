//! Chooses a tree for each test, and keeps all trees within the limits. It starts no process.

use super::{
    course::{Course, StartId},
    server::Report,
    tree::TreeState,
};
use simulator::branch::{CheckpointId, Saved, Unsupported};
use std::collections::{BTreeMap, BTreeSet};

/// After so many starts have failed with no branch in between, the pool makes no further tree.
const FAILED_STARTS_MAX: u32 = 3;
/// A tree that has been idle for so many tests may have to make room for a later checkpoint of another one.
const IDLE_TESTS_MAX: u64 = 16;
pub const ENDED: &str = "the process with the checkpoints has ended";
const LATE_ROOT: &str = "the state could be saved only after the start of the workload";
const NO_ROOM: &str = "running tests held all the room for checkpoints (--checkpoint-memory)";

/// The number of the first test of a tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TreeId(u64);

pub struct Pool {
    pub bytes_max: u64,
    pub peak_bytes: u64,
    trees_max: usize,
    trees: BTreeMap<TreeId, TreeState>,
    /// The number of tests so far.
    now: u64,
    /// The size of the largest checkpoint so far, or the room that was too small for one.
    checkpoint_bytes: Option<u64>,
    /// The starts that got no checkpoint with a part of the memory. They get one more try, with all of it.
    need_all_memory: BTreeSet<StartId>,
    /// The starts that run cold, in the order of their failures.
    given_up: Vec<(StartId, Unsupported)>,
    failed_starts: u32,
}

#[derive(Debug)]
pub struct Assignment {
    pub tree: TreeId,
    /// `None` for a new tree.
    pub from: Option<Saved>,
    pub save_at: Vec<i64>,
    /// The limit for the tree.
    pub bytes_max: u64,
}

impl Pool {
    pub fn new(bytes_max: u64, trees_max: usize) -> Pool {
        Pool {
            bytes_max,
            peak_bytes: 0,
            trees_max,
            trees: BTreeMap::new(),
            now: 0,
            checkpoint_bytes: None,
            need_all_memory: BTreeSet::new(),
            given_up: Vec::new(),
            failed_starts: 0,
        }
    }

    pub fn has(&self, tree: TreeId) -> bool {
        self.trees.contains_key(&tree)
    }

    pub fn remove(&mut self, tree: TreeId) {
        self.trees.remove(&tree);
    }

    /// Returns `None` if no checkpoint fits the test, and no other test is likely to share its start. `free_bytes` is the
    /// free memory of the machine, of which new checkpoints get at most half. `discard` returns the memory that the tree
    /// still holds, or `None` if it has ended.
    ///
    /// # Errors
    /// If the test has to start cold for another reason.
    pub fn assign(
        &mut self,
        course: &Course,
        save_at_ns: &[u64],
        free_bytes: u64,
        discard: impl FnMut(TreeId, CheckpointId) -> Option<u64>,
    ) -> Result<Option<Assignment>, Unsupported> {
        if let Some(reason) = self.why_given_up(course.start) {
            return Err(reason.clone());
        }
        self.now += 1;
        let mut asked = BTreeSet::from_iter(save_at_ns.iter().map(|time| i64::try_from(*time).unwrap_or(i64::MAX)));
        let fitting = self.idle().filter_map(|(id, tree)| Some((id, tree, tree.best_for(course)?)));
        // Needless probes slow a run down.
        let best = fitting.max_by_key(|(_, tree, saved)| (saved.time, tree.probes == course.probes, tree.last_use));
        let (id, from, save_at) = match best {
            Some((id, tree, saved)) => (id, Some(saved), tree.times_to_save(&course.cues, saved, asked)),
            None if asked.is_empty() && self.trees.values().all(|tree| tree.start != course.start) => return Ok(None),
            None => {
                self.allow_new_tree(course.start)?;
                asked.insert(0);
                (TreeId(self.now), None, Vec::from_iter(asked))
            }
        };

        let wanted = self.wanted_bytes(course.start, save_at.len() as u64);
        self.make_room(wanted, from.map(|saved| (id, saved.id)), discard);
        if from.is_some() && !self.has(id) {
            return Err(Unsupported(ENDED.to_owned()));
        }
        if from.is_none() && self.room() < self.checkpoint_bytes.unwrap_or(wanted / 2) {
            return Err(Unsupported(NO_ROOM.to_owned()));
        }
        let reserved = wanted.min(self.room()).min(free_bytes / 2);
        let tree = self.trees.entry(id).or_insert_with(|| TreeState::new(course));
        tree.reserved = Some(reserved);
        tree.note_use(from.map(|saved| saved.id), self.now);
        Ok(Some(Assignment { tree: id, from, save_at, bytes_max: tree.bytes + reserved }))
    }

    /// Makes the tree of a test idle, or removes it if it is of no more use.
    pub fn note_run(&mut self, course: &Course, assignment: &Assignment, report: &Report) {
        let Some(tree) = self.trees.get_mut(&assignment.tree) else { return };
        if report.lacks_room && report.saved.is_empty() && assignment.from.is_some() {
            self.checkpoint_bytes = self.checkpoint_bytes.max(tree.reserved);
        }
        tree.note_run(&course.cues, &assignment.save_at, report);
        let is_empty = tree.is_empty();
        self.peak_bytes = self.peak_bytes.max(self.trees.values().map(|tree| tree.bytes).sum());
        self.checkpoint_bytes = self.checkpoint_bytes.max(report.saved.iter().map(|saved| saved.bytes).max());
        if assignment.from.is_some() {
            self.failed_starts = 0;
        }
        if is_empty || self.why_given_up(course.start).is_some() {
            self.remove(assignment.tree);
        }
        if !is_empty {
            self.need_all_memory.remove(&course.start);
        } else if let Some(reason) = &report.unsaved {
            let tries_again = report.lacks_room && self.need_all_memory.insert(course.start);
            if !tries_again {
                self.give_up(course.start, reason);
            }
        }
    }

    pub fn give_up(&mut self, start: StartId, reason: &str) {
        self.trees.retain(|_, tree| tree.start != start || tree.reserved.is_some());
        if self.why_given_up(start).is_none() {
            self.given_up.push((start, Unsupported(reason.to_owned())));
            self.failed_starts += 1;
        }
    }

    fn why_given_up(&self, start: StartId) -> Option<&Unsupported> {
        self.given_up.iter().find(|(failed, _)| *failed == start).map(|(_, reason)| reason)
    }

    fn idle(&self) -> impl Iterator<Item = (TreeId, &TreeState)> {
        self.trees.iter().filter(|(_, tree)| tree.reserved.is_none()).map(|(id, tree)| (*id, tree))
    }

    fn allow_new_tree(&mut self, start: StartId) -> Result<(), Unsupported> {
        if self.idle().any(|(_, tree)| tree.start == start && tree.has_late_root()) {
            return Err(Unsupported(LATE_ROOT.to_owned()));
        }
        if self.failed_starts >= FAILED_STARTS_MAX
            && let Some((_, reason)) = self.given_up.last()
        {
            return Err(reason.clone());
        }
        if self.trees.len() >= self.trees_max {
            let oldest = self.idle().min_by_key(|(_, tree)| tree.last_use).map(|(id, _)| id);
            self.remove(oldest.ok_or_else(|| Unsupported(NO_ROOM.to_owned()))?);
        }
        Ok(())
    }

    /// Returns the memory to reserve for so many checkpoints. A test leaves half of the limit to others, if it can.
    fn wanted_bytes(&self, start: StartId, checkpoints: u64) -> u64 {
        let half = self.bytes_max / 2;
        match self.checkpoint_bytes {
            _ if checkpoints == 0 => 0,
            _ if self.need_all_memory.contains(&start) => self.bytes_max,
            None => half,
            Some(largest) => {
                // Programs grow.
                let each = largest + largest / 2;
                (each * checkpoints).min(half).max(each)
            }
        }
    }

    fn room(&self) -> u64 {
        self.bytes_max.saturating_sub(self.trees.values().map(|tree| tree.bytes + tree.reserved.unwrap_or(0)).sum())
    }

    /// Discards the least useful checkpoints of idle trees, but not the one that a branch is about to restore.
    fn make_room(
        &mut self,
        bytes: u64,
        restored: Option<(TreeId, CheckpointId)>,
        mut discard: impl FnMut(TreeId, CheckpointId) -> Option<u64>,
    ) {
        while self.room() < bytes {
            let may_shrink = |tree: &TreeState| {
                restored.is_none() || !tree.has_only_root() || self.now - tree.last_use > IDLE_TESTS_MAX
            };
            let least_useful = self
                .idle()
                .filter(|(_, tree)| may_shrink(tree))
                .flat_map(|(id, tree)| tree.discardable(self.now).map(move |(saved, worth)| ((id, saved), worth)))
                .filter(|(checkpoint, _)| Some(*checkpoint) != restored)
                .min_by(|(_, one), (_, other)| one.total_cmp(other));
            let Some(((id, checkpoint), _)) = least_useful else { return };
            if let Some(tree) = self.trees.get_mut(&id).filter(|tree| !tree.has_only_root())
                && let Some(bytes) = discard(id, checkpoint)
            {
                tree.forget(checkpoint);
                tree.bytes = bytes;
            } else {
                self.remove(id);
            }
        }
    }
}
