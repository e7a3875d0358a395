//! Decides histories of counters to which every change adds the same number, in O(n log n).
//!
//! **Supported histories.** All changes add the same number `d ≠ 0`. With different numbers, each read can contain an
//! instance of the subset-sum problem: whether some of the changes add up to the value read. Those histories are left
//! to the search, except for values that are out of bounds. A read must not return less than the sum of all additions
//! that returned before the read was called and all subtractions that were called before it returned. It must not
//! return more than the sum of all additions that were called before it returned and all subtractions that returned
//! before it was called.
//!
//! A *step* is the number of changes made so far. A read determines a step, and so does a change that returned the new
//! sum. A sum whose difference from the initial value is not a multiple of `d`, or gives a negative step, is a
//! contradiction by itself.
//!
//! **Method.** The order is built from the front. An operation is *available* if it was called before the first return
//! of all required operations that are not placed yet: only available operations can come next. At step `k`:
//! 1. Place every available read of `k`. No other operation has to come before it, and it changes nothing.
//! 2. If a required operation remains that belongs to an earlier step, or a read of `k` that is not available, there is
//!    no order: the read would have to wait for a change, after which the step is `k + 1`.
//! 3. If a change returned the sum of step `k + 1`, it must come next. There is no order if it is not available, or if
//!    there are two such changes.
//! 4. Otherwise, of the available changes that returned no sum, place the one that returns first. Those of unknown
//!    outcome return last, in order of call. If there is none, there is no order.
//!
//! This repeats until all required operations are placed. *Proof of 4.* Let an order that continues ours place the
//! change `X'` next, and let `X` return before it (or let neither return). If `X` occurs later in the order, exchange
//! the two. No operation between them must come before `X`, because `X` is available. None of them must come after `X'`
//! either, because it would then have to come after `X`, which returns no later. If `X` is not in the order, it is of
//! unknown outcome, and so is `X'`: put `X` in its place. All sums stay the same. ∎

use super::Answer;
use crate::objects::{Counter, CounterOp, Entry, Model, NEVER};
use rustc_hash::FxHashMap;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Decides the history, or returns `None` to leave it to the search.
pub fn decide(counter: &Counter, entries: &[Entry<CounterOp>]) -> Option<Answer> {
    let initial = counter.initial();
    let mut deltas = entries.iter().filter_map(|entry| match entry.op {
        CounterOp::Add(delta) | CounterOp::AddAndGet { delta, .. } => Some(delta),
        CounterOp::Read(_) => None,
    });
    let delta = deltas.next().unwrap_or(1);
    if delta == 0 || deltas.any(|other| other != delta) {
        return outside_bounds(initial, entries).map(Answer::Nothing);
    }
    let attempt = |entries: &[Entry<CounterOp>]| order(entries, initial, delta.into());
    if let Some(order) = attempt(entries) {
        return Some(Answer::Order(order));
    }
    // Linearizability is prefix-closed, so a binary search finds the first prefix that has no order.
    let mut returns: Vec<u64> = entries.iter().map(|entry| entry.ret).filter(|&ret| ret != NEVER).collect();
    returns.sort_unstable();
    let first = returns.partition_point(|&at| attempt(&prefix(entries, at, |_| true)).is_some());
    let at = returns[first.min(returns.len() - 1)];
    // Every change affects the sum, so all changes that had begun are reported. Of the reads, the last one may be
    // enough.
    let alone = |entry: &Entry<CounterOp>| entry.ret == at;
    let is_enough = attempt(&prefix(entries, at, alone)).is_none();
    let has_part = |entry: &Entry<CounterOp>| match entry.op {
        CounterOp::Read(_) => entry.ret <= at && (!is_enough || alone(entry)),
        _ => entry.call < at,
    };
    Some(Answer::Nothing((0..entries.len()).filter(|&i| has_part(&entries[i])).collect()))
}

/// Returns the history as it was known at position `at`, immediately after the return there. Contains only the reads
/// that `reads` selects. Changes that had not returned have an unknown outcome.
fn prefix(entries: &[Entry<CounterOp>], at: u64, reads: impl Fn(&Entry<CounterOp>) -> bool) -> Vec<Entry<CounterOp>> {
    let known = |entry: &Entry<CounterOp>| match entry.op {
        CounterOp::Read(_) => (entry.ret <= at && reads(entry)).then_some(*entry),
        _ if entry.ret <= at => Some(*entry),
        _ => Some(Entry { op: CounterOp::Add(entry.op.delta()), ret: NEVER, required: false, ..*entry }),
    };
    entries.iter().filter(|entry| entry.call < at).filter_map(known).collect()
}

/// Returns the step to which a sum belongs, or `None` if no number of changes leads to it.
fn step(sum: i64, initial: i128, delta: i128) -> Option<i128> {
    let added = i128::from(sum) - initial;
    (added % delta == 0 && added / delta >= 0).then(|| added / delta)
}

