//! All that a search knows, as `search.json` has it. The file is replaced after each trial, so a search can go on from it.

mod account;
mod avoided;
mod branching;
mod bugs;
#[allow(clippy::disallowed_methods)]
mod checkpoint;
mod coverage;
mod earlier;
mod features;
mod finding;
mod gaps;
mod merge;
mod moments;
mod points;
mod unchecked;
mod verdict;
mod warnings;

pub use account::{Account, Group, Undecided};
pub(super) use account::{End, Shown};
pub(super) use branching::Suspect;
pub(super) use checkpoint::Checkpoint;
pub use coverage::{Coverage, Tally};
pub use finding::{Case, Finding, SavedTest};
pub(super) use gaps::Gap;
pub use merge::{merge, read_parts};
pub use moments::Moments;
pub(super) use moments::Seen;
pub(super) use points::Way;
pub use points::{PointRow, Points};

use super::{
    Identity, Measurements, Observed,
    triage::{Control, UnusedEntry},
};
use crate::{
    exit::Exit,
    nemesis::StruckStep,
    series::Slice,
    shrink::NeededFeatures,
    span::Span,
    store::{read_json, replace_json},
    test::{RunSpec, StartTime},
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::{Path, PathBuf},
};

pub const FILE: &str = "search.json";
const VERSION: u32 = 1;
/// The greatest time that a stored search can have taken, in seconds.
const SPENT_MAX_S: f64 = 1e9;
/// The folder for the first trial in which a node did not start, and the words that follow `3 trials`.
pub(super) const NO_START_FOLDER: &str = "undecided/no-start";
const NO_START_PHRASE: &str = "ended because a node did not start";

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct State {
    pub version: u32,
    pub system: String,
    /// The seed of the first trial. Those of the others follow from it.
    pub seed: u64,
    /// The start of its simulations without `--start-time`. It depends on the day, so a resumed search has to keep it.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub usual_start: Option<StartTime>,
    /// The part of a search on several machines that this one is.
    #[serde(default)]
    pub slice: Option<Slice>,
    /// Whether the search has used its budget, or has ended at a finding.
    #[serde(default)]
    pub is_finished: bool,
    /// Whether its budget was a number of trials.
    #[serde(default)]
    pub counts_trials: bool,
    /// The number of trials that have begun.
    pub trials: u64,
    /// Those of them that a source has proposed.
    #[serde(default)]
    pub drawn: u64,
    /// The trials that have ended, by their source.
    #[serde(default)]
    pub sources: BTreeMap<String, SourceRow>,
    /// The crash states that have failed their checks, and those of them that a run has confirmed.
    #[serde(default)]
    pub failed_states: Tally,
    /// The trials that were deterministic, and those that went on from a moment of another one.
    #[serde(default)]
    pub deterministic_trials: u64,
    #[serde(default)]
    pub branches: u64,
    #[doc(hidden)]
    #[serde(default)]
    pub branching: branching::BranchAccount,
    /// The reason why the search has turned from deterministic trials to real ones before their time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub real_because: Option<String>,
    #[serde(default)]
    pub account: Account,
    /// The time of this search and of those that it continues, in seconds.
    pub spent_s: f64,
    /// The time that the last part of the search has left unused, because no trial fitted into it, in seconds.
    #[serde(default)]
    #[doc(hidden)]
    pub unused_s: f64,
    /// The time from the beginning to the end of all trials, and the part of it in which clients worked, in seconds.
    pub trials_s: f64,
    pub workloads_s: f64,
    /// The budget that the first drawn trial would have needed, if there was no time for it.
    #[serde(default)]
    pub needed: Option<Span>,
    pub profile: Option<Measurements>,
    pub coverage: Coverage,
    /// Whether an assertion that no trial has reached fails the gate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub requires_assertions: bool,
    /// The trials by their variant, and how many of them were judged.
    #[serde(default)]
    pub variants: BTreeMap<String, Tally>,
    /// The drawn trials by their variant.
    #[serde(default)]
    pub turns: BTreeMap<String, u64>,
    pub findings: Vec<Finding>,
    /// The replays without the nemeses of accepted findings that were judged.
    #[serde(default)]
    pub controls: Vec<Control>,
    /// The number of findings so far, with those that turned out to be others.
    pub last_number: u32,
    /// The missed limits that wait for replays, and the number of those so far.
    #[serde(default)]
    pub doubts: Vec<Doubt>,
    #[serde(default)]
    pub last_doubt: u32,
    /// The trials of `account` without a verdict, by their exit code: their number, and the reason of one.
    pub undecided: BTreeMap<u8, (u64, String)>,
    /// The trials of `account` and `doubts` whose missed limits are no findings.
    pub unconfirmed: u64,
    /// Sentences about the options, and about entries of `--accept` that accept too much.
    #[serde(default)]
    pub warnings: Vec<String>,
    #[doc(hidden)]
    #[serde(flatten)]
    pub trial_warnings: warnings::TrialWarnings,
    /// The warnings of trials about reports of crashes that are no violations.
    #[serde(default)]
    pub printed: Vec<String>,
    /// The identity of each of them, unless it was stored without one and its run is gone.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub printed_identities: Vec<Option<Identity>>,
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "warnings::TrialCounts::is_empty")]
    pub printed_counts: warnings::TrialCounts,
    /// The undecided trials in which a node did not start. The kinds of `account` cannot gain a variant.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub no_start: Option<Group>,
    #[doc(hidden)]
    #[serde(flatten)]
    pub gaps: gaps::Gaps,
    /// The skipped checks in words, each with its number of trials. It is only for output, and is filled when the search
    /// is read or saved.
    #[serde(skip_deserializing, skip_serializing_if = "BTreeMap::is_empty")]
    pub unchecked: BTreeMap<String, u64>,
    /// For each checker that has run, the number of trials in which it had something to judge.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub judged_by: BTreeMap<String, u64>,
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub started_commands: BTreeSet<String>,
    /// The entries of `--accept` that match no finding.
    #[serde(default)]
    pub unused: Vec<String>,
    /// The same as data.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unused_entries: Vec<UnusedEntry>,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SourceRow {
    pub trials: u64,
    pub wall_s: f64,
    /// Only simulations count here. Real trials share one process.
    pub cpu_s: f64,
    /// The findings that it was the first to show.
    pub findings: u64,
}

