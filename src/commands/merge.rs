//! `whitewater merge`: combines the results that `test-all` or `search` has left on several machines.

use super::{
    search,
    test_all::{SliceRecord, conclude},
};
use crate::{Failure, cli::MergeOptions, exit::Exit};
use std::collections::BTreeMap;

/// Prints one table of all tests, writes one JUnit file, and returns the worst outcome.
pub fn run(options: &MergeOptions) -> Result<Exit, Failure> {
    if options.folders.iter().any(|folder| search::is_search(folder)) {
        return search::merge(options);
    }
    let records = options.folders.iter().map(|folder| SliceRecord::read(folder));
    let records: Vec<SliceRecord> = records.collect::<Result<_, _>>().map_err(Failure::bad_input)?;
    let planned = planned(&records);
    let outcomes: Vec<_> = records.into_iter().flat_map(|record| record.outcomes).collect();
    conclude(&outcomes, planned, &options.junit, options.format)
}

/// Returns how many tests there should be, and warns of missing slices.
fn planned(records: &[SliceRecord]) -> usize {
    // The folders may belong to several lists of tests, and a list may have been tested several times.
    let mut lists = BTreeMap::<(usize, usize), BTreeMap<usize, usize>>::new();
    for SliceRecord { slice, tests, .. } in records {
        *lists.entry((slice.of, *tests)).or_default().entry(slice.number).or_default() += 1;
    }
    let planned = lists.iter().map(|((of, tests), times)| {
        let rounds = times.values().copied().max().unwrap_or_default();
        for number in (1..=*of).filter(|number| times.get(number).is_none_or(|times| *times < rounds)) {
            eprintln!("warning: the slice {number}/{of} is missing");
        }
        rounds * tests
    });
    planned.sum()
}
