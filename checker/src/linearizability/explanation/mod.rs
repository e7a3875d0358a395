//! Describes a violation: which operations contradict each other, and why they have no order.

mod accusation;
mod argument;
pub(crate) mod beginnings;
mod class;
mod counter;
mod evidence;
mod origin;
mod register;

use super::{history::History, minimal::Core};
use crate::history::{ONLY_KEY, Operation, event_number};
use crate::{
    WitnessOperation,
    keyed::key_of,
    objects::{Entry, Noun, Object, OpKind},
    text::{capital, named, time},
};
use beginnings::beginnings;
use origin::Stray;

/// A longest prefix of an order of the core: no prefix of any order has more operations.
struct Beginning {
    /// The operations in the prefix, in order.
    pub order: Vec<usize>,
    /// The state of the object after the prefix, as text.
    pub state: String,
    /// All other operations of the core, each with the reason why it cannot come next.
    pub obstacles: Vec<(usize, Obstacle)>,
}

/// Why an operation cannot follow a prefix of an order.
enum Obstacle {
    /// This operation must come before it.
    Earlier(usize),
    /// It is impossible in the state after the prefix, for this reason.
    State(String),
}

/// An operation with its description: `read → 17`.
#[derive(Clone, Debug)]
pub struct Described<'a> {
    pub operation: &'a Operation,
    pub text: String,
}

impl Described<'_> {
    /// Formats the operation with its process: `process 0's write 7`.
    pub fn name(&self) -> String {
        format!("process {}'s {}", self.operation.process, self.text)
    }

    fn witness(&self) -> WitnessOperation {
        WitnessOperation::of(self.operation, self.text.clone())
    }
}

/// A core, with all data that is needed to describe it.
pub struct Conflict<'a, O: Object> {
    history: &'a History<O>,
    all: &'a [&'a Operation],
    core: &'a Core,
    /// The position of the return at which every order of the core fails.
    at: u64,
    /// The entries of the core.
    entries: Vec<Entry<O::Op>>,
    /// The intended effects of failed operations, each with the position of its operation in `all`.
    attempts: Vec<(usize, Entry<O::Op>)>,
    pub(super) texts: Texts<'a>,
}

/// The part of a [`Conflict`] that is the same for all kinds of objects, because it has texts in place of operations
/// and states. Most of the explanation needs only this part, and so is compiled only once.
pub struct Texts<'a> {
    noun: Noun,
    /// The initial state.
    initial: String,
    /// The operations of the core, with their descriptions. `operations` and `parts` have the corresponding elements at
    /// the same positions.
    entries: Vec<Entry<String>>,
    operations: Vec<&'a Operation>,
    /// The descriptions of the operations, with only those elements to which the core is restricted.
    parts: Vec<String>,
    /// The elements to which the core is restricted, or `None` if it is not restricted.
    elements: Option<String>,
    /// Whether the core is minimal: see [`Core::minimal`].
    minimal: bool,
    /// The longest prefixes of an order: the first few, and the number of all. There are none if the core is too large
    /// to enumerate them.
    beginnings: Vec<Beginning>,
    beginnings_count: usize,
    /// A value that was seen before any operation had written it.
    stray: Option<Stray<'a>>,
    /// The failed operations that would make an order possible if they had taken effect.
    needed_attempts: Vec<Described<'a>>,
    key: String,
    /// The number of decimals that distinguish the times of the core from each other.
    digits: usize,
}

