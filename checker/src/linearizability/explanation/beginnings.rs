//! Finds out how far an order of the core gets, by trying every order.

use super::{Beginning, Obstacle};
use crate::objects::{Entry, Model, Object};
use std::collections::BTreeMap;

/// The maximum number of longest prefixes of an order in the evidence.
const DEAD_ENDS_MAX: usize = 4;

/// The maximum number of operations for which all prefixes of orders are enumerated.
pub const NAIVE_MAX: usize = 14;

/// Returns the first few longest prefixes of an order, and the number of all. Returns none if there are too many
/// entries to enumerate them.
pub(super) fn beginnings<O: Object>(model: &O, entries: &[Entry<O::Op>]) -> (Vec<Beginning>, usize) {
    if entries.len() > NAIVE_MAX {
        return (Vec::new(), 0);
    }
    let reach = reach(model, entries);
    let longest = reach.keys().map(|(placed, _)| placed.count_ones()).max().unwrap_or(0);
    let ends = || reach.keys().filter(|(placed, _)| placed.count_ones() == longest);
    let beginning = |&(placed, state): &(u32, O::State)| {
        let mut order = Vec::new();
        let mut here = (placed, state);
        while let Some(Some((before, state, i))) = reach.get(&here) {
            order.push(*i);
            here = (*before, *state);
        }
        order.reverse();
        let obstacle = |i: usize| match late_for(entries, placed, i) {
            Some(first) => Obstacle::Earlier(first),
            None => Obstacle::State(model.obstacle(state, &entries[i].op)),
        };
        let missing = (0..entries.len()).filter(|i| placed >> i & 1 == 0);
        let obstacles = missing.map(|i| (i, obstacle(i))).collect();
        Beginning { order, state: model.describe_state(state), obstacles }
    };
    (ends().take(DEAD_ENDS_MAX).map(beginning).collect(), ends().count())
}

/// All prefixes of orders, found without any cut. The keys are the operations in a prefix, as bits, and the state after
/// it. The values are the configuration before the last operation, and that operation; `None` for the empty prefix.
pub type Reach<S> = BTreeMap<(u32, S), Option<(u32, S, usize)>>;

/// Returns all prefixes of orders of at most [`NAIVE_MAX`] operations.
pub fn reach<M: Model>(model: &M, entries: &[Entry<M::Op>]) -> Reach<M::State> {
    let mut reach: Reach<M::State> = crate::sort::tree([((0, model.initial()), None)]);
    // Every step adds a bit, so the successors of a configuration come after it in the order of the map.
    let mut next = Some((0, model.initial()));
    while let Some((placed, state)) = next {
        for (i, entry) in entries.iter().enumerate() {
            if placed >> i & 1 == 0
                && late_for(entries, placed, i).is_none()
                && let Some(after) = model.step(state, &entry.op)
            {
                reach.entry((placed | 1 << i, after)).or_insert(Some((placed, state, i)));
            }
        }
        let bounds = (std::ops::Bound::Excluded((placed, state)), std::ops::Bound::Unbounded);
        next = reach.range(bounds).next().map(|(key, _)| *key);
    }
    reach
}

/// Returns an operation that is not placed yet, but must come before operation `i`.
pub fn late_for<O>(entries: &[Entry<O>], placed: u32, i: usize) -> Option<usize> {
    (0..entries.len()).find(|&j| placed >> j & 1 == 0 && entries[j].ret < entries[i].call && entries[j].required)
}
