//! Assigns dequeues of unknown outcome, the *takers*, to elements that no other dequeue returned.
//!
//! An element that a taker removed is treated as if its dequeue had been called with the taker and had never returned.
//! That only relaxes the constraints on the element, so removing it causes no contradiction. Each element may have a
//! *deadline* before which its taker must have been called; it has none if it can stay in the queue. The deadline is
//! the first return of a dequeue of an element that was enqueued after it: a later taker would cause contradiction 2 of
//! the parent module. The deadlines of different elements are independent, and two elements with takers do not
//! contradict each other. So there are enough takers exactly if, for each `k`, the `k`-th deadline is after the call of
//! the `k`-th taker. In other words, at no moment `t` are more elements due than takers have been called. A taker never
//! has to remove an element whose enqueue is of unknown outcome: without both operations the order stays valid.
//!
//! An empty dequeue also sets a deadline. At the moment `m` at which it finds the queue empty, every element that was
//! certainly enqueued before `m` must be gone. The elements due at `t` are those due because of later elements, and
//! those enqueued before the last such moment up to `t`. So the moments of all empty dequeues can be chosen together
//! exactly if each can be chosen by itself. That is the case if at no `t ≥ m` the elements that are due because of
//! later elements or were enqueued before `m` outnumber the takers called so far.
//!
//! To find the moments that this rules out, consider each `t`. The takers that are not needed for the elements due
//! because of later elements can have removed the earliest of the other elements. From the return of the next element's
//! enqueue up to `t`, the queue is *crowded*, and `m` cannot be there. Any moment is suitable that is not crowded and
//! at which no element that another dequeue returned is certainly inside. If there is none, that is a contradiction. It
//! consists of the dequeue, the elements that were inside one after the other and, for each crowded interval up to a
//! `t`, the elements due at `t`, the elements that set their deadlines, the elements enqueued before the interval
//! began, and all takers called by then.

use super::{Element, free_moment, inside};
use crate::{
    history::merged,
    linearizability::monitors::Answer,
    objects::{Entry, NEVER, QueueOp},
};
use std::collections::BTreeSet;

/// The deadline of an element. `set_by` is the element whose dequeue sets it, or `None` if an empty dequeue does.
#[derive(Clone, Copy)]
struct Deadline {
    at: u64,
    element: usize,
    set_by: Option<usize>,
}

/// Assigns a taker to each element that must be gone. `takers` must be in order of call. If there is no order, returns
/// the operations that prove it.
pub fn assign(elements: &mut [Element], entries: &[Entry<QueueOp>], takers: &[u32]) -> Result<(), Answer> {
    let call = |taker: u32| entries[taker as usize].call;
    let called_by = |at: u64| takers.iter().filter(move |&&taker| call(taker) < at).map(|&taker| taker as usize);
    // The deadline of each element, if it has one.
    let mut each = by_order(elements);
    let deadlines = sorted(&each);
    let too_late = deadlines.iter().enumerate().find(|(k, due)| takers.get(*k).is_none_or(|&id| call(id) > due.at));
    if let Some((k, Deadline { at, .. })) = too_late {
        let part = deadlines[..=k].iter().flat_map(Deadline::elements);
        return Err(Answer::nothing(members(elements, part).chain(called_by(*at))));
    }
    let crowded = crowded(elements, &each, takers.iter().map(|&taker| call(taker)));
    let taken = || elements.iter().filter(|element| element.dequeue.is_some());
    let busy = merged(taken().filter_map(inside).chain(crowded.iter().copied()));
    let mut moments = Vec::new();
    for (id, entry) in entries.iter().enumerate().filter(|(_, entry)| entry.op == QueueOp::Empty) {
        let moment = free_moment(&busy, entry.call);
        if moment < entry.ret {
            moments.push(moment);
            continue;
        }
        let mut suspects = vec![id];
        let mut covered = entry.call;
        while covered < entry.ret {
            let ends = |&(from, to): &(u64, u64)| if from <= covered { to } else { 0 };
            let element = taken().max_by_key(|element| inside(element).as_ref().map_or(0, ends));
            let by_element = element.and_then(inside).as_ref().map_or(0, ends);
            let Some((from, to)) = crowded.iter().max_by_key(|times| ends(times)).filter(|it| ends(it) > by_element)
            else {
                suspects.extend(element.iter().flat_map(|element| element.members()));
                covered = by_element;
                continue;
            };
            let due = each.iter().flatten().filter(|due| due.at < *to).flat_map(Deadline::elements);
            let before = (0..elements.len()).filter(|&i| elements[i].dequeue.is_none() && elements[i].put.1 <= *from);
            suspects.extend(members(elements, due.chain(before)).chain(called_by(*to)));
            covered = *to;
        }
        return Err(Answer::nothing(suspects.into_iter()));
    }
    moments.sort_unstable();
    for (i, element) in elements.iter().enumerate().filter(|(_, element)| element.dequeue.is_none()) {
        let first = moments.partition_point(|moment| *moment < element.put.1);
        let Some(&moment) = moments.get(first) else { continue };
        let due = each[i].get_or_insert(Deadline { at: moment, element: i, set_by: None });
        due.at = due.at.min(moment);
    }
    for (due, &taker) in sorted(&each).iter().zip(takers) {
        let element = &mut elements[due.element];
        (element.dequeue, element.taken) = (Some(taker), (call(taker), NEVER));
    }
    Ok(())
}