impl<'a, O: Object> Conflict<'a, O> {
    /// Collects everything that describes the violation which `core` shows. `at` is the position of the return at which
    /// every order fails, and `attempts` are the intended effects of failed operations.
    pub fn new(
        history: &'a History<O>,
        all: &'a [&'a Operation],
        (core, at): (&'a Core, u64),
        attempts: Vec<(usize, Entry<O::Op>)>,
    ) -> Conflict<'a, O> {
        let model = &history.model;
        let seen = |op: &O::Op| core.elements.as_ref().map_or(*op, |elements| model.project(op, elements));
        let entries: Vec<_> = core
            .members
            .iter()
            .map(|&i| &history.entries[i])
            .map(|entry| Entry { op: seen(&entry.op), ..*entry })
            .collect();
        let part = |entry: &Entry<O::Op>| match &core.elements {
            Some(elements) if model.kind(&entry.op) == OpKind::Pure => model.describe_part(&entry.op, elements),
            _ => model.describe_op(&entry.op),
        };
        let described = |&Entry { ref op, call, ret, required }: &Entry<O::Op>| Entry {
            op: model.describe_op(op),
            call,
            ret,
            required,
        };
        let operations: Vec<&Operation> = core.members.iter().map(|&i| all[history.sources[i]]).collect();
        let (beginnings, beginnings_count) = beginnings(model, &entries);
        let texts = Texts {
            noun: O::NOUN,
            initial: model.describe_state(model.initial()),
            entries: entries.iter().map(described).collect(),
            parts: entries.iter().map(part).collect(),
            elements: core.elements.as_ref().map(|elements| model.describe_elements(elements)),
            minimal: core.minimal,
            beginnings,
            beginnings_count,
            stray: None,
            needed_attempts: Vec::new(),
            key: operations
                .first()
                .filter(|_| O::HAS_KEYS)
                .map_or_else(|| ONLY_KEY.to_owned(), |first| key_of(first).unwrap_or_default().into_owned()),
            digits: digits(&operations),
            operations,
        };
        let mut conflict = Conflict { history, all, core, at, entries, attempts, texts };
        conflict.texts.stray = conflict.find_stray(conflict.latest());
        conflict.texts.needed_attempts = conflict.find_needed_attempts();
        conflict
    }

    /// Returns the operation whose answer shows the violation.
    pub fn accused(&self) -> usize {
        self.texts.stray.as_ref().map_or_else(|| self.latest(), |stray| stray.seen_by)
    }

    /// Returns the operation that returned at position `at`, where every order fails, or else the one that returned last.
    fn latest(&self) -> usize {
        let latest = || (0..self.entries.len()).max_by_key(|&i| self.entries[i].ret);
        self.entries.iter().position(|entry| entry.ret == self.at).or_else(latest).unwrap_or(0)
    }

    fn value(&self, value: O::State) -> String {
        self.history.model.describe_state(value)
    }

    /// Describes an entry of the history.
    fn source(&self, entry: usize) -> Described<'a> {
        let text = self.history.model.describe_op(&self.history.entries[entry].op);
        Described { operation: self.all[self.history.sources[entry]], text }
    }

    /// Describes a failed operation, given its position in `attempts`.
    fn attempt(&self, i: usize) -> Described<'a> {
        let (source, entry) = &self.attempts[i];
        Described { operation: self.all[*source], text: self.history.model.describe_op(&entry.op) }
    }
}

impl Texts<'_> {
    fn time(&self, ns: u64) -> String {
        if event_number(ns).is_some() {
            return time(ns);
        }
        let fraction = ns % 1_000_000_000 / 10u64.pow(9 - u32::try_from(self.digits).unwrap_or(9));
        format!("{}.{fraction:0digits$} s", ns / 1_000_000_000, digits = self.digits)
    }

    fn began(&self, i: usize) -> String {
        self.time(self.operations[i].call_time)
    }

    fn ended(&self, i: usize) -> String {
        self.operations[i].end_time.map_or_else(|| "the end".into(), |ns| self.time(ns))
    }

    /// Formats the object: its key, or `the register` if it is the only one.
    fn object(&self) -> String {
        named(&self.key, self.noun.name)
    }

    /// Formats the initial state: `The register holds nil at first.`
    fn at_first(&self) -> String {
        format!("{} {} {} at first.", capital(&self.object()), self.noun.holds, self.initial)
    }

    /// Formats an operation: `process 3's read → 17`.
    fn name(&self, i: usize) -> String {
        let unknown = if self.entries[i].required { "" } else { " (outcome unknown)" };
        format!("process {}'s {}{unknown}", self.operations[i].process, self.parts[i])
    }

    fn precedes(&self, i: usize, j: usize) -> bool {
        self.entries[i].ret < self.entries[j].call
    }

    /// Returns the pairs of operations of which the first ended before the second began, sorted by return and call.
    /// Pairs that follow from two others are omitted.
    fn precedences(&self) -> Vec<(usize, usize)> {
        let mut by_call: Vec<usize> = (0..self.entries.len()).collect();
        crate::sort::by_number(&mut by_call, |&i| self.entries[i].call);
        // For each place, the earliest return of the operations that were called from there on. A pair with an
        // operation that was called after this return follows from two others.
        let mut first_return = vec![u64::MAX; by_call.len() + 1];
        for (place, &i) in by_call.iter().enumerate().rev() {
            first_return[place] = self.entries[i].ret.min(first_return[place + 1]);
        }
        let mut pairs = Vec::new();
        for i in 0..self.entries.len() {
            let next = by_call.partition_point(|&j| self.entries[j].call <= self.entries[i].ret);
            let directly = by_call[next..].iter().take_while(|&&j| self.entries[j].call <= first_return[next]);
            pairs.extend(directly.map(|&j| (i, j)));
        }
        crate::sort::by_key(&mut pairs, |&(i, j)| (self.entries[i].ret, self.entries[j].call));
        pairs
    }

    /// Says that operation `i` ended before operation `j` began.
    fn was_over(&self, i: usize, j: usize) -> String {
        format!("{} ended at {}, before {} began at {}", self.name(i), self.ended(i), self.name(j), self.began(j))
    }
}

/// Returns the number of decimals that distinguish the times of these operations from each other.
fn digits(operations: &[&Operation]) -> usize {
    let times = crate::sort::distinct(operations.iter().flat_map(|o| [Some(o.call_time), o.end_time]).flatten());
    let apart = |unit: u64| times.windows(2).all(|pair| pair[0] / unit != pair[1] / unit);
    [(1_000_000, 3), (1_000, 6)].into_iter().find(|(unit, _)| apart(*unit)).map_or(9, |(_, digits)| digits)
}
