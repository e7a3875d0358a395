//! The operations of a case, in the form that the checker for Kafka reads.
//!
//! An operation gets its steps while it runs. Its invocation is written afterwards, so it lists all of them.

use serde_json::{Value, json};
use std::time::Duration;
use whitewater_model::history::{Event, EventType, Outcome, Process, ProcessId};

#[derive(Clone, Copy)]
pub struct OperationId(usize);

#[derive(Clone)]
struct Operation {
    process: ProcessId,
    f: &'static str,
    steps: Vec<Value>,
    /// `None` while it runs. One that the case has left like that may still take effect.
    outcome: Option<Outcome>,
    is_dropped: bool,
}

#[derive(Clone, Default)]
pub struct History {
    operations: Vec<Operation>,
    /// The starts and the ends in their order, each with its time.
    moments: Vec<(Duration, OperationId)>,
    processes: ProcessId,
}

/// Returns the key of a partition of the input or of the output.
pub fn key(topic: &str, partition: i32) -> String {
    format!("{topic}-{partition}")
}

impl History {
    pub fn new_process(&mut self) -> ProcessId {
        self.processes += 1;
        self.processes - 1
    }

    pub fn begin(&mut self, time: Duration, process: ProcessId, f: &'static str, steps: Vec<Value>) -> OperationId {
        let id = OperationId(self.operations.len());
        self.operations.push(Operation { process, f, steps, outcome: None, is_dropped: false });
        self.moments.push((time, id));
        id
    }

    pub fn steps(&mut self, OperationId(id): OperationId) -> &mut Vec<Value> {
        &mut self.operations[id].steps
    }

    pub fn end(&mut self, time: Duration, id: OperationId, outcome: Outcome) {
        let operation = &mut self.operations[id.0];
        assert!(operation.outcome.is_none() && !operation.is_dropped);
        operation.outcome = Some(outcome);
        self.moments.push((time, id));
    }

    /// Leaves out an operation that has neither changed nor shown anything.
    pub fn drop_operation(&mut self, OperationId(id): OperationId) {
        self.operations[id].is_dropped = true;
    }

    /// Notes that a consumer may have got these partitions anew, and have read their offsets, before the commit of this operation.
    pub fn put_rebalance_before(&mut self, id: OperationId, keys: &[String]) {
        let steps = self.steps(id);
        let is_hit = |step: &Value| step[0] == "commit" && keys.iter().any(|key| step[1].get(key).is_some());
        if let Some(step) = steps.iter_mut().find(|step| is_hit(step)) {
            *step = json!(["commit", step[1], "info"]);
            steps.insert(0, json!(["lost", keys]));
        }
    }

    /// Without `trusts_handovers`, a member that gives a partition back promises nothing about its commits.
    pub fn events(&self, trusts_handovers: bool) -> Vec<Event> {
        let (mut events, mut has_begun) = (Vec::new(), vec![false; self.operations.len()]);
        for (time, OperationId(id)) in &self.moments {
            let Operation { process, f, steps, outcome, is_dropped } = &self.operations[*id];
            if *is_dropped {
                continue;
            }
            let (kind, value) = match (std::mem::replace(&mut has_begun[*id], true), outcome) {
                (false, _) => (EventType::Invoke, steps.iter().filter_map(asked).collect()),
                (true, outcome) => {
                    let kind = match outcome {
                        Some(Outcome::Ok) => EventType::Ok,
                        Some(Outcome::Fail) => EventType::Fail,
                        Some(Outcome::Info) | None => EventType::Info,
                    };
                    (kind, steps.iter().map(|step| done(step, trusts_handovers)).collect())
                }
            };
            let (index, time, process) = (events.len() as u64, time.as_nanos() as u64, Process::Client(*process));
            let (error, found, node) = Default::default();
            events.push(Event { index, time, process, kind, f: (*f).to_owned(), value, error, found, node });
        }
        events
    }
}

/// Returns a step as its invocation has it.
fn asked(step: &Value) -> Option<Value> {
    match step[0].as_str() {
        Some("send") => Some(json!(["send", step[1], step[2][1]])),
        Some("commit") => Some(json!(["commit", step[1]])),
        Some("poll") => Some(json!(["poll"])),
        Some(_) => None,
        // The value of `subscribe` is a list of keys.
        None => Some(step.clone()),
    }
}

fn done(step: &Value, trusts_handovers: bool) -> Value {
    if step[0] == "revoked" && !trusts_handovers { json!(["lost", step[1]]) } else { step.clone() }
}

#[cfg(test)]
mod tests {
    use super::{super::alarm::judge, *};
    use crate::adapter::Ability;

    #[test]
    fn a_member_may_repeat_records_if_it_has_joined_again_before_its_commit() {
        for (f, is_overtaken) in [("txn", false), ("txn", true), ("commit", false), ("commit", true)] {
            let mut history = History::default();
            let mut add = |process, f, steps: &[Value]| {
                let id = history.begin(Duration::ZERO, process, f, steps.to_vec());
                history.end(Duration::ZERO, id, Outcome::Ok);
                id
            };
            let poll = [json!(["assigned", ["in-0"]]), json!(["poll", {"in-0": [[0, 1]]}])];
            let commit = [json!(["commit", {"in-0": 1}])];
            add(0, "send", &[json!(["send", "in-0", [0, 1]])]);
            add(1, "poll", &poll);
            let first = add(1, f, &commit);
            add(1, "poll", &poll);
            add(1, f, &commit);
            history.put_rebalance_before(first, &[key("in", if is_overtaken { 0 } else { 1 })]);
            let judged = judge(&history, &[Ability::Idempotence].into(), false);
            assert_eq!((judged.alarm.is_none(), judged.doubt), (is_overtaken, None), "{f}");
        }
    }
}
