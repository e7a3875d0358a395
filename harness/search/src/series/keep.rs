//! The rules for the folders of the runs in a series.

use super::{Host, Outcome};
use crate::{exit::Exit, store::RunDir};
use std::fs;

/// The runs that stay on the disk. The others are deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keep {
    All,
    /// The runs that are not valid. Of the others, the plan and the results stay, so that they can be repeated and compared.
    FailuresAndResults,
    /// The runs that are not valid.
    Failures,
    /// The first run of a strategy that has a finding.
    FirstFinding,
    Nothing,
}

impl Keep {
    /// Deletes the files of a run that are not to be kept. Returns the run if it stays whole.
    pub(super) fn apply(self, outcome: &mut Outcome, has_earlier_finding: bool, host: &dyn Host) -> Option<RunDir> {
        let run = RunDir::new(outcome.folder.clone()?);
        let tidied = match self {
            Keep::All => return Some(run),
            Keep::Failures | Keep::FailuresAndResults if outcome.exit != Exit::Valid => return Some(run),
            Keep::FirstFinding if outcome.symptom.is_some() && !has_earlier_finding => return Some(run),
            Keep::FailuresAndResults => run.keep_results(),
            _ => outcome.folder.take().map_or(Ok(()), fs::remove_dir_all),
        };
        if let Err(error) = tidied {
            host.say(&format!("warning: {} was not tidied up: {error}", run.path().display()));
        }
        None
    }
}
