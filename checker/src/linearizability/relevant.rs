//! Removes the optional operations that cannot help any order.
//!
//! An optional operation can help in two ways: it sets a state that another operation needs, or it replaces a state
//! that a later operation [avoids](Model::avoids). Otherwise it can be taken out of any order. The operations between it
//! and the next change do not need its state, and accept the one before it. The next change does not need its state
//! either, so it is an overwrite.

use crate::objects::{Entry, Model, NEVER, OpKind};
use rustc_hash::{FxHashMap, FxHashSet};

/// Returns the entries, which must be sorted by call, without the optional ones that cannot help. One that can help only
/// up to some return gets that return. This does not affect whether there is an order, or where all orders fail. If
/// there are general operations, nothing changes.
pub fn relevant<M: Model>(model: &M, entries: &[Entry<M::Op>]) -> Vec<Entry<M::Op>> {
    relevant_from(model.initial(), model, entries)
}

/// As [`relevant`], for orders that begin in the state `start`.
pub fn relevant_from<M: Model>(start: M::State, model: &M, entries: &[Entry<M::Op>]) -> Vec<Entry<M::Op>> {
    if entries.iter().any(|entry| model.kind(&entry.op) == OpKind::General) {
        return entries.to_vec();
    }
    let avoided = avoided(start, model, entries);
    // The last return that a conditional operation can help by replacing the state that it needs.
    let helps_until = |entry: &Entry<M::Op>| {
        let span = avoided.get(&model.needs(&entry.op)?).filter(|span| span.meets(entry))?;
        (model.kind(&entry.op) == OpKind::Conditional).then_some(span.until)
    };
    let needed = needed(model, entries, |entry| entry.required || helps_until(entry).is_some());
    // Each operation that avoids a state needs at most one overwrite. Of equally good ones, the earliest are kept.
    let mut spare = entries.iter().filter(|entry| model.avoids(&entry.op).is_some()).count();
    let kept = entries.iter().filter_map(|entry| {
        if entry.required {
            return Some(*entry);
        }
        let state = model.makes(&entry.op)?;
        if needed.contains(&state) {
            return Some(*entry);
        }
        if model.kind(&entry.op) != OpKind::Overwrite {
            return helps_until(entry).map(|until| Entry { ret: entry.ret.min(until), ..*entry });
        }
        if entry.ret == NEVER && !avoided.contains_key(&state) {
            spare = spare.checked_sub(1)?;
        }
        avoided.values().any(|span| span.meets(entry)).then_some(*entry)
    });
    kept.collect()
}

/// The part of a history in which it can help to replace a state.
struct Span {
    /// The first position at which the object can be in the state.
    since: u64,
    /// The last return of an operation that avoids the state.
    until: u64,
}

impl Span {
    fn meets<O>(&self, entry: &Entry<O>) -> bool {
        self.since < entry.ret && entry.call < self.until
    }
}

/// Returns the states that required operations avoid.
fn avoided<M: Model>(start: M::State, model: &M, entries: &[Entry<M::Op>]) -> FxHashMap<M::State, Span> {
    let mut spans: FxHashMap<M::State, Span> = FxHashMap::default();
    for entry in entries.iter().filter(|entry| entry.required) {
        if let Some(state) = model.avoids(&entry.op) {
            let span = spans.entry(state).or_insert(Span { since: if state == start { 0 } else { NEVER }, until: 0 });
            span.until = span.until.max(entry.ret);
        }
    }
    for entry in entries {
        if let Some(span) = model.makes(&entry.op).and_then(|state| spans.get_mut(&state)) {
            span.since = span.since.min(entry.call);
        }
    }
    spans
}

/// Returns the states that the entries need for which `stays` holds, and those that the sources of these states need.
fn needed<M: Model>(model: &M, entries: &[Entry<M::Op>], stays: impl Fn(&Entry<M::Op>) -> bool) -> FxHashSet<M::State> {
    let mut sources: FxHashMap<M::State, Vec<usize>> = FxHashMap::default();
    for (i, entry) in entries.iter().enumerate() {
        if let Some(state) = model.makes(&entry.op).filter(|_| !entry.required) {
            sources.entry(state).or_default().push(i);
        }
    }
    let mut needed = FxHashSet::default();
    let mut fresh: Vec<M::State> =
        entries.iter().filter(|entry| stays(entry)).filter_map(|entry| model.needs(&entry.op)).collect();
    while let Some(state) = fresh.pop() {
        if needed.insert(state) {
            fresh.extend(sources.get(&state).into_iter().flatten().filter_map(|&i| model.needs(&entries[i].op)));
        }
    }
    needed
}
