//! Decides histories of add-only sets with unique elements, in time linear in the total size of all reads, except for
//! sorting.
//!
//! **Supported histories.** There is no `remove`, no element is added twice, and no added element is in the initial
//! set.
//!
//! **Unknown outcomes.** An element that a read returned has been added. An addition of unknown outcome whose element
//! no read returned comes after all reads in any order that contains it, so it is left out.
//!
//! **Method.** The set only grows, so of two reads one contains all elements of the other. The reads form a chain, and
//! each read comes after the additions of the elements that it returned and before all other additions. That gives an
//! order by levels: the additions that the smallest read saw, that read and its equals, the additions that the next
//! larger read saw in addition, and so on, and finally the additions that no read saw. Any order of the levels is a
//! valid order of the set, because within a level additions can be exchanged, and so can reads. So the history can be
//! ordered exactly if each element that a read returned is in the initial set or was added, the reads form a chain, and
//! the levels can be ordered (see [`super::levels`]).

use super::{Answer, levels::ordered};
use crate::objects::{Entry, Model, Set, SetOp};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::rc::Rc;

/// Decides the history, or returns `None` to leave it to the search.
pub fn decide(set: &Set, entries: &[Entry<SetOp>]) -> Option<Answer> {
    let first = set.elements(set.initial());
    let mut adders: FxHashMap<u32, u32> = FxHashMap::default();
    // The reads, grouped by the state that they returned.
    let mut reads: FxHashMap<u32, Vec<u32>> = FxHashMap::default();
    for (id, entry) in (0..).zip(entries) {
        match entry.op {
            SetOp::Add(element) if first.binary_search(&element).is_err() => {
                if adders.insert(element, id).is_some() {
                    return None;
                }
            }
            SetOp::Add(_) | SetOp::Remove(_) => return None,
            SetOp::Read(state) => reads.entry(state).or_default().push(id),
        }
    }
    let mut chain: Vec<(Rc<[u32]>, Vec<u32>)> =
        reads.into_iter().map(|(state, ids)| (set.elements(state), ids)).collect();
    crate::sort::by_key(&mut chain, |(elements, ids)| (elements.len(), ids[0]));

    let adder = |element: &u32| adders.get(element).copied();
    // Accuses these reads, together with the additions of the elements in `about`.
    let accuse = |reads: &[u32], about: &[u32]| {
        Some(Answer::nothing_of(about.iter().filter_map(adder).chain(reads.iter().copied()), [about, &*first].concat()))
    };
    let mut levels: Vec<Vec<u32>> = Vec::new();
    let mut left: BTreeMap<u32, u32> = crate::sort::tree(adders.iter().map(|(element, id)| (*id, *element)));
    let mut before: (Rc<[u32]>, Option<u32>) = (first.clone(), None);
    for (elements, ids) in chain {
        let (smaller, smaller_read) = &before;
        if let Some(pair) = elements.windows(2).find(|pair| pair[0] == pair[1]) {
            return accuse(&ids[..1], &pair[..1]);
        }
        if let Some(lost) = missing(smaller, &elements) {
            let reads: Vec<u32> = smaller_read.iter().copied().chain([ids[0]]).collect();
            return accuse(&reads, &[Some(lost), missing(&elements, smaller)].map(|element| element.unwrap_or(lost)));
        }
        let fresh = || elements.iter().filter(|element| smaller.binary_search(element).is_err());
        if let Some(&phantom) = fresh().find(|element| adder(element).is_none()) {
            return accuse(&ids[..1], &[phantom]);
        }
        let added: Vec<u32> = fresh().filter_map(adder).collect();
        for id in &added {
            left.remove(id);
        }
        levels.push(added);
        before = (elements, Some(ids[0]));
        levels.push(ids);
    }
    levels.push(left.into_keys().filter(|&id| entries[id as usize].required).collect());
    let (early, late) = match ordered(entries, levels) {
        Ok(order) => return Some(Answer::Order(order)),
        Err(pair) => pair,
    };
    let op = |id: u32| entries[id as usize].op;
    match (op(early), op(late)) {
        (SetOp::Read(larger), SetOp::Read(smaller)) => {
            let lost = missing(&set.elements(larger), &set.elements(smaller))?;
            accuse(&[early, late], &[lost])
        }
        (SetOp::Read(_), SetOp::Add(element)) => accuse(&[early], &[element]),
        (SetOp::Add(element), SetOp::Read(_)) => accuse(&[late], &[element]),
        (SetOp::Add(first_added), SetOp::Add(seen_first)) => {
            // Finds a read that shows which addition came first.
            let tells = |entry: &Entry<SetOp>| {
                let SetOp::Read(state) = entry.op else { return false };
                let elements = set.elements(state);
                elements.binary_search(&seen_first).is_ok() && elements.binary_search(&first_added).is_err()
            };
            let read = (0..).zip(entries).find(|(_, entry)| tells(entry)).map(|(id, _)| id)?;
            accuse(&[read], &[first_added, seen_first])
        }
        (SetOp::Remove(_), _) | (_, SetOp::Remove(_)) => None,
    }
}

/// Returns an element of `smaller` that `larger` lacks. `larger` must be sorted in ascending order.
fn missing(smaller: &[u32], larger: &[u32]) -> Option<u32> {
    smaller.iter().copied().find(|element| larger.binary_search(element).is_err())
}
