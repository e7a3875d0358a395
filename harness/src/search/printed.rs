//! The reports of crashes that are no violations, such as the uncaught exception of a thread. `test` warns of them, and
//! so does a search.

use super::{saved, state::State};
use crate::exit::Failure;
use std::path::{Path, PathBuf};

/// The number of different reports that keep a run.
pub const PRINTED_MAX: usize = 10;

/// Returns the quoted part of a run's warning about such a report, without its numbers.
fn quoted(warning: &str) -> Option<String> {
    let (quoted, _place) = warning.split_once(" printed `")?.1.rsplit_once('`')?;
    let words = quoted.split_whitespace().filter(|word| !word.contains(|letter: char| letter.is_ascii_digit()));
    Some(words.collect())
}

/// Returns the folder of the report at this position.
pub fn printed_folder(search: &Path, position: usize) -> PathBuf {
    search.join("warnings").join((position + 1).to_string())
}

impl State {
    /// Keeps the run of a warning if it is about a new report.
    pub(super) fn note_printed(&mut self, warning: &str, run: &Path, search: &Path) -> Result<(), Failure> {
        let report = quoted(warning);
        let is_new = report.is_some() && self.printed.iter().all(|known| quoted(known) != report);
        if is_new && self.printed.len() < PRINTED_MAX {
            saved::keep_run(run, &printed_folder(search, self.printed.len()))?;
            self.printed.push(warning.to_owned());
        }
        Ok(())
    }
}
