//! Decides whether the transactions keep a model, where the dependencies do not: the reads leave the order of some
//! writes open, and each of their orders may close another cycle.
//!
//! Each transaction is a node of [`crate::ordering`]. Under snapshot isolation it is two nodes: it reads at its start,
//! and writes at its commit. The edges of the graph are the given links.

mod rows;
mod rules;
mod words;

use super::anomaly::Anomaly;
use super::findings::Finding;
use super::graph::{Graph, View, reason};
use super::history::{History, NEVER};
use super::{Model, Versions};
use crate::ordering::{self, Answer, Problem, Steps};
use rows::RowRules;
use rules::Keys;

/// The values that a read may return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reads {
    /// The last version before the transaction.
    Serial,
    /// The last version before the start of the transaction. Transactions that write the same key do not overlap.
    Snapshot,
    /// A version that is not older than those of the transactions that it depends on.
    Consistent,
    /// Any version before the transaction.
    Committed,
}

/// The label of the link from the start of a transaction to its commit.
const WITHIN: u8 = 0;

/// The result of the search.
pub enum Exact {
    Kept,
    /// The appends and the lists keep the model, for which the search has no rules about predicates and deletions.
    KeptWithoutRows,
    Broken(Finding),
    OutOfSteps,
    /// An edge of the proof could not be derived again.
    Contradiction,
}

/// Returns what a model allows reads, and the reasons of the edges that its order keeps.
pub(super) fn demands(model: Model) -> (Reads, u8) {
    const FLOW: u8 = reason::WW | reason::WR;
    const SESSIONS: u8 = reason::DATA | reason::PROCESS;
    match model {
        Model::ReadUncommitted | Model::ReadCommitted => (Reads::Committed, FLOW),
        Model::ConsistentView => (Reads::Consistent, FLOW),
        Model::SnapshotIsolation => (Reads::Snapshot, reason::DATA),
        Model::StrongSessionSnapshotIsolation => (Reads::Snapshot, SESSIONS),
        Model::StrongSnapshotIsolation => (Reads::Snapshot, SESSIONS | reason::REALTIME),
        Model::RepeatableRead => (Reads::Serial, reason::DATA & !reason::PREDICATE),
        Model::Serializable => (Reads::Serial, reason::DATA),
        Model::StrongSessionSerializable => (Reads::Serial, SESSIONS),
        Model::StrictSerializable => (Reads::Serial, SESSIONS | reason::REALTIME),
    }
}

/// Returns whether a history may break the model although its graph has no cycle that the model forbids.
/// `has_cycles` tells whether the graph has any cycle.
pub fn is_needed(versions: &Versions<'_>, model: Model, has_cycles: bool) -> bool {
    match (demands(model).0, versions) {
        (_, Versions::Lists(lists)) if rows::are_open(lists, model, has_cycles) => true,
        (Reads::Committed, _) => false,
        (_, Versions::Registers(_)) => true,
        // Any order of the graph is a serial execution. Only appends that were not read have an open order.
        (reads, Versions::Lists(_)) => has_cycles && reads != Reads::Serial,
    }
}

/// Returns whether the search decides a model if values are written more than once.
pub fn allows_repeats(model: Model) -> bool {
    !matches!(model, Model::ReadUncommitted | Model::ConsistentView)
}

/// Searches for an order. The graph must have no cycle that the model forbids. `versions` is `None` if values are
/// written more than once; the graph then has no dependencies.
pub fn search(
    history: &History,
    (graph, versions): (&Graph, Option<&Versions<'_>>),
    model: Model,
    mut steps: Steps,
) -> Exact {
    steps.spend(graph.nodes() + graph.edges() + history.operations());
    if steps.are_spent() {
        return Exact::OutOfSteps;
    }
    let (reads, reasons) = demands(model);
    let mut keys = match Keys::new(history, versions, reads) {
        Ok(keys) => keys,
        Err((id, key)) => return Exact::Broken(super::explain::internal(history, Anomaly::Internal, id, key)),
    };
    if let Some(Versions::Lists(lists)) = versions {
        keys.rows = RowRules::new(history, lists, model);
    }
    match ordering::search(&problem(View::new(graph, reasons), &keys), Vec::new(), &keys, &mut steps) {
        Answer::Found if history.has_rows() && keys.rows.is_none() => Exact::KeptWithoutRows,
        Answer::Found => Exact::Kept,
        Answer::OutOfSteps => Exact::OutOfSteps,
        Answer::Impossible(proof) => {
            words::finding(&keys, versions, &proof, model).map_or(Exact::Contradiction, Exact::Broken)
        }
    }
}

fn problem(view: View<'_>, keys: &Keys<'_>) -> Problem {
    let (history, mut links) = (keys.history, Vec::new());
    let is_split = keys.reads == Reads::Snapshot;
    for from in 0..view.graph.nodes() as u32 {
        if is_split && !view.graph.is_hub(from) {
            links.push((keys.start(from), keys.commit(from), WITHIN));
        }
        let mut edge = view.first(from);
        while let Some((to, why)) = view.next(from, &mut edge) {
            if why == reason::ON {
                // A hub passes on both kinds of links: those that lead to starts, and those that lead to commits.
                links.push((keys.start(from), keys.start(to), why));
                links.extend(is_split.then(|| (keys.commit(from), keys.commit(to), why)));
            } else if why & reason::RW != 0 {
                links.push((keys.start(from), keys.commit(to), why));
            } else {
                links.push((keys.commit(from), keys.start(to), why));
            }
        }
    }
    // A transaction of unknown outcome comes last, where it disturbs no read, unless a link needs it earlier.
    let mut ended: Vec<u32> = history.ids().filter(|&id| history.transaction(id).ret != NEVER).collect();
    crate::sort::by_number(&mut ended, |&id| history.transaction(id).ret);
    let likely = ended.into_iter().map(|id| keys.commit(id)).collect();
    Problem { nodes: view.graph.nodes() << u32::from(is_split), links, likely }
}
