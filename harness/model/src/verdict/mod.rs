//! The evidence of a run as data, and the one function that turns it into a verdict.
//!
//! | value | says | made by |
//! | --- | --- | --- |
//! | [`Accusation`] | that the system has violated a property, or missed a limit | the checker that found it |
//! | [`End`] | in which [`Manner`] a program has failed, and for which [`Rule`]s the conditions held | the cluster, or the runner of commands |
//! | [`RecoveryFailure`] | in which way the system has not recovered | the phase of recovery |
//! | [`Retry`] | whether a kind of request has done as well after the faults as before | the phase of recovery |
//! | [`Gap`] | what the run has not shown | the step that skipped it, or could not decide |
//! | [`Trouble`] | that Whitewater, the machine or the user's set-up has failed, and what that may have caused | the part that failed |
//!
//! Each value has a sentence for people. No code reads a meaning from that sentence, except in `earlier`, for runs that
//! were stored without their evidence.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod accusation;
mod after_checks;
mod earlier;
mod end;
mod error;
mod gap;
mod identity;
mod judge;
mod manner;
mod reason;
mod retry;
mod rule;
mod sample;
mod shortfall;
#[allow(clippy::disallowed_methods)]
mod stored;
mod topic;
mod trouble;

pub use accusation::{Accusation, InControlRun, Judged, MESSAGES, Origin};
pub use end::{End, EndFacts, FailedTest, excused_commands, has_outcome, summary_of_commands};
pub use error::{error_of_server, reported_error};
pub use gap::{Gap, GapKind, Weight};
pub use identity::{
    Identity,
    notation::{CommandFailure, deadlock_of_node, line_of_crashed_child},
};
pub use judge::{Judgement, judge};
pub use manner::{Manner, Stall};
pub use reason::Reason;
pub use retry::{Retry, RetryOutcome, Slowdown};
pub use rule::Rule;
pub use sample::Sample;
pub use shortfall::{DamageAt, RecoveryFailure, Shortfall};
pub use stored::{NoStart, save_subject};
pub use topic::Topic;
pub use trouble::{Harm, Trouble, TroubleKind};

use crate::checker::{
    Verdict, Violation,
    judge::{is_judged, is_trouble},
};
use serde::{Deserialize, Serialize};

/// The names of the results that the runner adds to those of the workload's checkers.
pub const RECORD: &str = "record";
pub const PROCESSES: &str = "processes";
pub const NETWORK: &str = "network";
pub const LOGS: &str = "logs";
pub const OWN_CHECK: &str = "own-check";
pub const INTEGRITY: &str = "integrity";
/// The property of that checker which an interleaving violates if it ends its connection.
#[doc(hidden)]
pub const NO_CRASH: &str = "No Crash";

/// All that decides the verdict of a run, as `evidence.json` has it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Evidence {
    /// With those that a trouble may have caused.
    pub accusations: Vec<Accusation>,
    /// With the excused ones. The others are among the accusations, too.
    pub ends: Vec<End>,
    /// The first time after a fault at which a program ended as if it could not start. A control run has to decide why.
    pub failed_start: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missing_module: Option<crate::launch::MissingModule>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub retries: Vec<Retry>,
    /// The failures that have come only after the last checks, which may have removed their data.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub after_checks: Vec<Identity>,
    /// The roles of which a node has exited as a one-off task does.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub completed_roles: Vec<String>,
    /// The folder of a control run whose failures are among the accusations.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub control_run: Option<String>,
    pub gaps: Vec<Gap>,
    pub troubles: Vec<Trouble>,
    pub is_interrupted: bool,
    /// The checkers that had nothing to judge.
    pub idle_checkers: Vec<String>,
    /// The reports of crashes in the output of nodes that are no violations.
    pub printed: Vec<Printed>,
    /// The warnings about the machine and the set-up. They decide nothing, but a search has to pass them on.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The promise by which the run was judged, if it is not the strongest one.
    pub promise: Option<String>,
    /// Whether the faults exceeded what the system promises to tolerate.
    pub is_beyond_contract: bool,
    /// The file system by whose rules data was lost.
    pub file_system: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Printed {
    pub identity: Identity,
    pub sentence: String,
}

impl Evidence {
    /// Adds the result of a checker.
    pub fn add(&mut self, checker: &str, judged: &Judged) {
        let result = &judged.result;
        let summary = result.violations.first().map_or(&result.summary, |violation| &violation.summary);
        let sentence = format!("{checker}: {summary}");
        match result.verdict {
            // The record is Whitewater's own work.
            Verdict::Invalid if checker == RECORD => self.troubles.push(Trouble::of_checker(sentence)),
            Verdict::Invalid => self.accusations.extend(judged.accusations(checker)),
            _ if is_trouble(result) => self.troubles.push(Trouble::of_checker(sentence)),
            Verdict::Unknown => self.gaps.push(Gap::undecided(checker, sentence)),
            Verdict::Valid if is_judged(result) => {}
            Verdict::Valid => self.idle_checkers.push(checker.to_owned()),
        }
    }

    /// Returns the trouble that may have caused an accusation.
    pub fn excuse(&self, accusation: &Accusation) -> Option<&Trouble> {
        self.troubles.iter().find(|trouble| trouble.harm.may_cause(accusation))
    }

    /// Returns the accusations that no trouble excuses: violations before missed limits, and the earliest first, because
    /// later ones may be its consequences.
    pub fn standing(&self) -> Vec<&Accusation> {
        let mut standing = Vec::from_iter(self.accusations.iter().filter(|it| self.excuse(it).is_none()));
        standing.sort_by_key(|it| (it.is_limit(), it.time.is_none(), it.time));
        standing
    }

    /// Returns the accusation for a violation that this checker lists.
    pub fn find(&self, checker: &str, violation: &Violation) -> Option<&Accusation> {
        let is_it =
            |it: &&Accusation| it.checker == checker && it.summary == violation.summary && it.time == violation.time;
        self.accusations.iter().find(is_it)
    }
}

#[cfg(test)]
mod tests;
