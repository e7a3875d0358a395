//! The operations of a history. Each is an invocation paired with its completion.

use super::recent::Recent;
use super::{Event, EventIndex, EventType, Process, ProcessId};
use arcstr::ArcStr;
use rustc_hash::FxHashMap;
use serde_json::Value;
use std::sync::Arc;

/// A client's operation, from invocation to completion. There are millions of them, so equal names and values are
/// shared.
#[derive(Clone, Debug, PartialEq)]
pub struct Operation {
    pub process: ProcessId,
    /// The function: `read`, `write`, `cas`, ...
    pub f: ArcStr,
    /// The argument of the invocation.
    pub input: Arc<Value>,
    pub outcome: Outcome,
    /// The value of the completion, such as the result of a read; `Null` if there is no completion.
    pub output: Arc<Value>,
    /// The `error` of the completion.
    pub error: Option<ArcStr>,
    /// The current value that a failed compare-and-set found (see [`Event::found`]).
    pub found: Option<Arc<Value>>,
    /// The node that answered, if it is known.
    pub node: Option<ArcStr>,
    /// The position of the invocation.
    pub call: EventIndex,
    /// The position of the completion; `None` if there is none or its type is `info`, because the operation may then
    /// take effect at any later time.
    pub ret: Option<EventIndex>,
    /// The time of the invocation, in ns.
    pub call_time: u64,
    /// The time at which the client stopped waiting, whatever the outcome; `None` if the record ends before that.
    pub end_time: Option<u64>,
}

impl Operation {
    /// Returns the time of the completion, or that of the invocation if there is none.
    pub fn last_time(&self) -> u64 {
        self.end_time.unwrap_or(self.call_time)
    }

    /// Returns ` at n2` for a sentence, or nothing if the node is not known.
    pub(crate) fn at_node(&self) -> String {
        self.node.as_ref().map_or_else(String::new, |node| format!(" at {node}"))
    }

    /// Returns whether the operation is a read, a watch, or a transaction of reads.
    pub fn only_reads(&self) -> bool {
        let is_read = |step: &Value| matches!(step[0].as_str(), Some("r" | "select" | "exists"));
        self.f == "read" || self.f == "watch" || self.input.as_array().is_some_and(|steps| steps.iter().all(is_read))
    }
}

/// The error of a compare-and-set whose comparison failed.
pub const MISMATCH: &str = "mismatch";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Outcome {
    /// The operation took effect between its invocation and its completion.
    Ok,
    /// The operation did not take effect.
    Fail,
    /// The outcome is unknown: the operation may take effect at any time after its invocation, or never.
    Info,
}

impl Outcome {
    pub fn name(self) -> &'static str {
        match self {
            Outcome::Ok => "ok",
            Outcome::Fail => "fail",
            Outcome::Info => "info",
        }
    }
}

/// A contradiction in a history. Such a history is never judged, because the error is in the harness or in the file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// The positions of the events are not 0, 1, 2, ...
    #[error("event {index}: expected index {expected}")]
    Index {
        /// The position of the event.
        index: EventIndex,
        /// The expected position.
        expected: EventIndex,
    },
    /// The time of an event is before the time of its predecessor.
    #[error("event {index}: its time {time} ns is before the time of the event before it, {previous} ns")]
    Time {
        /// The position of the event.
        index: EventIndex,
        /// The time of the event.
        time: u64,
        /// The time of its predecessor.
        previous: u64,
    },
    /// A process begins an operation while another one is open, although processes are single-threaded.
    #[error("event {index}: process {process} begins an operation while that of event {open} is open")]
    TwoOpen {
        /// The position of the event.
        index: EventIndex,
        process: ProcessId,
        /// The position of the invocation that is still open.
        open: EventIndex,
    },
    /// A process completes an operation that it did not begin.
    #[error("event {index}: process {process} completes an operation that it never began")]
    NoInvocation {
        /// The position of the event.
        index: EventIndex,
        process: ProcessId,
    },
    /// A completion has another function than its invocation.
    #[error("event {index}: process {process} completes `{f}`, but began `{began}` at event {open}")]
    OtherFunction {
        /// The position of the completion.
        index: EventIndex,
        process: ProcessId,
        /// The function of the completion.
        f: String,
        /// The function of the invocation.
        began: String,
        /// The position of the invocation.
        open: EventIndex,
    },
    /// A process continues after an operation with an unknown outcome. It should have been retired, because that
    /// operation may still be running.
    #[error("event {index}: process {process} acts again after the unknown outcome at event {retired}")]
    Retired {
        /// The position of the event.
        index: EventIndex,
        process: ProcessId,
        /// The position of the `info` event that retired the process.
        retired: EventIndex,
    },
}