/// The limits that one trial has missed, until replays have decided whether they are findings.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Doubt {
    pub number: u32,
    pub limits: Vec<Observed>,
    /// Whether the cluster or a node did not come back after the load.
    pub is_after_load: bool,
    /// The number of trials whose end depends on it.
    pub trials: u64,
    #[serde(default)]
    pub source: Option<String>,
    pub reproduce: String,
}

impl Doubt {
    pub fn folder(&self, search: &Path) -> PathBuf {
        search.join("unconfirmed").join(self.number.to_string())
    }

    pub fn reason(&self) -> String {
        let first = self.limits.first();
        let variant = first.and_then(|it| it.variant.as_ref()).map(|name| format!("in the variant {name}: "));
        variant.into_iter().chain(first.map(|limit| limit.summary.clone())).collect()
    }
}

/// A finding that has become a part of another one.
pub struct Joined {
    pub gone: Finding,
    pub kept: u32,
    /// The old and the new position of each case that the other one lacked.
    pub moved: Vec<(usize, usize)>,
}

impl State {
    pub fn new(system: String, seed: u64) -> State {
        State { version: VERSION, system, seed, is_finished: true, ..State::default() }
    }

    /// Returns whether a folder is that of a search.
    pub fn is_in(folder: &Path) -> bool {
        folder.join(FILE).exists()
    }

