//! Tests with small records of the nodes n1, n2 and n3, in each of which one cause is planted. Times are in ms.

use super::{
    log::{Entry, NodeLog},
    records::Records,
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
};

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
    /// The number of the last nodes that have another role.
    proxies: usize,
    summary: &'static str,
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
        let mut violation = Violation::shown(property, ("k", "nil"), self.summary.to_owned(), Vec::new(), operations);
        if let Witness::Operations { context, .. } = &mut violation.witness {
            *context = others;
        }
        self.explain_violation(&violation, None)
    }

    fn explain_violation(&self, violation: &Violation, outage: Option<(u64, u64)>) -> ExplainedViolation {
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
            voters: &nodes[..nodes.len() - self.proxies],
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
        ExplainedViolation::new(&records, "any", violation, outage.map(in_ns))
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
    let text = "n1 answered although n2 led term 2 and n1 itself could not reach a majority of the nodes, \
                under a fault that cut n1 off from n2 and n3.";
    assert_eq!((told(&explained), role(&explained)), (("n1", Some(0), text), Some(State::Leader)));
    assert!(explained.cause.as_ref().is_some_and(|cause| cause.is_shown));
    assert_eq!(listed(&explained), [0, 1], "the pause came between the write and the read");
}

#[test]
fn a_former_leader_is_not_said_to_lead() {
    let run = Run {
        faults: vec![partition(0, "n1", (100, 900))],
        lanes: led(&[("n2", 0, (0, 450))]),
        history: vec![write(400, "n2", 5), read(500, "n1", Value::Null)],
        ..Run::default()
    };
    assert!(told(&run.explain("Linearizability", &[400, 500])).2.starts_with("n1 answered although it could not"));
}

#[test]
fn a_write_that_was_lost_is_the_mistake_of_the_node_that_acknowledged_it_without_a_majority() {
    let history = vec![write(10, "n1", 3), write(200, "n1", 5), read(400, "n2", json!(3))];
    let run = Run { faults: vec![partition(0, "n1", (100, 300))], history, ..Run::default() };
    let text = "n1 acknowledged `write 5` at 0.202 s, although it could not reach a majority of the nodes, under a fault \
                that cut n1 off from n2 and n3. n2 answered without it at 0.402 s.";
    assert_eq!(told(&run.explain("Linearizability", &[10, 200, 400])), ("n1", Some(0), text));
}

#[test]
fn a_write_that_outlasted_a_fault_was_not_acknowledged_under_it() {
    let history = vec![write(10, "n1", 3), write(200, "n1", 5), read(400, "n2", json!(3))];
    let run = Run { faults: vec![partition(0, "n1", (100, 201))], history, ..Run::default() };
    let explained = run.explain("Linearizability", &[10, 200, 400]);
    let text = told(&explained).2;
    assert!(text.contains("at 0.202 s, in a request that had begun before the end of a fault that cut n1"), "{text}");
}

#[test]
fn a_new_leader_answered_before_it_had_its_data_while_a_slower_node_still_started() {
    let mut run = Run {
        faults: vec![fault(0, "kill", &NODES, (100, 900))],
        down: NODES.map(|node| (node, (100, 200))).into(),
        lanes: led(&[("n2", 0, (0, 100)), ("n3", 0, (550, 999))]),
        history: vec![write(10, "n2", 5), read(500, "n3", Value::Null), read(600, "n3", json!(5))],
        ..Run::default()
    };
    run.lanes[2].unsure = vec![in_ns((450, 550))];
    let explained = run.explain("Linearizability", &[10, 500]);
    let text = "n2 acknowledged `write 5` at 0.012 s. n3 answered without it at 0.502 s. n3 had restarted at 0.200 s \
                after a fault that killed n1, n2 and n3, and was first seen as the new leader at 0.550 s. A read at \
                0.602 s shows that it was not lost: the answer was old.";
    assert_eq!(told(&explained), ("n3", Some(0), text));
    assert_eq!(role(&explained), Some(State::Running), "its role changed between two requests");
    assert_eq!(explained.faults[0].effect.as_deref(), Some("killed n3; n3 restarted at 0.200 s"));

    run.down = vec![("n1", (100, 800)), ("n2", (100, 800)), ("n3", (100, 200))];
    assert!(told(&run.explain("Linearizability", &[10, 500])).2.contains("could not reach a majority"));
}

