//! Tells a failure in a few steps: the request, the fault that hit it, what the system then did, and the check that failed.
//!
//! - `fact`: the kinds of steps, and their words for the terminal and the page.
//! - `draft`: the steps that each kind of evidence offers.
//! - `text`: lists of steps for the terminal.

mod draft;
mod fact;
mod text;

pub(super) use draft::Rank;
pub(super) use fact::{Delivery, Fact, Obstacle, Payload, Who};

use super::{Crash, PathStep, Paths, Records, crash::Tie, failure::Basis};
use crate::run::Run;
use draft::Draft;
use serde::Serialize;
use whitewater_model::{
    checker::Witness,
    verdict::{Evidence, RetryOutcome},
};

#[derive(Clone, Debug, Serialize)]
pub struct Story {
    /// The write or the ID that the steps follow.
    pub subject: Option<String>,
    pub steps: Vec<PathStep>,
    /// Sentences on how the steps were recognised, and on what is left out.
    pub notes: Vec<String>,
}

impl Story {
    /// Returns `None` if nothing is known beside the failure itself.
    pub(super) fn of_violation(basis: &Basis, crash: Option<&Crash>) -> Option<Story> {
        let Basis { run, records, violation, explained, relevance, timeline, .. } = *basis;
        if run.is_timeless() {
            return None;
        }
        let mut draft = Draft::new(run, records, explained.time?);
        if let Some(timeline) = timeline {
            match (timeline.path(), &timeline.thread) {
                (Some(path), _) => draft.add_path(path),
                (None, Some(thread)) => draft.add_thread(thread),
                (None, None) => draft.add_last_messages(timeline),
            }
            if !timeline.shows_faults() {
                draft.add_exchanges(timeline);
            }
        }
        if let Some(crash) = crash
            && (crash.tie == Tie::Suspect || !timeline.is_some_and(Paths::shows_faults))
        {
            draft.add_files(crash, &violation.witness);
        }
        draft.add_witness(&violation.witness);
        draft.add_faults(&relevance.told, explained.crashed_node());
        if let Some(node) = &explained.node {
            draft.add_reactions(&relevance.told, &node.name);
        }
        if let Some(node) = explained.crashed_node() {
            draft.add_crash(node, !explained.said.is_empty());
        }
        match basis.accusation {
            Some(accusation) if violation.witness == Witness::None => draft.finish(&accusation.headline()),
            _ => draft
                .finish(&format!("the checker `{}` found the violation: {}", explained.checker, explained.property)),
        }
    }

    /// Tells of the first operation or command that did not work again after the faults.
    pub(super) fn of_recovery(run: &Run, records: &Records, evidence: &Evidence) -> Option<Story> {
        let retry = evidence.retries.iter().find(|retry| retry.outcome == RetryOutcome::Failed)?;
        let mut draft = Draft::new(run, records, run.end);
        draft.add_last_success(&retry.ability)?;
        draft.finish(&format!("{} did not work again: {}", retry.ability, retry.error))
    }

    pub fn heading(&self) -> String {
        match &self.subject {
            Some(subject) => format!("What happened to `{subject}`"),
            None => "What happened".to_owned(),
        }
    }
}
