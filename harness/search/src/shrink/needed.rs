//! Finds the faults that a violation of a deterministic run does not need, and then the nodes that they need not hit.
//!
//! Leaving out a fault changes all later timing. So a replay with the violation shows that the fault is not needed, but one
//! without it does not show the opposite.

use super::{
    cut::{Cut, FEW_FAULTS},
    reducer::Reducer,
};
use crate::{history::Fault, nemesis::PlannedFault, verdict::Accusation};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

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
    reducer: Reducer,
    /// The parts that are tried before those of the reducer.
    preferred: VecDeque<Cut>,
    /// The faults that have been tried on one of their nodes.
    tried_nodes: BTreeSet<(u64, String)>,
    needed: NeededFaults,
}

/// A schedule to replay.
pub struct FaultTrial {
    /// Words such as `without faults 1 to 3 of 6`.
    pub change: String,
    pub faults: Vec<PlannedFault>,
    question: Question,
}

enum Question {
    /// Whether the faults at these positions are enough.
    Part(Vec<usize>),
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
    /// Goes on from what is known. The first question is whether the violation needs any fault.
    pub fn new(faults: &[PlannedFault], known: NeededFaults) -> FaultSearch {
        let mut preferred = VecDeque::new();
        if known.without_faults.is_none() {
            preferred.push_back(Cut { change: "without faults".to_owned(), kept: Vec::new() });
        }
        FaultSearch {
            whole: faults.to_vec(),
            reducer: Reducer::new(faults.to_vec(), positions(faults, &known.enough)),
            preferred,
            tried_nodes: BTreeSet::new(),
            needed: NeededFaults { is_cut_short: true, ..known },
        }
    }

    /// Tries these faults alone before any other part, because the record shows that they have hit what failed.
    pub fn prefer(&mut self, faults: &BTreeSet<u64>) {
        let kept = positions(&self.whole, faults);
        if !kept.is_empty() {
            self.preferred.push_back(Cut { change: "with only the faults that hit what failed".to_owned(), kept });
        }
    }

    /// Returns at most `count` trials, or none if all questions are answered. The earlier trials must have ended.
    pub fn next(&mut self, count: usize) -> Vec<FaultTrial> {
        assert!(count > 0);
        let mut trials = Vec::from_iter(std::iter::from_fn(|| self.next_part()).take(count));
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
            Question::Part(kept) => {
                let ids = kept.iter().map(|position| self.whole[*position].id).collect();
                let is_smallest = self.reducer.end(kept, has_shown);
                if is_smallest {
                    self.needed.enough = ids;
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

    fn next_part(&mut self) -> Option<FaultTrial> {
        loop {
            let Cut { change, kept } = match self.preferred.pop_front() {
                Some(cut) if !self.reducer.is_smaller_part(&cut.kept) || self.reducer.has_begun(&cut.kept) => continue,
                Some(cut) => cut,
                None => self.reducer.next()?,
            };
            self.reducer.begin(&kept);
            if kept.is_empty() && self.needed.without_faults.is_some() {
                continue;
            }
            return Some(FaultTrial { change, faults: self.reducer.faults(&kept), question: Question::Part(kept) });
        }
    }

    /// Each trial changes one fault, so the answers for two faults would not add up. The first answer is the only one.
    fn next_nodes(&mut self, count: usize) -> Vec<FaultTrial> {
        let kept = positions(&self.whole, &self.needed.enough);
        let mut trials = Vec::new();
        if kept.len() > FEW_FAULTS || !self.needed.nodes.is_empty() {
            return trials;
        }
        for (position, fault) in kept.iter().map(|position| &self.whole[*position]).enumerate() {
            if fault.nodes.len() < 2 || !fault.links.is_empty() {
                continue;
            }
            for node in &fault.nodes {
                if trials.len() < count && self.tried_nodes.insert((fault.id, node.clone())) {
                    let mut faults = self.reducer.faults(&kept);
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

fn positions(faults: &[PlannedFault], ids: &BTreeSet<u64>) -> Vec<usize> {
    (0..faults.len()).filter(|position| ids.contains(&faults[*position].id)).collect()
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
        FaultSearch::new(&kills(), NeededFaults::before_replays(&subject, (0..8).collect()))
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
