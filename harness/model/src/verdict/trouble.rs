//! A failure that is not the system's, and the accusations that it may have caused.

use super::{Accusation, Identity, Rule};
use crate::checker::assertions;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Trouble {
    pub kind: TroubleKind,
    pub harm: Harm,
    pub sentence: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TroubleKind {
    /// A checker has broken down, or the history is broken.
    Checker,
    /// The simulator lacks something that a program needs, or has slowed it down.
    Simulator,
    /// Another part of Whitewater has failed, or the machine.
    Harness,
    /// The user's files have a mistake that showed only during the run.
    SetUp,
}

/// The accusations that a trouble may have caused. Times are in ns since the start of the workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "to", rename_all = "kebab-case")]
pub enum Harm {
    Nothing,
    /// The end of this process.
    Process {
        id: u32,
    },
    /// Those for which a program has named this file as the cause.
    Naming {
        path: String,
    },
    /// Those of this bug.
    Bug {
        identity: Identity,
    },
    /// The failures of programs from this time on, on one node or anywhere. A correct program may end if the machine refuses
    /// it something, but it gives no wrong answer, and keeps its assertions. A line in a log has no time. It is excused
    /// only on the named node, or if the trouble may have lasted for the whole run.
    Programs {
        node: Option<String>,
        since: u64,
    },
    /// The missed limits, because a program was slowed down.
    Limits,
    /// All from this time on, because data is damaged.
    Everything {
        since: u64,
    },
}

impl Trouble {
    pub fn new(kind: TroubleKind, harm: Harm, sentence: impl Into<String>) -> Trouble {
        Trouble { kind, harm, sentence: sentence.into() }
    }

    pub fn of_harness(harm: Harm, sentence: impl Into<String>) -> Trouble {
        Trouble::new(TroubleKind::Harness, harm, sentence)
    }

    pub(super) fn rule(&self) -> Rule {
        if self.kind == TroubleKind::SetUp { Rule::SetUp } else { Rule::Whitewater }
    }

    pub(super) fn of_checker(sentence: String) -> Trouble {
        Trouble::new(TroubleKind::Checker, Harm::Nothing, sentence)
    }
}

impl Harm {
    pub fn may_cause(&self, accusation: &Accusation) -> bool {
        let origin = &accusation.origin;
        let may_be_from = |since: &u64| accusation.time.is_none_or(|time| time >= *since);
        match self {
            Harm::Nothing => false,
            Harm::Process { id } => origin.process == Some(*id),
            Harm::Naming { path } => names(&origin.said, path),
            Harm::Bug { identity } => identity.is_shown_by(&origin.identity),
            Harm::Programs { node, since } => {
                let is_failure = accusation.is_of_program() && accusation.checker != assertions::NAME;
                let is_reached = match node {
                    Some(_) => *node == origin.node && may_be_from(since),
                    None => accusation.time.unwrap_or(0) >= *since,
                };
                is_failure && is_reached
            }
            Harm::Limits => accusation.is_limit(),
            Harm::Everything { since } => may_be_from(since),
        }
    }
}

/// Returns whether a text has this path, and not only a longer one that begins with it.
fn names(text: &str, path: &str) -> bool {
    let goes_on = |letter: char| letter.is_alphanumeric() || "/_-".contains(letter);
    text.match_indices(path).any(|(at, _)| !text[at + path.len()..].starts_with(goes_on))
}
