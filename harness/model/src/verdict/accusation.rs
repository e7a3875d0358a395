//! A violation or a missed limit, with the place where it arose.

use super::{
    Identity, LOGS, OWN_CHECK, PROCESSES,
    error::{error_of_command, error_of_server},
    identity::{
        notation::{after_line, split_roles},
        says_less,
    },
};
use crate::{
    checker::{CheckResult, Violation, Witness, assertions, judge::is_gate},
    crash,
    mask::masked,
    symptom::{RECOVERY, Symptom},
    test::{Commands, HEALTH},
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, path::PathBuf};

/// The name of the count of the violations whose summary is a message of the command. They come first.
pub const MESSAGES: &str = "messages";

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Accusation {
    pub checker: String,
    pub property: String,
    pub summary: String,
    /// In ns since the start of the workload, if it is known.
    pub time: Option<u64>,
    #[serde(flatten)]
    pub origin: Origin,
}

/// The facts about a violation that its sentences would otherwise have to tell. Users build a [`Violation`] in their own
/// checkers, so that struct can get no further field.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Origin {
    pub identity: Identity,
    pub node: Option<String>,
    /// The ID of the process that has ended or failed.
    pub process: Option<u32>,
    /// The words with which a program has given the cause.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub said: String,
    /// Its error as one line, if the start of `said` may be only a part of that, or another line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The signal or the exit code with which it has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<String>,
    /// Set if a control run has shown it. The faults of the first run are then not its cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub control: Option<InControlRun>,
}

/// Where and when a control run has shown a failure.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct InControlRun {
    /// Relative to the folder of the first run.
    pub folder: PathBuf,
    /// In ns since the start of the control run's workload, if it is known.
    pub time: Option<u64>,
    /// The nemeses of the control run whose faults had begun by then.
    pub nemeses: BTreeSet<String>,
}

impl Accusation {
    /// Creates the missed limit of a cluster that did not start, or did not come back after the faults.
    pub fn not_recovered(summary: String) -> Accusation {
        // The sentence quotes the errors and the last output of the nodes.
        let origin = Origin { said: summary.clone(), ..Origin::new(Identity::Outage, None) };
        Accusation { checker: RECOVERY.to_owned(), property: "Recovery".to_owned(), summary, time: None, origin }
    }

    pub fn is_limit(&self) -> bool {
        is_gate(&self.checker) || self.checker == RECOVERY
    }

    pub fn symptom(&self) -> Symptom {
        Symptom { checker: self.checker.clone(), property: self.property.clone() }
    }

    /// Returns whether a program has failed, and no operation or message proves a violation.
    pub fn is_of_program(&self) -> bool {
        [PROCESSES, LOGS, OWN_CHECK, HEALTH, Commands::NAME, assertions::NAME, RECOVERY]
            .contains(&self.checker.as_str())
    }

    /// Returns whether both may come from one bug.
    pub fn is_same_bug(&self, other: &Accusation) -> bool {
        let statuses = [self, other].map(|it| &it.origin.status);
        let [one, other] = [self, other].map(|it| &it.origin.identity);
        // Two checks of one script may print nothing of their own, and differ only in their exit codes.
        let has_two_ends = match (one, other, statuses) {
            (
                Identity::Command { command, .. },
                Identity::Command { command: failed, .. },
                [Some(one), Some(other)],
            ) => command == failed && one != other,
            _ => false,
        };
        !has_two_ends && (one.covers(other) || other.covers(one))
    }

    /// Returns the error of a failed command or of a crashed node, if it has printed one.
    pub fn error(&self) -> Option<&str> {
        let Origin { identity, said, error, .. } = &self.origin;
        let mut lines = said.lines();
        let last = lines.next()?;
        let line = match identity {
            Identity::Command { message, .. } => {
                let (message, _) = split_roles(message);
                let is_cause =
                    |before: &&str| message == after_line(&masked(last), &masked(before)) && says_less(last, before);
                error.as_deref().or(lines.next().filter(is_cause)).unwrap_or(last)
            }
            // The last line of a node may be any line of its log.
            Identity::Crash { .. } => error.as_deref().or(identity.has_message().then_some(last))?,
            _ => return None,
        };
        Some(line.trim())
    }