#[test]
fn an_element_that_is_there_twice_is_not_missing() {
    let mut run = Run {
        faults: vec![fault(0, "kill", &["n2"], (100, 300)), fault(1, "kill", &["n1"], (350, 900))],
        down: vec![("n2", (100, 200)), ("n1", (350, 800))],
        history: vec![add(10, "n1", 7), read(20, "n1", json!([7])), read(500, "n2", json!([7, 7]))],
        ..Run::default()
    };
    let text = "n2 returned 7 twice at 0.502 s. It was added once, at 0.012 s, and n1 had returned it once at 0.022 s. In \
                between, n2 restarted at 0.200 s, after a fault that killed n2. So n2 likely applied it again when it \
                recovered its data.";
    assert_eq!(told(&run.explain("Linearizability", &[10, 500])), ("n2", Some(0), text));

    run.history.insert(2, read(400, "n2", json!([7])));
    assert!(!told(&run.explain("Duplicated Element", &[500])).2.contains("applied"), "it was right after the restart");
}

#[test]
fn a_value_that_no_client_wrote_is_not_called_missing() {
    let history = vec![write(10, "n1", 5), read(500, "n1", json!(99))];
    let run = Run {
        faults: vec![fault(0, "kill", &["n1"], (100, 300))],
        down: vec![("n1", (100, 200))],
        history,
        ..Run::default()
    };
    let text =
        "n1 answered `read → 99` at 0.502 s, after its restart at 0.200 s, which followed a fault that killed n1.";
    let explained = run.explain("Linearizability", &[10, 500]);
    assert_eq!(told(&explained), ("n1", Some(0), text));
    assert!(explained.cause.is_some_and(|cause| !cause.is_shown), "the restart only came before it");
}

#[test]
fn a_lost_commit_is_explained_by_the_fault_after_which_it_was_first_missing() {
    let list = |start, elements: Value| done(start, "n1", "txn", json!([["r", "k", elements]]));
    let append = done(10, "n1", "txn", json!([["append", "k", 7]]));
    let periods = [(100, 200), (400, 500), (700, 800)];
    let run = Run {
        faults: (0..).zip(periods).map(|(id, period)| fault(id, "kill", &["n1"], period)).collect(),
        down: periods.map(|period| ("n1", period)).into(),
        history: vec![append, list(300, json!([7])), list(600, json!([])), list(900, json!([]))],
        ..Run::default()
    };
    let text = "n1 acknowledged `append` at 0.012 s. n1 answered without it at 0.602 s. n1 had restarted at 0.500 s \
                after a fault that killed n1. No later read shows it.";
    assert_eq!(told(&run.explain("Lost Commit", &[10, 900])), ("n1", Some(1), text));
}

#[test]
fn a_leader_that_was_killed_took_a_write_with_it_only_if_no_other_node_had_it() {
    let mut run = Run {
        faults: vec![fault(0, "kill", &["n1"], (100, 900))],
        down: vec![("n1", (100, 800))],
        lanes: led(&[("n1", 0, (0, 100)), ("n2", 0, (300, 999))]),
        history: vec![add(10, "n1", 7), read(500, "n2", json!([]))],
        ..Run::default()
    };
    let explained = run.explain("Lost Element", &[10, 500]);
    assert_eq!((told(&explained).0, told(&explained).1), ("n1", Some(0)));
    assert!(told(&explained).2.contains("n1 went down at 0.100 s after a fault that killed n1, before another node"));

    run.history.insert(1, read(50, "n3", json!([7])));
    let explained = run.explain("Lost Element", &[10, 500]);
    assert_eq!(told(&explained).0, "n2");
    assert!(
        told(&explained).2.contains("n2 was first seen as the new leader at 0.300 s, after a fault that killed n1")
    );
}