/// An event of a client. Equal names and values are shared between events.
#[derive(Clone, Debug)]
pub struct Shared {
    pub process: ProcessId,
    /// The time in ns since the start, or an event number (see [`super::numbered`]).
    pub time: u64,
    /// Whether the operation began, took effect, did not take effect, or has an unknown outcome.
    pub kind: EventType,
    pub f: ArcStr,
    /// The argument or the result.
    pub value: Arc<Value>,
    /// The reason why the event is `fail` or `info`.
    pub error: Option<ArcStr>,
    /// The current value that a failed compare-and-set found.
    pub found: Option<Arc<Value>>,
    /// The node that answered.
    pub node: Option<ArcStr>,
}

/// The state of a process.
#[derive(Clone, Copy, Debug, Default)]
enum Standing {
    /// The process may begin an operation.
    #[default]
    Idle,
    /// The process has an open operation, at this index of `Pairing::operations`.
    Busy(usize),
    /// The process was retired by this event and must not appear again.
    Retired(EventIndex),
}

/// Pairs invocations with completions while the events arrive, so that only the operations are kept in memory.
#[derive(Clone, Debug, Default)]
pub struct Pairing {
    operations: Vec<Operation>,
    processes: FxHashMap<ProcessId, Standing>,
    names: Recent<ArcStr>,
    values: Recent<Arc<Value>>,
    null: Arc<Value>,
    next: EventIndex,
    time: u64,
    /// The indices of operations without an invocation.
    orphans: Vec<usize>,
}

impl Pairing {
    /// Adds the next event. Events of the nemesis are counted, but otherwise ignored.
    ///
    /// # Errors
    /// If the event contradicts earlier ones. It is then left out, and the earlier ones remain valid.
    pub fn push(&mut self, mut event: Event) -> Result<(), RecordError> {
        let index = event.index;
        if index != self.next {
            return Err(RecordError::Index { index, expected: self.next });
        }
        if event.time < self.time {
            return Err(RecordError::Time { index, time: event.time, previous: self.time });
        }
        let Process::Client(process) = event.process else {
            self.skip(event.time);
            return Ok(());
        };
        event.found.iter_mut().chain([&mut event.value]).for_each(crate::number::settle);
        let shared = Shared {
            process,
            time: event.time,
            kind: event.kind,
            f: self.names.share(event.f),
            value: self.values.share(event.value),
            error: event.error.map(|error| self.names.share(error)),
            found: event.found.map(|found| self.values.share(found)),
            node: event.node.map(|node| self.names.share(node)),
        };
        self.take(shared)
    }

    /// Counts an event that does not belong to a client.
    pub fn skip(&mut self, time: u64) {
        (self.next, self.time) = (self.next + 1, time);
    }

    /// Adds the next event, which must belong to a client.
    ///
    /// # Errors
    /// As for [`Pairing::push`].
    pub fn take(&mut self, event: Shared) -> Result<(), RecordError> {
        let (index, time, process) = (self.next, event.time, event.process);
        let standing = self.processes.entry(process).or_default();
        match (*standing, event.kind) {
            (Standing::Retired(retired), _) => return Err(RecordError::Retired { index, process, retired }),
            (Standing::Busy(at), EventType::Invoke) => {
                return Err(RecordError::TwoOpen { index, process, open: self.operations[at].call });
            }
            (Standing::Idle, EventType::Invoke) => {
                *standing = Standing::Busy(self.operations.len());
                self.operations.push(Operation::begun(event, index, &self.null));
            }
            (Standing::Idle, _) => return Err(RecordError::NoInvocation { index, process }),
            (Standing::Busy(at), _) if self.operations[at].f != event.f => {
                let Operation { f: began, call: open, .. } = &self.operations[at];
                let (f, began) = (event.f.to_string(), began.to_string());
                return Err(RecordError::OtherFunction { index, process, f, began, open: *open });
            }
            (Standing::Busy(at), kind) => {
                *standing = if kind == EventType::Info { Standing::Retired(index) } else { Standing::Idle };
                self.operations[at].complete(event, index);
            }
        }
        self.skip(time);
        Ok(())
    }

    /// Returns whether no event of this process has been added.
    pub fn is_new(&self, process: ProcessId) -> bool {
        !self.processes.contains_key(&process)
    }

    /// Adds the completion of an operation whose invocation is not recorded. The operation is assumed to have begun
    /// before all recorded events.
    pub fn take_orphan(&mut self, event: Shared) {
        let (index, time) = (self.next, event.time);
        let standing = if event.kind == EventType::Info { Standing::Retired(index) } else { Standing::Idle };
        self.processes.insert(event.process, standing);
        self.orphans.push(self.operations.len());
        let mut operation = Operation::begun(Shared { node: None, ..event.clone() }, index, &self.null);
        operation.complete(event, index);
        self.operations.push(operation);
        self.skip(time);
    }

    /// Returns the number of events.
    pub fn events(&self) -> u64 {
        self.next
    }

    /// Returns the time of the last event.
    pub fn time(&self) -> u64 {
        self.time
    }