    /// Returns the name of a failed command or of a crashed node with its error, if it has printed one.
    pub(super) fn in_own_words(&self) -> Option<String> {
        match (&self.origin.identity, &self.origin.node) {
            (Identity::Command { command, .. }, _) => Some(format!("{command} failed: {}", self.error()?)),
            (Identity::Crash { .. }, Some(node)) if self.checker == PROCESSES => {
                Some(format!("{node} crashed: {}", self.error()?))
            }
            _ => None,
        }
    }

    /// Returns what broke in one sentence, with the words of the program if it has given any.
    pub fn headline(&self) -> String {
        self.in_own_words().unwrap_or_else(|| self.summary.clone())
    }

    pub fn sentence(&self) -> String {
        if self.checker == RECOVERY { self.summary.clone() } else { format!("{}: {}", self.checker, self.summary) }
    }
}

impl Origin {
    pub fn new(identity: Identity, node: Option<&str>) -> Origin {
        Origin {
            identity,
            node: node.map(str::to_owned),
            process: None,
            said: String::new(),
            error: None,
            status: None,
            control: None,
        }
    }

    /// Returns the origin of a violation that operations or messages prove.
    pub fn of_witness(checker: &str, violation: &Violation) -> Origin {
        let node = match &violation.witness {
            Witness::Operations { operations, .. } => {
                operations.iter().rfind(|it| it.end == violation.time).and_then(|it| it.node.as_deref())
            }
            Witness::Nodes { events } => {
                events.iter().rfind(|it| Some(it.time) == violation.time).or(events.last()).map(|it| &*it.node)
            }
            Witness::None => None,
        };
        Origin::new(Identity::of_property(checker, violation), node)
    }

    /// Returns this origin for a process that has ended with this status and this last output.
    pub fn ended(self, process: Option<u32>, status: &str, output: &[String]) -> Origin {
        let error = match self.identity {
            Identity::Crash { .. } => error_of_server(output, status),
            _ => error_of_command(output, status),
        };
        Origin { process, said: crash::cause_given(output, status), error, status: Some(status.to_owned()), ..self }
    }
}

/// The result of a checker, with the origins of its violations in their order. A violation without one has that of its witness.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Judged {
    pub result: CheckResult,
    pub origins: Vec<Origin>,
}

impl From<CheckResult> for Judged {
    fn from(result: CheckResult) -> Judged {
        Judged { result, origins: Vec::new() }
    }
}

impl Judged {
    /// As [`CheckResult::of`], but it keeps all violations, because each may be another bug.
    pub fn of(
        mut found: Vec<(Violation, Origin)>,
        counts: impl IntoIterator<Item = (&'static str, u64)>,
        valid: impl FnOnce() -> String,
    ) -> Judged {
        found.sort_by_key(|(violation, _)| violation.place());
        let (violations, origins): (Vec<_>, Vec<_>) = found.into_iter().unzip();
        let result = CheckResult::of(violations.clone(), counts, valid);
        Judged { result: CheckResult { violations, ..result }, origins }
    }

    pub fn of_own_check(result: CheckResult) -> Judged {
        let messages = result.counts.get(MESSAGES).map_or(usize::MAX, |count| *count as usize);
        let origin = |(position, violation): (usize, &Violation)| {
            let said = match messages {
                // The lines before the verdict are its only message.
                0 => violation.explanation.as_slice(),
                _ if position < messages => std::slice::from_ref(&violation.summary),
                _ => return Origin::of_witness(OWN_CHECK, violation),
            };
            Origin { said: said.join("\n"), ..Origin::new(Identity::of_own_check(said), None) }
        };
        Judged { origins: result.violations.iter().enumerate().map(origin).collect(), result }
    }

    /// Returns the accusations of an invalid result. A checker of the user's may list no violation.
    pub(super) fn accusations(&self, checker: &str) -> Vec<Accusation> {
        let unlisted = [Violation {
            property: checker.to_owned(),
            summary: self.result.summary.clone(),
            explanation: Vec::new(),
            time: None,
            witness: Witness::None,
        }];
        let violations = if self.result.violations.is_empty() { &unlisted[..] } else { &self.result.violations };
        let accusation = |(position, violation): (usize, &Violation)| Accusation {
            checker: checker.to_owned(),
            property: violation.property.clone(),
            summary: violation.summary.clone(),
            time: violation.time,
            origin: self.origins.get(position).cloned().unwrap_or_else(|| Origin::of_witness(checker, violation)),
        };
        violations.iter().enumerate().map(accusation).collect()
    }
}
