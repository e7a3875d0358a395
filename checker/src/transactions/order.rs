//! Adds the orders that do not depend on versions: the order within each process, and real time.

use super::graph::{Edges, reason};
use super::history::{History, NEVER};
use rustc_hash::FxHashMap;

/// Adds the order within each session of a process, which executes one transaction after the other. `sessions` has the
/// session of each transaction.
pub fn processes(history: &History, sessions: &[u64], is_there: impl Fn(u32) -> bool, edges: &mut Edges) {
    let mut last: FxHashMap<u64, u32> = FxHashMap::default();
    for id in history.ids().filter(|&id| is_there(id)) {
        if let Some(before) = last.insert(sessions[id as usize], id) {
            edges.add(before, id, reason::PROCESS);
        }
    }
}

/// Adds real time: a transaction that ended before another one began comes before it.
///
/// Each moment after a completion is a hub. The transaction that ended there leads to the hub, each hub leads to the
/// next one, and the hub leads to the transactions that begin there. Completions without an invocation between them
/// share a hub.
pub fn real_time(history: &History, is_there: impl Fn(u32) -> bool, edges: &mut Edges) {
    real_time_to(history, is_there, |id| id, edges);
}

/// As [`real_time`], for a graph in which the `start` of a transaction is a node of its own.
pub fn real_time_to(history: &History, is_there: impl Fn(u32) -> bool, start: impl Fn(u32) -> u32, edges: &mut Edges) {
    let there = || history.ids().filter(|&id| is_there(id));
    let mut ends: Vec<(u64, u32)> =
        there().map(|id| (history.transaction(id).ret, id)).filter(|(ret, _)| *ret != NEVER).collect();
    ends.sort_unstable();
    let (mut ends, mut hub, mut is_used) = (ends.into_iter().peekable(), None, false);
    // Transactions are in order of invocation.
    for id in there() {
        while let Some((_, ended)) = ends.next_if(|(ret, _)| *ret < history.transaction(id).call) {
            let now = match hub {
                Some(hub) if !is_used => hub,
                before => {
                    let now = edges.hub();
                    if let Some(before) = before {
                        edges.add(before, now, reason::ON);
                    }
                    now
                }
            };
            edges.add(ended, now, reason::REALTIME);
            (hub, is_used) = (Some(now), false);
        }
        if let Some(hub) = hub {
            edges.add(hub, start(id), reason::ON);
            is_used = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Outcome;
    use crate::transactions::graph::View;

    #[test]
    fn the_hubs_say_what_all_pairs_say() {
        // Positions of invocation and completion. The last transaction never ends.
        let times = [(0, 3), (1, 2), (4, 9), (5, 6), (7, 8), (10, NEVER)];
        let mut history = History::default();
        for (process, places) in (0..).zip(times) {
            history.push(process, Outcome::Ok, places, &[]).expect("nothing is written");
        }
        let mut edges = Edges::new(times.len());
        real_time(&history, |id| id != 3, &mut edges);
        let graph = edges.graph(times.len());
        let view = View::new(&graph, reason::REALTIME | reason::ON);
        for from in 0..times.len() as u32 {
            let (mut open, mut seen) = (vec![from], Vec::new());
            while let Some(node) = open.pop() {
                let mut edge = view.first(node);
                while let Some((to, _)) = view.next(node, &mut edge) {
                    // The search does not continue from transactions.
                    if graph.is_hub(to) { open.push(to) } else { seen.push(to) }
                }
            }
            seen.sort_unstable();
            let after = |&to: &u32| times[from as usize].1 < times[to as usize].0 && from != 3 && to != 3;
            assert_eq!(seen, (0..times.len() as u32).filter(after).collect::<Vec<_>>(), "{from}");
        }
    }
}
