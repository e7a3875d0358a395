//! The open questions of an explanation, each with the command that would answer it.

use crate::text::plural;
use serde::{Serialize, Serializer};
use std::{collections::BTreeSet, fmt};
use whitewater_model::verdict::Accusation;
use whitewater_search::shrink::NeededFaults;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unknown {
    /// The run is no simulation.
    NotSimulated,
    /// The run is no simulation, and had so many faults with an effect.
    FaultsOfRealRun(usize),
    NotReplayed,
    /// The time ended with so many faults left.
    FaultsLeft(usize),
    /// Replays could remove none of so many faults.
    Timing(usize),
    LossesLeft,
    NoId,
    /// The run also has a failure with this headline.
    OtherFailure(String),
}

impl fmt::Display for Unknown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let faults = |count: &usize| plural(*count as u64, "fault", "faults");
        match self {
            Unknown::NotSimulated => f.write_str(
                "What happened inside of the system. Test again with `--deterministic`, so that `explain` can replay the \
                 run.",
            ),
            Unknown::FaultsOfRealRun(count) => {
                write!(f, "Which of the {} it needs. `shrink` tries that.", faults(count))
            }
            Unknown::NotReplayed => f.write_str(
                "What replays would show. `explain` makes them, and has more time with `--budget 10m`.",
            ),
            Unknown::FaultsLeft(count) => {
                write!(f, "Whether it needs the {} left. `explain --budget 10m` goes on.", faults(count))
            }
            Unknown::Timing(count) => write!(
                f,
                "Whether some of the {} only change the timing. `shrink` also tries other seeds.",
                faults(count)
            ),
            Unknown::LossesLeft => {
                f.write_str("The fewest lost changes that cause it with other seeds, too. `explain --budget 10m` has more time.")
            }
            Unknown::OtherFailure(headline) => {
                write!(f, "Whether this failure has the same cause: {headline}. `search` shrinks each by itself.")
            }
            Unknown::NoId => f.write_str(
                "Which request or record went wrong. The failure names no ID that `explain` can follow. Let the test \
                 send one, such as `job-17`, and print it in the last line, or use `explain --follow STRING`.",
            ),
        }
    }
}

impl Serialize for Unknown {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// The questions about a violation that replays can still answer.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct OpenQuestions {
    /// The faults that earlier replays have left, if further replays may rule out more.
    pub faults: Option<NeededFaults>,
    /// The faults that have hit the failing request, value or node.
    pub direct_faults: BTreeSet<u64>,
    /// The violation, if it follows a loss of data.
    pub losses: Option<Accusation>,
    pub pauses: bool,
}

impl OpenQuestions {
    pub fn is_empty(&self) -> bool {
        self.faults.is_none() && self.losses.is_none() && !self.pauses
    }
}