#[test]
fn a_cut_is_told_from_the_node_that_it_isolates() {
    let cause = |links_cut: Vec<Link>, lanes| {
        let cut = Fault { nodes: vec!["n2".into(), "n3".into()], links_cut, ..fault(0, "partition", &[], (100, 900)) };
        let history = vec![write(200, "n2", 5), read(400, "n2", Value::Null)];
        let run = Run { faults: vec![cut], lanes, history, are_nodes_assumed: true, ..Run::default() };
        let explained = run.explain("Linearizability", &[200, 400]);
        assert_eq!(explained.node, None);
        told(&explained).2.to_owned()
    };
    let (inward, outward) = (vec![link("n2", "n1"), link("n3", "n1")], vec![link("n1", "n2"), link("n1", "n3")]);
    assert!(cause(inward.clone(), Vec::new()).contains("dropped the messages to n1 from n2 and n3"));
    assert!(cause(outward, Vec::new()).contains("dropped the messages of n1 to n2 and n3"));
    assert!(cause(inward, led(&[("n2", 0, (0, 999))])).contains("dropped the messages to n1 from n2 and n3"));
}

#[test]
fn a_fault_that_hit_only_other_nodes_is_no_cause() {
    let mut skipped = partition(2, "n1", (4000, 6000));
    skipped.evidence.effect = Effect::Skipped;
    let run = Run {
        faults: vec![partition(0, "n1", (100, 900)), fault(1, "kill", &["n3"], (4000, 6000)), skipped],
        down: vec![("n3", (4000, 5900))],
        history: vec![write(4990, "n2", 5), read(5000, "n1", Value::Null)],
        ..Run::default()
    };
    let explained = run.explain("Linearizability", &[4990, 5000]);
    assert_eq!((told(&explained), explained.is_before_faults), (("n1", None, ""), false));
    assert_eq!(explained.faults.iter().map(|fault| (fault.id, &fault.effect)).collect::<Vec<_>>(), [(1, &None)]);
}

#[test]
fn a_follower_answered_with_old_data() {
    let history = vec![write(10, "n1", 5), read(20, "n2", Value::Null), read(30, "n2", json!(5))];
    let run = Run { lanes: led(&[("n1", 0, (0, 999))]), history, ..Run::default() };
    assert!(told(&run.explain("Linearizability", &[10, 20])).2.contains("as a follower while n1 led"));
}

#[test]
fn a_node_that_ended_is_explained_by_the_fault_that_hit_it() {
    let full = Fault { nodes: vec!["n3".to_owned()], ..fault(0, "disk", &[], (100, 900)) };
    let faults = vec![full, fault(1, "power", &["n1"], (300, 900))];
    let run = Run { faults, down: vec![("n3", (499, 999))], ..Run::default() };
    let summary = "node n3 ended by itself: no answer from n1";
    let ended = without_operations(whitewater_engine::runner::PROCESS_LIVENESS, summary, Some(500), Witness::None);
    let explained = run.explain_violation(&ended, None);
    assert_eq!(told(&explained), ("n3", Some(0), "n3 ended under a fault that hit the disk of n3."));
    assert_eq!(explained.node.as_ref().map(super::describe).as_deref(), Some("n3, running until it ended"));
    assert_eq!(role(&explained), Some(State::Running));
}

#[test]
fn a_node_that_cannot_start_is_explained_by_the_fault_that_ended_it() {
    let faults = vec![partition(0, "n3", (100, 9000)), fault(1, "power", &["n3"], (300, 400))];
    let run = Run { faults, down: vec![("n3", (301, 9000))], ..Run::default() };
    let ended =
        without_operations(whitewater_engine::runner::PROCESS_LIVENESS, "node n3 ended", Some(5000), Witness::None);
    let explained = run.explain_violation(&ended, None);
    let (_, fault, text) = told(&explained);
    assert!(fault == Some(1) && text.starts_with("n3 ended at its start, after a fault that"), "{text}");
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
    let mut run = Run {
        faults: vec![partition(0, "n1", (101, 1500))],
        lanes: led(&[("n1", 0, (0, 300)), ("n2", 0, (400, 2000))]),
        history: errors.map(|(start, error)| refused(write(start, "n2", 1), error)).into(),
        ..Run::default()
    };
    let unserved = without_operations("Availability", "", Some(100), Witness::None);
    let explained = run.explain_violation(&unserved, Some((100, 1100)));
    let outage = explained.outage.as_ref().expect("an outage");
    assert_eq!(outage.who_led().expect("leaders"), "n1 led until 0.300 s (without a majority); n2 led from 0.400 s on");
    assert_eq!(outage.what_failed(), "2× `waiting for n1` · 1× `timeout`");
    let text = "Nothing succeeded after a fault that cut n1 off from n2 and n3. n2 led for about 70 % of it, and \
                operations still failed, most often with `waiting for n1`.";
    assert_eq!(told(&explained), ("", Some(0), text));

    run.lanes = led(&[("n1", 0, (0, 2000))]);
    let explained = run.explain_violation(&unserved, Some((100, 1100)));
    assert!(told(&explained).2.ends_with("For all of it, no node was seen to lead with a majority."));
    run.lanes.clear();
    assert!(!told(&run.explain_violation(&unserved, Some((100, 1100)))).2.contains("lead"), "no roles are recorded");
}

