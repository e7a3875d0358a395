//! Turns the operations of clients into series: one for each function, or one for each function at each node.

use super::{
    Calm,
    conflicts::{Aborts, Changes},
    series::{Answer, Failure, Series, Try, failures, median},
};
use crate::{
    checker::is_served,
    history::{Operation, Outcome},
    outcome::TIMEOUT,
    statistics::Rate,
    test::Ability,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

/// Fewer requests say nothing about who serves them.
const REQUESTS_MIN: usize = 10;
/// A node that serves a smaller share of its requests may hold only some of the keys.
const SERVED_SHARE_MIN: f64 = 0.5;
const SAMPLE_MIN: usize = 20;
/// Nodes that each own other keys may look like nodes that serve all keys, but at most with this probability.
const CHANCE_MAX: f64 = 1e-6;

/// A function, and whether it only reads.
type Kind = (String, bool);
type TriesByNode = BTreeMap<Option<String>, Vec<Try>>;

/// The kinds of operations that have succeeded in the workload.
pub(crate) struct Kinds {
    kinds: BTreeMap<Kind, Workload>,
    /// These functions have not worked if they only refuse what they have to refuse.
    conditional: &'static [&'static str],
    /// The final reads have shown that the condition of this one holds, so it must not be refused for ever.
    due: Option<&'static str>,
    aborts: Aborts,
}

/// The part that one kind has had in the workload.
#[derive(Default)]
struct Workload {
    /// The tries since the last fault.
    tail: TriesByNode,
    /// The failures before the first fault.
    before: BTreeMap<Option<String>, Rate>,
    /// The times of the successes then.
    early_times: Vec<u64>,
    /// Their median.
    usual_time: Option<u64>,
    counts: BTreeMap<Option<String>, usize>,
    has_succeeded: bool,
    /// The last try, if it has failed under a fault.
    last_failure: Option<Try>,
    is_served_at_each_node: bool,
}

fn kind_of(operation: &Operation) -> Kind {
    (operation.f.to_string(), operation.only_reads())
}

fn node_of(operation: &Operation) -> Option<String> {
    operation.node.as_deref().map(str::to_owned)
}

