//! Finds the refusals that a concurrent change may have caused. Their share grows with the latency, so it is not constant in a
//! correct system.

use crate::{
    history::{Operation, Outcome},
    runner::recovery::final_reads::keys,
};
use std::collections::BTreeMap;

/// The successful changes of each key, in the order of their calls. Each has the latest end up to it, in ns.
pub(super) struct Changes<'a>(BTreeMap<&'a str, Vec<(u64, u64)>>);

impl<'a> Changes<'a> {
    pub fn of(operations: &'a [Operation]) -> Changes<'a> {
        let mut by_key = BTreeMap::<_, Vec<(u64, u64)>>::new();
        for change in operations.iter().filter(|it| it.outcome == Outcome::Ok && !it.only_reads()) {
            for key in keys(&change.input) {
                let changes = by_key.entry(key).or_default();
                let latest_end = changes.last().map_or(0, |(_, end)| *end).max(change.last_time());
                changes.push((change.call_time, latest_end));
            }
        }
        Changes(by_key)
    }

    pub fn may_explain(&self, failed: &Operation) -> bool {
        let is_contended = |key: &&str| {
            let changes = self.0.get(key).map_or(&[][..], Vec::as_slice);
            let begun = &changes[..changes.partition_point(|(call, _)| *call < failed.last_time())];
            begun.last().is_some_and(|(_, latest_end)| *latest_end > failed.call_time)
        };
        failed.outcome == Outcome::Fail && keys(&failed.input).iter().any(is_contended)
    }
}
