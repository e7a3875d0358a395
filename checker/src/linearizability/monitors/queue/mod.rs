//! Decides histories of queues with unique elements, in O(n log n).
//!
//! **Supported histories.** The queue is empty at first, and no element is enqueued twice.
//!
//! **Unknown outcomes.** An element that was dequeued has been enqueued. If an `enqueue` is of unknown outcome and its
//! element was not dequeued, it may be left out of an order: no element behind it was dequeued either. For dequeues of
//! unknown outcome see [`takers`].
//!
//! **Contradictions.** `x` was enqueued by `E(x)` and, if at all, dequeued by `D(x)`. It is *certainly inside* from the
//! return of `E(x)` to the call of `D(x)`. These are contradictions (Henzinger, Sezgin and Vafeiadis, "Aspect-Oriented
//! Linearizability Proofs", 2013; Bouajjani, Emmi, Enea and Hamza, "On Reducing Linearizability to State Reachability",
//! 2015):
//! 1. an element that was dequeued without having been enqueued, before it was enqueued, or twice;
//! 2. `E(x)` before `E(y)`, where `y` was dequeued, and `x` was never dequeued or `D(y)` comes before `D(x)`;
//! 3. a dequeue that returned *empty* although at every moment of it some element is certainly inside.
//!
//! **Proof that there are no others.** Let `e(x)` be the first return of `E(x)` and `D(x)`, and `d(x)` the last call of
//! both (never, if `x` was never dequeued). `x` goes before `y`, written `x → y`, if `e(x)` is before the call of
//! `E(y)`, or the return of `D(x)` is before `d(y)`. Any order obeys that.
//!
//! (a) *Without contradiction 2, `→` has no cycle.* Each `→` is due to enqueues or to dequeues. Two in a row of the
//! same sort make one of that sort, so a shortest cycle alternates. Of `a → b` and `c → d`, both due to enqueues, the
//! one that returns first also gives `a → d` or `c → b`, so the cycle has length two. That is contradiction 2.
//!
//! (b) For each empty dequeue choose a moment `t` at which no element is certainly inside, and say that `x` is *gone
//! by* `t` if `d(x) ≤ t`. *If `y → x` and `x` is gone by `t`, so is `y`.* Otherwise `D(y)`, if there is one, is called
//! after `t`. Because `y` is not certainly inside at `t`, `E(y)` returns after `t`. Then `E(x)` or `D(x)` is called
//! after `t`, which contradicts that `x` is gone by `t`.
//!
//! (c) So the elements can be put in an order that obeys `→` and in which, for each `t`, those gone by `t` come first:
//! of the elements that no remaining element must go before, always take the one with the smallest `d`.
//!
//! (d) Assign `E(x)` the first moment that is not before its call, nor before the moments of the elements ahead of it,
//! nor before the last `t` by which `x` is not gone. Assign `D(x)` the first moment that is not before its call, nor
//! before `E(x)`, nor before the preceding dequeues. Each moment is before the return of its operation. It is either
//! the call of an operation that need not come after this one by (c), or a `t` at which `x` is not gone and so was
//! still to be enqueued. ∎

mod takers;

use super::Answer;
use crate::history::merged;
use crate::objects::{Entry, Model, NEVER, Queue, QueueOp};
use rustc_hash::FxHashMap;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// An element with the operations that enqueued and dequeued it, as positions in the entries.
#[derive(Clone, Copy)]
struct Element {
    enqueue: u32,
    dequeue: Option<u32>,
    /// The call and the return of the enqueue.
    put: (u64, u64),
    /// The call and the return of the dequeue; both [`NEVER`] if there is none.
    taken: (u64, u64),
}

impl Element {
    /// Returns the moment by which the element had certainly been enqueued: `e` in the proof.
    fn was_put(&self) -> u64 {
        self.put.1.min(self.taken.1)
    }
    /// Returns the moment before which the element cannot have been dequeued: `d` in the proof.
    fn may_be_taken(&self) -> u64 {
        self.taken.0.max(self.put.0)
    }
    fn members(&self) -> impl Iterator<Item = usize> {
        [self.enqueue].into_iter().chain(self.dequeue).map(|id| id as usize)
    }
}