impl Kinds {
    pub fn new(
        workload: &[Operation],
        calm: &Calm,
        conditional: &'static [&'static str],
        due: Option<&'static str>,
    ) -> Kinds {
        let (first_fault, last_heal) = (calm.first_fault(), calm.last_heal());
        let aborts = Aborts::of(&workload[..workload.partition_point(|operation| operation.call_time < first_fault)]);
        let mut all = Kinds { kinds: BTreeMap::new(), conditional, due, aborts };
        let changes = Changes::of(&workload[workload.partition_point(|operation| operation.call_time < last_heal)..]);
        for operation in workload.iter().filter(|operation| operation.end_time.is_some()) {
            let attempt = all.try_of(operation, &changes, calm);
            let (kind, node) = (all.kinds.entry(kind_of(operation)).or_default(), node_of(operation));
            *kind.counts.entry(node.clone()).or_default() += 1;
            kind.has_succeeded |= operation.outcome == Outcome::Ok;
            if attempt.ended < first_fault {
                kind.before.entry(node.clone()).or_default().add(attempt.failure().is_some());
                kind.early_times.extend(attempt.time_of_success());
            }
            kind.last_failure = None;
            if attempt.begun >= last_heal {
                kind.tail.entry(node).or_default().push(attempt);
            } else if attempt.failure().is_some() {
                kind.last_failure = Some(attempt);
            }
        }
        all.kinds.retain(|_, kind| kind.has_succeeded);
        let early =
            Vec::from_iter(workload.iter().filter(|operation| operation.end_time.is_some_and(|end| end < first_fault)));
        for (kind, workload) in &mut all.kinds {
            workload.is_served_at_each_node = is_served_at_each_node(kind, &early);
            workload.usual_time = median(mem::take(&mut workload.early_times));
        }
        all
    }

    fn try_of(&self, operation: &Operation, changes: &Changes<'_>, calm: &Calm) -> Try {
        let (begun, ended) = (operation.call_time, operation.last_time());
        let error = operation.error.as_deref().unwrap_or_default();
        let answer = if operation.end_time.is_none() {
            Answer::Open
        } else if !is_served(operation) {
            let failure = match error {
                TIMEOUT if ended - begun < calm.recovery => Failure::Impatience,
                TIMEOUT => Failure::Silence,
                _ => changes.classify(operation, &self.aborts),
            };
            Answer::Failure(failure, error.into())
        } else if operation.outcome != Outcome::Ok && self.conditional.contains(&&*operation.f) {
            Answer::Refusal
        } else {
            Answer::Success
        };
        Try { begun, ended, answer }
    }

    /// Returns the series, given the operations after the final reads. An open one has the node at which it probably waits.
    pub fn series(&self, later: &[Operation], calm: &Calm) -> Vec<Series> {
        let mut tries = BTreeMap::from_iter(self.kinds.iter().map(|(kind, workload)| (kind, workload.tail.clone())));
        let (mut due, changes) = (self.due, Changes::of(later));
        for operation in later {
            let Some(by_node) = tries.get_mut(&kind_of(operation)) else { continue };
            let mut attempt = self.try_of(operation, &changes, calm);
            if due == Some(&*operation.f) {
                match attempt.answer {
                    Answer::Success => due = None,
                    Answer::Refusal => attempt.answer = Answer::Failure(Failure::Error, "it is always refused".into()),
                    _ => {}
                }
            }
            by_node.entry(node_of(operation)).or_default().push(attempt);
        }
        let serving = BTreeSet::from_iter(
            tries.values().flatten().filter(|(_, tries)| last_service(tries).is_some()).map(|(node, _)| node),
        );
        let mut all = Vec::new();
        for (kind, workload) in &self.kinds {
            if workload.is_served_at_each_node {
                all.extend(workload.before.keys().map(|node| workload.at_node(kind, node, &tries[kind])));
            } else {
                let has_reached_server = serving.iter().all(|node| tries[kind].contains_key(*node));
                all.push(Series { has_reached_server, ..workload.at_any_node(kind, &tries[kind]) });
            }
        }
        all
    }
}

fn last_service(tries: &[Try]) -> Option<u64> {
    let last = tries.iter().rfind(|attempt| matches!(attempt.answer, Answer::Success | Answer::Refusal))?;
    Some(last.begun)
}

impl Workload {
    fn at_node(&self, (function, only_reads): &Kind, node: &Option<String>, tries: &TriesByNode) -> Series {
        Series {
            ability: Ability::Operation { function: function.clone(), only_reads: *only_reads, node: node.clone() },
            tries: tries.get(node).cloned().unwrap_or_default(),
            before: self.before.get(node).copied().unwrap_or_default(),
            usual_time: self.usual_time,
            count: self.counts.get(node).copied().unwrap_or_default(),
            is_awaited: false,
            has_reached_server: true,
            left_key: None,
        }
    }

    /// Only the leader may serve, and the share of requests that go to other nodes depends on the clients. So the node that has
    /// served last is compared with the one that served most before the faults.
    fn at_any_node(&self, (function, only_reads): &Kind, by_node: &TriesByNode) -> Series {
        let servers = Vec::from_iter(by_node.iter().filter_map(|(node, tries)| Some((last_service(tries)?, node))));
        let server = servers.iter().max().map(|(_, node)| *node);
        let mut tries = Vec::from_iter(self.last_failure.clone());
        match server {
            Some(node) => tries.extend(by_node[node].iter().cloned()),
            None => tries.extend(by_node.values().flatten().cloned()),
        }
        tries.sort_by_key(|attempt| attempt.begun);
        // Several nodes may share the keys in a new way. A control run compares a node only if each one serves all keys.
        let is_shared = servers.len() > 1 && failures(&tries).shown < failures(&tries).trials;
        let node = if is_shared { server.cloned().flatten() } else { None };
        let best = self.before.values().max_by_key(|rate| rate.trials - rate.shown);
        Series {
            ability: Ability::Operation { function: function.clone(), only_reads: *only_reads, node },
            tries,
            before: best.copied().unwrap_or_default(),
            usual_time: self.usual_time,
            count: self.counts.values().copied().max().unwrap_or_default(),
            is_awaited: self.last_failure.is_some(),
            has_reached_server: true,
            left_key: None,
        }
    }
}

