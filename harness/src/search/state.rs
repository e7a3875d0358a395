//! All that a search knows, as `search.json` has it. The file is replaced after each trial, so a search can go on from it.

use super::{
    Case, Coverage, Finding, Measurements, Observed, Tally,
    account::{Account, End, Group, Undecided},
    controls::Control,
    coverage::nemesis_of,
    effort::CUT_SHORT,
    variants::whole_seconds,
};
use crate::{
    checker::assertions,
    exit::Exit,
    nemesis::{AtCall, FAMILIES},
    series::Slice,
    span::Span,
    store::{read_json, replace_json},
    test::{CommandKind, Commands},
    verdict::Reason,
    words::plural,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::{Path, PathBuf},
    time::Duration,
};

pub const FILE: &str = "search.json";
const VERSION: u32 = 1;
/// The greatest time that a stored search can have taken, in seconds.
const SPENT_MAX_S: f64 = 1e9;
/// A workload or a variant does not work if it has had so many trials without a verdict, and none with one.
const VAIN_TRIALS: u64 = 3;
const ONLY_REAL: &str = "all trials were real, so none tried a crash point, a scenario or a race";

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct State {
    pub version: u32,
    pub system: String,
    /// The seed of the first trial. Each further one has the next number.
    pub seed: u64,
    /// The part of a search on several machines that this one is.
    #[serde(default)]
    pub slice: Option<Slice>,
    /// Whether the search has used its budget, or has ended at a finding.
    #[serde(default)]
    pub is_finished: bool,
    /// The number of trials that have begun.
    pub trials: u64,
    /// Those of them that were deterministic, and those that went on from a moment of another one.
    #[serde(default)]
    pub deterministic_trials: u64,
    #[serde(default)]
    pub branches: u64,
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
    /// The warnings of trials about reports of crashes that are no violations.
    #[serde(default)]
    pub printed: Vec<String>,
    /// The number of trials that skipped a check, by the sentence that names it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unchecked: BTreeMap<String, u64>,
    /// For each checker that has run, the number of trials in which it had something to judge.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub judged_by: BTreeMap<String, u64>,
    /// The entries of `--accept` that match no finding.
    #[serde(default)]
    pub unused: Vec<String>,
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
            _ if state.version != VERSION => return Err(format!("version {} of {FILE} is not known", state.version)),
            Some(system) => return Err(format!("this search tested {}, and not {system}", state.system)),
            None if !(0.0..SPENT_MAX_S).contains(&state.spent_s) => {
                return Err(format!("{FILE}: `spent_s` is not a time that a search can take"));
            }
            None if !(0.0..SPENT_MAX_S).contains(&state.unused_s) => {
                return Err(format!("{FILE}: `unused_s` is not a time that a search can take"));
            }
            None => super::earlier::complete(&mut state, folder)?,
        }
        // These trials were running when the search was killed.
        let lost = state.trials.saturating_sub(state.account.clean + state.account.with_finding);
        let lost = lost.saturating_sub(state.groups().iter().map(|(_, group)| group.trials).sum());
        if lost > 0 {
            state.account.add(Undecided::Interrupted, lost, "the search was ended");
        }
        Ok(state)
    }

    pub(super) fn finding(&mut self, number: u32) -> &mut Finding {
        self.findings.iter_mut().find(|finding| finding.number == number).expect("the finding is known")
    }

    /// Adds a violation to its finding. Returns the number of that finding, and the position of the case if it is new.
    pub(super) fn note(&mut self, observed: Observed, now_s: f64) -> (u32, Option<usize>) {
        // Until a finding is shrunk, any of its nemeses may be the cause.
        let is_open = |it: &Finding| {
            let has_common = !it.first().signature.nemeses.is_disjoint(&observed.signature.nemeses);
            !it.is_shrunk && !it.is_accepted && it.first().identity.is_shown_by(&observed.identity) && has_common
        };
        let findings = &mut self.findings;
        let explains = |it: &Finding| it.first().explains(&observed);
        let known = findings.iter().position(|it| explains(it) && it.position(&observed).is_some());
        let known = known.or_else(|| findings.iter().position(explains)).or_else(|| findings.iter().position(is_open));
        let Some(finding) = known.map(|position| &mut findings[position]) else {
            self.last_number += 1;
            self.findings.push(Finding::new(self.last_number, observed, now_s));
            return (self.last_number, Some(0));
        };
        if finding.position(&observed).is_some() {
            return (finding.number, None);
        }
        finding.cases.push(Case::new(observed));
        (finding.number, Some(finding.cases.len() - 1))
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
        let causes = self.findings.iter().filter(|it| it.first().explains(finding.first()));
        let simplest =
            causes.min_by_key(|it| (it.first().signature.nemeses.len(), !it.is_shrunk, it.replays.is_none()));
        let (number, cause) = simplest.map_or((number, finding.first().clone()), |it| (it.number, it.first().clone()));
        let is_same = |other: &mut Finding| other.number != number && cause.explains(other.first());
        let gone: Vec<Finding> = self.findings.extract_if(.., is_same).collect();
        let kept = self.finding(number);
        let join = |gone: Finding| {
            (kept.trials, kept.first_s) = (kept.trials + gone.trials, kept.first_s.min(gone.first_s));
            kept.is_accepted &= gone.is_accepted;
            kept.symptoms.extend(gone.symptoms.clone());
            let mut moved = Vec::new();
            for (from, case) in gone.cases.iter().enumerate() {
                if let Some(position) = kept.position(&case.observed) {
                    kept.cases[position].is_accepted &= case.is_accepted;
                } else {
                    moved.push((from, kept.cases.len()));
                    kept.cases.push(case.clone());
                }
            }
            Joined { gone, kept: number, moved }
        };
        gone.into_iter().map(join).collect()
    }

    /// Adds a search that ran at the same time. Its findings and doubts get the next numbers, in their order.
    pub(super) fn add(&mut self, other: State) {
        self.unused = match self.trials {
            0 => other.unused,
            _ => other.unused.into_iter().filter(|entry| self.unused.contains(entry)).collect(),
        };
        self.warnings.extend(Vec::from_iter(other.warnings.into_iter().filter(|it| !self.warnings.contains(it))));
        (self.trials, self.needed) = (self.trials + other.trials, self.needed.max(other.needed));
        (self.trials_s, self.workloads_s) = (self.trials_s + other.trials_s, self.workloads_s + other.workloads_s);
        (self.spent_s, self.is_finished) = (self.spent_s.max(other.spent_s), self.is_finished && other.is_finished);
        self.deterministic_trials += other.deterministic_trials;
        self.branches += other.branches;
        self.real_because = self.real_because.take().or(other.real_because);
        self.profile = self.profile.take().or(other.profile);
        self.requires_assertions |= other.requires_assertions;
        self.coverage.merge(other.coverage);
        self.account.merge(other.account);
        for (name, Tally { tried, worked }) in other.variants {
            let tally = self.variants.entry(name).or_default();
            (tally.tried, tally.worked) = (tally.tried + tried, tally.worked + worked);
        }
        other.turns.into_iter().for_each(|(name, turns)| *self.turns.entry(name).or_default() += turns);
        other.unchecked.into_iter().for_each(|(gap, trials)| *self.unchecked.entry(gap).or_default() += trials);
        other.judged_by.into_iter().for_each(|(name, trials)| *self.judged_by.entry(name).or_default() += trials);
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
            let folders = Vec::from_iter((0..finding.cases.len()).map(|position| finding.folder(search, position)));
            kept.extend(folders.into_iter().zip(finding.cases.iter_mut().map(|case| &mut case.reproduce)));
        }
        kept.extend(self.doubts.iter_mut().map(|doubt| (doubt.folder(search), &mut doubt.reproduce)));
        let groups = self.account.kinds.iter_mut();
        kept.extend(groups.filter_map(|(kind, group)| Some((kind.folder(search), group.reproduce.as_mut()?))));
        kept
    }

    /// Returns all undecided trials. Each doubt is a group of its own.
    pub fn groups(&self) -> Vec<(Undecided, Group)> {
        let doubts = self.doubts.iter().map(|doubt| {
            let reproduce = Some(doubt.reproduce.clone());
            (Undecided::Unconfirmed, Group { trials: doubt.trials, reason: doubt.reason(), reproduce })
        });
        self.account.kinds.clone().into_iter().chain(doubts).collect()
    }

    /// Updates the fields that follow from others, and writes the file.
    pub(super) fn save(&mut self, folder: &Path) -> io::Result<()> {
        self.findings.iter_mut().for_each(Finding::sum_up);
        (self.account.undecided, self.unconfirmed, self.undecided) = Default::default();
        for (kind, Group { trials, reason, .. }) in self.groups() {
            self.account.undecided += trials;
            match kind.exit() {
                Exit::Gate => self.unconfirmed += trials,
                exit => _ = self.undecided.insert(exit.code(), (trials, reason)),
            }
        }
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

    /// Returns remarks on what the search has not tested.
    fn untested(&self) -> Vec<String> {
        let [kinds, workloads, _] = self.coverage.unreached();
        let untested = [
            ("variant", "variants", self.untested_variants()),
            ("nemesis", "nemeses", self.coverage.untested_nemeses()),
            ("workload", "workloads", workloads),
        ];
        let mut remarks = Vec::from_iter(untested.into_iter().filter_map(|(one, many, names)| match &names[..] {
            [] => None,
            [name] => Some(format!("the {one} {name} was not tested")),
            _ => Some(format!("the {many} {} were not tested", names.join(", "))),
        }));
        let untested_nemeses = self.coverage.untested_nemeses();
        if kinds.iter().any(|kind| !untested_nemeses.contains(&nemesis_of(kind))) {
            remarks.push(format!(
                "kinds of faults that were not tested: {} of {}",
                kinds.len(),
                self.coverage.faults.len()
            ));
        }
        let points = || self.coverage.points.rows();
        let untried = Some(points().filter(|point| !point.is_tried()).count()).filter(|untried| *untried > 0);
        remarks.extend(untried.map(|untried| format!("crash points without a try: {untried} of {}", points().len())));
        let kinds = FAMILIES.iter().flat_map(|family| family.kinds);
        let mut of_errors = kinds.filter(|kind| kind.traits.at_call == Some(AtCall::Error));
        let without_error = points().filter(|point| point.errors == 0).count();
        if without_error > 0 && of_errors.any(|kind| self.coverage.faults.contains_key(&kind.full_name())) {
            remarks.push(format!(
                "crash points at which an ignored error may be unseen: {without_error} of {}",
                points().len()
            ));
        }
        let scenarios = &self.coverage.scenarios;
        let untried = Some(scenarios.values().filter(|trials| **trials == 0).count()).filter(|untried| *untried > 0);
        remarks.extend(untried.map(|untried| format!("scenarios without a try: {untried} of {}", scenarios.len())));
        remarks.extend((self.deterministic_trials == 0 && self.trials > 0).then(|| ONLY_REAL.to_owned()));
        remarks
    }

    /// Returns remarks on what the search has left open although no exit code says so.
    fn gaps(&self) -> Vec<String> {
        // A search may end at its first finding, and its verdict then claims nothing about the rest.
        let mut gaps = if self.has_open_finding() { Vec::new() } else { self.untested() };
        let [_, _, situations] = self.coverage.unreached();
        let commands = situations.iter().filter_map(|name| command_of(name));
        gaps.extend(commands.map(|name| format!("the command {name} never succeeded")));
        let idle = self.judged_by.iter().filter(|(_, trials)| **trials == 0);
        gaps.extend(idle.map(|(name, _)| format!("the checker {name} judged no trial")));
        gaps.extend(assertions::gap(situations).filter(|_| !self.requires_assertions));
        gaps.extend(
            self.unchecked.iter().map(|(gap, trials)| format!("in {}, {gap}", plural(*trials, "trial", "trials"))),
        );
        // The reason may be a violation that only a simulation has shown.
        gaps.extend(
            self.real_because.iter().map(|reason| format!("the search turned to real trials, because {reason}")),
        );
        let due = BTreeSet::from_iter(self.due_controls().map(|(finding, ..)| finding)).len() as u64;
        if due > 0 {
            let findings = plural(due, "accepted finding was", "accepted findings were");
            gaps.push(format!("{findings} not replayed without the accepted nemeses, and may not need them"));
        }
        for kind in [Undecided::NotRepeated, Undecided::Overloaded] {
            let group = self.account.kinds.get(&kind).filter(|group| group.trials > 0);
            gaps.extend(group.map(|group| format!("{} {}", plural(group.trials, "trial", "trials"), kind.phrase())));
        }
        if self.account.excused_by_crash > 0 {
            let trials = plural(self.account.excused_by_crash, "trial", "trials");
            gaps.push(format!("in {trials}, an outage or another missed limit was put down to an accepted crash"));
        }
        gaps
    }

    /// Returns whether there are commands that check, and none succeeded in any trial. Their failures may be accepted.
    fn are_checks_vain(&self) -> bool {
        let is_check = |name| CommandKind::is(name, CommandKind::CHECKS);
        let checks = || self.coverage.situations.iter().filter(|(name, _)| command_of(name).is_some_and(is_check));
        checks().count() > 0 && checks().all(|(_, first)| first.is_none())
    }

    /// Returns a sentence with the budget that the search needs, if it had no time to try most of its nemeses.
    fn lack_of_time(&self) -> Option<String> {
        let nemeses = self.coverage.nemeses();
        let all = nemeses.len();
        let tried = nemeses.values().filter(|tally| tally.tried > 0).count();
        // Each trial begins with a kind of fault that has had no try. After a trial for each kind, time is not the cause.
        let has_had_time = self.account.passed >= self.coverage.faults.len() as u64;
        if 2 * tried >= all || has_had_time {
            return None;
        }
        let budget_s = (self.spent_s + self.unused_s).max(1.0);
        let needed = whole_seconds(Duration::from_secs_f64(budget_s * all as f64 / tried.max(1) as f64));
        let untried = all - tried;
        Some(format!("the budget is too short: {untried} of {all} nemeses were never tried; give it {needed} or more"))
    }

    /// Returns the exit code, with its reason in one sentence.
    pub fn verdict(&self) -> (Exit, String) {
        let (exit, reason) = self.verdict_in_parts();
        (exit, reason.to_string())
    }

    #[doc(hidden)]
    pub fn verdict_in_parts(&self) -> (Exit, Reason) {
        let groups = self.groups();
        let trials_of = |is_wanted: &dyn Fn(Undecided) -> bool| -> u64 {
            groups.iter().filter(|(kind, _)| is_wanted(*kind)).map(|(_, group)| group.trials).sum()
        };
        let open = self.findings.iter().filter(|finding| !finding.is_accepted).count();
        let mut found = if open == 0 { "no finding".to_owned() } else { plural(open as u64, "finding", "findings") };
        found += &format!(" in {}", plural(self.trials, "trial", "trials"));
        if self.findings.len() > open {
            found += &format!(", besides {} accepted", self.findings.len() - open);
        }
        let with_undecided = match trials_of(&|_| true) {
            0 => found.clone(),
            count => format!("{found}; {count} undecided"),
        };
        let of_findings = self.findings.iter().map(Finding::exit).max().unwrap_or(Exit::Valid);
        let mut reasons = vec![(of_findings, Reason::new(&with_undecided))];
        if of_findings == Exit::Valid && !self.is_finished {
            reasons.push((Exit::Interrupted, Reason::new(format!("not finished; {with_undecided}"))));
        }
        reasons.extend(groups.iter().map(|(kind, _)| {
            let trials = plural(trials_of(&|it| it == *kind).max(1), "trial", "trials");
            (kind.exit_of_search(), Reason::new(format!("{trials} {}", kind.phrase())).with([found.clone()]))
        }));
        let cut_short = self.unchecked.get(CUT_SHORT).unwrap_or(&0);
        let unjudged = trials_of(&|kind| [Undecided::Unknown, Undecided::Nothing].contains(&kind)) + cut_short;
        let faults = || self.coverage.faults.values();
        let lack_of_time = self.lack_of_time();
        let suspicion = self.open_suspicion();
        let lack = match self.needed.filter(|_| self.account.passed == 0) {
            Some(needed) => Some(format!("the budget is too short for this system, which needs {needed} or more")),
            None if suspicion.is_some() => suspicion,
            None if 2 * unjudged > self.trials => Some(format!("{unjudged} of {} trials gave no verdict", self.trials)),
            None if lack_of_time.is_some() => lack_of_time,
            None if faults().count() > 0 && faults().all(|tally| tally.worked == 0) => {
                Some("no fault took effect".to_owned())
            }
            None if self.account.passed == 0 => Some("none of the drawn trials was clean".to_owned()),
            None if self.are_checks_vain() => Some("none of the commands that check has succeeded".to_owned()),
            None => {
                self.coverage.workloads.iter().chain(&self.variants).find_map(|(name, &Tally { tried, worked })| {
                    (worked == 0 && tried >= VAIN_TRIALS)
                        .then(|| format!("none of the {tried} trials of {name} gave a verdict"))
                })
            }
        };
        let situations =
            Vec::from_iter(self.coverage.situations.iter().map(|(name, first)| (name.as_str(), first.is_some())));
        let missed = assertions::missed_gate(&situations).filter(|_| self.requires_assertions);
        reasons.extend(missed.map(|missed| (Exit::Gate, Reason::new(missed).with([found]))));
        reasons.extend(lack.map(|lack| (Exit::Nothing, Reason::new(lack))));
        let (exit, reason) = reasons.into_iter().rev().max_by_key(|(exit, _)| *exit).expect("there is a first reason");
        (exit, reason.with(self.gaps()))
    }
}

fn command_of(situation: &str) -> Option<&str> {
    situation.strip_prefix(Commands::SITUATION)?.strip_suffix('`')
}
