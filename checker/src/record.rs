//! The record of a run, which the checkers judge.

use crate::access::is_on_rows;
use crate::history::{Fault, MISMATCH, Operation, Outcome, Processes, trace::TraceEvent};
use serde_json::Value;
use std::time::Duration;

/// The record of one run: the input of the checkers.
#[derive(Debug, Default)]
pub struct Record {
    /// The operations of the clients, in order of invocation.
    pub operations: Vec<Operation>,
    /// The number of events in the history, including those of the nemesis.
    pub event_count: u64,
    /// The time of the last event, in ns.
    pub end: u64,
    /// Why the history cannot be judged: it contradicts itself, or it cannot be read to its end.
    pub defect: Option<String>,
    pub faults: Vec<Fault>,
    /// The trace of each node, sorted by node name, without the lines about log entries. Those are by far the most, so
    /// they are checked while they are read.
    pub traces: Vec<NodeTrace>,
    /// The names of the nodes that the cluster had at the start.
    pub nodes: Vec<String>,
    /// The names of the nodes that may have been added later.
    pub spares: Vec<String>,
    /// The groups of nodes that service needs, each with the number of its nodes that have to be healthy. If there are
    /// none, service needs a majority of all nodes.
    pub quorums: Vec<(Vec<String>, usize)>,
    /// The nodes that stopped or crashed without a fault, each with the times of its stop and of its return, in ns.
    pub stops: Vec<(String, u64, u64)>,
    /// The longest election timeout of the system under test.
    pub election_timeout: Duration,
    /// How long a connected majority may take to serve after a fault.
    pub fail_over: Duration,
    /// The time after which a client gives up an operation; 0 if this is not known.
    pub operation_timeout: Duration,
    /// The longest time that a client needed to start again. It tries nothing meanwhile.
    pub client_start: Duration,
    /// The time of the machine's monotonic clock at run time 0, in ns. The `t` of a trace line minus this is the run
    /// time.
    pub epoch: u64,
    /// The run time at which the workload phase ended, in ns. Until then, clients worked under faults; then followed
    /// healing, recovery and the final reads. 0 if the record has no phases (an imported history).
    pub workload_end: u64,
}

impl Record {
    /// Returns the end of the workload phase, in ns. If the record has no phases (an imported history), returns its end.
    pub(super) fn end_of_workload(&self) -> u64 {
        if self.workload_end == 0 { self.end } else { self.workload_end }
    }

    /// Returns each time in which a node may have been down or started again: the node, and the start and the end in ns.
    pub(super) fn absences(&self) -> impl Iterator<Item = (&str, u64, u64)> {
        let of_faults = self.faults.iter().flat_map(|fault| {
            // These faults end processes at times that they do not know, so their `nodes_down` may be empty.
            let (hit, spares): (&[String], &[String]) = match fault.processes() {
                Processes::Restarted | Processes::MayEnd => (&fault.nodes, &[]),
                Processes::Replaced => (&fault.nodes, &self.spares),
                Processes::Untouched | Processes::Stopped | Processes::Held | Processes::Killed => (&[], &[]),
            };
            let nodes = fault.nodes_down.iter().chain(hit).chain(spares);
            nodes.filter_map(|node| Some((node.as_str(), fault.started?, fault.healed.unwrap_or(u64::MAX))))
        });
        of_faults.chain(self.stops.iter().map(|(node, from, to)| (node.as_str(), *from, *to)))
    }

    /// Returns whether any operation told its client anything about the stored data. If none did, every history is
    /// correct.
    pub(super) fn shows_data(&self) -> bool {
        self.operations.iter().any(shows_data)
    }
}

fn shows_data(operation: &Operation) -> bool {
    const UPDATES: [&str; 9] =
        ["write", "delete", "put", "append", "add", "remove", "enqueue", "increment", "decrement"];
    let is_read = |step: &Value| step[0] == "r" || step[0] == "read" || is_on_rows(step);
    match (operation.outcome, operation.f.as_str()) {
        (Outcome::Ok, "txn") => operation.input.as_array().is_some_and(|steps| steps.iter().any(is_read)),
        (Outcome::Ok, f) => !UPDATES.contains(&f),
        (Outcome::Fail, _) => operation.found.is_some() || operation.error.as_deref() == Some(MISMATCH),
        (Outcome::Info, _) => false,
    }
}

/// The trace of one node, as read from its file.
#[derive(Debug, Default)]
pub struct NodeTrace {
    pub node: String,
    /// The lines, each with its line number in the file (from 1).
    pub lines: Vec<(u64, TraceEvent)>,
    /// The lines that do not have the documented form, each with its line number and the error. Lines that are
    /// incomplete because the process was killed are omitted.
    pub broken: Vec<(u64, String)>,
}
