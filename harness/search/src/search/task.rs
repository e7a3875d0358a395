//! The purposes of trials.

use super::{
    Attempt,
    triage::{Control, FailedState},
};
use crate::{exit::Exit, points::Recording, series::Outcome};

pub(super) enum Task {
    /// To measure the system. It has to bear the load of a trial that measures its failover.
    Measure { is_bearable: bool },
    /// To run the trial of a source, which has this number.
    Explore { number: u64, is_bearable: bool },
    /// To bring about a crash state that has failed its check.
    Confirm(Box<FailedState>),
    /// To repeat a trial of this source that ended during an outage, with a longer load.
    Longer(String),
    /// To shrink or to replay the finding with this number.
    Attempt(u32, Attempt),
    /// To try the finding with this number with other features.
    Features(u32),
    /// To replay an accepted symptom without the nemeses of its entries.
    Control(Box<Control>),
    /// To replay the unconfirmed limit with this number.
    Replay { number: u32, is_alone: bool },
    /// To repeat the [suspect](super::state::Suspect) with this ID.
    Suspect { id: u64, is_bearable: bool },
}

impl Task {
    /// Returns whether the system has to stay available under the load and the settings of the trial.
    pub fn is_bearable(&self) -> bool {
        match self {
            Task::Measure { is_bearable } | Task::Explore { is_bearable, .. } | Task::Suspect { is_bearable, .. } => {
                *is_bearable
            }
            Task::Control(control) => control.is_bearable(),
            Task::Longer(_) | Task::Confirm(_) => true,
            Task::Attempt(..) | Task::Features(_) | Task::Replay { .. } => false,
        }
    }

    /// Returns the number of the trial, if a source has proposed it.
    pub fn number(&self) -> Option<u64> {
        if let Task::Explore { number, .. } = self { Some(*number) } else { None }
    }

    pub fn is_drawn(&self) -> bool {
        self.number().is_some()
    }

    pub fn suspect(&self) -> Option<u64> {
        if let Task::Suspect { id, .. } = self { Some(*id) } else { None }
    }

    /// Returns whether a violation in the trial needs its crash: the same run was clean without that.
    pub fn needs_fault(&self, outcome: &Outcome) -> bool {
        let has_states = || outcome.folder.as_deref().is_some_and(|run| !Recording::of(run).states.is_empty());
        outcome.exit != Exit::Valid && has_states()
            || outcome.exit == Exit::Violation && matches!(self, Task::Confirm(_))
    }

    /// Returns whether the trial counts against the share of triage.
    pub fn is_refining(&self) -> bool {
        matches!(self, Task::Attempt(..) | Task::Features(_) | Task::Control(_) | Task::Replay { .. })
    }
}