    /// Returns the operations in the order of their invocations. An operation without a completion has the outcome
    /// [`Outcome::Info`].
    pub fn finish(mut self) -> Vec<Operation> {
        if !self.orphans.is_empty() {
            // Move all recorded events back by the number of missing invocations, and place those at the beginning.
            let before = self.orphans.len() as u64;
            for operation in &mut self.operations {
                operation.call += before;
                operation.ret = operation.ret.map(|ret| ret + before);
            }
            for (place, &orphan) in (0..).zip(&self.orphans) {
                self.operations[orphan].call = place;
            }
            crate::sort::by_number(&mut self.operations, |operation| operation.call);
        }
        self.operations
    }
}

impl Operation {
    fn begun(event: Shared, call: EventIndex, null: &Arc<Value>) -> Operation {
        Operation {
            process: event.process,
            f: event.f,
            input: event.value,
            outcome: Outcome::Info,
            output: Arc::clone(null),
            error: None,
            found: None,
            node: event.node,
            call,
            ret: None,
            call_time: event.time,
            end_time: None,
        }
    }

    fn complete(&mut self, event: Shared, index: EventIndex) {
        self.outcome = match event.kind {
            EventType::Ok => Outcome::Ok,
            EventType::Fail => Outcome::Fail,
            EventType::Info | EventType::Invoke => Outcome::Info,
        };
        self.ret = (self.outcome != Outcome::Info).then_some(index);
        self.end_time = Some(event.time);
        (self.output, self.error, self.found) = (event.value, event.error, event.found);
        self.node = event.node.or_else(|| self.node.take());
    }
}

/// Pairs the events of a whole history; see [`Pairing`].
///
/// # Errors
/// If the record contains a contradiction. The error describes the first one.
pub fn pair(events: impl IntoIterator<Item = Event>) -> Result<Vec<Operation>, RecordError> {
    let mut pairing = Pairing::default();
    events.into_iter().try_for_each(|event| pairing.push(event))?;
    Ok(pairing.finish())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a history from the process, type and function of each event. Positions and times increase.
    fn history(events: &[(ProcessId, EventType, &str)]) -> Vec<Event> {
        let event = |(index, &(process, kind, f)): (u64, &(ProcessId, EventType, &str))| Event {
            index,
            time: 10 * index,
            process: Process::Client(process),
            kind,
            f: f.to_owned(),
            value: Value::from(index),
            error: None,
            found: None,
            node: None,
        };
        (0..).zip(events).map(event).collect()
    }

    use EventType::{Fail, Info, Invoke, Ok as Done};

    #[test]
    fn invocations_meet_their_completions() {
        let mut events = history(&[
            (1, Invoke, "read"),
            (2, Invoke, "write"),
            (2, Info, "write"),
            (1, Done, "read"),
            (3, Invoke, "cas"),
        ]);
        events.push(Event { index: 5, process: Process::Nemesis, ..events[0].clone() });
        events[5].time = 60;
        let operations = pair(events).expect("a record in order");
        let seen: Vec<_> = operations.iter().map(|o| (o.process, o.outcome, o.call, o.ret, o.end_time)).collect();
        assert_eq!(
            seen,
            [
                (1, Outcome::Ok, 0, Some(3), Some(30)),
                // The client stopped waiting at 20, but the operation may take effect at any later time.
                (2, Outcome::Info, 1, None, Some(20)),
                (3, Outcome::Info, 4, None, None),
            ]
        );
        assert_eq!((&*operations[0].input, &*operations[0].output), (&Value::from(0), &Value::from(3)));
    }

    #[test]
    fn every_contradiction_is_named() {
        let error = |events: Vec<Event>| pair(events).expect_err("a contradiction");
        let two_open = history(&[(1, Invoke, "read"), (1, Invoke, "read")]);
        assert_eq!(error(two_open), RecordError::TwoOpen { index: 1, process: 1, open: 0 });
        let alone = history(&[(1, Invoke, "read"), (2, Fail, "read")]);
        assert_eq!(error(alone), RecordError::NoInvocation { index: 1, process: 2 });
        let twice = history(&[(1, Invoke, "read"), (1, Done, "read"), (1, Done, "read")]);
        assert_eq!(error(twice), RecordError::NoInvocation { index: 2, process: 1 });
        let retired = history(&[(1, Invoke, "read"), (1, Info, "read"), (1, Invoke, "read")]);
        assert_eq!(error(retired), RecordError::Retired { index: 2, process: 1, retired: 1 });
        let other = error(history(&[(1, Invoke, "read"), (1, Done, "write")]));
        assert_eq!(other.to_string(), "event 1: process 1 completes `write`, but began `read` at event 0");
        let mut gap = history(&[(1, Invoke, "read"), (1, Done, "read")]);
        gap[1].index = 2;
        assert_eq!(error(gap), RecordError::Index { index: 2, expected: 1 });
        let mut back = history(&[(1, Invoke, "read"), (1, Done, "read"), (1, Invoke, "read")]);
        back[2].time = 3;
        assert_eq!(error(back), RecordError::Time { index: 2, time: 3, previous: 10 });
    }
}
