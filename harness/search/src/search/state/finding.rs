//! A finding, and its symptoms. Each symptom has a run and a test of its own.

use crate::{
    exit::Exit,
    nemesis::StruckStep,
    search::{Identity, Observed, Signature},
    shrink::{NeededFeatures, Symptom},
    statistics::Rate,
    store::{RunDir, read_json},
    verdict::{Accusation, Evidence},
};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};
use whitewater_model::labels::NodeLabels;

/// The fields `signature`, `symptom`, `summary` and `reproduce` repeat those of the first case.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Finding {
    pub number: u32,
    pub signature: Signature,
    pub symptom: Symptom,
    /// The checkers and properties of all trials that showed the finding.
    pub symptoms: BTreeSet<String>,
    pub summary: String,
    /// At least one. The first is the one that is shrunk and replayed.
    #[serde(default)]
    pub cases: Vec<Case>,
    /// The number of trials that showed it.
    pub trials: u64,
    /// The time of the search at which it was first seen, in seconds.
    pub first_s: f64,
    /// The source of the trial that showed it first. Earlier versions did not store that.
    #[serde(default)]
    pub source: Option<String>,
    /// How often its faults showed it again; `None` before the first replay.
    pub replays: Option<Rate>,
    /// Set only by earlier versions: the run of the first case repeats a trial that began at a checkpoint.
    #[doc(hidden)]
    #[serde(default)]
    pub repeats_branch: bool,
    /// `None` if its first trial had no features.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub features: Option<NeededFeatures>,
    /// The features without which it may not be accepted. A trial that lacks one gives another finding.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accepted_with: Vec<String>,
    pub is_shrunk: bool,
    /// Whether all of its symptoms are accepted.
    pub is_accepted: bool,
    /// The number of faults in the saved test, and how often it repeats them.
    pub faults: usize,
    #[serde(default)]
    pub rounds: u32,
    /// The saved tests that the search has run.
    #[doc(hidden)]
    #[serde(default)]
    pub saved_tests: Vec<SavedTest>,
    /// The steps at which faults have struck before its first case.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub steps: BTreeSet<StruckStep>,
    /// The violations that all trials with its first case have shown. Earlier versions did not store them.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub companions: Option<BTreeSet<Identity>>,
    /// The findings that it has gathered as one bug, with the one that it was before. `cases` has all their cases, in order.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<Finding>,
    pub reproduce: String,
}

/// How the saved test of a case did when the search ran it.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SavedTest {
    /// The position of the case.
    pub case: usize,
    /// The single runs, each with another seed, and those of them that showed the finding.
    pub failed: Rate,
    /// The runs that did not show it, and did not pass either.
    pub failed_otherwise: u32,
    /// The greatest number of runs that the file asks for.
    pub runs: u32,
    /// Whether so many runs are unlikely to miss the finding.
    pub is_reliable: bool,
}

/// One symptom of a finding in one variant, as its saved run shows it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Case {
    #[serde(flatten)]
    pub observed: Observed,
    pub is_accepted: bool,
    /// The nemeses without which it would not be accepted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub accepted_under: BTreeSet<String>,
    /// The command that runs the saved test.
    pub reproduce: String,
}

impl Case {
    pub(in crate::search) fn new(observed: Observed) -> Case {
        Case { observed, is_accepted: false, accepted_under: BTreeSet::new(), reproduce: String::new() }
    }

    /// Returns words such as `set-full: Lost Element, in the variant fast`.
    fn name(&self) -> String {
        let variant = self.observed.variant.iter().map(|name| format!(", in the variant {name}"));
        format!("{}{}", self.observed.symptom, variant.collect::<String>())
    }
}

impl Finding {
    pub(in crate::search) fn new(number: u32, observed: Observed, first_s: f64) -> Finding {
        Finding {
            number,
            signature: observed.signature.clone(),
            symptom: observed.symptom.clone(),
            symptoms: [observed.symptom.to_string()].into(),
            summary: observed.summary.clone(),
            trials: 0,
            first_s,
            source: None,
            replays: None,
            repeats_branch: false,
            features: None,
            accepted_with: Vec::new(),
            is_shrunk: observed.signature.nemeses.is_empty(),
            is_accepted: false,
            faults: 0,
            rounds: 1,
            saved_tests: Vec::new(),
            steps: BTreeSet::new(),
            companions: None,
            parts: Vec::new(),
            reproduce: String::new(),
            cases: vec![Case::new(observed)],
        }
    }

    pub fn first(&self) -> &Observed {
        &self.cases[0].observed
    }

    /// Returns the runs of the test of the case at this position, or `None` if it has not been run.
    #[doc(hidden)]
    pub fn saved_test(&self, position: usize) -> Option<&SavedTest> {
        self.saved_tests.iter().find(|saved| saved.case == position)
    }

    pub(in crate::search) fn kept_features(&self) -> &[String] {
        self.features.as_ref().map_or(&[], |it| &it.kept)
    }

    /// Returns whether a violation in a trial with these features can belong to this finding. Most bugs of features need
    /// no fault, so nemeses do not tell them apart. Another symptom in another variant is then another finding.
    pub(in crate::search) fn can_show_as(&self, observed: &Observed, features: &[String]) -> bool {
        let is_related = self.first().symptom == observed.symptom || self.first().variant == observed.variant;
        self.features.as_ref().is_none_or(|own| own.are_among(features) && is_related)
            && self.accepted_with.iter().all(|name| features.contains(name))
    }