    /// # Errors
    /// If the folder has no search, or one of another system than the given one.
    pub fn read(folder: &Path, system: Option<&str>) -> Result<State, String> {
        let mut state: State = read_json(&folder.join(FILE))?;
        match system.filter(|system| *system != state.system) {
            _ if state.version != VERSION => {
                return Err(format!("version {} of {FILE} is not known", state.version));
            }
            Some(system) => return Err(format!("this search tested {}, and not {system}", state.system)),
            None if !(0.0..SPENT_MAX_S).contains(&state.spent_s) => {
                return Err(format!("{FILE}: `spent_s` is not a time that a search can take"));
            }
            None if !(0.0..SPENT_MAX_S).contains(&state.unused_s) => {
                return Err(format!("{FILE}: `unused_s` is not a time that a search can take"));
            }
            None => earlier::complete(&mut state, folder)?,
        }
        if let Some(finding) = state.findings.iter().find(|finding| !finding.has_cases_of_parts()) {
            return Err(format!("{FILE}: the `parts` of finding {} do not fit its `cases`", finding.number));
        }
        // These trials were running when the search was killed.
        let lost = state.trials.saturating_sub(state.account.clean + state.account.with_finding);
        let lost = lost.saturating_sub(state.groups().iter().map(|(_, group)| group.trials).sum());
        if lost > 0 {
            state.account.add(Undecided::Interrupted, lost, "the search was ended");
        }
        state.unchecked = state.gaps.sentences();
        Ok(state)
    }

    pub(super) fn finding(&mut self, number: u32) -> &mut Finding {
        self.findings.iter_mut().find(|finding| finding.number == number).expect("the finding is known")
    }

    /// Returns the position of the finding to which a violation belongs.
    fn position_of(&self, observed: &Observed, features: &[String], steps: &BTreeSet<StruckStep>) -> Option<usize> {
        // Until a finding is shrunk, any of its nemeses may be the cause.
        let is_open = |it: &Finding| {
            let has_common = !it.first().signature.nemeses.is_disjoint(&observed.signature.nemeses);
            !it.is_shrunk && !it.is_accepted && it.first().identity.is_shown_by(&observed.identity) && has_common
        };
        let first = |fits: &dyn Fn(&Finding) -> bool| {
            self.findings
                .iter()
                .position(|it| fits(it) && it.may_cause(observed, features) && !self.is_elsewhere(it, observed, steps))
        };
        let explains = |it: &Finding| it.first().explains(observed) && it.can_show_as(observed, features);
        let known = first(&|it| explains(it) && it.position(observed).is_some());
        known.or_else(|| first(&explains)).or_else(|| first(&is_open))
    }

    /// Adds a violation to its finding. Returns the number of that finding, and the position of the case if it is new.
    pub(super) fn note(
        &mut self,
        observed: Observed,
        (features, steps): (&[String], &BTreeSet<StruckStep>),
        source: Option<&str>,
        now_s: f64,
    ) -> (u32, Option<usize>) {
        let Some(finding) = self.position_of(&observed, features, steps).map(|position| &mut self.findings[position])
        else {
            self.last_number += 1;
            let features =
                (!features.is_empty()).then(|| NeededFeatures { kept: features.to_vec(), needed: Vec::new() });
            self.findings.push(Finding {
                features,
                steps: steps.clone(),
                source: source.map(str::to_owned),
                ..Finding::new(self.last_number, observed, now_s)
            });
            return (self.last_number, Some(0));
        };
        if finding.position(&observed).is_some() {
            return (finding.number, None);
        }
        finding.cases.push(Case::new(observed));
        (finding.number, Some(finding.cases.len() - 1))
    }

    /// Returns the position of this machine among those that share the search.
    pub(super) fn slice_index(&self) -> usize {
        self.slice.map_or(0, |slice| slice.number - 1)
    }

    pub(super) fn seed_at(&self, position: u64) -> u64 {
        self.seed.wrapping_add(position).wrapping_add((self.slice_index() as u64) << 40)
    }

    pub(super) fn count_start(&mut self, test: &RunSpec) {
        self.trials += 1;
        self.deterministic_trials += u64::from(test.deterministic);
    }

