//! Builds the explanation of a violation. Each step reads only the results of those before it:
//!
//! 1. `Replayed`: the results of replays, if `explain` has saved any.
//! 2. `Account`: what the records say about the failing answers and their nodes.
//! 3. `Relevance`: the faults that both of these leave.
//! 4. `ExplainedViolation`: the violation with its node and those faults.
//! 5. `Crash` and `Race`: the files or the threads that those faults have hit.
//! 6. `Story`: the steps.
//! 7. What is still unknown.

use super::{
    Clue, Crash, ExplainedViolation, Paths, Race, Records, Story,
    account::Account,
    crash::{self, Replays, Tie},
    decisive_outage,
    effect::{has_effect, loses_data},
    relevance::Relevance,
    replayed::Replayed,
    unknown::{OpenQuestions, Unknown},
    violation,
};
use crate::run::Run;
use serde::Serialize;
use whitewater_engine::runner::PROCESS_LIVENESS;
use whitewater_model::{
    checker::{Results, Violation},
    verdict::{Accusation, Evidence, PROCESSES},
};
use whitewater_search::shrink::{NeededFaults, in_named_calls};

/// All that an explanation has beside the violation itself.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Known {
    /// The restarts and disk faults before the violation, if there were any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub crash: Option<Crash>,
    /// The pauses of threads before the violation, if there were any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub race: Option<Race>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeline: Option<Paths>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub story: Option<Story>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unknown: Vec<Unknown>,
    #[serde(skip)]
    pub needed: Option<NeededFaults>,
    #[serde(skip)]
    pub losses: Option<Replays>,
    /// The sentences with which a checker has proved the violation. A program has its own words.
    #[serde(skip)]
    pub argument: Vec<String>,
    /// The features of SQL that the run has used.
    #[serde(skip)]
    pub features: Vec<String>,
    /// The questions for which no replay has been made, and those for which the time has ended, too.
    #[serde(skip)]
    pub open: [OpenQuestions; 2],
}

/// The results of the first four steps.
pub struct Basis<'a> {
    pub run: &'a Run,
    pub records: &'a Records<'a>,
    pub violation: &'a Violation,
    pub accusation: Option<&'a Accusation>,
    pub replayed: &'a Replayed,
    pub relevance: &'a Relevance<'a>,
    /// Without what belongs to needless faults.
    pub timeline: Option<&'a Paths>,
    pub explained: &'a ExplainedViolation,
}

pub fn explain(
    run: &Run,
    records: &Records,
    results: &Results,
    checker: &str,
    violation: &Violation,
) -> (ExplainedViolation, Known) {
    let evidence = Evidence::read(&run.dir, results);
    let accusation = evidence.find(checker, violation);
    let outage = decisive_outage(run, results, Some(violation));
    let replayed = Replayed::read(run, violation, accusation);

    let origin = accusation.and_then(|accusation| accusation.origin.node.as_deref());
    let account = Account::of(records, checker, violation, origin);

    let mut traced = traced_faults(records, violation, origin, &replayed);
    let headline = accusation.map(Accusation::headline).unwrap_or_default();
    traced.extend(in_named_calls(records.faults, &headline).into_iter().map(|(fault, _)| fault.id));
    let mut relevance = Relevance::of(records, &account, outage, &traced, replayed.faults.as_ref());
    if let Some(fault) = crash::fault_of_suspect(run, records, &replayed, violation) {
        relevance.add_proved(fault);
    }
    let timeline = replayed.timeline.clone().map(|timeline| timeline.with_only(&relevance));

    let mut explained = ExplainedViolation::of(records, (checker, violation), &account, &relevance, outage);
    if let Some(accusation) = accusation {
        explained.said = violation::said(&accusation.origin, violation);
    }
    if let Some(node) = &mut explained.node {
        node.role = run.labels.role(&node.name).map(str::to_owned);
    }

    let basis = Basis {
        run,
        records,
        violation,
        accusation,
        replayed: &replayed,
        relevance: &relevance,
        timeline: timeline.as_ref(),
        explained: &explained,
    };
    let losses = Replays::of(&basis);
    let crash = Crash::of(&basis, losses.clone());
    let race = Race::of(run, violation);
    let story = Story::of_violation(&basis, crash.as_ref());
    let unasked = basis.open_questions(race.as_ref(), false);
    let unanswered = basis.open_questions(race.as_ref(), true);
    let has_argument = !explained.is_case() && accusation.is_none_or(|accusation| !accusation.is_of_program());
    let mut unknown = basis.unknown(&unasked, &unanswered, crash.as_ref(), losses.as_ref(), race.is_some());
    // A search has a finding for each of the other failures.
    if let (Some(own), None) = (accusation, evidence.subject(&run.dir)) {
        let is_other = |other: &&Accusation| other.is_of_program() && !other.is_limit() && !own.is_same_bug(other);
        unknown.extend(evidence.standing().into_iter().find(is_other).map(|it| Unknown::OtherFailure(it.headline())));
    }
    let known = Known {
        argument: if has_argument { violation.explanation.clone() } else { Vec::new() },
        unknown,
        features: run.test.as_ref().map(|test| test.features.clone()).unwrap_or_default(),
        timeline,
        needed: replayed.faults,
        crash,
        race,
        story,
        losses,
        open: [unasked, unanswered],
    };
    (explained, known)
}

