//! Finds the changes at each position. Those of one transaction may share a position. An answer then has all of them, because
//! its watcher resumes after that position. Only the changes of one key have an order among them.

use super::{
    rules::{Judged, sighting, violation},
    stream::{Change, Item, Stream, Watch},
};
use crate::property::Property;
use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value;
use std::collections::BTreeMap;

pub type Positions<'a> = BTreeMap<u64, Batch<'a>>;

/// The items that follow each other at one position of an answer. A gap is a batch of its own.
#[derive(Clone, Copy)]
pub struct Batch<'a> {
    pub position: u64,
    /// The greatest position that the watcher had before.
    pub after: u64,
    pub watch: &'a Watch<'a>,
    items: &'a [Item<'a>],
}

impl<'a> Batch<'a> {
    pub fn all_of(watch: &'a Watch<'a>) -> impl Iterator<Item = Batch<'a>> {
        let mut last = watch.after;
        let chunks = watch.items.chunk_by(|one, next| one.0 == next.0 && one.1.is_some() && next.1.is_some());
        chunks.map(move |items| {
            let batch = Batch { position: items[0].0, after: last, watch, items };
            last = last.max(batch.position);
            batch
        })
    }

    pub fn is_gap(self) -> bool {
        self.items[0].1.is_none()
    }

    pub fn is_new(self) -> bool {
        self.position > self.after
    }

    /// Returns each change with the number of its copies up to there.
    pub fn copies(self) -> impl Iterator<Item = (Change<'a>, usize)> {
        let mut counts = FxHashMap::default();
        self.items.iter().filter_map(|(_, change)| *change).map(move |change| {
            // Nearly each batch has one change, and needs no allocation.
            if self.items.len() == 1 {
                return (change, 1);
            }
            (change, *counts.entry(change).and_modify(|count| *count += 1).or_insert(1))
        })
    }

    /// Returns each change once.
    pub fn changes(self) -> impl Iterator<Item = Change<'a>> {
        self.copies().filter(|(_, copies)| *copies == 1).map(|(change, _)| change)
    }

    fn beyond(self, other: Batch<'a>) -> Option<Change<'a>> {
        let known = FxHashSet::from_iter(other.changes());
        self.changes().find(|change| !known.contains(change))
    }

    fn values_by_key(self) -> FxHashMap<&'a Value, Vec<&'a Value>> {
        let mut values: FxHashMap<_, Vec<_>> = FxHashMap::default();
        for Change { key, value } in self.changes() {
            values.entry(key).or_default().push(value);
        }
        values
    }

    /// Describes how this batch contradicts the first one at its position. A repeat may have only some of the changes.
    fn contradiction(self, first: Batch<'a>) -> Option<String> {
        if self.items == first.items {
            return None;
        }
        match (first.beyond(self), self.beyond(first)) {
            (Some(one), Some(other)) => Some(format!("watchers got both `{one}` and `{other}`")),
            (_, None) if !self.is_new() => None,
            (Some(change), None) | (None, Some(change)) => Some(format!("only one of two watchers got `{change}`")),
            (None, None) if self.values_by_key() == first.values_by_key() => None,
            (None, None) => Some("watchers got the changes of one key in two orders".to_owned()),
        }
    }
}

pub fn positions<'a>(stream: &'a Stream<'a>) -> Judged<Positions<'a>> {
    let batches = || stream.watches.iter().flat_map(Batch::all_of).filter(|batch| !batch.is_gap());
    let mut positions = Positions::new();
    for batch in batches().filter(|batch| batch.is_new()).chain(batches().filter(|batch| !batch.is_new())) {
        let position = batch.position;
        let first = *positions.entry(position).or_insert(batch);
        if let Some(what) = batch.contradiction(first) {
            let proof = vec![sighting(first.watch, position), sighting(batch.watch, position)];
            return Err(violation(
                Property::InconsistentPosition.name(),
                format!("{what} at position {position}"),
                proof,
            ));
        }
    }
    Ok(positions)
}
