//! Finds the faults that a violation of a deterministic run does not need, and then the nodes that they need not hit.
//!
//! Leaving out a fault changes all later timing. So a replay with the violation shows that the fault is not needed, but one
//! without it does not show the opposite.
//!
//! Without an early fault, a later one may cause the same failure, although it has done no harm in the run. So the later faults
//! go first: a bisection finds the shortest beginning of the schedule that fails, which keeps its last fault. The next bisection
//! is among the faults before that one. Each replay is then the same as the run until the first fault that it lacks.

use super::cut::{FEW_FAULTS, retained};
use crate::{history::Fault, nemesis::PlannedFault, verdict::Accusation};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The content of `faults.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NeededFaults {
    pub subject: Accusation,
    /// The IDs of the faults with which the run or a replay has had the violation.
    pub enough: BTreeSet<u64>,
    pub is_cut_short: bool,
    /// The result of the replay without any fault, if that has ended.
    #[serde(default)]
    pub without_faults: Option<Recurrence>,
    /// For a fault on several nodes, the one node on which it was enough.
    #[serde(default)]
    pub nodes: BTreeMap<u64, String>,
}

/// Whether a replay has had the violation of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Recurrence {
    Same,
    /// It has one of the same kind, but on other data or at another time.
    Similar,
    Gone,
}

impl NeededFaults {
    /// `suspects` are the IDs of the faults that have begun before the violation.
    pub fn before_replays(subject: &Accusation, suspects: BTreeSet<u64>) -> NeededFaults {
        NeededFaults {
            subject: subject.clone(),
            enough: suspects,
            is_cut_short: true,
            without_faults: None,
            nodes: BTreeMap::new(),
        }
    }
}

/// Chooses the schedules to replay. Several of them may run at a time.
pub struct FaultSearch {
    whole: Vec<PlannedFault>,
    /// The IDs of the faults that are enough: those that may yet go, in the order of their starts, and the later ones that stay.
    open: Vec<u64>,
    kept: BTreeSet<u64>,
    /// The parts that have been tried.
    tried: BTreeSet<BTreeSet<u64>>,
    /// A part that is tried before the bisection goes on.
    preferred: Option<BTreeSet<u64>>,
    /// The faults that have been tried on one of their nodes.
    tried_nodes: BTreeSet<(u64, String)>,
    needed: NeededFaults,
}

/// A schedule to replay.
pub struct FaultTrial {
    /// Words such as `with 3 of the 6 faults`.
    pub change: String,
    pub faults: Vec<PlannedFault>,
    question: Question,
}

enum Question {
    /// Whether the faults with these IDs are enough.
    Part(BTreeSet<u64>),
    /// Whether a fault is enough on one node. `position` is its place in the trial.
    Node { fault: u64, position: usize, node: String },
}

impl FaultTrial {
    /// Returns whether a replay with these faults has done what was asked. Some kinds of faults choose their own nodes.
    pub fn is_carried_out(&self, faults: &[Fault]) -> bool {
        match &self.question {
            Question::Part(_) => true,
            Question::Node { position, node, .. } => {
                faults.iter().any(|fault| fault.id == self.faults[*position].id && fault.nodes == [node.as_str()])
            }
        }
    }
}

impl FaultSearch {
    /// Goes on from what is known. `record` has the faults as they were in the run. The first question is whether the violation
    /// needs any fault.
    pub fn new(faults: &[PlannedFault], record: &[Fault], known: NeededFaults) -> FaultSearch {
        let mut open = Vec::from_iter(faults.iter().map(|fault| fault.id).filter(|id| known.enough.contains(id)));
        open.sort_by_key(|id| record.iter().find(|fault| fault.id == *id).and_then(|fault| fault.started));
        FaultSearch {
            whole: faults.to_vec(),
            open,
            kept: BTreeSet::new(),
            tried: BTreeSet::from_iter(known.without_faults.map(|_| BTreeSet::new())),
            preferred: None,
            tried_nodes: BTreeSet::new(),
            needed: NeededFaults { is_cut_short: true, ..known },
        }
    }

    /// Tries these faults alone before any other part, because the record shows that they have hit what failed.
    pub fn prefer(&mut self, faults: &BTreeSet<u64>) {
        self.preferred = Some(faults & &self.needed.enough);
    }

    /// Returns at most `count` trials, or none if all questions are answered. The earlier trials must have ended.
    pub fn next(&mut self, count: usize) -> Vec<FaultTrial> {
        assert!(count > 0);
        let mut trials = Vec::from_iter(self.next_parts(count).into_iter().map(|part| self.trial_of(part)));
        if trials.is_empty() {
            trials = self.next_nodes(count);
        }
        self.needed.is_cut_short = !trials.is_empty();
        trials
    }

    /// Notes the result of a trial. Returns whether it has added to [`FaultSearch::needed`].
    pub fn end(&mut self, trial: FaultTrial, recurrence: Recurrence) -> bool {
        let has_shown = recurrence == Recurrence::Same;
        match trial.question {
            Question::Part(kept) if kept.is_empty() && !has_shown => {
                self.needed.without_faults = Some(recurrence);
                true
            }
            Question::Part(part) => {
                let is_smallest = has_shown && self.is_smaller(&part);
                if is_smallest {
                    self.open.retain(|id| part.contains(id));
                    self.kept.retain(|id| part.contains(id));
                    self.needed.enough = part;
                    self.needed.nodes.clear();
                }
                is_smallest
            }
            Question::Node { fault, node, .. } => {
                let is_first = has_shown && self.needed.nodes.is_empty();
                if is_first {
                    self.needed.nodes.insert(fault, node);
                }
                is_first
            }
        }
    }

    pub fn needed(&self) -> &NeededFaults {
        &self.needed
    }

    fn is_smaller(&self, part: &BTreeSet<u64>) -> bool {
        part.len() < self.needed.enough.len() && part.is_subset(&self.needed.enough)
    }

    /// Returns the faults that stay, with so many of the first open ones.
    fn beginning(&self, length: usize) -> BTreeSet<u64> {
        self.open[..length].iter().chain(&self.kept).copied().collect()
    }

    fn next_parts(&mut self, count: usize) -> Vec<BTreeSet<u64>> {
        let mut parts = Vec::new();
        while parts.is_empty() && !self.open.is_empty() {
            // Few faults are the usual case, so each bisection begins without any open one.
            let passed = (1..self.open.len()).rfind(|length| self.tried.contains(&self.beginning(*length)));
            let mut wanted = Vec::from_iter(passed.is_none().then(|| self.beginning(0)));
            wanted.extend(self.preferred.clone());
            wanted.retain(|part| self.is_smaller(part) && !self.tried.contains(part));
            let (least, cuts) = (passed.unwrap_or(0), count.saturating_sub(wanted.len()));
            let lengths = (1..=cuts).map(|cut| least + ((self.open.len() - least) * cut).div_ceil(cuts + 1));
            wanted.extend(lengths.map(|length| self.beginning(length.min(self.open.len() - 1))));
            for part in wanted {
                if parts.len() < count && self.tried.insert(part.clone()) {
                    parts.push(part);
                }
            }
            if parts.is_empty() {
                self.kept.extend(self.open.pop());
            }
        }
        parts
    }

    fn faults(&self, ids: &BTreeSet<u64>) -> Vec<PlannedFault> {
        retained(&self.whole, |position| ids.contains(&self.whole[position].id))
    }

    fn trial_of(&self, part: BTreeSet<u64>) -> FaultTrial {
        let change = match part.len() {
            0 => "without faults".to_owned(),
            _ if self.preferred.as_ref() == Some(&part) => "with only the faults that hit what failed".to_owned(),
            count => format!("with {count} of the {} faults", self.whole.len()),
        };
        FaultTrial { change, faults: self.faults(&part), question: Question::Part(part) }
    }

    /// Each trial changes one fault, so the answers for two faults would not add up. The first answer is the only one.
    fn next_nodes(&mut self, count: usize) -> Vec<FaultTrial> {
        let kept = Vec::from_iter(self.whole.iter().filter(|fault| self.needed.enough.contains(&fault.id)));
        let mut trials = Vec::new();
        if kept.len() > FEW_FAULTS || !self.needed.nodes.is_empty() {
            return trials;
        }
        for (position, fault) in kept.into_iter().enumerate() {
            if fault.nodes.len() < 2 || !fault.links.is_empty() {
                continue;
            }
            for node in &fault.nodes {
                if trials.len() < count && self.tried_nodes.insert((fault.id, node.clone())) {
                    let mut faults = self.faults(&self.needed.enough);
                    faults[position].nodes = vec![node.clone()];
                    let change = format!("with {} only on {node}", fault.kind.family().name);
                    let question = Question::Node { fault: fault.id, position, node: node.clone() };
                    trials.push(FaultTrial { change, faults, question });
                }
            }
        }
        trials
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        nemesis::{Aim, Family},
        test::Test,
    };

    /// Returns eight kills of n1 and n2. The `random` of each is its ID in the whole schedule.
    fn kills() -> Vec<PlannedFault> {
        let kind = Family::find("kill").expect("a nemesis").kinds[0];
        let kill = |id: u64| PlannedFault {
            id,
            start_ns: id * 10,
            end_ns: id * 10 + 1,
            nodes: vec!["n1".to_owned(), "n2".to_owned()],
            ..PlannedFault::drawn(kind, Aim::Named, id, &Test::example())
        };
        (0..8).map(kill).collect()
    }

    fn search() -> FaultSearch {
        let subject = Accusation::not_recovered(String::new());
        FaultSearch::new(&kills(), &[], NeededFaults::before_replays(&subject, (0..8).collect()))
    }

    /// Runs the trials of a violation that needs the kill `cause` on n2. Returns their number.
    fn finish(search: &mut FaultSearch, cause: u64, width: usize) -> usize {
        let mut count = 0;
        loop {
            let trials = search.next(width);
            if trials.is_empty() {
                return count;
            }
            count += trials.len();
            for trial in trials {
                let is_cause = |fault: &PlannedFault| fault.random == cause && fault.nodes.contains(&"n2".to_owned());
                let has_shown = trial.faults.iter().any(is_cause);
                search.end(trial, if has_shown { Recurrence::Same } else { Recurrence::Gone });
            }
        }
    }

    #[test]
    fn the_fault_and_then_its_node_are_found_with_any_number_of_cpus() {
        for width in 1..5 {
            for cause in 0..8 {
                let mut search = search();
                finish(&mut search, cause, width);
                let needed = search.needed();
                assert_eq!(needed.enough, [cause].into());
                assert_eq!(needed.nodes, [(cause, "n2".to_owned())].into());
                assert_eq!((needed.without_faults, needed.is_cut_short), (Some(Recurrence::Gone), false));
            }
        }
    }

    #[test]
    fn the_earliest_faults_stay_if_later_ones_would_do_the_same() {
        for width in 1..5 {
            let mut search = search();
            while search.needed().is_cut_short {
                for trial in search.next(width) {
                    let has = |ids: &[u64]| trial.faults.iter().any(|fault| ids.contains(&fault.random));
                    let recurrence = if has(&[1, 2, 3]) && has(&[5, 7]) { Recurrence::Same } else { Recurrence::Gone };
                    search.end(trial, recurrence);
                }
            }
            assert_eq!(search.needed().enough, [1, 5].into());
        }
    }

    #[test]
    fn a_fault_that_hit_what_failed_is_tried_first() {
        let mut search = search();
        search.prefer(&[2].into());
        assert_eq!(finish(&mut search, 2, 1), 4, "no fault, that fault, and its two nodes");
    }

    #[test]
    fn a_search_whose_trials_have_not_ended_is_cut_short() {
        let mut search = search();
        assert_eq!(search.next(2).len(), 2);
        assert!(search.needed().is_cut_short && search.needed().enough.len() == 8);
    }
}