/// Returns the faults that have hit what a timeline has followed, and the last one that has hit a node before it crashed.
fn traced_faults(records: &Records, violation: &Violation, node: Option<&str>, replayed: &Replayed) -> Vec<u64> {
    let mut faults = replayed.timeline.as_ref().map(|timeline| timeline.faults(records)).unwrap_or_default();
    if let (Some(node), Some(time), PROCESS_LIVENESS) = (node, violation.time, violation.property.as_str()) {
        faults.extend(records.last_hit(node, (0, time)).map(|fault| fault.id));
    }
    faults
}

impl Basis<'_> {
    pub fn is_simulated(&self) -> bool {
        self.run.test.as_ref().is_some_and(|test| test.deterministic)
    }

    /// With `has_more_time`, a question whose replays were cut short is open, too.
    fn open_questions(&self, race: Option<&Race>, has_more_time: bool) -> OpenQuestions {
        let mut open = OpenQuestions {
            direct_faults: self.relevance.direct.iter().copied().collect(),
            pauses: race.is_some_and(|race| !race.is_examined || (has_more_time && race.cause.is_none())),
            ..OpenQuestions::default()
        };
        let (Some(accusation), true) = (self.accusation, self.is_simulated()) else { return open };
        // Without one pause, all later ones differ.
        if race.is_none() && !self.relevance.is_before_faults && !self.explained.is_case() {
            let begun = self.relevance.begun.iter().map(|fault| fault.id).collect();
            open.faults = match &self.replayed.faults {
                None => Some(NeededFaults::before_replays(accusation, begun)),
                Some(known) if known.is_cut_short && has_more_time => Some(known.clone()),
                Some(_) => None,
            };
        }
        let is_open = match &self.replayed.losses {
            None => true,
            Some(known) => known.conclusion.is_cut_short() && has_more_time,
        };
        let is_left = |id: u64| !self.relevance.needless.contains(&id);
        let may_need_loss = self.relevance.begun.iter().any(|fault| is_left(fault.id) && loses_data(fault));
        if is_open && may_need_loss && crash::has_loss(self) {
            open.losses = Some(accusation.clone());
        }
        open
    }

    fn unknown(
        &self,
        unasked: &OpenQuestions,
        unanswered: &OpenQuestions,
        crash: Option<&Crash>,
        losses: Option<&Replays>,
        is_race: bool,
    ) -> Vec<Unknown> {
        let mut unknown = Vec::new();
        if self.explained.is_case() || is_race {
            return unknown;
        }
        let is_left = |id: u64| !self.relevance.needless.contains(&id);
        let left = self.relevance.begun.iter().filter(|fault| has_effect(fault) && is_left(fault.id)).count();
        if !self.is_simulated() {
            if left > 1 {
                unknown.push(Unknown::FaultsOfRealRun(left));
            }
            unknown.push(Unknown::NotSimulated);
            return unknown;
        }
        let has_cause = losses.is_some_and(Replays::is_proof);
        if unasked.faults.is_some() && losses.is_none() {
            unknown.push(Unknown::NotReplayed);
            return unknown;
        }
        if !has_cause && left > 0 {
            let has_tried_none = self.replayed.faults.as_ref().is_some_and(|known| known.without_faults.is_some());
            if unanswered.faults.is_some() && (left > 1 || !has_tried_none) {
                unknown.push(Unknown::FaultsLeft(left));
            } else if left > 1 {
                unknown.push(Unknown::Timing(left));
            }
        }
        if !has_cause && unanswered.losses.is_some() {
            unknown.push(Unknown::LossesLeft);
        }
        let is_check = self.accusation.is_some_and(|accusation| {
            accusation.is_of_program() && accusation.checker != PROCESSES && !accusation.is_limit()
        });
        let is_followed = self.timeline.is_some_and(Paths::has_subject);
        let has_file = crash.is_some_and(|crash| crash.tie <= Tie::Call);
        let has_clue = self.accusation.is_some_and(|failure| !Clue::of_failure(failure, self.violation).is_empty());
        let is_unexamined = has_clue && self.timeline.is_none();
        if is_check && !has_file && !is_followed && !is_unexamined {
            unknown.push(Unknown::NoId);
        } else if is_unexamined && unknown.is_empty() && !has_cause {
            unknown.push(Unknown::NotReplayed);
        }
        unknown
    }
}
