//! The graph of the moments at which transactions start, look at rows, and commit.
//!
//! The nodes are first all commits, then all starts, and then all steps. A step follows the commit of the version that it
//! saw, and precedes the commit of the next one.
//!
//! If the steps of a transaction share one moment, each has two nodes. Its first one follows what it saw, its second one
//! precedes what it missed, and each first node precedes each second node. A single node could not name the steps of a cycle.

use super::Fresh;
use crate::transactions::graph::{Edges, Graph, reason};
use crate::transactions::history::rows::{Function, Step};
use crate::transactions::history::{History, Op};
use crate::transactions::list_append::{Lists, Meaning};
use crate::transactions::order;

/// The reason of an edge from a start to a step, or from a step to its commit.
const WITHIN: u8 = 0;
/// The reason of an edge between two statements of a transaction.
pub const STATEMENTS: u8 = reason::PROCESS;

/// The edges that the node of a step has to other transactions.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Both,
    Seen,
    Missed,
}

pub struct Moments<'a> {
    pub promise: Fresh,
    pub history: &'a History,
    pub lists: &'a Lists<'a>,
    /// The steps of the effective transactions.
    steps: Vec<(u32, Step)>,
    /// For each key, the transaction that must have deleted it if reads are fresh.
    deleters: Vec<Option<u32>>,
    /// For each key, a hub that leads to the commits of the appends that no read returned, or else of the deletion.
    later_writes: Vec<u32>,
    /// Whether the history may break the promise although the graph has no cycle.
    pub is_open: bool,
}

impl<'a> Moments<'a> {
    /// The history must keep read-committed, so that each key has an order.
    pub fn with_graph(history: &'a History, lists: &'a Lists<'a>, promise: Fresh) -> (Moments<'a>, Graph) {
        let (mut steps, mut sides) = (Vec::new(), Vec::new());
        for id in history.ids().filter(|&id| lists.is_there(id)) {
            let has_snapshot = promise == Fresh::SnapshotReads && only_reads(history, id);
            for side in if has_snapshot { &[Side::Seen, Side::Missed][..] } else { &[Side::Both] } {
                steps.extend(history.steps(id).into_iter().map(|step| (id, step)));
                sides.resize(steps.len(), *side);
            }
        }
        let nodes = 2 * history.len() + steps.len();
        let mut edges = Edges::new(nodes);
        let deleters = deleters(history, lists);
        let mut moments =
            Moments { promise, history, lists, steps, deleters, later_writes: Vec::new(), is_open: false };
        for key in 0..history.keys() {
            let (hub, unread) = (edges.hub(), &lists.row(key as u32).unread);
            let deleter = moments.deleters[key].filter(|_| unread.is_empty());
            unread.iter().chain(&deleter).for_each(|&writer| edges.add(hub, writer, reason::ON));
            moments.later_writes.push(hub);
            // The later of two appends has seen the commit of the other.
            moments.is_open |= promise == Fresh::MonotonicAtomicView && unread.len() > 1;
        }
        for (index, side) in sides.iter().enumerate() {
            moments.add_step(index, *side, &mut edges);
        }
        moments.join_sides(&sides, &mut edges);
        if promise == Fresh::MonotonicAtomicView {
            moments.order_statements(&mut edges);
        }
        order::real_time_to(history, |id| lists.is_there(id), |id| moments.start(id), &mut edges);
        (moments, edges.graph(nodes))
    }

    fn start(&self, id: u32) -> u32 {
        self.history.len() as u32 + id
    }

    fn node(&self, index: usize) -> u32 {
        (2 * self.history.len() + index) as u32
    }

    /// Returns the transaction of a node, and its step if it is no start or commit.
    pub fn at(&self, node: u32) -> (u32, Option<Step>) {
        match node.checked_sub(self.node(0)).map(|index| self.steps[index as usize]) {
            Some((id, step)) => (id, Some(step)),
            None => (node % self.history.len() as u32, None),
        }
    }

    /// Returns a row that was selected as the read of its list, and any other step as it is.
    pub fn plain(&self, id: u32, step: Step) -> Step {
        match step {
            Step::Row(index) if self.history.rows(id)[index].has_list() => {
                Step::Op(self.history.rows(id)[index].at as usize)
            }
            _ => step,
        }
    }

    fn writer(&self, version: u32) -> u32 {
        self.history.version_of(version).writer
    }

