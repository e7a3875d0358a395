//! The tries of one kind of request, in a form that is the same for operations, watchers and commands.

use super::Calm;
use crate::{statistics::Rate, test::Ability};
use std::sync::Arc;

#[derive(Clone, Debug)]
pub(crate) struct Series {
    pub ability: Ability,
    /// In the order of their beginnings.
    pub tries: Vec<Try>,
    /// The failures before the first fault.
    pub before: Rate,
    /// The median time of its successes then.
    pub usual_time: Option<u64>,
    /// The number of its tries in the workload, which shows how often it comes.
    pub count: usize,
    /// Whether the load has to wait for it, even if it has not failed since the last fault.
    pub is_awaited: bool,
    /// Whether its tries have gone to all nodes that may serve it. If not, their failures prove nothing.
    pub has_reached_server: bool,
    /// A key that has not accepted a change again, and gets its tries until it does.
    pub left_key: Option<String>,
}

/// Its times are in ns since the start of the workload.
#[derive(Clone, Debug)]
pub(crate) struct Try {
    pub begun: u64,
    pub ended: u64,
    pub answer: Answer,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Answer {
    Open,
    Success,
    /// The system has said that the condition of the request does not hold.
    Refusal,
    Failure(Failure, Arc<str>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failure {
    /// A correct system may have it now and then, even without faults.
    Error,
    /// The same, while another client has changed one of its keys.
    Conflict,
    /// The same, in a system whose clients mostly abort each other even without faults. The other one need not have succeeded.
    Collision,
    /// A client has given up sooner than the time for recovery, so the system may only be slow.
    Impatience,
    /// A client has waited for all of that time.
    Silence,
    /// Without faults, it would be a violation. So it needs no comparison.
    Forbidden,
    /// The same, and it has lasted for longer than the time for recovery.
    Stall,
    /// A command has succeeded, but only after the time for recovery. It may always be so slow.
    Delay,
}

impl Series {
    /// Creates a series from all tries of a run.
    pub fn new(ability: Ability, tries: Vec<Try>, calm: &Calm) -> Series {
        let early = tries.iter().filter(|attempt| attempt.ended < calm.first_fault());
        let (before, usual_time) = (failures(early.clone()), median(early.filter_map(Try::time_of_success)));
        let count = tries.iter().filter(|attempt| attempt.begun < calm.pause.end).count();
        Series {
            ability,
            tries,
            before,
            usual_time,
            count,
            is_awaited: false,
            has_reached_server: true,
            left_key: None,
        }
    }

    pub fn since(&self, time: u64) -> &[Try] {
        &self.tries[self.tries.partition_point(|attempt| attempt.begun < time)..]
    }

    pub fn last_failure(&self) -> Option<&Try> {
        self.tries.iter().rfind(|attempt| attempt.failure().is_some())
    }

    /// Returns whether a try has failed between the last fault and the checks, or between two faults without a later success.
    pub fn was_failing_before_checks(&self, calm: &Calm) -> bool {
        let earlier = self.tries.iter().filter(|attempt| attempt.begun < calm.pause.end).rev();
        earlier
            .take_while(|attempt| attempt.begun >= calm.last_heal() || attempt.answer != Answer::Success)
            .any(|attempt| attempt.failure().is_some() && calm.heal_before(attempt.begun, attempt.ended).is_some())
    }

    pub fn has_ended_with_failure(&self) -> bool {
        self.tries.last().is_some_and(|last| last.failure().is_some())
    }
}

impl Try {
    pub fn failure(&self) -> Option<Failure> {
        match self.answer {
            Answer::Failure(failure, _) => Some(failure),
            _ => None,
        }
    }

    pub fn time_of_success(&self) -> Option<u64> {
        (self.answer == Answer::Success).then(|| self.ended - self.begun)
    }

    pub fn error(&self) -> &str {
        match &self.answer {
            Answer::Failure(_, error) => error,
            _ => "",
        }
    }
}

/// Returns the lower one of two medians.
pub(super) fn median(times: impl IntoIterator<Item = u64>) -> Option<u64> {
    let mut times = Vec::from_iter(times);
    let middle = times.len().checked_sub(1)? / 2;
    Some(*times.select_nth_unstable(middle).1)
}

/// Counts the failures among the tries that have ended.
pub(super) fn failures<'a>(tries: impl IntoIterator<Item = &'a Try>) -> Rate {
    let mut rate = Rate::default();
    for attempt in tries {
        if attempt.answer != Answer::Open {
            rate.add(attempt.failure().is_some());
        }
    }
    rate
}
