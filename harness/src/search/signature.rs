//! Signatures, by which a search tells a new finding from one that it knows.

use crate::{
    checker::{Results, raft_safety},
    history::Fault,
    nemesis::Family,
    pattern,
    shrink::Symptom,
    system::LogRules,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fmt};

/// The length of the part of a message that tells crashes apart, in characters.
const MESSAGE_MAX: usize = 120;
/// The checker that reports nodes that have ended by themselves.
pub(super) const PROCESSES: &str = "processes";
const WRONG_ANSWERS: &str = "wrong answers";

/// Returns the nemesis that stands for this one in a signature. Some differ only in the moments of their faults.
pub fn cause(nemesis: &str) -> &str {
    Family::find(nemesis).and_then(|family| family.kinds[0].traits.cause).unwrap_or(nemesis)
}

/// Returns whether a nemesis is another one, or can act as it.
pub(super) fn acts_as(nemesis: &str, other: &str) -> bool {
    nemesis == other || Family::find(nemesis).is_some_and(|family| family.kinds[0].traits.may_act_as == Some(other))
}

/// The kind of a violation, and the nemeses that it needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signature {
    /// In words. A search compares the [`Identity`](super::Identity) instead.
    pub kind: String,
    pub nemeses: BTreeSet<String>,
}

impl Signature {
    /// Returns whether a violation may have the same cause as this one: it is of the same kind, and had all its nemeses,
    /// or one that can act as its partition. A message of a node names the cause by itself.
    pub fn explains(&self, other: &Signature) -> bool {
        let quoted = self.kind.split_once(" (").map(|(_, quoted)| quoted);
        let has_message = quoted.is_some_and(|text| !text.starts_with("exit status") && !text.starts_with("signal"));
        self.kind == other.kind && (has_message || other.had(&self.nemeses))
    }

    /// Returns whether it has all these nemeses, or one that can act as their partition.
    pub(super) fn had(&self, nemeses: &BTreeSet<String>) -> bool {
        nemeses.iter().all(|name| self.nemeses.iter().any(|own| acts_as(own, name)))
    }
}

/// Formats it as `wrong answers under kill and partition`.
impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match Vec::from_iter(self.nemeses.iter().map(String::as_str)).split_last() {
            None => write!(f, "{} without a fault", self.kind),
            Some((last, [])) => write!(f, "{} under {last}", self.kind),
            Some((last, others)) => write!(f, "{} under {} and {last}", self.kind, others.join(", ")),
        }
    }
}

/// The first violation of a property in a trial, with all nemeses that may have caused it. [`Observed`](super::Observed)
/// tells more violations apart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suspect {
    pub signature: Signature,
    pub symptom: Symptom,
    pub summary: String,
    /// In ns since the start of the workload, if it is known.
    pub time: Option<u64>,
}

impl Suspect {
    /// Returns the violations of a run, the most conclusive first. Missed limits count only if nothing else is violated,
    /// and wrong answers only if no rule of Raft is broken: they are its consequence.
    pub fn all(results: &Results) -> Vec<Suspect> {
        let mut symptoms = Symptom::all(results);
        if symptoms.iter().any(|(symptom, _)| symptom.is_safety()) {
            symptoms.retain(|(symptom, _)| symptom.is_safety());
        }
        let suspect = |(symptom, time): (Symptom, Option<u64>)| {
            let violations = results.checkers.get(&symptom.checker).into_iter().flat_map(|result| &result.violations);
            let violation = violations.into_iter().find(|violation| violation.property == symptom.property);
            let summary = violation.map_or(&results.reason, |violation| &violation.summary).clone();
            let lines = violation.map(|violation| violation.explanation.as_slice()).unwrap_or_default();
            let nemeses = nemeses_until(results, time);
            Suspect { signature: Signature { kind: kind(&symptom, &summary, lines), nemeses }, symptom, summary, time }
        };
        let mut suspects: Vec<Suspect> = symptoms.into_iter().map(suspect).collect();
        if suspects.iter().any(|suspect| suspect.symptom.checker == raft_safety::NAME) {
            suspects.retain(|suspect| suspect.signature.kind != WRONG_ANSWERS);
        }
        suspects
    }
}

/// Returns the nemeses whose faults had begun at this time, or at all if it is not known.
pub(super) fn nemeses_until(results: &Results, time: Option<u64>) -> BTreeSet<String> {
    let is_before = |fault: &&Fault| fault.started.is_some_and(|started| time.is_none_or(|time| started <= time));
    results.faults.iter().filter(is_before).map(|fault| cause(&fault.nemesis).to_owned()).collect()
}

/// Returns the kind in the words that accept files of earlier versions have. These words must not change.
pub(super) fn kind(symptom: &Symptom, summary: &str, explanation: &[String]) -> String {
    match symptom.checker.as_str() {
        PROCESSES => {
            let message = explanation.iter().find(|line| LogRules::default().judge(line).is_some());
            // Java and Python name an exception.
            let is_exception = |line: &&String| ["Exception: ", "Error: "].iter().any(|end| line.contains(end));
            let message = message.or_else(|| explanation.iter().rfind(is_exception));
            let status = summary.split_once(": ").map_or(summary, |(_, status)| status);
            format!("crash ({})", message.map_or(status.to_owned(), |message| masked(message)))
        }
        "logs" => format!("forbidden line ({})", masked(explanation.get(1).map_or(summary, String::as_str))),
        "own-check" => "failed own check".to_owned(),
        raft_safety::NAME => "broken rules of Raft".to_owned(),
        "elections" => "too many elections".to_owned(),
        _ if symptom.is_safety() => WRONG_ANSWERS.to_owned(),
        _ => "outage".to_owned(),
    }
}

fn masked(line: &str) -> String {
    pattern::masked(line.trim(), "#").chars().take(MESSAGE_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_crashes_are_of_one_kind_if_they_differ_only_in_numbers() {
        let symptom = Symptom { checker: "processes".to_owned(), property: "Process Liveness".to_owned() };
        let of = |line: &str| {
            kind(&symptom, "node n2 ended by itself: exit status: 2", &["its output:".into(), line.into()])
        };
        let first = of("panic: tocommit(45) is out of range at 0xc0004f, member 8e9e05c5");
        assert_eq!(first, "crash (panic: tocommit(#) is out of range at #, member #)");
        assert_eq!(first, of("panic: tocommit(7) is out of range at 0x1, member 11ab"));
        assert_ne!(first, of("panic: no snapshot"));
        assert_eq!(of("java.io.IOException: gap at 0x12"), "crash (java.io.IOException: gap at #)");
        assert_eq!(of("bye"), "crash (exit status: 2)");
    }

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