    fn add_step(&mut self, index: usize, side: Side, edges: &mut Edges) {
        let (node, (id, step)) = (self.node(index), self.steps[index]);
        edges.add(self.start(id), node, WITHIN);
        edges.add(node, id, WITHIN);
        let (why, (seen, missed)) = match self.plain(id, step) {
            Step::Op(at) if self.history.ops(id)[at].is_read() => (reason::WR, self.around_op(id, at)),
            Step::Op(at) => (reason::WW, self.around_op(id, at)),
            Step::Row(at) => (reason::WR, self.around_row(id, at)),
        };
        if let Some(seen) = seen.filter(|&seen| seen != id && side != Side::Missed) {
            edges.add(seen, node, why);
        }
        if let Some(missed) = missed.filter(|_| side != Side::Seen) {
            edges.add(node, missed, reason::RW);
        }
    }

    /// Returns the nodes of the writes directly before and after a read or an append.
    fn around_op(&self, id: u32, at: usize) -> (Option<u32>, Option<u32>) {
        let op = self.history.ops(id)[at];
        let ordered = self.lists.ordered(op.key());
        let last_writer = |list: &[u32]| list.last().map(|&version| self.writer(version));
        match op {
            Op::Write { version, .. } => (last_writer(self.lists.ordered_before(version)), None),
            Op::List { key, len, .. } => {
                let (seen, rest) = ordered.split_at(len as usize);
                let next = rest.first().map_or(self.later_writes[key as usize], |&version| self.writer(version));
                (last_writer(seen), Some(next))
            }
            Op::Value { .. } => (None, None),
        }
    }

    /// The same for a step that returned no list.
    fn around_row(&mut self, id: u32, at: usize) -> (Option<u32>, Option<u32>) {
        let key = self.history.rows(id)[at].key as usize;
        match self.lists.meaning(id, at) {
            Meaning::Nothing | Meaning::Wrong(_) => (None, None),
            Meaning::Before(version) => (None, Some(self.writer(version))),
            Meaning::BeforeUnread => (None, Some(self.later_writes[key])),
            Meaning::Exists { creator } => {
                self.is_open |= creator.is_none();
                (creator, self.deleters[key])
            }
            Meaning::DeletedOrStale if self.deleters[key].is_some() => (self.deleters[key], None),
            Meaning::DeletedOrStale | Meaning::Open { .. } => {
                self.is_open = true;
                (None, None)
            }
        }
    }

    fn join_sides(&self, sides: &[Side], edges: &mut Edges) {
        let mut first = 0;
        for steps in self.steps.chunk_by(|(one, _), (other, _)| one == other) {
            let count = if sides[first] == Side::Seen { steps.len() / 2 } else { 0 };
            for (seen, missed) in (0..count).flat_map(|seen| (0..count).map(move |missed| (seen, missed))) {
                let why = if seen == missed { WITHIN } else { STATEMENTS };
                edges.add(self.node(first + seen), self.node(first + count + missed), why);
            }
            first += steps.len();
        }
    }

    fn order_statements(&self, edges: &mut Edges) {
        let (mut previous, mut first) = (0..0, 0);
        for (index, &(id, step)) in self.steps.iter().enumerate() {
            if !self.history.continues(id, step) {
                previous = if self.steps[first].0 == id { first..index } else { 0..0 };
                first = index;
            }
            for earlier in previous.clone() {
                edges.add(self.node(earlier), self.node(index), STATEMENTS);
            }
        }
    }
}

/// A deletion looks at the newest version of its row, even if it finds none.
fn only_reads(history: &History, id: u32) -> bool {
    history.ops(id).iter().all(|op| op.is_read()) && history.rows(id).iter().all(|row| row.function != Function::Delete)
}

/// Returns the deleter of each key. If a row has disappeared, its only deletion of unknown outcome has happened.
fn deleters(history: &History, lists: &Lists<'_>) -> Vec<Option<u32>> {
    let mut deleters = Vec::from_iter((0..history.keys() as u32).map(|key| lists.row(key).deleter));
    for id in history.ids() {
        for (index, step) in history.rows(id).iter().enumerate() {
            if deleters[step.key as usize].is_none()
                && let [only] = lists.row(step.key).possible_deleters[..]
                && lists.meaning(id, index) == Meaning::DeletedOrStale
            {
                deleters[step.key as usize] = Some(only);
            }
        }
    }
    deleters
}
