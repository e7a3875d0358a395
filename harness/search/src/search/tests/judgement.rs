//! The decisions on single trials.

use super::{
    LOST, OUTAGE, Said,
    made_up::{Made, accepted, with},
};
use crate::{
    checker::{AvailabilityRule, Obstacles},
    exit::Exit,
    nemesis::Round,
    search::{
        Attempt, Observed,
        judge::{Decisions, Facts, Outage, Stop, TriageStep, judge},
        state::Gap,
        task::Task,
    },
    series::Proposal,
    test::{RunSpec, Test},
    verdict::Evidence,
};
use std::time::Duration;

const DRAWN: Task = Task::Explore { number: 0, is_bearable: true };
const ACCEPTED_CRASH: Said = ("processes", "Process Liveness", "panic: no log");

#[derive(Default)]
struct Given {
    has_crash_states: bool,
    /// The time without a success at the end of the load.
    last_wait_ms: u64,
    wanted: Option<Observed>,
    stop: Option<Stop>,
}

impl Given {
    fn judge<'a>(&self, task: &'a Task, made: &Made) -> Decisions<'a> {
        let proposal = &Proposal::new("", (RunSpec::new(Test { recovery_ms: 0, ..Test::example() }), Vec::new()));
        let mut results = made.results(&proposal.test, &[]);
        let evidence = &Evidence::of_earlier(&results);
        let availability = results.checkers.entry(OUTAGE.0.to_owned()).or_default();
        availability.counts.insert(AvailabilityRule::LAST_WAIT.into(), self.last_wait_ms);
        let outcome = &made.outcome(&proposal.test, results);
        let accepted = &accepted("[[accepted]]\nkind = 'crash (*)'\nnemeses = []").unwrap();
        let Given { has_crash_states, stop, .. } = *self;
        let wanted = self.wanted.as_ref();
        judge(task, &Facts { proposal, outcome, evidence, has_crash_states, accepted, wanted, stop })
    }
}

fn interrupted(violations: &[Said]) -> Made {
    Made { obstacles: Obstacles { interrupted: true, ..Obstacles::default() }, ..with(violations) }
}

#[test]
fn an_interrupted_trial_proves_its_violations_but_no_missed_limit() {
    let task = Task::Longer("random".to_owned());
    let [whole, cut] = [with, interrupted].map(|made| Given::default().judge(&task, &made(&[LOST, OUTAGE])));
    assert_eq!((whole.violations.len(), whole.limits.len(), whole.triage.is_some()), (1, 1, true));
    assert_eq!((cut.violations.len(), cut.limits.len(), cut.triage.is_some()), (1, 0, false));
}

#[test]
fn a_violation_in_a_crash_state_is_no_finding_yet() {
    let decisions = Given { has_crash_states: true, ..Given::default() }.judge(&DRAWN, &with(&[LOST]));
    assert_eq!((decisions.failed_states.len(), decisions.violations.len(), decisions.shown.has_open), (1, 0, false));
}

#[test]
fn an_outage_at_the_end_gets_a_longer_load_unless_something_explains_it() {
    let overloaded = Task::Explore { number: 0, is_bearable: false };
    for (task, made, outage) in [
        (DRAWN, with(&[]), Some(Outage::NeedsLongerLoad)),
        (DRAWN, with(&[ACCEPTED_CRASH]), Some(Outage::ExcusedByCrash)),
        (overloaded, with(&[]), Some(Outage::ExcusedByLoad(Duration::from_secs(60)))),
        (DRAWN, with(&[LOST]), None),
        (DRAWN, interrupted(&[]), None),
        (Task::Longer("random".to_owned()), with(&[]), None),
    ] {
        assert_eq!(Given { last_wait_ms: 60_000, ..Given::default() }.judge(&task, &made).outage, outage);
        assert_eq!(Given::default().judge(&task, &made).outage, None);
    }
}

#[test]
fn a_killed_simulation_is_a_gap_unless_a_resumed_search_repeats_it() {
    let killed = Made { error: Some(Exit::Interrupted), ..Made::default() };
    for (stop, gaps) in [(None, vec![Gap::KilledSimulation]), (Some(Stop::Aborted), Vec::new())] {
        let decisions = Given { stop, ..Given::default() }.judge(&DRAWN, &killed);
        assert_eq!((decisions.gaps, decisions.is_repeated), (gaps, stop.is_some()));
    }
}

#[test]
fn an_attempt_shows_the_limit_of_its_finding_without_replays_and_ends_the_shrinking_if_interrupted() {
    let round = Round { faults: Vec::new(), length: Duration::ZERO };
    let task = Task::Attempt(7, Attempt { round, rounds: 1, is_replay: false });
    let given = Given { wanted: Given::default().judge(&task, &with(&[OUTAGE])).limits.pop(), ..Given::default() };
    let decisions = given.judge(&task, &with(&[OUTAGE]));
    assert_eq!((decisions.violations.len(), decisions.limits.len(), decisions.shown.has_open), (1, 0, true));
    assert!(matches!(decisions.triage, Some(TriageStep::EndAttempt(7, _))));
    assert!(matches!(given.judge(&task, &interrupted(&[])).triage, Some(TriageStep::StopShrinking(7))));
}
