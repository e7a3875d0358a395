//! Something that a run has not shown.

use super::Topic;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Gap {
    #[serde(flatten)]
    pub kind: GapKind,
    pub weight: Weight,
    pub sentence: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum GapKind {
    /// A checker has run, and could not decide.
    Undecided { checker: String },
    /// The operations are too few or of too few kinds, or never reached a situation.
    Operations,
    /// The faults had too little effect. A search adds up those of all its trials.
    Faults,
    /// The same for a nemesis of which no fault had any effect.
    IdleNemesis { nemesis: String },
    /// Something was not checked, or was excused.
    Skipped {
        #[serde(deserialize_with = "Topic::read_any_version")]
        topic: Topic,
    },
}

/// The effect of a gap on a run without a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Weight {
    Warning,
    /// The verdict line names it.
    Remark,
    /// The exit code is 4.
    ProvesNothing,
    /// The exit code is 2.
    Unknown,
}

impl Gap {
    pub fn new(kind: GapKind, weight: Weight, sentence: impl Into<String>) -> Gap {
        Gap { kind, weight, sentence: sentence.into() }
    }

    /// Creates a remark, or the reason why the run proves nothing.
    pub fn remark(kind: GapKind, sentence: impl Into<String>, is_decisive: bool) -> Gap {
        Gap::new(kind, if is_decisive { Weight::ProvesNothing } else { Weight::Remark }, sentence)
    }

    /// Creates a remark that consists of its topic and a detail, such as `, because a fault was not undone`.
    pub fn skipped(topic: Topic, detail: &str) -> Gap {
        let sentence = format!("{topic}{detail}");
        Gap::new(GapKind::Skipped { topic }, Weight::Remark, sentence)
    }

    /// Creates the gap of a limit or a check that the user has asked for. The run then proves nothing.
    pub fn not_judged(check: &str, reason: &str) -> Gap {
        let topic = Topic::NotJudged { check: check.to_owned() };
        Gap { weight: Weight::ProvesNothing, ..Gap::skipped(topic, &format!(": {reason}")) }
    }

    /// Makes this gap a remark if it only says that one of these nemeses had no effect.
    #[doc(hidden)]
    pub fn allow_idle(&mut self, nemeses: &[String]) {
        if matches!(&self.kind, GapKind::IdleNemesis { nemesis } if nemeses.contains(nemesis)) {
            self.weight = self.weight.min(Weight::Remark);
        }
    }

    /// Returns whether other trials of a search can make up for this gap, so that its own trial still counts.
    pub(super) fn is_closed_by_other_trials(&self) -> bool {
        matches!(
            self.kind,
            GapKind::Faults | GapKind::IdleNemesis { .. } | GapKind::Skipped { topic: Topic::NotJudged { .. } }
        )
    }

    pub(super) fn undecided(checker: &str, sentence: String) -> Gap {
        Gap::new(GapKind::Undecided { checker: checker.to_owned() }, Weight::Unknown, sentence)
    }
}
