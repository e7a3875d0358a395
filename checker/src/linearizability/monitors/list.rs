//! Decides histories of append-only lists with unique elements, in time linear in the number of operations, except for
//! sorting.
//!
//! **Supported histories.** No element is appended twice, and no appended element is in the initial list.
//!
//! **Unknown outcomes.** An element that a read returned has been appended. An append of unknown outcome whose element
//! no read returned comes after all reads in any order that contains it, so it is left out.
//!
//! **Method.** A list only grows, so all reads are prefixes of the longest one, which gives the order of the appends.
//! Each of these appends is a level, and so are the reads of each length (see [`super::levels`]). Appends whose
//! elements no read returned come at the end. So the history can be ordered exactly if
//! - each element that a read returned is in the initial list or was appended,
//! - no read contains an element twice,
//! - all reads are prefixes of the longest one,
//! - the longest read begins with the initial list, and no read is shorter than that list, and
//! - the levels can be ordered.

use super::{Answer, levels::ordered};
use crate::objects::{AppendList, Entry, ListOp, Model};
use rustc_hash::FxHashMap;

/// Decides the history, or returns `None` to leave it to the search.
pub fn decide(list: &AppendList, entries: &[Entry<ListOp>]) -> Option<Answer> {
    let first = list.elements(list.initial());
    let mut appends: FxHashMap<u32, u32> = FxHashMap::default();
    let mut reads: FxHashMap<u32, Vec<u32>> = FxHashMap::default();
    for (id, entry) in (0..).zip(entries) {
        match entry.op {
            ListOp::Append(element) => {
                if first.contains(&element) || appends.insert(element, id).is_some() {
                    return None;
                }
            }
            ListOp::Read(state) => reads.entry(state).or_default().push(id),
        }
    }
    // Accuses these reads, together with the appends of the elements in `about`.
    let accuse = |reads: &[u32], about: &[u32]| {
        let appended = about.iter().filter_map(|element| appends.get(element));
        Some(Answer::nothing_of(appended.chain(reads).copied(), [about, &first].concat()))
    };

    let longest = reads.iter().map(|(&state, ids)| (list.len(state), ids[0], state)).max();
    let (_, longest_read, longest) = longest.unwrap_or((0, 0, list.initial()));
    // Walks from the longest list back to the initial one and collects the appends and the reads of each length.
    let mut levels: Vec<Vec<u32>> = Vec::new();
    let mut state = longest;
    let mut left = appends.clone();
    while state != list.initial() {
        levels.push(reads.remove(&state).unwrap_or_default());
        let Some((rest, last)) = list.last(state) else { return accuse(&[longest_read], &[]) };
        // No operation appended this element, or the list contains it twice.
        let Some(append) = left.remove(&last) else { return accuse(&[longest_read], &[last]) };
        levels.push(vec![append]);
        state = rest;
    }
    levels.push(reads.remove(&state).unwrap_or_default());
    // The remaining reads are not prefixes of the longest list.
    if let Some((&state, ids)) = reads.iter().min_by_key(|(_, ids)| ids[0]) {
        let (here, there) = (list.elements(state), list.elements(longest));
        let differ = here.iter().zip(&there).find(|(a, b)| a != b);
        let about: Vec<u32> = differ.into_iter().flat_map(|(a, b)| [*a, *b]).collect();
        let reads = if longest == list.initial() { vec![ids[0]] } else { vec![ids[0], longest_read] };
        return accuse(&reads, &about);
    }
    levels.reverse();
    levels.push(left.into_values().filter(|&id| entries[id as usize].required).collect());
    let (early, late) = match ordered(entries, levels) {
        Ok(order) => return Some(Answer::Order(order)),
        Err(pair) => pair,
    };
    match (entries[early as usize].op, entries[late as usize].op) {
        (ListOp::Read(longer), ListOp::Read(shorter)) => {
            let lost = list.elements(longer).get(list.len(shorter)).copied()?;
            accuse(&[early, late], &[lost])
        }
        (ListOp::Read(_), ListOp::Append(element)) => accuse(&[early], &[element]),
        (ListOp::Append(element), ListOp::Read(_)) => accuse(&[late], &[element]),
        // The longest read shows which append came first.
        (ListOp::Append(a), ListOp::Append(b)) => accuse(&[longest_read], &[a, b]),
    }
}
