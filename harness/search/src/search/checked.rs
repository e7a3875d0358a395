//! Decides which faults of a trial were followed by a check. The search counts only those as tried, because only a
//! check can show the bug that a fault has caused.

use super::judge::Decisions;
use crate::{
    checker::{Results, judge::is_judged},
    history::{Fault, Outcome as CallOutcome},
    series::Outcome,
    store::{RunDir, read_history},
    test::{CommandKind, RunSpec},
    verdict::{OWN_CHECK, has_outcome},
};

/// The outcomes of a command that has run to its end.
const ENDS: [CallOutcome; 2] = [CallOutcome::Ok, CallOutcome::Fail];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Checked {
    Wholly,
    /// Only `anytime_` commands have checked, and the last one ended at this time, in ns.
    Until(u64),
    Not,
    /// The trial was ended before its checks, which says nothing about other trials.
    CutShort,
}

impl Checked {
    pub fn of(test: &RunSpec, outcome: &Outcome, decisions: &Decisions<'_>) -> Checked {
        if decisions.shown.has_open {
            return Checked::Wholly;
        }
        let Some(results) = &outcome.results else { return Checked::CutShort };
        if decisions.shown.is_cut_short() {
            return Checked::CutShort;
        }
        // The check of the recovery has failed, and no other one can follow it.
        if results.obstacles.not_recovered.is_some() {
            return Checked::Wholly;
        }
        if !decisions.judged.is_judged {
            return Checked::Not;
        }
        if commands(test, CommandKind::CHECKS).is_empty() || has_final_check(test, results) {
            return Checked::Wholly;
        }
        last_anytime_ns(outcome).map_or(Checked::Not, Checked::Until)
    }

    pub fn includes(self, fault: &Fault) -> bool {
        match self {
            Checked::Wholly => true,
            Checked::Until(last_ns) => fault.started.is_some_and(|started| started < last_ns),
            Checked::Not | Checked::CutShort => false,
        }
    }

    /// Returns whether the trial ran to its end, and still left this fault without a check.
    pub fn misses(self, fault: &Fault) -> bool {
        self != Checked::CutShort && !self.includes(fault)
    }
}

/// Returns whether each crash state of this test gets a check. `finally_` commands never run on one, and an `anytime_`
/// command only by chance. If no command checks, the drivers have to.
pub(super) fn checks_crash_states(test: &RunSpec) -> bool {
    commands(test, CommandKind::CHECKS).is_empty() || !commands(test, &[CommandKind::Eventually]).is_empty()
}

fn commands<'a>(test: &'a RunSpec, kinds: &[CommandKind]) -> Vec<&'a str> {
    test.commands.as_ref().map(|commands| commands.of(kinds)).unwrap_or_default()
}

/// Returns whether a command, or the `check` of the system's file, has run after all faults.
fn has_final_check(test: &RunSpec, results: &Results) -> bool {
    let has_ended = |name: &&str| ENDS.into_iter().any(|end| has_outcome(results, name, end));
    commands(test, &[CommandKind::Finally, CommandKind::Eventually]).iter().any(has_ended)
        || results.checkers.get(OWN_CHECK).is_some_and(is_judged)
}

fn last_anytime_ns(outcome: &Outcome) -> Option<u64> {
    let history = read_history(&RunDir::new(outcome.folder.as_ref()?).history(), u64::MAX);
    let checks = history.operations.iter().filter(|call| CommandKind::is(&call.f, &[CommandKind::Anytime]));
    checks.filter(|call| ENDS.contains(&call.outcome)).filter_map(|call| call.end_time).max()
}
