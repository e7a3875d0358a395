//! The checks that a search has left out, each with the number of its trials.

use super::earlier;
use crate::verdict::{Evidence, GapKind, Identity, Topic};
use serde::{Deserialize, Serialize};
use simulator::Observations;
use std::{collections::BTreeMap, fmt};
use whitewater_protocols::Unreadable;

/// Stored searches have the names of the variants and of their fields. `Unknown` is a kind of a later version, which may
/// stand for a bug.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub(in crate::search) enum Gap {
    UnconfirmedState,
    RefutedState {
        identity: Option<Identity>,
    },
    CutShort,
    KilledSimulation,
    LateOutage,
    LateOutageNotRepeated,
    PointsRuledOut,
    TooManyPoints,
    TooManyRequests,
    UnreadableRequests {
        from: String,
        to: String,
        reason: Unreadable,
    },
    UncheckedFault,
    UncheckedStates,
    FirstStartSpared,
    DataTooLarge,
    ForeignProgram {
        file: String,
    },
    NoBreakpoints {
        file: String,
    },
    OnlySimulated,
    OtherSettings,
    ChosenSources {
        sources: Vec<String>,
    },
    LeftOutByAim {
        faults: Vec<String>,
    },
    Skipped {
        topic: Topic,
    },
    #[serde(untagged)]
    Unknown(serde_json::Map<String, serde_json::Value>),
}

/// Formats the words that follow `in 3 trials,`.
impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sentence = match self {
            Gap::UnconfirmedState => "a crash state failed its check, and no run with that crash came to its end",
            Gap::RefutedState { identity } => {
                let failure = identity.as_ref().map_or("a check that did not end".to_owned(), Identity::to_string);
                &format!("a crash state had a failure that a run with the same crash did not have: {failure}")
            }
            Gap::CutShort => "the simulation took too much CPU time, and was cut short",
            Gap::KilledSimulation => "a simulation had to be killed, so what its programs had reported was not read",
            Gap::LateOutage => "an outage that outlasted the load was not checked",
            Gap::LateOutageNotRepeated => "an outage that outlasted the load did not come back in a longer replay",
            Gap::PointsRuledOut => {
                "the given settings ruled out crash points and scenarios, whose trials need their own length and faults"
            }
            Gap::TooManyPoints => "there were too many crash points to note them all, so some were not tried",
            Gap::TooManyRequests => {
                "there were too many kinds of requests to note them all, so some got no error answers"
            }
            Gap::UnreadableRequests { from, to, reason } => &format!("between {from} and {to}, {}", reason.words()),
            Gap::UncheckedFault => "no check followed a fault, so it does not count as tried",
            Gap::UncheckedStates => "crash states do not count as tried, because no `eventually_` command checks them",
            Gap::FirstStartSpared => {
                "faults began after the first start of the nodes, whose crash points were not tried"
            }
            Gap::DataTooLarge => "the data was too large to be saved at each crash point",
            Gap::ForeignProgram { file } => &format!("{file} was not searched for races: {}", Observations::FOREIGN),
            Gap::NoBreakpoints { file } => &format!("{file} got no breakpoints"),
            Gap::OnlySimulated => "the system was simulated, and the search ended before its short real run",
            Gap::OtherSettings => "the settings may have differed from those of the resumed search",
            Gap::ChosenSources { sources } => {
                &format!("--sources was given, and only these had a trial: {}", sources.join(", "))
            }
            Gap::LeftOutByAim { faults } => {
                &format!("`role` or `process` left out these kinds of faults: {}", faults.join(", "))
            }
            Gap::Skipped { topic } => &topic.to_string(),
            Gap::Unknown(_) => "something was not checked",
        };
        f.write_str(sentence)
    }
}

#[derive(Debug, Serialize, Deserialize)]
struct Row {
    #[serde(flatten)]
    gap: Gap,
    trials: u64,
    sentence: String,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(from = "Stored")]
