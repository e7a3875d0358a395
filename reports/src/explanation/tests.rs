//! Tests with small records. The nodes n1, n2 and n3 began at time 0, with n1 as the leader of term 1.

use super::{
    log::{Entry, NodeLog},
    records::Records,
    violation::{self, ExplainedViolation},
};
use crate::lane::{Lane, Span, State};
use harness::{
    checker::{Violation, Witness, WitnessEvent, WitnessOperation, WitnessOrder},
    history::{
        Effect, Evidence, Fault, Link,
        trace::{Hash, TraceEvent, TraceEventKind},
    },
};

const MS: u64 = 1_000_000;

#[derive(Default)]
struct Run {
    faults: Vec<Fault>,
    lanes: Vec<Lane>,
    traces: Vec<(&'static str, Vec<(u64, TraceEventKind)>)>,
}

impl Run {
    fn explain(&self, violation: &Violation) -> ExplainedViolation {
        let moments = violation::moments(violation);
        let event = |(ms, kind): &(u64, TraceEventKind)| TraceEvent { t: ms * MS, kind: kind.clone() };
        let log = |(node, events): &(&str, Vec<_>)| NodeLog::new(node, 0, &moments, events.iter().map(event));
        let (nodes, logs) = (["n1", "n2", "n3"].map(str::to_owned), self.traces.iter().map(log).collect::<Vec<_>>());
        let Run { faults, lanes, .. } = self;
        let records = Records {
            nodes: &nodes,
            faults,
            lanes,
            logs: &logs,
            operations: &[],
            are_nodes_assumed: false,
            needs_majority: true,
            fail_over: std::time::Duration::from_secs(3),
        };
        ExplainedViolation::new(&records, "linearizability", violation, None)
    }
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

/// Cuts a node off from both others.
fn partition(id: u64, node: &str, period: (u64, u64)) -> Fault {
    let others = ["n1", "n2", "n3"].into_iter().filter(|other| *other != node);
    let link = |from: &str, to: &str| Link { from: from.to_owned(), to: to.to_owned() };
    let links_cut = others.flat_map(|other| [link(node, other), link(other, node)]).collect();
    Fault { links_cut, ..fault(id, "partition", &[], period) }
}

/// Returns the lanes of three nodes, with a leader for each period.
fn led(periods: &[(&str, u64, (u64, u64))]) -> Vec<Lane> {
    let span = |&(_, term, (start, end)): &_| Span { start: start * MS, end: end * MS, state: State::Leader, term };
    let lane = |node: &str| Lane {
        node: node.to_owned(),
        spans: periods.iter().filter(|(leader, ..)| *leader == node).map(span).collect(),
        paused: Vec::new(),
    };
    ["n1", "n2", "n3"].map(lane).into()
}

fn operation(index: u64, text: &str, node: &str, (start, end): (u64, u64)) -> WitnessOperation {
    WitnessOperation {
        process: index,
        index,
        name: None,
        text: text.to_owned(),
        outcome: "ok".to_owned(),
        start: start * MS,
        end: Some(end * MS),
        node: Some(node.to_owned()),
    }
}

fn violated(operations: Vec<WitnessOperation>) -> Violation {
    Violation {
        property: "Linearizability".to_owned(),
        summary: String::new(),
        explanation: Vec::new(),
        time: operations.iter().filter_map(|operation| operation.end).max(),
        witness: Witness::Operations {
            key: "k1".to_owned(),
            initial: "nil".to_owned(),
            minimal: true,
            operations,
            context: Vec::new(),
            order: WitnessOrder::default(),
        },
    }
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

/// Returns the node, the fault and the text of the cause.
fn told(explained: &ExplainedViolation) -> (&str, Option<u64>, &str) {
    let cause = explained.cause.as_ref().expect("a cause");
    (&explained.node.as_ref().expect("a node").name, cause.fault, &cause.text)
}

#[test]
fn a_leader_that_was_cut_off_answered_a_read() {
    let faults = vec![partition(0, "n1", (100, 900)), fault(1, "pause", &["n3"], (490, 495))];
    let run = Run { faults, lanes: led(&[("n1", 1, (0, 900)), ("n2", 2, (300, 900))]), ..Run::default() };
    let explained = run.explain(&violated(vec![
        operation(1, "write 5", "n2", (400, 410)),
        operation(3, "read → 3", "n1", (500, 501)),
    ]));
    let text = "n1 answered although n2 led term 2 and n1 itself could not reach a majority of the nodes, \
                under a fault that cut n1 off from n2 and n3.";
    assert_eq!(told(&explained), ("n1", Some(0), text));
    let state = explained.node.as_ref().and_then(|node| node.state).expect("a state");
    assert_eq!((state.role, state.term, state.commit), (State::Leader, 1, None));
    assert_eq!(explained.faults.len(), 1, "the pause was over");
}

#[test]
fn a_write_that_was_lost_is_the_mistake_of_the_node_that_acknowledged_it() {
    let run = Run { faults: vec![partition(0, "n1", (100, 300))], ..Run::default() };
    let explained = run.explain(&violated(vec![
        operation(1, "write 5", "n1", (200, 201)),
        operation(3, "read → 3", "n2", (400, 401)),
    ]));
    assert_eq!(told(&explained).0, "n1");
    assert_eq!(told(&explained).1, Some(0));
}

#[test]
fn a_node_that_ended_is_explained_by_the_fault_that_hit_it() {
    let full = Fault { nodes: vec!["n3".to_owned()], ..fault(0, "disk", &[], (100, 900)) };
    let run = Run { faults: vec![full, fault(1, "power", &["n1"], (300, 900))], ..Run::default() };
    let explained = run.explain(&Violation {
        property: harness::runner::PROCESS_LIVENESS.to_owned(),
        summary: "node n3 ended by itself: exit status: 1".to_owned(),
        explanation: Vec::new(),
        time: Some(500 * MS),
        witness: Witness::None,
    });
    assert_eq!(told(&explained), ("n3", Some(0), "It happened under a fault that hit the disk of n3."));
}

#[test]
fn a_deposed_leader_answered_without_being_cut_off() {
    let faults = vec![fault(7, "pause", &["n1"], (100, 390))];
    let run = Run { faults, lanes: led(&[("n1", 1, (0, 500)), ("n2", 2, (300, 900))]), ..Run::default() };
    let explained = run.explain(&violated(vec![operation(3, "read → 3", "n1", (400, 401))]));
    let text = "n1 answered as the leader of term 1, although n2 had led term 2 since 0.300 s, 10 ms after the end of a \
                fault that stopped n1.";
    assert_eq!(told(&explained), ("n1", Some(7), text));
}

#[test]
fn a_node_answered_before_it_knew_what_others_had_committed() {
    let traces =
        vec![("n1", vec![(0, append(1, 9)), (10, commit(9))]), ("n2", vec![(0, append(1, 9)), (20, commit(4))])];
    let link = Link { from: "n1".to_owned(), to: "n2".to_owned() };
    let delay = Fault { links: vec![link], ..fault(0, "delay", &[], (5, 90)) };
    let run = Run { faults: vec![delay], traces, ..Run::default() };
    let explained = run.explain(&violated(vec![operation(3, "read → 3", "n2", (30, 31))]));
    let text = "n2 answered with an old state: its commit index was 4, and that of n1 was 9 before the operation began, \
                under a fault that disturbed the connections of n2.";
    assert_eq!(told(&explained), ("n2", Some(0), text));
}

#[test]
fn a_leader_acknowledged_a_write_before_it_was_committed() {
    let trace = vec![(0, append(1, 3)), (1, commit(3)), (11, append(4, 1))];
    let run = Run { traces: vec![("n1", trace)], ..Run::default() };
    let explained =
        run.explain(&violated(vec![operation(1, "write 5", "n1", (10, 12)), operation(3, "read → 3", "n2", (20, 21))]));
    assert_eq!(told(&explained), ("n1", None, "n1 acknowledged `write 5` before it was committed."));
}

#[test]
fn a_killed_node_lost_what_it_had_acknowledged() {
    let trace = vec![(0, append(1, 3)), (11, append(4, 1)), (12, commit(4)), (50, start(3))];
    let faults = vec![fault(0, "kill", &["n1"], (40, 60)), fault(1, "kill", &["n3"], (60, 70))];
    let run = Run { faults, traces: vec![("n1", trace)], ..Run::default() };
    let explained =
        run.explain(&violated(vec![operation(1, "write 5", "n1", (10, 13)), operation(3, "read → 3", "n2", (80, 81))]));
    let (node, fault, text) = told(&explained);
    assert_eq!((node, fault), ("n1", Some(0)));
    assert_eq!(text, "n1 acknowledged `write 5`, and started at 0.050 s without it, after a fault that killed n1.");
}

#[test]
fn an_operation_that_was_reported_as_failed_took_effect() {
    let denied = WitnessOperation { outcome: "fail".to_owned(), ..operation(1, "cas 3 → 5", "n1", (200, 300)) };
    let mut violation = violated(vec![operation(3, "read → 5", "n2", (500, 501))]);
    if let Witness::Operations { context, .. } = &mut violation.witness {
        *context = vec![operation(0, "write 3", "n1", (10, 11)), denied];
    }
    let run = Run { faults: vec![partition(0, "n1", (100, 400))], ..Run::default() };
    let explained = run.explain(&violation);
    assert_eq!((told(&explained).0, told(&explained).1), ("n1", Some(0)));
    assert!(told(&explained).2.starts_with("n1 reported `cas 3 → 5` as failed, but it took effect, under a fault"));
}

#[test]
fn a_step_of_the_protocol_is_explained_by_the_fault_that_hit_its_node() {
    let event =
        |node: &str, ms: u64| WitnessEvent { node: node.to_owned(), line: 1, time: ms * MS, text: "x".to_owned() };
    let witness = Witness::Nodes { events: vec![event("n3", 10), event("n2", 50)] };
    let violation = Violation { time: Some(50 * MS), witness, ..violated(Vec::new()) };
    let faults = vec![fault(0, "kill", &["n2"], (40, 60)), fault(1, "pause", &["n1"], (45, 60))];
    let run = Run { faults, traces: vec![("n2", vec![(0, append(1, 3)), (50, start(0))])], ..Run::default() };
    let explained = run.explain(&violation);
    assert_eq!(told(&explained), ("n2", Some(0), "n2 lost data in a restart, under a fault that killed n2."));
    assert_eq!(explained.faults.iter().map(|fault| fault.id).collect::<Vec<_>>(), [0, 1]);
}

#[test]
fn a_removal_of_entries_is_explained_by_the_fault_that_replaced_the_leader() {
    let removal = WitnessEvent { node: "n2".to_owned(), line: 1, time: 50 * MS, text: "x".to_owned() };
    let witness = Witness::Nodes { events: vec![removal] };
    let violation = Violation { time: Some(50 * MS), witness, ..violated(Vec::new()) };
    let faults = vec![partition(0, "n2", (10, 60)), fault(1, "kill", &["n1"], (30, 60))];
    let lanes = led(&[("n1", 1, (0, 30)), ("n3", 2, (45, 100))]);
    let traces = vec![("n2", vec![(0, append(1, 3)), (50, TraceEventKind::Truncate { from: 2 })])];
    let explained = Run { faults, lanes, traces }.explain(&violation);
    let cause = "n2 followed n3, which had replaced n1 as the leader, under a fault that killed n1.";
    assert_eq!(told(&explained), ("n2", Some(1), cause));
}

#[test]
fn nothing_explains_a_violation_long_after_the_last_fault() {
    let mut skipped = partition(1, "n1", (4000, 6000));
    skipped.evidence.effect = Effect::Skipped;
    let run = Run { faults: vec![partition(0, "n1", (100, 900)), skipped], ..Run::default() };
    let explained = run.explain(&violated(vec![
        operation(1, "write 5", "n2", (4990, 4995)),
        operation(3, "read → 3", "n1", (5000, 5001)),
    ]));
    assert_eq!((explained.cause, explained.faults), (None, Vec::new()));
    assert_eq!(explained.node.map(|node| node.name).as_deref(), Some("n1"), "who answered is known all the same");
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