#[test]
fn a_deposed_leader_answered_without_being_cut_off() {
    let run = Run {
        faults: vec![fault(7, "pause", &["n1"], (100, 390))],
        paused: vec![("n1", (100, 390))],
        lanes: led(&[("n1", 1, (0, 500)), ("n2", 2, (300, 900))]),
        history: vec![write(350, "n2", 5), read(400, "n1", Value::Null)],
        ..Run::default()
    };
    let text = "n1 answered as the leader of term 1, although n2 had become the leader of term 2 by 0.300 s, 10 ms after \
                the end of a fault that stopped n1.";
    assert_eq!(told(&run.explain("Linearizability", &[350, 400])), ("n1", Some(7), text));
}

#[test]
fn a_node_answered_before_it_knew_what_others_had_committed() {
    let traces =
        vec![("n1", vec![(0, append(1, 9)), (10, commit(9))]), ("n2", vec![(0, append(1, 9)), (20, commit(4))])];
    let delay = Fault { links: vec![link("n1", "n2")], ..fault(0, "delay", &[], (5, 90)) };
    let run = Run { faults: vec![delay], traces, history: vec![read(30, "n2", json!(3))], ..Run::default() };
    let text = "n2 answered with an old state: its commit index was 4, and that of n1 was 9 before the operation began, \
                under a fault that disturbed the connections of n2.";
    assert_eq!(told(&run.explain("Linearizability", &[30])), ("n2", Some(0), text));
}

#[test]
fn a_leader_acknowledged_a_write_before_it_was_committed() {
    let trace = vec![(0, append(1, 3)), (1, commit(3)), (11, append(4, 1))];
    let history = vec![write(10, "n1", 5), read(20, "n2", Value::Null)];
    let explained =
        Run { traces: vec![("n1", trace)], history, ..Run::default() }.explain("Linearizability", &[10, 20]);
    assert_eq!(told(&explained), ("n1", None, "n1 acknowledged `write 5` before it was committed."));
}

#[test]
fn a_killed_node_lost_what_it_had_acknowledged() {
    let run = Run {
        faults: vec![fault(0, "kill", &["n1"], (40, 60)), fault(1, "kill", &["n3"], (60, 70))],
        traces: vec![("n1", vec![(0, append(1, 3)), (11, append(4, 1)), (12, commit(4)), (50, start(3))])],
        history: vec![write(10, "n1", 5), read(80, "n2", Value::Null)],
        ..Run::default()
    };
    let text = "n1 acknowledged `write 5`, and started at 0.050 s without it, after a fault that killed n1.";
    assert_eq!(told(&run.explain("Linearizability", &[10, 80])), ("n1", Some(0), text));
}

#[test]
fn an_operation_that_was_reported_as_failed_took_effect() {
    let history = vec![write(10, "n1", 3), refused(write(200, "n1", 5), "no leader"), read(500, "n2", json!(5))];
    let mut run = Run { faults: vec![partition(0, "n1", (100, 400))], history, ..Run::default() };
    let text = "n1 reported `write 5` as failed, but it took effect, under a fault that cut n1 off from n2 and n3.";
    assert_eq!(told(&run.explain("Linearizability", &[500])), ("n1", Some(0), text));
    run.history[0] = write(10, "n1", 5);
    assert!(!told(&run.explain("Linearizability", &[500])).2.contains("failed"), "another operation wrote the value");
}

#[test]
fn a_step_of_the_protocol_is_explained_by_the_fault_that_hit_its_node() {
    let faults = vec![fault(0, "kill", &["n2"], (40, 60)), fault(1, "pause", &["n1"], (45, 60))];
    let run = Run { faults, traces: vec![("n2", vec![(0, append(1, 3)), (50, start(0))])], ..Run::default() };
    let explained = run.explain_violation(&step("n2", 50), None);
    assert_eq!(told(&explained), ("n2", Some(0), "n2 lost data in a restart, after a fault that killed n2."));
    assert_eq!(explained.faults.iter().map(|fault| fault.id).collect::<Vec<_>>(), [0, 1]);
}

