//! Tells a failure in a few steps: the request, the fault that hit it, what the system then did, and the check that failed.
//!
//! - `fact`: the kinds of steps, and their words for the terminal and the page.
//! - `draft`: the steps that each kind of evidence offers.
//! - `text`: lists of steps for the terminal.

mod draft;
mod fact;
mod text;

pub(super) use fact::{Delivery, Fact, Obstacle, Payload, Who};

use super::{Clue, ExplainedViolation, Explanation, PathStep, Records};
use crate::run::Run;
use draft::Draft;
use serde::Serialize;
use whitewater_model::{
    checker::{Violation, Witness},
    verdict::{Accusation, Evidence, PROCESSES, RetryOutcome},
};

#[derive(Clone, Debug, Serialize)]
pub struct Story {
    /// The write or the ID that the steps follow.
    pub subject: Option<String>,
    pub steps: Vec<PathStep>,
    /// Sentences on how far the steps can be trusted, and on how to get more.
    pub notes: Vec<String>,
}

impl Story {
    /// Returns `None` if nothing is known beside the failure itself.
    pub(super) fn of_violation(
        run: &Run,
        records: &Records,
        explanation: &Explanation,
        (violation, explained): (&Violation, &ExplainedViolation),
        accusation: Option<&Accusation>,
    ) -> Option<Story> {
        let time = explained.time.filter(|_| !run.is_timeless())?;
        let mut draft = Draft::new(run, records, time);
        let timeline = explanation.timeline.as_ref();
        let path = timeline.and_then(|it| it.paths.first()).filter(|path| !path.steps.is_empty());
        let thread = timeline.and_then(|it| it.thread.as_ref());
        let crash = explanation.crash.as_ref();
        let is_proved = crash.is_some_and(|crash| crash.proved_fault().is_some());
        match (path, thread, timeline) {
            (Some(path), ..) => draft.add_path(path),
            (None, Some(thread), _) => draft.add_thread(thread),
            (None, None, Some(timeline)) if !is_proved => draft.add_messages(timeline),
            _ => {}
        }
        let is_told_by_messages = path.is_some() || thread.is_some_and(|thread| !thread.faults.is_empty());
        if let Some(crash) = crash.filter(|_| is_proved || !is_told_by_messages) {
            draft.add_files(crash);
        }
        draft.add_witness(&violation.witness);
        draft.add_faults(explained, thread);
        draft.add_states(explained);
        draft.add_output(explained);
        if path.is_none() && !is_proved {
            let is_check = |it: &&Accusation| it.is_of_program() && it.checker != PROCESSES && !it.is_limit();
            // The pauses of a race tell more than an ID would.
            let check = accusation.filter(is_check).filter(|_| explanation.race.is_none());
            draft.add_advice(timeline, check.map(|it| Clue::of_failure(it, violation)).as_deref());
        }
        draft.finish(&match accusation.filter(|_| violation.witness == Witness::None) {
            Some(accusation) => accusation.headline(),
            None => format!("the checker `{}` found the violation: {}", explained.checker, explained.property),
        })
    }

    /// Tells of the first operation or command that did not work again after the faults.
    pub(super) fn of_recovery(run: &Run, records: &Records, evidence: &Evidence) -> Option<Story> {
        let retry = evidence.retries.iter().find(|retry| retry.outcome == RetryOutcome::Failed)?;
        let mut draft = Draft::new(run, records, run.end);
        draft.add_last_success(&retry.ability)?;
        draft.finish(&format!("{} did not work again: {}", retry.ability, retry.error))
    }

    pub fn heading(&self) -> String {
        self.subject
            .as_ref()
            .map_or_else(|| "What happened".to_owned(), |subject| format!("What happened to `{subject}`"))
    }
}
