//! Tests with small records of the nodes n1, n2 and n3, in each of which one thing has gone wrong. Times are in ms.

use super::{
    account::Account,
    log::{Entry, NodeLog},
    records::Records,
    relevance::Relevance,
    violation::{self, ExplainedViolation},
};
use crate::{
    lane::{Lane, Span, State},
    life::Life,
};
use serde_json::{Value, json};
use whitewater_model::{
    checker::{Violation, Witness, WitnessEvent, WitnessOperation},
    history::{
        Effect, Evidence, Fault, Link, Operation, Outcome,
        trace::{Hash, TraceEvent, TraceEventKind},
    },
    verdict::{Accusation, Origin},
};
use whitewater_search::shrink::NeededFaults;

const MS: u64 = 1_000_000;
const NODES: [&str; 3] = ["n1", "n2", "n3"];

#[derive(Default)]
struct Run {
    faults: Vec<Fault>,
    lanes: Vec<Lane>,
    /// The periods in which nodes were down, and those in which they were stopped.
    down: Vec<(&'static str, (u64, u64))>,
    paused: Vec<(&'static str, (u64, u64))>,
    traces: Vec<(&'static str, Vec<(u64, TraceEventKind)>)>,
    history: Vec<Operation>,
    are_nodes_assumed: bool,
    /// Whether each node answers from its own data.
    is_replicated: bool,
    /// The faults with which a replay has had the violation, and whether the time has ended.
    enough: Option<(Vec<u64>, bool)>,
}

impl Run {
    /// Explains a violation whose witness has the operations that began at these times. The others are its context.
    fn explain(&self, property: &str, starts: &[u64]) -> ExplainedViolation {
        let text = |it: &Operation| match it.f.as_str() {
            "read" => format!("read → {}", it.output[1]),
            "txn" => it.input[0][0].as_str().unwrap_or_default().to_owned(),
            f => format!("{f} {}", it.input[1]),
        };
        let all = self.history.iter().map(|operation| WitnessOperation::of(operation, text(operation)));
        let (operations, others) = all.partition(|operation| starts.contains(&operation.index));
        let mut violation = Violation::shown(property, ("k", "nil"), String::new(), Vec::new(), operations);
        if let Witness::Operations { context, .. } = &mut violation.witness {
            *context = others;
        }
        self.explain_violation(&violation, None)
    }

    fn explain_violation(&self, violation: &Violation, outage: Option<(u64, u64)>) -> ExplainedViolation {
        self.explain_with_story(violation, outage).0
    }

    /// Also returns the faults that a story would have.
    fn explain_with_story(&self, violation: &Violation, outage: Option<(u64, u64)>) -> (ExplainedViolation, Vec<u64>) {
        let moments = violation::moments(violation);
        let event = |(ms, kind): &(u64, TraceEventKind)| TraceEvent { t: ms * MS, kind: kind.clone() };
        let log = |(node, events): &(&str, Vec<_>)| NodeLog::new(node, 0, &moments, events.iter().map(event));
        let (nodes, logs) = (NODES.map(str::to_owned), self.traces.iter().map(log).collect::<Vec<_>>());
        let lives = NODES.map(|node| {
            let own = |all: &[(&str, _)]| all.iter().filter(|(it, _)| *it == node).map(|(_, it)| in_ns(*it)).collect();
            Life { node: node.to_owned(), down: own(&self.down), paused: own(&self.paused), is_recorded: true }
        });
        let records = Records {
            nodes: &nodes,
            voters: &nodes,
            faults: &self.faults,
            lanes: &self.lanes,
            lives: &lives,
            logs: &logs,
            operations: &self.history,
            are_nodes_assumed: self.are_nodes_assumed,
            are_error_nodes_assumed: false,
            needs_majority: !self.is_replicated,
            fail_over: std::time::Duration::from_secs(3),
        };
        let (origin, outage) = (Origin::of_earlier("any", violation), outage.map(in_ns));
        let account = Account::of(&records, "any", violation, origin.node.as_deref());
        let needed = self.enough.as_ref().map(|(enough, is_cut_short)| NeededFaults {
            is_cut_short: *is_cut_short,
            ..NeededFaults::before_replays(&Accusation::not_recovered(String::new()), enough.iter().copied().collect())
        });
        let relevance = Relevance::of(&records, &account, outage, &[], needed.as_ref());
        let explained = ExplainedViolation::of(&records, ("any", violation), &account, &relevance, outage);
        (explained, relevance.told.iter().map(|fault| fault.id).collect())
    }
}

fn in_ns((start, end): (u64, u64)) -> (u64, u64) {
    (start * MS, end * MS)
}

fn fault(id: u64, nemesis: &str, nodes_down: &[&str], (start, end): (u64, u64)) -> Fault {
    Fault {
        id,
        nemesis: nemesis.into(),
        kind: nemesis.into(),
        summary: format!("{nemesis} {}", nodes_down.join(" ")),
        nodes_down: nodes_down.iter().map(|node| (*node).to_owned()).collect(),
        started: Some(start * MS),
        healed: Some(end * MS),
        evidence: Evidence { effect: Effect::Installed, ..Evidence::default() },
        ..Fault::default()
    }
}

fn link(from: &str, to: &str) -> Link {
    Link { from: from.to_owned(), to: to.to_owned() }
}

/// Cuts a node off from both others.
fn partition(id: u64, node: &str, period: (u64, u64)) -> Fault {
    let others = NODES.into_iter().filter(|other| *other != node);
    let links_cut = others.flat_map(|other| [link(node, other), link(other, node)]).collect();
    Fault { links_cut, ..fault(id, "partition", &[], period) }
}

/// Returns the lanes of the nodes, with a leader and its term for each period. The nodes follow at all other times.
fn led(periods: &[(&str, u64, (u64, u64))]) -> Vec<Lane> {
    let lane = |node: &str| {
        let mut spans = vec![Span { start: 0, end: u64::MAX, state: State::Follower, term: 0 }];
        for &(_, term, period) in periods.iter().filter(|(leader, ..)| *leader == node) {
            let (start, end) = in_ns(period);
            spans.last_mut().expect("a span").end = start;
            spans.push(Span { start, end, state: State::Leader, term });
            spans.push(Span { start: end, end: u64::MAX, state: State::Follower, term });
        }
        spans.retain(|span| span.start < span.end);
        Lane { node: node.to_owned(), spans, paused: Vec::new(), unsure: Vec::new() }
    };
    NODES.map(lane).into()
}

/// Returns an operation on the key `k` that takes 2 ms. Its position in the history is its start.
fn done(start: u64, node: &str, f: &str, value: Value) -> Operation {
    let value = if f == "txn" { value } else { json!(["k", value]) };
    Operation {
        process: start,
        f: f.into(),
        input: if f == "read" { json!(["k", null]) } else { value.clone() }.into(),
        outcome: Outcome::Ok,
        output: value.into(),
        error: None,
        found: None,
        node: Some(node.into()),
        call: start,
        ret: Some(start + 1),
        call_time: start * MS,
        end_time: Some((start + 2) * MS),
    }
}

fn write(start: u64, node: &str, value: u64) -> Operation {
    done(start, node, "write", json!(value))
}

fn add(start: u64, node: &str, element: u64) -> Operation {
    done(start, node, "add", json!(element))
}

fn read(start: u64, node: &str, value: Value) -> Operation {
    done(start, node, "read", value)
}

fn refused(operation: Operation, error: &str) -> Operation {
    Operation { outcome: Outcome::Fail, error: Some(error.into()), ..operation }
}

fn without_operations(property: &str, summary: &str, ms: Option<u64>, witness: Witness) -> Violation {
    let (property, summary) = (property.to_owned(), summary.to_owned());
    Violation { property, summary, explanation: Vec::new(), time: ms.map(|ms| ms * MS), witness }
}

fn step(node: &str, ms: u64) -> Violation {
    let events = vec![WitnessEvent { node: node.to_owned(), line: 1, time: ms * MS, text: "x".to_owned() }];
    without_operations("Durability", "", Some(ms), Witness::Nodes { events })
}

fn start(last: u64) -> TraceEventKind {
    TraceEventKind::Start { version: 2, node: String::new(), term: 1, vote: None, last, hash: Hash(0) }
}

fn append(first: u64, count: u64) -> TraceEventKind {
    TraceEventKind::Append { first, terms: vec![(1, count)], hashes: Vec::new() }
}

fn commit(index: u64) -> TraceEventKind {
    TraceEventKind::Commit { term: 1, index }
}

/// Returns the node, the fault and the text of the cause. What is not known is empty.
fn told(explained: &ExplainedViolation) -> (&str, Option<u64>, &str) {
    let (node, cause) = (explained.node.as_ref(), explained.cause.as_ref());
    (node.map_or("", |node| &node.name), cause.and_then(|cause| cause.fault), cause.map_or("", |cause| &cause.text))
}

fn listed(explained: &ExplainedViolation) -> Vec<u64> {
    explained.faults.iter().map(|fault| fault.id).collect()
}

fn did(explained: &ExplainedViolation) -> Option<&str> {
    explained.node.as_ref()?.did.as_deref()
}

/// Returns a run in which n1 is down from 100 to 200.
fn with_restart(history: Vec<Operation>) -> Run {
    Run {
        faults: vec![fault(0, "kill", &["n1"], (100, 200))],
        down: vec![("n1", (100, 200))],
        history,
        ..Run::default()
    }
}

fn role(explained: &ExplainedViolation) -> Option<State> {
    Some(explained.node.as_ref()?.state?.role)
}

#[test]
fn a_leader_that_was_cut_off_answered_a_read() {
    let run = Run {
        faults: vec![partition(0, "n1", (100, 900)), fault(1, "pause", &["n3"], (490, 495))],
        lanes: led(&[("n1", 1, (0, 900)), ("n2", 2, (300, 900))]),
        history: vec![write(10, "n1", 3), write(400, "n2", 5), read(500, "n1", json!(3))],
        ..Run::default()
    };
    let explained = run.explain("Linearizability", &[10, 400, 500]);
    let (node, fault, text) = told(&explained);
    let end = "n1 answered without it at 0.502 s. n1 could not reach a majority of the nodes then, under a fault that cut \
               n1 off from n2 and n3. n1 acted as the leader, although n2 had become the leader by 0.300 s.";
    assert!(text.starts_with("n2 acknowledged `write 5` at 0.402 s.") && text.ends_with(end), "{text}");
    assert_eq!((node, fault, role(&explained)), ("n1", Some(0), Some(State::Leader)));
    assert!(explained.cause.as_ref().is_some_and(|cause| cause.is_shown));
    assert_eq!(listed(&explained), [0, 1], "the pause came between the write and the read");
}

#[test]
fn a_lost_write_is_told_with_the_state_of_the_node_that_acknowledged_it() {
    let history = vec![write(10, "n1", 3), write(200, "n1", 5), read(400, "n2", json!(3))];
    let mut run = Run { faults: vec![partition(0, "n1", (100, 300))], history, ..Run::default() };
    let text = "n1 acknowledged `write 5` at 0.202 s. n1 could not reach a majority of the nodes then, under a fault that \
                cut n1 off from n2 and n3. n2 answered without it at 0.402 s.";
    assert_eq!(told(&run.explain("Linearizability", &[10, 200, 400])), ("n2", Some(0), text));

    run.is_replicated = true;
    assert!(!told(&run.explain("Linearizability", &[10, 200, 400])).2.contains("majority"), "it needs none");
    run.is_replicated = false;
    run.faults = vec![partition(0, "n1", (100, 201))];
    assert!(
        !told(&run.explain("Linearizability", &[10, 200, 400])).2.contains("majority"),
        "it answered after the end"
    );
}

#[test]
fn a_node_answered_before_it_had_its_data_while_slower_nodes_still_started() {
    let mut run = Run {
        faults: vec![fault(0, "kill", &NODES, (100, 900))],
        down: NODES.map(|node| (node, (100, 200))).into(),
        lanes: led(&[("n2", 0, (0, 100)), ("n3", 0, (550, 999))]),
        history: vec![write(10, "n3", 5), read(500, "n3", Value::Null), read(600, "n3", json!(5))],
        ..Run::default()
    };
    run.lanes[2].unsure = vec![in_ns((450, 550))];
    let explained = run.explain("Linearizability", &[10, 500]);
    let text = "n3 acknowledged `write 5` at 0.012 s. n3 answered without it at 0.502 s. n3 had restarted at 0.200 s, \
                after a fault that killed n1, n2 and n3. n3 had it again at 0.602 s.";
    assert_eq!(told(&explained), ("n3", Some(0), text));
    assert_eq!(role(&explained), Some(State::Running), "its role changed between two requests");
    assert_eq!(explained.faults[0].effect.as_deref(), Some("killed n3; n3 restarted at 0.200 s"));

    run.down = vec![("n1", (100, 800)), ("n2", (100, 800)), ("n3", (100, 200))];
    assert!(told(&run.explain("Linearizability", &[10, 500])).2.contains("could not reach a majority"));
    run.history.insert(2, write(550, "n3", 5));
    assert!(!told(&run.explain("Linearizability", &[10, 500])).2.contains("again"), "another write had that value");
}

#[test]
fn an_element_that_is_there_twice_or_that_no_client_wrote_is_not_called_missing() {
    let twice = with_restart(vec![add(10, "n1", 7), read(500, "n1", json!([7, 7]))]);
    let unwritten = with_restart(vec![write(10, "n1", 5), read(500, "n1", json!(99))]);
    for run in [twice, unwritten] {
        let explained = run.explain("Linearizability", &[10, 500]);
        let (_, _, text) = told(&explained);
        assert!(text.ends_with("at 0.502 s. n1 had restarted at 0.200 s, after a fault that killed n1."), "{text}");
        assert!(!text.contains("without"), "{text}");
    }
}

#[test]
fn a_lost_commit_is_told_with_the_restart_after_which_it_was_first_missing() {
    let list = |start, elements: Value| done(start, "n1", "txn", json!([["r", "k", elements]]));
    let append = done(10, "n1", "txn", json!([["append", "k", 7]]));
    let periods = [(100, 200), (400, 500), (700, 800)];
    let mut run = Run {
        faults: (0..).zip(periods).map(|(id, period)| fault(id, "kill", &["n1"], period)).collect(),
        down: periods.map(|period| ("n1", period)).into(),
        history: vec![append, list(300, json!([7])), list(600, json!([])), list(900, json!([]))],
        ..Run::default()
    };
    let text = "n1 acknowledged `append` at 0.012 s. n1 answered without it at 0.602 s. n1 had restarted at 0.500 s, \
                after a fault that killed n1.";
    assert_eq!(told(&run.explain("Lost Commit", &[10, 900])), ("n1", Some(1), text));
    run.history.drain(1..3);
    assert!(told(&run.explain("Lost Commit", &[10, 900])).2.ends_with("killed n1, and 2 more times."));
}

#[test]
fn a_cut_is_told_from_the_node_that_it_isolates() {
    let context = |links_cut: Vec<Link>| {
        let cut = Fault { nodes: vec!["n2".into(), "n3".into()], links_cut, ..fault(0, "partition", &[], (100, 900)) };
        let history = vec![write(200, "n2", 5), read(400, "n2", Value::Null)];
        let run = Run { faults: vec![cut], history, are_nodes_assumed: true, ..Run::default() };
        let explained = run.explain("Linearizability", &[200, 400]);
        assert_eq!(explained.node, None);
        told(&explained).2.to_owned()
    };
    assert!(context(vec![link("n2", "n1"), link("n3", "n1")]).contains("dropped the messages to n1 from n2 and n3"));
    assert!(context(vec![link("n1", "n2"), link("n1", "n3")]).contains("dropped the messages of n1 to n2 and n3"));
}

#[test]
fn a_fault_without_an_effect_is_not_named_and_neither_is_a_node_that_a_fault_has_spared() {
    let mut idle = partition(0, "n1", (100, 900));
    idle.evidence.effect = Effect::Indeterminate;
    let mut slow = Fault { nodes: vec!["n1".into(), "n2".into()], ..fault(1, "disk", &[], (100, 900)) };
    slow.evidence.numbers = [("n1 syncs_delayed".to_owned(), 0), ("n2 syncs_delayed".to_owned(), 3)].into();
    let history = vec![write(200, "n1", 5), read(400, "n1", Value::Null)];
    let run = Run { faults: vec![idle, slow], history, is_replicated: true, ..Run::default() };
    let explained = run.explain("Linearizability", &[200, 400]);
    assert_eq!((listed(&explained), &explained.faults[0].effect), (vec![1], &None));
    assert!(told(&explained).2.ends_with("In that time, there was a fault that hit the disk of n2."), "{explained:?}");
}

#[test]
fn a_story_has_a_fault_only_if_replays_have_left_few_or_it_is_the_only_one() {
    let failed = without_operations("Any", "the sum is wrong", Some(9000), Witness::None);
    let story = |count: u64, enough| {
        let faults = (0..count).map(|id| fault(id, "kill", &["n1"], (100 * id, 100 * id + 50))).collect();
        let (explained, told) = Run { faults, enough, ..Run::default() }.explain_with_story(&failed, None);
        (told, explained.needless.len())
    };
    assert_eq!(story(1, None), (vec![0], 0));
    assert_eq!(story(5, None), (vec![], 0));
    assert_eq!(story(5, Some((vec![1, 3], true))), (vec![], 3));
    assert_eq!(story(5, Some((vec![1, 3], false))), (vec![3, 1], 3));
    assert_eq!(story(5, Some((vec![0, 1, 2, 3], false))), (vec![], 1));
    assert_eq!(story(1, Some((vec![], false))), (vec![], 1));
}

#[test]
fn a_restart_that_a_replay_has_ruled_out_is_not_told() {
    let mut run = with_restart(vec![write(10, "n1", 5), read(500, "n1", Value::Null)]);
    run.enough = Some((vec![], false));
    let text = "n1 acknowledged `write 5` at 0.012 s. n1 answered without it at 0.502 s.";
    assert_eq!(told(&run.explain("Linearizability", &[10, 500])), ("n1", None, text));
}

#[test]
fn a_node_that_ended_is_told_with_its_last_state() {
    let run = Run { down: vec![("n3", (499, 999))], ..Run::default() };
    let summary = "node n3 ended by itself: no answer from n1";
    let ended = without_operations(whitewater_engine::runner::PROCESS_LIVENESS, summary, Some(500), Witness::None);
    let explained = run.explain_violation(&ended, None);
    assert_eq!(explained.node.as_ref().map(super::describe).as_deref(), Some("n3, running until it ended"));
}

#[test]
fn a_violation_without_a_time_or_a_node_gets_neither() {
    let run = Run { faults: vec![partition(0, "n1", (0, 900))], lanes: led(&[("n1", 1, (0, 999))]), ..Run::default() };
    let explain = |summary, ms| run.explain_violation(&without_operations("Any", summary, ms, Witness::None), None);
    let printed = explain("n1 printed `panic`", None);
    assert_eq!((told(&printed), role(&printed), printed.faults.len()), (("n1", None, ""), None, 0));
    assert_eq!(super::no_faults(&printed), "not known, because the violation has no time");
    assert_eq!(told(&explain("the tables differ", Some(500))), ("", None, ""), "the leader has no part in it");
}

#[test]
fn an_outage_is_told_with_its_leaders_and_its_errors() {
    let errors = [(200, "timeout"), (500, "waiting for n1"), (600, "waiting for n1"), (2000, "later")];
    let run = Run {
        faults: vec![fault(0, "pause", &["n3"], (10, 20)), partition(1, "n1", (101, 1500))],
        lanes: led(&[("n1", 0, (0, 300)), ("n2", 0, (400, 2000))]),
        history: errors.map(|(start, error)| refused(write(start, "n2", 1), error)).into(),
        ..Run::default()
    };
    let unserved = without_operations("Availability", "", Some(100), Witness::None);
    let explained = run.explain_violation(&unserved, Some((100, 1100)));
    let outage = explained.outage.as_ref().expect("an outage");
    assert_eq!(outage.who_led().expect("leaders"), "n1 led until 0.300 s (without a majority); n2 led from 0.400 s on");
    assert_eq!((outage.what_failed().as_str(), listed(&explained)), ("2× `waiting for n1` · 1× `timeout`", vec![1]));
}

#[test]
fn a_leader_acknowledged_a_write_before_it_was_committed() {
    let explain = |trace| {
        let history = vec![write(10, "n1", 5), read(20, "n2", Value::Null)];
        Run { traces: vec![("n1", trace)], history, ..Run::default() }.explain("Linearizability", &[10, 20])
    };
    let mut trace = vec![(0, append(1, 3)), (1, commit(3)), (11, append(4, 1))];
    assert!(told(&explain(trace.clone())).2.contains("at 0.012 s. n1 had not committed it yet."));
    trace.push((12, commit(4)));
    assert!(!told(&explain(trace)).2.contains("committed"));
}

#[test]
fn a_step_of_the_protocol_is_told_with_the_restart_of_its_node() {
    let faults = vec![fault(0, "kill", &["n2"], (40, 60)), fault(1, "pause", &["n1"], (45, 60))];
    let run = Run { faults, down: vec![("n2", (40, 50))], ..Run::default() };
    let explained = run.explain_violation(&step("n2", 50), None);
    assert_eq!(told(&explained), ("n2", Some(0), "n2 had restarted at 0.050 s, after a fault that killed n2."));
    assert_eq!(listed(&explained), [0, 1]);
}

#[test]
fn a_log_is_followed_through_conflicts_snapshots_and_restarts() {
    let events = vec![
        (1, append(1, 5)),
        (2, TraceEventKind::Append { first: 6, terms: vec![(2, 2), (3, 1)], hashes: Vec::new() }),
        (3, TraceEventKind::Truncate { from: 8 }),
        (4, TraceEventKind::Install { index: 20, term: 4, hash: Hash(0) }),
        (5, start(7)),
    ];
    let events = events.into_iter().map(|(t, kind)| TraceEvent { t, kind });
    let log = NodeLog::new("n1", 0, &[1, 2, 3, 4, 5], events);
    let last = |moment| log.at(moment).expect("a position").last;
    let entry = |index, term| Entry { index, term };
    assert_eq!([1, 2, 3, 4].map(last), [entry(5, 1), entry(8, 3), entry(7, 2), entry(20, 4)]);
    assert_eq!((last(5).index, log.at(5).map(|log| log.commit)), (7, Some(0)));
}

#[test]
fn a_read_of_a_set_is_not_quoted_with_a_part_of_its_elements() {
    let run = with_restart(vec![add(10, "n1", 7), read(500, "n1", json!([1, 2]))]);
    assert_eq!(did(&run.explain("Linearizability", &[10, 500])), Some("read without 7"));
    let operations = vec![WitnessOperation::of(&run.history[1], "read → {2}".to_owned())];
    let violation = Violation::shown("Linearizability", ("k", "{}"), String::new(), Vec::new(), operations);
    assert_eq!(did(&run.explain_violation(&violation, None)), Some("read k → [1,2]"));
}

#[test]
fn a_fault_between_the_acknowledgement_and_the_answer_is_listed() {
    let sent = with_restart(vec![done(10, "n2", "send", json!(4)), done(9000, "n2", "poll", json!([]))]);
    let sum = with_restart(vec![read(8000, "n3", json!(26)), read(9000, "n2", json!(26))]);
    let twice = with_restart(vec![add(10, "n2", 7), read(9000, "n2", json!([7, 7]))]);
    let queue = with_restart(vec![done(10, "n2", "enqueue", json!(4))]);
    for explained in [
        sent.explain("Lost Message", &[10, 9000]),
        sent.explain("Sequential Consistency", &[10, 9000]),
        sum.explain("Lost Addition", &[9000]),
        twice.explain("Duplicated Element", &[9000]),
        queue.explain("Lost Element", &[10]),
    ] {
        assert_eq!((listed(&explained), explained.is_before_faults), (vec![0], false), "{}", explained.property);
        assert!(explained.cause.is_some_and(|cause| !cause.is_shown), "the fault did not hit n2");
    }
    assert!(sum.explain("Wrong Total", &[9000]).faults.is_empty(), "the read before came after the fault");
}

#[test]
fn a_long_name_is_apart_from_its_text() {
    assert_eq!(super::text::row("PROVED NOTHING", "as serializable", 1), ["PROVED NOTHING as serializable"]);
}

#[test]
fn a_restart_is_told_with_the_fault_that_ended_the_node_and_not_with_one_that_kept_it_down() {
    let run = Run {
        faults: vec![fault(0, "kill", &["n1"], (10, 400)), fault(1, "power", &["n1"], (200, 250))],
        down: vec![("n1", (10, 20)), ("n1", (200, 400))],
        history: vec![write(100, "n1", 5), read(500, "n1", Value::Null)],
        ..Run::default()
    };
    assert_eq!(told(&run.explain("Linearizability", &[100, 500])).1, Some(1));
}