impl Deadline {
    /// Returns the element that is due and the element that sets the deadline.
    fn elements(&self) -> impl Iterator<Item = usize> + use<> {
        [self.element].into_iter().chain(self.set_by)
    }
}

fn sorted(each: &[Option<Deadline>]) -> Vec<Deadline> {
    let mut deadlines: Vec<Deadline> = each.iter().flatten().copied().collect();
    crate::sort::by_key(&mut deadlines, |due| (due.at, due.element));
    deadlines
}

fn members(elements: &[Element], of: impl Iterator<Item = usize>) -> impl Iterator<Item = usize> {
    of.flat_map(|i| elements[i].members())
}

/// Returns the intervals during which the queue is crowded, excluding their ends. There must be enough takers for all
/// deadlines.
fn crowded(elements: &[Element], each: &[Option<Deadline>], takers: impl Iterator<Item = u64>) -> Vec<(u64, u64)> {
    // `gone` and `left` partition the elements without a known dequeue: those that takers can have removed so far, and
    // those that are still in the queue.
    let of = |i: usize| (elements[i].put.1, i);
    let mut gone: BTreeSet<(u64, usize)> = BTreeSet::new();
    let mut left: BTreeSet<(u64, usize)> =
        (0..elements.len()).filter(|&i| elements[i].dequeue.is_none()).map(of).collect();
    let dues = each.iter().flatten().map(|due| (due.at, Some(due.element)));
    let mut events: Vec<(u64, Option<usize>)> = takers.map(|call| (call, None)).chain(dues).collect();
    events.sort_unstable();
    let mut crowded = Vec::new();
    for (at, due) in events.into_iter().chain([(NEVER, None)]) {
        crowded.extend(left.first().map(|&(from, _)| (from, at)).filter(|(from, at)| from < at));
        match due {
            None => gone.extend(left.pop_first()),
            Some(i) if gone.remove(&of(i)) => {}
            // Its taker is one of those that were assumed to have removed other elements, so the latest of these is
            // still in the queue.
            Some(i) => {
                left.remove(&of(i));
                left.extend(gone.pop_last());
            }
        }
    }
    crowded
}

/// Returns the deadline of each element that no known dequeue returned. It is set by elements that were enqueued later
/// but dequeued.
fn by_order(elements: &[Element]) -> Vec<Option<Deadline>> {
    let mut taken: Vec<usize> = (0..elements.len()).filter(|&i| elements[i].dequeue.is_some()).collect();
    crate::sort::by_number(&mut taken, |&i| elements[i].put.0);
    let mut left: Vec<usize> = (0..elements.len()).filter(|&i| elements[i].dequeue.is_none()).collect();
    crate::sort::by_number(&mut left, |&i| u64::MAX - elements[i].put.1);
    let mut first: Option<usize> = None;
    let mut deadlines = vec![None; elements.len()];
    for element in left {
        while let Some(later) = taken.pop_if(|later| elements[*later].put.0 > elements[element].put.1) {
            first = first.into_iter().chain([later]).min_by_key(|&i| elements[i].taken.1);
        }
        deadlines[element] = first.map(|i| Deadline { at: elements[i].taken.1, element, set_by: Some(i) });
    }
    deadlines
}
