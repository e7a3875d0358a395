//! The violations and the missed limits of a trial, each as the data by which a search compares it with others.

use super::signature::Signature;
use crate::{
    checker::Results,
    pattern,
    shrink::{
        Symptom,
        cause::{nemeses_before, onset},
    },
    verdict::{Accusation, Evidence, Identity, NO_CRASH, PROCESSES},
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// One symptom in one trial.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Observed {
    pub identity: Identity,
    /// The identity in words, and all nemeses that may have caused it. No comparison uses the words.
    pub signature: Signature,
    /// The kind that it has in the accept files of earlier versions.
    pub earlier_kind: String,
    pub symptom: Symptom,
    pub variant: Option<String>,
    pub summary: String,
    /// In ns since the start of the workload, if it is known.
    pub time: Option<u64>,
}

impl Observed {
    /// Returns the symptoms of a run that was stored without its evidence.
    pub fn all(results: &Results, variant: Option<&str>) -> Vec<Observed> {
        Observed::of(&Evidence::of_earlier(results), results, variant)
    }

    fn new(accusation: &Accusation, evidence: &Evidence, results: &Results, variant: Option<&str>) -> Observed {
        let Accusation { checker, summary, origin, .. } = accusation;
        let mut violations = results.checkers.get(checker).into_iter().flat_map(|result| &result.violations);
        let violation = violations.find(|it| it.summary == *summary && it.time == accusation.time);
        Observed {
            identity: origin.identity.clone(),
            signature: Signature { kind: origin.identity.to_string(), nemeses: nemeses_before(accusation, results) },
            earlier_kind: evidence.kind_in_words(accusation, violation.map_or(&[], |it| &it.explanation)),
            symptom: accusation.symptom(),
            variant: variant.map(str::to_owned),
            summary: summary.clone(),
            time: onset(accusation),
        }
    }

    /// Returns each different symptom of a run, with its earliest violation. Consequences are left out: wrong answers
    /// if a rule of Raft is broken, and missed limits then or if a node has ended by itself. A failed case of SQL may have ended it, too, and then stands for that crash.
    pub(in crate::search) fn of(evidence: &Evidence, results: &Results, variant: Option<&str>) -> Vec<Observed> {
        let mut all = Vec::<Observed>::new();
        for accusation in evidence.standing() {
            let observed = Observed::new(accusation, evidence, results, variant);
            if !all.iter().any(|known| known.is_like(&observed)) {
                all.push(observed);
            }
        }
        let has_broken_raft = all.iter().any(|it| it.identity == Identity::BrokenRaft);
        let has_cause = has_broken_raft || all.iter().any(|it| it.is_crash() || it.identity.case().is_some());
        let has_crashing_case =
            all.iter().any(|it| it.identity.case().is_some_and(|(property, _)| property == NO_CRASH));
        all.retain(|it| match it.identity {
            _ if !it.symptom.is_safety() => !has_cause,
            Identity::Crash { .. } | Identity::ForbiddenLine { .. } => !has_crashing_case,
            _ if it.identity.is_overflow() => true,
            Identity::WrongAnswer { .. } | Identity::Property { .. } => !has_broken_raft,
            _ => true,
        });
        all
    }

    /// Returns whether a node has ended by itself.
    pub fn is_crash(&self) -> bool {
        self.symptom.checker == PROCESSES
    }

    /// Returns whether both are the same symptom in the same variant, whatever their faults.
    pub fn is_like(&self, other: &Observed) -> bool {
        (&self.identity, &self.symptom, &self.variant) == (&other.identity, &other.symptom, &other.variant)
    }

    /// Returns whether `other` may have the same cause.
    pub fn explains(&self, other: &Observed) -> bool {
        other.is_of(&self.identity, &self.signature.nemeses)
    }

    /// Returns whether it has this identity, and had these nemeses. A message of a node names the cause by itself.
    pub fn is_of(&self, identity: &Identity, nemeses: &BTreeSet<String>) -> bool {
        identity.covers(&self.identity) && (identity.has_message() || self.signature.had(nemeses))
    }

    /// As [`Observed::is_of`], for a kind in words, in which `*` stands for any text.
    pub fn is_of_kind(&self, kind: &str, nemeses: &BTreeSet<String>) -> bool {
        let earlier =
            |nemeses: &BTreeSet<String>| Signature { kind: self.earlier_kind.clone(), nemeses: nemeses.clone() };
        [&self.earlier_kind, &self.signature.kind].iter().any(|words| pattern::matches(kind, words))
            && earlier(nemeses).explains(&earlier(&self.signature.nemeses))
    }
}