#[test]
fn a_removal_of_entries_is_explained_by_the_fault_that_replaced_the_leader() {
    let mut run = Run {
        faults: vec![fault(1, "kill", &["n1"], (30, 60))],
        lanes: led(&[("n1", 1, (0, 30)), ("n3", 2, (45, 100))]),
        traces: vec![("n2", vec![(0, append(1, 3)), (50, TraceEventKind::Truncate { from: 2 })])],
        ..Run::default()
    };
    assert_eq!(told(&run.explain_violation(&step("n2", 50), None)), ("n2", None, ""), "n2 is in another term");
    run.lanes[1].spans[0].term = 2;
    let cause = "n2 followed n3, which had replaced n1 as the leader after a fault that killed n1.";
    assert_eq!(told(&run.explain_violation(&step("n2", 50), None)), ("n2", Some(1), cause));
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
fn a_write_that_only_a_node_behind_a_cut_shows_again_is_not_called_kept() {
    let history = vec![add(200, "n1", 7), read(400, "n3", json!([])), read(410, "n1", json!([7]))];
    let mut run = Run { faults: vec![partition(0, "n1", (100, 900))], history, ..Run::default() };
    let cause = |run: &Run| told(&run.explain("Linearizability", &[200, 400])).2.to_owned();
    assert!(cause(&run).ends_with("n3 answered without it at 0.402 s."), "{}", cause(&run));
    run.history.extend([read(910, "n1", json!([7])), read(5000, "n2", json!([]))]);
    assert!(cause(&run).ends_with("The last read, at 5.002 s, lacks it too."), "{}", cause(&run));
    run.history[4] = read(5000, "n3", json!([7]));
    assert!(cause(&run).contains("it was not lost"), "{}", cause(&run));
}

#[test]
fn a_read_of_a_set_is_not_quoted_with_a_part_of_its_elements() {
    let run = with_restart(vec![add(10, "n1", 7), read(500, "n1", json!([1, 2]))]);
    assert_eq!(did(&run.explain("Linearizability", &[10, 500])), Some("read without 7"));
    for (text, whole) in [("read → {2}", "read of 2 elements, among them 2"), ("read → {1 2}", "read → {1 2}")] {
        let operations = vec![WitnessOperation::of(&run.history[1], text.to_owned())];
        let violation = Violation::shown("Linearizability", ("k", "{}"), String::new(), Vec::new(), operations);
        assert_eq!(did(&run.explain_violation(&violation, None)), Some(whole));
    }
}

#[test]
fn the_element_that_is_explained_is_that_of_the_violation() {
    let appends = json!([["append", "j", 4], ["append", "k", 5], ["append", "k", 6]]);
    let reads = json!([["r", "j", [4, 4]], ["r", "k", [5, 6, 5, 6]]]);
    let mut run = with_restart(vec![done(10, "n1", "txn", appends), done(500, "n1", "txn", reads)]);
    run.summary = "T1 read 6 twice in k (T1 began at event 5)";
    assert_eq!(did(&run.explain("duplicate-elements", &[500])), Some("read with 6 twice"));

    let mut run = with_restart(vec![add(10, "n1", 7), add(20, "n1", 8), read(500, "n1", json!([8, 8]))]);
    run.summary = "read without 7";
    assert_eq!(did(&run.explain("Linearizability", &[10, 500])), Some("read without 7"));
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
        assert_eq!(told(&explained), ("n2", None, ""), "the fault did not hit n2");
    }
    assert!(sum.explain("Wrong Total", &[9000]).faults.is_empty(), "the read before came after the fault");
    let own = with_restart(vec![read(9000, "n1", json!(26))]).explain("Lost Addition", &[9000]);
    assert!(told(&own).2.contains("after its restart at 0.200 s"));
}

#[test]
fn of_the_nodes_that_lack_a_write_the_one_that_had_it_and_restarted_is_blamed() {
    let mut history = vec![write(10, "n2", 5), read(20, "n1", json!(5))];
    history.extend([(5000, "n2"), (5001, "n1"), (9000, "n3")].map(|(start, node)| read(start, node, Value::Null)));
    let explained = with_restart(history).explain("Lost Commit", &[10, 9000]);
    assert_eq!((told(&explained).0, told(&explained).1), ("n1", Some(0)));
}

