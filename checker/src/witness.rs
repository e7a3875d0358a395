//! The evidence for a violation, with the data that texts and diagrams need.

use crate::history::{Operation, Outcome};
use crate::objects::WrongAnswer;
use serde::{Deserialize, Serialize};

/// The evidence for a violation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Witness {
    /// Client operations that have no order. If any one of them is removed, the others have an order, unless `minimal`
    /// is false. (If it is a write, the operations that saw a value which then no operation writes are removed with
    /// it.)
    Operations {
        /// The key on which they act, as text.
        key: String,
        /// The value before the first operation, as text.
        initial: String,
        /// Whether the operations are known to be minimal.
        minimal: bool,
        /// The operations, sorted by invocation.
        operations: Vec<WitnessOperation>,
        /// Other operations on the key near the violation, for context.
        #[serde(default)]
        context: Vec<WitnessOperation>,
        /// The precedences between the operations, if the argument depends on them.
        #[serde(default, skip_serializing_if = "WitnessOrder::is_empty")]
        order: WitnessOrder,
    },
    /// Lines of node traces that show the violation.
    Nodes {
        /// The lines, sorted by time, or by term for elections.
        events: Vec<WitnessEvent>,
    },
    /// No evidence beyond the explanation.
    None,
}

impl Witness {
    /// Returns the keys of the objects that its operations are about.
    #[doc(hidden)]
    pub fn keys(&self) -> impl Iterator<Item = &str> {
        let keys = match self {
            Witness::Operations { key, .. } => Some(key.split(", ")),
            Witness::Nodes { .. } | Witness::None => None,
        };
        keys.into_iter().flatten()
    }
}

/// An operation, with the data that texts and diagrams need.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WitnessOperation {
    /// The process that called the operation.
    pub process: u64,
    /// The position of the invocation in the history.
    pub index: u64,
    /// The name of the operation in the explanation, if it has one: `T1`. An operation that is no transaction may have
    /// the name of its [`WrongAnswer`]: `stale`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The operation as text: `read → 5`, `write 7`, `cas 5 → 7`, `cas 5 → 7 met 6`.
    pub text: String,
    /// `ok`, `fail` or `info`.
    pub outcome: String,
    /// The time of the invocation, in ns.
    pub start: u64,
    /// The time of the completion, in ns. `None` if the outcome is unknown: the operation is then open to the end of
    /// the run.
    pub end: Option<u64>,
    /// The node that answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
}

impl WitnessOperation {
    /// Returns whether the operation is a transaction that the explanation calls by its name.
    pub fn is_transaction(&self) -> bool {
        self.name.as_deref().is_some_and(|name| WrongAnswer::named(name).is_none())
    }

    /// Creates the evidence for an operation, with `text` as its description.
    pub fn of(operation: &Operation, text: String) -> WitnessOperation {
        WitnessOperation {
            process: operation.process,
            index: operation.call,
            name: None,
            text,
            outcome: operation.outcome.name().into(),
            start: operation.call_time,
            end: operation.end_time.filter(|_| operation.outcome != Outcome::Info),
            node: operation.node.as_ref().map(ToString::to_string),
        }
    }
}

/// Why operations have no order: which must come before which, and how far an order gets. Operations are identified by
/// the positions of their invocations in the history.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct WitnessOrder {
    /// The precedences, without those that follow from two others. If they form a cycle, they are in the order of the
    /// cycle.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub edges: Vec<WitnessEdge>,
    /// The longest prefixes of an order, or some of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub dead_ends: Vec<DeadEnd>,
}

impl WitnessOrder {
    pub fn is_empty(&self) -> bool {
        self.edges.is_empty() && self.dead_ends.is_empty()
    }
}

/// A precedence: one operation comes before another one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WitnessEdge {
    /// The earlier operation.
    pub from: u64,
    /// The later operation.
    pub to: u64,
    /// The kind of precedence.
    pub by: Precedence,
    /// The key that shows the precedence, as text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The reason in words, which follows from the history alone.
    pub because: String,
}

/// The reason why one operation, or transaction, comes before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Precedence {
    /// The first wrote a version, and the second wrote a later one.
    Ww,
    /// The second read what the first wrote.
    Wr,
    /// The first read a version, and the second wrote a later one.
    Rw,
    /// The same process executed the first before the second.
    Process,
    /// The first ended before the second began.
    RealTime,
}

impl Precedence {
    pub fn name(self) -> &'static str {
        match self {
            Precedence::Ww => "ww",
            Precedence::Wr => "wr",
            Precedence::Rw => "rw",
            Precedence::Process => "process",
            Precedence::RealTime => "real time",
        }
    }

    /// Returns whether the precedence follows from the values that were read and written.
    pub fn is_dependency(self) -> bool {
        matches!(self, Precedence::Ww | Precedence::Wr | Precedence::Rw)
    }
}

/// A prefix of an order that no operation can follow.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DeadEnd {
    /// The operations of the prefix, in order.
    pub order: Vec<u64>,
    /// The state of the object after the prefix, as text.
    pub state: String,
    /// All other operations, each with the reason why it cannot come next.
    pub impossible: Vec<Impossible>,
}

/// An operation that cannot come next.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Impossible {
    /// The position of the invocation in the history.
    pub index: u64,
    /// The reason in words: `it saw 1107 and not 1123`.
    pub because: String,
}

/// A line of a node's trace, or a message of a node, as evidence.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WitnessEvent {
    pub node: String,
    /// The number of the line in the node's `trace.jsonl`, from 1; 0 for a message.
    pub line: u64,
    /// The time in ns since the start of the run; 0 for an event before the start.
    pub time: u64,
    /// The event in words: `became leader of term 4`.
    pub text: String,
}

/// Results store a message as this tag, its receiver, a space and its description. Only the description may be reworded.
const MESSAGE_TAG: &str = "sent ";

impl WitnessEvent {
    pub(crate) fn sent([from, to]: [&str; 2], time: u64, message: impl std::fmt::Display) -> WitnessEvent {
        WitnessEvent { node: from.to_owned(), line: 0, time, text: format!("{MESSAGE_TAG}{to} {message}") }
    }

    /// Returns the receiver and the description of a message.
    pub fn message(&self) -> Option<(&str, &str)> {
        self.text.strip_prefix(MESSAGE_TAG).filter(|_| self.line == 0)?.split_once(' ')
    }
}
