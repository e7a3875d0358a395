//! Signatures, by which a search tells a new finding from one that it knows.

pub use crate::shrink::cause::cause;
use crate::shrink::cut::acts_as;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fmt};

/// The kind of a violation, and the nemeses that it needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signature {
    /// In words. A search compares the [`Identity`](super::Identity) instead.
    pub kind: String,
    pub nemeses: BTreeSet<String>,
}

impl Signature {
    /// Compares kinds in words, as the accept files of earlier versions have them. Returns whether a violation may have the
    /// same cause as this one: it is of the same kind, and had all its nemeses,
    /// or one that can act as its partition. A message of a node names the cause by itself.
    pub fn explains(&self, other: &Signature) -> bool {
        let quoted = self.kind.split_once(" (").map(|(_, quoted)| quoted);
        let has_message = quoted.is_some_and(|text| !text.starts_with("exit status") && !text.starts_with("signal"));
        self.kind == other.kind && (has_message || other.had(&self.nemeses))
    }

    /// Returns whether it has all these nemeses, or one that can act as their partition.
    pub(in crate::search) fn had(&self, nemeses: &BTreeSet<String>) -> bool {
        nemeses.iter().all(|name| self.nemeses.iter().any(|own| acts_as(own, name)))
    }
}

/// Formats it as `wrong answers under kill and partition`.
impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match Vec::from_iter(self.nemeses.iter().map(String::as_str)).split_last() {
            None => write!(f, "{} without a nemesis", self.kind),
            Some((last, [])) => write!(f, "{} under {last}", self.kind),
            Some((last, others)) => write!(f, "{} under {} and {last}", self.kind, others.join(", ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signature_explains_violations_that_had_all_its_nemeses() {
        let of = |kind: &str, nemeses: &str| Signature {
            kind: kind.to_owned(),
            nemeses: nemeses.split_whitespace().map(str::to_owned).collect(),
        };
        let known = of("outage", "kill partition");
        assert_eq!(known.to_string(), "outage under kill and partition");
        assert!(known.explains(&of("outage", "delay kill partition")) && known.explains(&of("outage", "kill loss")));
        assert!(!of("outage", "loss").explains(&of("outage", "partition")));
        assert!(!known.explains(&of("outage", "kill")) && !known.explains(&of("wrong answers", "kill partition")));
        let is_same = |kind| of(kind, "kill").explains(&of(kind, "pause"));
        assert_eq!(
            ["crash (panic: no log)", "crash (exit status: 2)", "crash (signal: 6)"].map(is_same),
            [true, false, false]
        );
    }
}