#[test]
fn a_replica_lacks_an_element_although_others_keep_it() {
    let history = |reader| {
        let kept = |start| read(start, "n2", json!([7]));
        vec![add(50, "n1", 7), kept(8000), read(9000, reader, json!([])), kept(9010)]
    };
    let restarted = Run { is_replicated: true, ..with_restart(history("n1")) };
    let text = "n1 acknowledged `add 7` at 0.052 s. n1 answered without it at 9.002 s. n1 had restarted at 0.200 s \
                after a fault that killed n1.";
    assert_eq!(told(&restarted.explain("Undelivered Element", &[50, 9000])), ("n1", Some(0), text));

    let faults = vec![partition(0, "n3", (10, 900))];
    let cut = Run { is_replicated: true, faults, history: history("n3"), ..Run::default() };
    let text = "n1 acknowledged `add 7` at 0.052 s, under a fault that cut n3 off from n1 and n2. n3 answered without \
                it at 9.002 s.";
    assert_eq!(told(&cut.explain("Undelivered Element", &[50, 9000])), ("n3", Some(0), text));
}

#[test]
fn a_long_name_is_apart_from_its_text() {
    assert_eq!(super::text::row("PROVED NOTHING", "as serializable", 1), ["PROVED NOTHING as serializable"]);
}

#[test]
fn of_several_restarts_the_first_is_blamed_for_a_loss_and_the_others_are_counted() {
    let mut run = with_restart(vec![write(10, "n1", 5), read(9000, "n1", Value::Null)]);
    run.faults.push(fault(1, "kill", &["n1"], (5000, 5100)));
    run.down.push(("n1", (5000, 5100)));
    let explained = run.explain("Lost Commit", &[10, 9000]);
    let (node, fault, text) = told(&explained);
    assert_eq!((node, fault), ("n1", Some(0)));
    assert!(text.contains("at 0.200 s after a fault that killed n1. It restarted 1 more time before"), "{text}");
}

#[test]
fn a_loss_behind_a_proxy_is_put_down_to_the_crash_of_its_server() {
    let mut run = Run { proxies: 1, ..with_restart(vec![write(10, "n3", 5), read(9000, "n3", Value::Null)]) };
    run.faults.push(fault(1, "kill", &["n3"], (5000, 5100)));
    run.down.push(("n3", (5000, 5100)));
    let explained = run.explain("Lost Commit", &[10, 9000]);
    let (_, fault, text) = told(&explained);
    assert_eq!(fault, Some(0));
    assert!(text.contains("n1, which may hold its data, went down") && text.contains("n3 also went down"), "{text}");
}

#[test]
fn a_write_that_only_a_second_leader_has_is_put_down_to_the_fail_over() {
    let run = Run {
        faults: vec![fault(0, "kill", &["n1"], (100, 300)), partition(1, "n1", (150, 200))],
        down: vec![("n1", (100, 300))],
        lanes: led(&[("n1", 0, (0, 100)), ("n3", 0, (250, 310)), ("n3", 1, (310, 999)), ("n1", 1, (310, 999))]),
        history: vec![write(400, "n1", 5), read(500, "n3", Value::Null), read(600, "n1", json!(5))],
        ..Run::default()
    };
    let text = "n1 acknowledged `write 5` at 0.402 s, as a second leader. n3 had led since 0.250 s, after a fault that \
                killed n1. n3 answered without it at 0.502 s.";
    assert_eq!(told(&run.explain("Linearizability", &[400, 500])), ("n1", Some(0), text));
}

#[test]
fn a_loss_is_put_down_to_the_fault_that_ended_the_node_and_not_to_one_that_kept_it_down() {
    let run = Run {
        faults: vec![fault(0, "kill", &["n1"], (10, 400)), fault(1, "power", &["n1"], (200, 250))],
        down: vec![("n1", (10, 20)), ("n1", (200, 400))],
        history: vec![write(100, "n1", 5), read(500, "n1", Value::Null)],
        ..Run::default()
    };
    assert_eq!(told(&run.explain("Linearizability", &[100, 500])).1, Some(1));
}