/// Returns whether several nodes served a function side by side before the first fault. Then it needs no leader.
fn is_served_at_each_node(kind: &Kind, early: &[&Operation]) -> bool {
    let own = early.iter().filter(|operation| operation.f == kind.0 && operation.only_reads() == kind.1);
    let answers = Vec::from_iter(own.map(|operation| (operation.node.as_deref(), is_served(operation))));
    let nodes = BTreeSet::from_iter(answers.iter().map(|(node, _)| *node)).len();
    let has_no_errors = are_enough_successes(early.len(), nodes) && early.iter().all(|operation| is_served(operation));
    nodes > 1 && (has_no_errors || are_errors_incidental(&answers))
}

/// Returns whether so many requests cannot all have reached the one owner of their key by chance.
fn are_enough_successes(requests: usize, nodes: usize) -> bool {
    requests >= REQUESTS_MIN && (nodes as f64).powf(-(requests as f64)) <= CHANCE_MAX
}

/// Returns whether errors, such as conflicts, cannot mean that a node leaves requests to another one. `answers` has the node of
/// each request in the order of the calls, and whether it was served.
///
/// If each key has one owner, the shares that the nodes serve add up to one. If the leader changes, they serve in turn.
fn are_errors_incidental(answers: &[(Option<&str>, bool)]) -> bool {
    let (mut sum_of_shares, mut sum_of_inverse_counts) = (0.0, 0.0);
    for node in BTreeSet::from_iter(answers.iter().map(|(node, _)| *node)) {
        let tries = answers.iter().filter(|(asked, _)| *asked == node);
        let (served, all) = (tries.clone().filter(|(_, is_served)| *is_served).count(), tries.count());
        let share = served as f64 / all as f64;
        if all < SAMPLE_MIN || share < SERVED_SHARE_MIN {
            return false;
        }
        sum_of_shares += share;
        sum_of_inverse_counts += 1.0 / all as f64;
    }
    // Hoeffding's inequality bounds the probability that the sum exceeds one by so much.
    let excess = f64::max(sum_of_shares - 1.0, 0.0);
    let chance = (-2.0 * excess * excess / sum_of_inverse_counts).exp();
    let mut turns = Vec::from_iter(answers.iter().filter(|(_, is_served)| *is_served).map(|(node, _)| *node));
    turns.dedup();
    turns.len() >= SAMPLE_MIN && chance <= CHANCE_MAX
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};

    #[test]
    fn conflicts_are_incidental_but_the_refusals_of_followers_and_of_other_shards_are_not() {
        let in_turn = |is_served: fn(usize) -> bool| {
            are_errors_incidental(&Vec::from_iter((0..200).map(|at| (Some(["n1", "n2"][at % 2]), is_served(at)))))
        };
        assert!(in_turn(|at| at % 7 != 0), "conflicts");
        assert!(!in_turn(|at| at % 2 == 0), "a follower");
        assert!(!in_turn(|at| at % 4 < 2), "two shards");
        // Requests to a follower time out, so they are few.
        let led_by = |leader, follower| [vec![(Some(leader), true); 100], vec![(Some(follower), false)]].concat();
        assert!(!are_errors_incidental(&[led_by("n1", "n2"), led_by("n2", "n1")].concat()), "a new leader");
    }

    #[test]
    fn two_shards_do_not_look_like_replicas_by_chance() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        for requests in (10..60).cycle().take(100_000) {
            let answers = Vec::from_iter((0..requests).map(|at| (Some(["n1", "n2"][at % 2]), rng.random())));
            let has_no_errors = answers.iter().all(|(_, is_served)| *is_served);
            assert!(!(has_no_errors && are_enough_successes(requests, 2)), "{answers:?}");
            assert!(!are_errors_incidental(&answers), "{answers:?}");
        }
    }
}