/// Decides the history, or returns `None` to leave it to the search.
pub fn decide(queue: &Queue, entries: &[Entry<QueueOp>]) -> Option<Answer> {
    if !queue.elements(queue.initial()).is_empty() {
        return None;
    }
    let mut elements = match elements(entries)? {
        Ok(elements) => elements,
        Err(suspects) => return Some(Answer::nothing(suspects.into_iter())),
    };
    let takers: Vec<u32> =
        (0..).zip(entries).filter(|(_, entry)| entry.op == QueueOp::TakeAny).map(|(id, _)| id).collect();
    if !takers.is_empty() {
        // Dequeues of unknown outcome do not affect the order of the elements that other dequeues returned.
        let taken: Vec<Element> = elements.iter().filter(|element| element.dequeue.is_some()).copied().collect();
        if let Some(pair) = out_of_order(&taken) {
            return Some(Answer::nothing(pair.iter().flat_map(Element::members)));
        }
        if let Err(answer) = takers::assign(&mut elements, entries, &takers) {
            return Some(answer);
        }
    }
    if let Some(pair) = out_of_order(&elements) {
        return Some(Answer::nothing(pair.iter().flat_map(Element::members)));
    }
    let inside = merged(elements.iter().filter_map(inside));
    let mut empties: Vec<(u64, u32)> = Vec::new();
    for (id, entry) in (0..).zip(entries).filter(|(_, entry)| entry.op == QueueOp::Empty) {
        match free_moment(&inside, entry.call) {
            moment if moment < entry.ret => empties.push((moment, id)),
            _ => {
                let chain = chain(&elements, entry.call, entry.ret);
                return Some(Answer::nothing(chain.iter().flat_map(Element::members).chain([id as usize])));
            }
        }
    }
    empties.sort_unstable();
    Some(Answer::Order(schedule(&first_in_first_out(&elements)?, &empties)))
}

/// Returns all elements that were certainly enqueued, or the operations of a contradiction 1. Returns `None` if an
/// element was enqueued twice.
fn elements(entries: &[Entry<QueueOp>]) -> Option<Result<Vec<Element>, Vec<usize>>> {
    let mut at: FxHashMap<u32, usize> = FxHashMap::default();
    let mut elements: Vec<Element> = Vec::new();
    for (id, entry) in (0..).zip(entries) {
        if let QueueOp::Enqueue(element) = entry.op {
            if at.insert(element, elements.len()).is_some() {
                return None;
            }
            let put = (entry.call, entry.ret);
            elements.push(Element { enqueue: id, dequeue: None, put, taken: (NEVER, NEVER) });
        }
    }
    for (id, entry) in (0..).zip(entries) {
        let QueueOp::Dequeue(element) = entry.op else { continue };
        let Some(element) = at.get(&element).map(|&at| &mut elements[at]) else {
            return Some(Err(vec![id as usize]));
        };
        if element.dequeue.is_some() || entry.ret < element.put.0 {
            return Some(Err(element.members().chain([id as usize]).collect()));
        }
        (element.dequeue, element.taken) = (Some(id), (entry.call, entry.ret));
    }
    elements.retain(|element| element.dequeue.is_some() || entries[element.enqueue as usize].required);
    Some(Ok(elements))
}

/// Finds a contradiction 2: two elements that must be enqueued in one order and dequeued in the other.
fn out_of_order(elements: &[Element]) -> Option<[Element; 2]> {
    let mut by_call: Vec<&Element> = elements.iter().collect();
    crate::sort::by_number(&mut by_call, |element| element.put.0);
    let mut by_return: Vec<&Element> = elements.iter().collect();
    crate::sort::by_number(&mut by_return, |element| u64::MAX - element.was_put());
    // Of the elements that must be enqueued before this one, the one that was dequeued last.
    let mut last: Option<&Element> = None;
    for element in by_call {
        while let Some(before) = by_return.pop_if(|before| before.was_put() < element.put.0) {
            last = last.into_iter().chain([before]).max_by_key(|element| element.may_be_taken());
        }
        if let Some(last) = last.filter(|last| last.may_be_taken() > element.taken.1) {
            return Some([*last, *element]);
        }
    }
    None
}

/// Returns the interval during which the element is certainly inside, excluding its end.
fn inside(element: &Element) -> Option<(u64, u64)> {
    Some((element.put.1, element.taken.0)).filter(|(from, to)| from < to)
}