pub struct Gaps {
    #[serde(rename = "gaps", skip_serializing_if = "Vec::is_empty")]
    rows: Vec<Row>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Stored {
    gaps: Vec<Row>,
    unchecked: BTreeMap<String, u64>,
}

impl From<Stored> for Gaps {
    fn from(stored: Stored) -> Gaps {
        let mut gaps = Gaps { rows: stored.gaps };
        for (sentence, trials) in stored.unchecked {
            // A file with rows repeats their sentences, for scripts and for earlier versions.
            if !gaps.rows.iter().any(|row| row.sentence == sentence) {
                gaps.add_with_sentence(earlier::gap(&sentence), trials, sentence);
            }
        }
        gaps
    }
}

impl Gaps {
    pub(in crate::search) fn add(&mut self, gap: Gap, trials: u64) {
        let sentence = gap.to_string();
        self.add_with_sentence(gap, trials, sentence);
    }

    /// A gap keeps its first sentence.
    pub(in crate::search) fn add_with_sentence(&mut self, gap: Gap, trials: u64, sentence: String) {
        match self.rows.iter_mut().find(|row| row.gap == gap) {
            Some(row) => row.trials += trials,
            None => self.rows.push(Row { gap, trials, sentence }),
        }
    }

    /// Keeps the reasons for which a trial has left out the user's checks or small cases, which their topics lack. It counts no trial.
    pub(in crate::search) fn note_reasons(&mut self, evidence: &Evidence) {
        for gap in &evidence.gaps {
            if let GapKind::Skipped { topic } = &gap.kind
                && matches!(
                    topic,
                    Topic::NotJudged { .. }
                        | Topic::UnjudgedCases { .. }
                        | Topic::NoTransactions
                        | Topic::NoServerAssignor
                )
            {
                self.add_with_sentence(Gap::Skipped { topic: topic.clone() }, 0, gap.sentence.clone());
            }
        }
    }

    pub(in crate::search) fn set(&mut self, gap: Gap, trials: u64) {
        self.rows.retain(|row| row.gap != gap);
        if trials > 0 {
            self.add(gap, trials);
        }
    }

    /// Notes that a later trial has made up for one trial with this gap.
    pub(in crate::search) fn close(&mut self, gap: Gap) {
        let left = self.trials(&gap).saturating_sub(1);
        self.set(gap, left);
    }

    pub(in crate::search) fn trials(&self, gap: &Gap) -> u64 {
        self.rows.iter().filter(|row| row.gap == *gap).map(|row| row.trials).sum()
    }

    pub(super) fn merge(&mut self, other: Gaps) {
        for Row { gap, trials, sentence } in other.rows {
            self.add_with_sentence(gap, trials, sentence);
        }
    }

    /// Returns the reason why the search proves nothing, if a single gap is enough for that.
    pub(super) fn obstacle(&self) -> Option<&'static str> {
        self.rows.iter().find_map(|row| match row.gap {
            Gap::UnconfirmedState => {
                Some("a crash state may show a bug; give the search more time, or begin a new one")
            }
            Gap::Unknown(_) => Some("the search has left out a check that this version of Whitewater does not know"),
            _ => None,
        })
    }

    pub(super) fn has_chosen_sources(&self) -> bool {
        self.rows.iter().any(|row| matches!(row.gap, Gap::ChosenSources { .. }))
    }

    /// Returns the checks that the user has asked for, and that some trial has left out.
    pub(super) fn requested_checks(&self) -> impl Iterator<Item = &str> {
        self.rows.iter().filter_map(|row| match &row.gap {
            Gap::Skipped { topic } => topic.requested_check(),
            _ => None,
        })
    }

    /// Returns the lines for the output, each with its number of trials.
    pub(super) fn sentences(&self) -> BTreeMap<String, u64> {
        let mut sentences = BTreeMap::new();
        for row in &self.rows {
            *sentences.entry(row.sentence.clone()).or_default() += row.trials;
        }
        sentences
    }
}