    /// Counts the end of a trial.
    pub(super) fn count(&mut self, end: &End, is_drawn: bool) {
        self.account.passed += u64::from(is_drawn && matches!(end, End::Clean | End::Accepted));
        match end {
            End::Clean => self.account.clean += 1,
            End::Finding | End::Accepted => self.account.with_finding += 1,
            End::Doubted(number) => {
                self.doubts.iter_mut().filter(|it| it.number == *number).for_each(|it| it.trials += 1)
            }
            End::Undecided(kind, reason) => _ = self.account.add(*kind, 1, reason),
        }
    }

    /// Joins the findings that this one explains, or that explain it.
    pub(super) fn join(&mut self, number: u32) -> Vec<Joined> {
        let Some(finding) = self.findings.iter().find(|finding| finding.number == number) else { return Vec::new() };
        let causes = self.findings.iter().filter(|it| it.explains(finding));
        let simplest =
            causes.min_by_key(|it| (it.first().signature.nemeses.len(), !it.is_shrunk, it.replays.is_none()));
        let cause = simplest.unwrap_or(finding).clone();
        let number = cause.number;
        let is_same = |other: &mut Finding| other.number != number && cause.explains(other);
        let gone: Vec<Finding> = self.findings.extract_if(.., is_same).collect();
        let kept = self.finding(number);
        let join = |gone: Finding| {
            if gone.first_s < kept.first_s {
                kept.source.clone_from(&gone.source);
            }
            (kept.trials, kept.first_s) = (kept.trials + gone.trials, kept.first_s.min(gone.first_s));
            kept.is_accepted &= gone.is_accepted;
            if let (Some(own), Some(others)) = (&mut kept.companions, &gone.companions) {
                own.retain(|identity| others.contains(identity));
            }
            kept.symptoms.extend(gone.symptoms.clone());
            let mut moved = Vec::new();
            for (from, case) in gone.cases.iter().enumerate() {
                if let Some(position) = kept.position(&case.observed) {
                    kept.cases[position].is_accepted &= case.is_accepted;
                } else {
                    moved.push((from, kept.cases.len()));
                    kept.saved_tests
                        .extend(gone.saved_test(from).map(|saved| SavedTest { case: kept.cases.len(), ..*saved }));
                    kept.cases.push(case.clone());
                }
            }
            Joined { gone, kept: number, moved }
        };
        gone.into_iter().map(join).collect()
    }

    /// Adds a search that ran at the same time. Its findings and doubts get the next numbers, in their order.
    pub(super) fn add(&mut self, other: State) {
        if self.trials == 0 {
            self.unused_entries = other.unused_entries;
        } else {
            self.unused_entries.retain(|entry| other.unused_entries.iter().any(|it| it.is_same(entry)));
        }
        self.warnings.extend(Vec::from_iter(other.warnings.into_iter().filter(|it| !self.warnings.contains(it))));
        (self.trials, self.needed) = (self.trials + other.trials, self.needed.max(other.needed));
        (self.trials_s, self.workloads_s) = (self.trials_s + other.trials_s, self.workloads_s + other.workloads_s);
        (self.spent_s, self.is_finished) = (self.spent_s.max(other.spent_s), self.is_finished && other.is_finished);
        self.deterministic_trials += other.deterministic_trials;
        self.branches += other.branches;
        self.branching.merge(other.branching);
        self.real_because = self.real_because.take().or(other.real_because);
        self.profile = self.profile.take().or(other.profile);
        self.requires_assertions |= other.requires_assertions;
        self.coverage.merge(other.coverage);
        self.account.merge(other.account);
        if let Some(group) = other.no_start {
            self.no_start.get_or_insert(Group { trials: 0, ..group }).trials += group.trials;
        }
        self.drawn += other.drawn;
        Tally::merge(&mut self.variants, other.variants);
        for (name, other) in other.sources {
            let row = self.sources.entry(name).or_default();
            row.trials += other.trials;
            row.wall_s += other.wall_s;
            row.cpu_s += other.cpu_s;
        }
        other.turns.into_iter().for_each(|(name, turns)| *self.turns.entry(name).or_default() += turns);
        self.gaps.merge(other.gaps);
        self.trial_warnings.merge(&other.trial_warnings);
        other.judged_by.into_iter().for_each(|(name, trials)| *self.judged_by.entry(name).or_default() += trials);
        self.started_commands.extend(other.started_commands);
        self.controls.extend(other.controls);
        for doubt in other.doubts {
            self.last_doubt += 1;
            self.doubts.push(Doubt { number: self.last_doubt, ..doubt });
        }
        for finding in other.findings {
            self.last_number += 1;
            self.findings.push(Finding { number: self.last_number, ..finding });
        }
    }

