//! `whitewater compare`: tells which differences between two groups of runs are more than noise.

use crate::{Failure, cli::CompareOptions, exit::Exit};
use reports::compare::{Comparison, read_runs};

/// Compares the runs in two folders, and prints the table.
pub fn run(options: &CompareOptions) -> Result<Exit, Failure> {
    let [first, second] = [&options.first, &options.second].map(|named| read_runs(named));
    let comparison = Comparison::of(&first.map_err(Failure::bad_input)?, &second.map_err(Failure::bad_input)?);
    if comparison.rows.is_empty() {
        let (first, second) = (options.first.display(), options.second.display());
        return Err(Failure::bad_input(format!(
            "no run in {first} can be compared with one in {second}: both need the same workload and nemeses, and successful operations"
        )));
    }
    options.format.print(&comparison, || comparison.text(["A", "B"]))?;
    Ok(Exit::Valid)
}