/// Returns an order as positions in the entries, or `None` if there is none.
fn order(entries: &[Entry<CounterOp>], initial: i128, delta: i128) -> Option<Vec<u32>> {
    let entry = |id: u32| &entries[id as usize];
    let ids = || (0..).zip(entries).map(|(id, _)| id);
    // By step: the number of reads still to be placed, the available ones among them, and the changes that returned the
    // sum of that step.
    let mut reads_left: FxHashMap<i128, usize> = FxHashMap::default();
    let mut reads: FxHashMap<i128, Vec<u32>> = FxHashMap::default();
    let mut told: FxHashMap<i128, Vec<u32>> = FxHashMap::default();
    for id in ids() {
        match entry(id).op {
            CounterOp::Read(sum) => *reads_left.entry(step(sum, initial, delta)?).or_default() += 1,
            CounterOp::AddAndGet { sum, .. } => told.entry(step(sum, initial, delta)?).or_default().push(id),
            CounterOp::Add(_) => {}
        }
    }
    let mut available: BinaryHeap<Reverse<(u64, u64, u32)>> = BinaryHeap::new();
    let mut waiting: Vec<u32> = ids().collect();
    crate::sort::by_number(&mut waiting, |&id| u64::MAX - entry(id).call);
    let mut required: Vec<u32> = ids().filter(|&id| entry(id).required).collect();
    crate::sort::by_number(&mut required, |&id| u64::MAX - entry(id).ret);
    let mut placed = vec![false; entries.len()];
    let mut order = Vec::with_capacity(entries.len());
    for now in 0.. {
        let first_return = loop {
            while required.last().is_some_and(|&id| placed[id as usize]) {
                required.pop();
            }
            let Some(first_return) = required.last().map(|&id| entry(id).ret) else { return Some(order) };
            while let Some(id) = waiting.pop_if(|id| entry(*id).call < first_return) {
                match entry(id).op {
                    CounterOp::Read(sum) => reads.entry(step(sum, initial, delta)?).or_default().push(id),
                    CounterOp::Add(_) => available.push(Reverse((entry(id).ret, entry(id).call, id))),
                    CounterOp::AddAndGet { .. } => {}
                }
            }
            let Some(fitting) = reads.remove(&now) else { break first_return };
            for id in fitting {
                placed[id as usize] = true;
                order.push(id);
                *reads_left.entry(now).or_default() -= 1;
            }
        };
        if reads_left.get(&now).is_some_and(|left| *left > 0) {
            return None;
        }
        let next = match told.get(&(now + 1)).map(Vec::as_slice) {
            None => available.pop().map(|Reverse((.., id))| id)?,
            Some(&[id]) if entry(id).call < first_return => id,
            Some(_) => return None,
        };
        placed[next as usize] = true;
        order.push(next);
    }
    None
}

/// Finds an operation that returned a sum out of bounds, and returns it with the changes that prove it.
fn outside_bounds(initial: i128, entries: &[Entry<CounterOp>]) -> Option<Vec<usize>> {
    let over = |is_gain| Sums::new(entries, is_gain, |entry| entry.ret);
    let begun = |is_gain| Sums::new(entries, is_gain, |entry| entry.call);
    let (gains, losses) = ([over(true), begun(true)], [over(false), begun(false)]);
    let (at, is_low) = entries.iter().enumerate().find_map(|(i, entry)| {
        let sum = entry.op.sum()?;
        // A change that returned the new sum certainly includes its own delta.
        let own = i128::from(entry.op.delta());
        let least = initial + gains[0].before(entry.call) + losses[1].before(entry.ret) + own.max(0);
        let most = initial + gains[1].before(entry.ret) + losses[0].before(entry.call) + own.min(0);
        (sum < least || sum > most).then_some((i, sum < least))
    })?;
    let answer = &entries[at];
    let has_part = |entry: &Entry<CounterOp>| {
        let is_certain = (entry.op.delta() > 0) == is_low;
        entry.op.delta() != 0 && if is_certain { entry.ret < answer.call } else { entry.call < answer.ret }
    };
    Some((0..entries.len()).filter(|&i| i == at || has_part(&entries[i])).collect())
}

/// Running totals of all additions, or of all subtractions, by the position of the event that counts.
struct Sums(Vec<(u64, i128)>);

impl Sums {
    fn new(entries: &[Entry<CounterOp>], is_gain: bool, moment: fn(&Entry<CounterOp>) -> u64) -> Sums {
        let changes = entries.iter().map(|entry| (moment(entry), i128::from(entry.op.delta())));
        let mut changes: Vec<_> = changes.filter(|(_, change)| *change != 0 && (*change > 0) == is_gain).collect();
        changes.sort_unstable();
        let mut sum = 0;
        for (_, change) in &mut changes {
            sum += *change;
            *change = sum;
        }
        Sums(changes)
    }

    /// Returns the total of the changes whose event comes before `moment`.
    fn before(&self, moment: u64) -> i128 {
        let count = self.0.partition_point(|(at, _)| *at < moment);
        count.checked_sub(1).map_or(0, |last| self.0[last].1)
    }
}