    /// Returns the folder and the command of each trial that is kept.
    pub(super) fn kept(&mut self, search: &Path) -> Vec<(PathBuf, &mut String)> {
        let mut kept = Vec::new();
        for finding in &mut self.findings {
            let folders = finding.folders(search);
            kept.extend(folders.into_iter().zip(finding.cases.iter_mut().map(|case| &mut case.reproduce)));
        }
        kept.extend(self.doubts.iter_mut().map(|doubt| (doubt.folder(search), &mut doubt.reproduce)));
        let groups = self.account.kinds.iter_mut();
        kept.extend(groups.filter_map(|(kind, group)| Some((kind.folder(search), group.reproduce.as_mut()?))));
        let no_start = self.no_start.as_mut().and_then(|group| group.reproduce.as_mut());
        kept.extend(no_start.map(|command| (search.join(NO_START_FOLDER), command)));
        kept
    }

    /// Returns all undecided trials. Each doubt is a group of its own.
    pub fn groups(&self) -> Vec<(Undecided, Group)> {
        self.phrased_groups().into_iter().map(|(kind, _, group)| (kind, group)).collect()
    }

    /// As [`State::groups`], each with the words that follow `3 trials`.
    #[doc(hidden)]
    pub fn phrased_groups(&self) -> Vec<(Undecided, &'static str, Group)> {
        let doubts = self.doubts.iter().map(|doubt| {
            let reproduce = Some(doubt.reproduce.clone());
            (Undecided::Unconfirmed, Group { trials: doubt.trials, reason: doubt.reason(), reproduce })
        });
        let groups = self.account.kinds.clone().into_iter().chain(doubts);
        let no_start = self.no_start.clone().map(|group| (Undecided::Failure, NO_START_PHRASE, group));
        groups.map(|(kind, group)| (kind, kind.phrase(), group)).chain(no_start).collect()
    }

    /// Updates the fields that follow from others, and writes the file.
    pub(super) fn save(&mut self, folder: &Path) -> io::Result<()> {
        self.findings.iter_mut().for_each(Finding::sum_up);
        for (name, row) in &mut self.sources {
            row.findings = self.findings.iter().filter(|finding| finding.source.as_ref() == Some(name)).count() as u64;
        }
        (self.account.undecided, self.unconfirmed, self.undecided) = Default::default();
        for (kind, Group { trials, reason, .. }) in self.groups() {
            self.account.undecided += trials;
            match kind.exit() {
                Exit::Gate => self.unconfirmed += trials,
                exit => self.undecided.entry(exit.code()).or_insert((0, reason)).0 += trials,
            }
        }
        self.unchecked = self.gaps.sentences();
        self.unused = self.unused_entries.iter().map(|entry| entry.name.clone()).collect();
        replace_json(&folder.join(FILE), self)
    }

    /// Returns whether both are one search, or copies of it. No two searches take exactly the same time.
    pub(super) fn is_same(&self, other: &State) -> bool {
        let key = |it: &State| (it.seed, it.slice.map(|it| it.number), it.trials, it.spent_s, it.trials_s);
        key(self) == key(other)
    }

    /// Returns the variants of which no trial was judged.
    pub fn untested_variants(&self) -> Vec<&str> {
        self.variants.iter().filter(|(_, tally)| tally.worked == 0).map(|(name, _)| name.as_str()).collect()
    }

    /// Returns whether a finding is not accepted.
    #[doc(hidden)]
    pub fn has_open_finding(&self) -> bool {
        self.findings.iter().any(|finding| !finding.is_accepted)
    }
}