    /// Returns whether a trial had what this finding may need. While its features are in doubt, it must not take in the
    /// violation of a trial without any, or of one that differs in both features and nemeses.
    pub(in crate::search) fn may_cause(&self, observed: &Observed, features: &[String]) -> bool {
        let is_in_doubt = self.features.as_ref().is_some_and(|own| own.needed.is_empty());
        let has_all = self.kept_features().iter().all(|name| features.contains(name));
        let is_similar = !features.is_empty() && self.first().signature.nemeses == observed.signature.nemeses;
        !is_in_doubt || has_all || is_similar || observed.identity.has_message()
    }

    /// Returns whether the other finding may have the same cause.
    pub(in crate::search) fn explains(&self, other: &Finding) -> bool {
        let fits = |one: &Finding, other: &Finding| one.can_show_as(other.first(), other.kept_features());
        self.first().explains(other.first())
            && self.has_steps_of(other)
            && self.may_cause(other.first(), other.kept_features())
            && fits(self, other)
            && fits(other, self)
    }

    /// Returns the symptom of a case under the nemeses that the finding needs.
    pub(in crate::search) fn shown(&self, case: &Case) -> Observed {
        let mut observed = case.observed.clone();
        observed.signature.nemeses.clone_from(&self.first().signature.nemeses);
        observed
    }

    /// Returns the name of a case. If another one has that name, it also says what differs.
    pub fn name_of(&self, case: &Case) -> String {
        let (name, identity) = (case.name(), &case.observed.identity);
        let is_namesake =
            |it: &&Case| it.observed.symptom == case.observed.symptom && it.observed.variant == case.observed.variant;
        match identity {
            _ if self.cases.iter().filter(is_namesake).count() < 2 => name,
            Identity::Crash { frames, .. } if frames.len() > 1 => {
                format!("{name}, as {identity}, called from {}", frames[1..].join(", "))
            }
            _ => format!("{name}, as {identity}"),
        }
    }

    /// Updates the fields that repeat those of the cases.
    pub(in crate::search) fn sum_up(&mut self) {
        let Case { observed, reproduce, .. } = self.cases[0].clone();
        (self.signature, self.symptom) = (observed.signature, observed.symptom);
        (self.summary, self.reproduce) = (observed.summary, reproduce);
        self.symptoms.extend(self.cases.iter().map(|case| case.observed.symptom.to_string()));
    }

    /// Returns the position of the case with the symptom and the variant of this violation.
    pub(in crate::search) fn position(&self, other: &Observed) -> Option<usize> {
        self.cases.iter().position(|case| case.observed.is_like(other))
    }

    /// Returns the symptoms that have no case. Earlier versions kept only one run for all.
    pub fn symptoms_without_case(&self) -> impl Iterator<Item = &String> {
        self.symptoms.iter().filter(|name| self.cases.iter().all(|case| case.observed.symptom.to_string() != **name))
    }

    /// Returns words such as `wrong answers (lost) under kill, in the variant fast`.
    pub fn title(&self) -> String {
        let variants = BTreeSet::from_iter(self.cases.iter().filter_map(|case| case.observed.variant.as_deref()));
        match &Vec::from_iter(variants)[..] {
            [] => self.first().signature.to_string(),
            [one] => format!("{}, in the variant {one}", self.first().signature),
            all => format!("{}, in the variants {}", self.first().signature, all.join(", ")),
        }
    }

    /// Returns what broke in the case at this position, with the message that its saved run has.
    #[doc(hidden)]
    pub fn headline(&self, search: &Path, position: usize) -> String {
        let observed = &self.cases[position].observed;
        let run = RunDir::new(self.folder(search, position).join("run"));
        let evidence = read_json(&run.results()).map(|results| Evidence::read(&run, &results)).unwrap_or_default();
        let headline = evidence.subject(&run).map_or_else(|| observed.summary.clone(), Accusation::headline);
        let headline = NodeLabels::read(&run).apply(&headline);
        let variant = observed.variant.as_ref().map(|name| format!(", in the variant {name}")).unwrap_or_default();
        match observed.identity {
            Identity::WrongAnswer { .. } | Identity::BrokenRaft | Identity::Outage => {
                format!("{}{variant}: {headline}", observed.identity)
            }
            _ => headline + &variant,
        }
    }

    /// Returns the folder of the case at this position.
    pub fn folder(&self, search: &Path, position: usize) -> PathBuf {
        let folder = search.join("findings").join(self.number.to_string());
        if position == 0 { folder } else { folder.join("symptoms").join((position + 1).to_string()) }
    }

    pub(in crate::search) fn folders(&self, search: &Path) -> Vec<PathBuf> {
        (0..self.cases.len()).map(|position| self.folder(search, position)).collect()
    }

    pub fn exit(&self) -> Exit {
        if self.is_accepted { Exit::Valid } else { self.exit_unless_accepted() }
    }

    pub fn exit_unless_accepted(&self) -> Exit {
        if self.first().symptom.is_safety() { Exit::Violation } else { Exit::Gate }
    }
}
