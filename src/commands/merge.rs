//! `whitewater merge`: combines the results that `test-all` or `search` has left on several machines.

use super::{search, test_all::conclude};
use crate::{Failure, cli::MergeOptions, exit::Exit};
use whitewater_search::{search::State, series::SliceRecord};

/// Prints one table of all tests, writes one JUnit file, and returns the worst outcome.
pub fn run(options: &MergeOptions) -> Result<Exit, Failure> {
    if options.folders.iter().any(|folder| State::is_in(folder)) {
        return search::merge(options);
    }
    let records = options.folders.iter().map(|folder| SliceRecord::read(folder));
    let records: Vec<SliceRecord> = records.collect::<Result<_, _>>().map_err(Failure::bad_input)?;
    let (planned, missing) = SliceRecord::planned(&records);
    missing.iter().for_each(|slice| eprintln!("warning: the slice {slice} is missing"));
    let outcomes: Vec<_> = records.into_iter().flat_map(|record| record.outcomes).collect();
    conclude(&outcomes, planned, &options.junit, options.format)
}