/// Returns the first moment, not before `from`, that is in none of the intervals. Moment `n` is just after the event at
/// position `n`.
fn free_moment(times: &[(u64, u64)], from: u64) -> u64 {
    let before = times.partition_point(|(start, _)| *start <= from);
    before.checked_sub(1).map_or(from, |last| from.max(times[last].1))
}

/// Returns elements whose intervals of being certainly inside together cover the time between `from` and `to`.
fn chain(elements: &[Element], from: u64, to: u64) -> Vec<Element> {
    let mut chain: Vec<Element> = Vec::new();
    let mut covered = from;
    while covered < to {
        let here = elements.iter().filter(|element| element.put.1 <= covered).max_by_key(|element| element.taken.0);
        let Some(next) = here.filter(|element| element.taken.0 > covered) else { break };
        chain.push(*next);
        covered = next.taken.0;
    }
    chain
}

/// Returns the elements in an order that obeys `→`, choosing the element with the smallest `d` whenever there is a
/// choice. Returns `None` if there is no such order.
fn first_in_first_out(elements: &[Element]) -> Option<Vec<Element>> {
    let sorted = |key: fn(&Element) -> u64| {
        let mut ids: Vec<usize> = (0..elements.len()).collect();
        crate::sort::by_number(&mut ids, |&i| u64::MAX - key(&elements[i]));
        ids
    };
    // An element is ready when no remaining element must be enqueued before it and none must be dequeued before it.
    // Each of the two conditions is counted once in `passed`.
    let (mut puts, mut takes) = (sorted(|element| element.put.0), sorted(Element::may_be_taken));
    let (mut put_first, mut taken_first) = (sorted(Element::was_put), sorted(|element| element.taken.1));
    let (mut passed, mut gone) = (vec![0u8; elements.len()], vec![false; elements.len()]);
    let mut ready: BinaryHeap<Reverse<(u64, usize)>> = BinaryHeap::new();
    let mut order = Vec::with_capacity(elements.len());
    while order.len() < elements.len() {
        let bound = |first: &mut Vec<usize>, key: fn(&Element) -> u64| {
            while first.pop_if(|i| gone[*i]).is_some() {}
            first.last().map_or(NEVER, |&i| key(&elements[i]))
        };
        let put_by = bound(&mut put_first, Element::was_put);
        let taken_by = bound(&mut taken_first, |element| element.taken.1);
        let mut pass = |i: usize| {
            passed[i] += 1;
            if passed[i] == 2 {
                ready.push(Reverse((elements[i].may_be_taken(), i)));
            }
        };
        while let Some(i) = puts.pop_if(|i| elements[*i].put.0 < put_by) {
            pass(i);
        }
        while let Some(i) = takes.pop_if(|i| elements[*i].may_be_taken() <= taken_by) {
            pass(i);
        }
        let Reverse((_, i)) = ready.pop()?;
        gone[i] = true;
        order.push(elements[i]);
    }
    Some(order)
}

/// Assigns every operation its moment, and returns the operations in that order.
fn schedule(elements: &[Element], empties: &[(u64, u32)]) -> Vec<u32> {
    // The second number orders operations at the same moment: elements gone by it, then empty dequeues, then all
    // others.
    let mut moments: Vec<(u64, u8, usize, u32)> = empties.iter().map(|&(moment, id)| (moment, 1, 0, id)).collect();
    let (mut put, mut taken) = (0, 0);
    for (place, element) in elements.iter().enumerate() {
        let gone_by = element.may_be_taken();
        let earlier = empties.partition_point(|(moment, _)| *moment < gone_by);
        let after = earlier.checked_sub(1).map_or(0, |last| empties[last].0);
        put = element.put.0.max(put).max(after);
        let is_after = earlier > 0 && put == after;
        moments.push((put, if is_after { 2 } else { 0 }, 2 * place, element.enqueue));
        if let Some(dequeue) = element.dequeue {
            taken = element.taken.0.max(taken).max(put);
            moments.push((taken, 0, 2 * place + 1, dequeue));
        }
    }
    moments.sort_unstable();
    moments.into_iter().map(|(.., id)| id).collect()
}
