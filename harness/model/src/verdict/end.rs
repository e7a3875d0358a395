//! The record of a program that has failed, and the one decision whether that is excused.

use super::{Accusation, CommandFailure, Evidence, Gap, Manner, Origin, PROCESSES, Rule, Stall, Topic};
use crate::{
    checker::{Results, Verdict},
    history::Outcome,
    test::Commands,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    process::ExitStatus,
};

/// A node that has ended by itself, or a command that has not succeeded.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct End {
    pub node: Option<String>,
    /// `None` for a process of the node itself.
    pub command: Option<String>,
    pub process: u32,
    /// In ns since the start of the workload.
    pub time: u64,
    /// The exit status in words, or why there is none.
    pub status: String,
    #[serde(flatten)]
    pub facts: EndFacts,
}

/// All that decides whether an end is excused.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct EndFacts {
    pub manner: Manner,
    /// The rules whose conditions held.
    pub conditions: BTreeSet<Rule>,
    /// Whether a command has outlasted its timeout after a fault. A control run has to show whether it is meant to end.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_overdue: bool,
    /// Whether it has failed when the time for recovery from the last fault was over. It might do so without faults, too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_late: bool,
    /// The reason why the runner has killed a command that did not end.
    #[serde(skip)]
    pub stall: Option<Stall>,
    /// The status with which a command has ended by itself, unless the failure is that of its child.
    #[serde(skip)]
    pub exit: Option<ExitStatus>,
    /// Each of them becomes an accusation, which is saved.
    #[serde(skip)]
    pub failed_tests: Vec<FailedTest>,
}

/// A test of a command that has failed with an error that is not expected.
#[derive(Clone, Debug, PartialEq)]
pub struct FailedTest {
    /// `None` for an error outside of the tests.
    pub name: Option<String>,
    pub error: String,
    pub lines: Vec<String>,
}

impl FailedTest {
    pub fn sentence(&self) -> String {
        format!("{}: {}", self.name.as_deref().unwrap_or("an unexpected error"), self.error)
    }
}

impl EndFacts {
    pub fn new(manner: Manner, conditions: impl IntoIterator<Item = (Rule, bool)>) -> EndFacts {
        let conditions = conditions.into_iter().filter(|(_, holds)| *holds).map(|(rule, _)| rule).collect();
        EndFacts {
            manner,
            conditions,
            is_overdue: false,
            is_late: false,
            stall: None,
            exit: None,
            failed_tests: Vec::new(),
        }
    }

    /// Returns the rule that excuses the end. The runner asks this during the run, too, to restart a node and to write the
    /// history.
    pub fn excuse(&self) -> Option<Rule> {
        self.conditions.iter().copied().find(|rule| rule.allows(self.manner))
    }

    /// Returns whether a command has run to its end, with only expected errors.
    pub fn is_expected(&self) -> bool {
        self.excuse() == Some(Rule::Expected)
    }

    /// Returns why an end counts although the condition of a rule held.
    pub fn objection(&self) -> Option<String> {
        let rule = self.conditions.last().filter(|_| self.excuse().is_none())?;
        Some(format!("{}, but the rule `{rule}` excuses no {}", rule.condition(), self.manner.noun()))
    }
}

impl End {
    fn checker(&self) -> &'static str {
        if self.command.is_some() { Commands::NAME } else { PROCESSES }
    }
}

/// Returns whether a start of a command, or an operation with this function, has had an outcome.
pub fn has_outcome(results: &Results, name: &str, outcome: Outcome) -> bool {
    results.stats.operations.get(name).and_then(|ends| ends.get(outcome.name())) > Some(&0)
}

/// Returns the summary of the checker `commands` if no command has failed.
pub fn summary_of_commands(succeeded: u64) -> String {
    match succeeded {
        0 => "no command succeeded".to_owned(),
        _ => format!("{succeeded} succeeded, and none failed without an excuse"),
    }
}

fn count_name(rule: Rule) -> String {
    format!("excused by {rule}")
}

/// Returns how many commands have failed with an excuse. A history has them as operations with an unknown outcome.
pub fn excused_commands(results: &Results) -> u64 {
    let Some(commands) = results.checkers.get(Commands::NAME) else { return 0 };
    Rule::ALL.iter().filter_map(|rule| commands.counts.get(&count_name(*rule))).sum()
}

/// Returns the excused ends by their checker and their rule.
fn excused(ends: &[End]) -> BTreeMap<(&'static str, Rule), Vec<&End>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for end in ends {
        if let Some(rule) = end.facts.excuse() {
            groups.entry((end.checker(), rule)).or_default().push(end);
        }
    }
    groups
}

impl Evidence {
    /// Records ends, with a gap for the excuses that a user should look at.
    pub fn add_ends(&mut self, ends: Vec<End>) {
        for ((_, rule), group) in excused(&ends) {
            let Some(weight) = rule.weight() else { continue };
            let End { node, command, status, .. } = group[0];
            let topic = if command.is_some() { Topic::ExcusedCommand { rule } } else { Topic::ExcusedNode { rule } };
            let name = command.as_deref().or(node.as_deref()).unwrap_or_default();
            let more = if group.len() > 1 { format!(", {} such ends in all", group.len()) } else { String::new() };
            self.gaps.push(Gap { weight, ..Gap::skipped(topic, &format!(" ({name}: {status}{more})")) });
        }
        self.ends.extend(ends);
    }

    /// Returns the end of a checker's summary, which names the rules that it has used.
    pub fn excuses_of(&self, checker: &str) -> String {
        let own = excused(&self.ends).into_iter().filter(|((name, _), _)| *name == checker);
        own.map(|((_, rule), group)| format!("; the rule `{rule}` excused {}", group.len())).collect()
    }

    /// Returns the names of the commands that only a control run can accuse of a hang.
    pub fn overdue_commands(&self) -> BTreeSet<String> {
        let overdue = self.ends.iter().filter(|end| end.facts.is_overdue && end.facts.excuse() == Some(Rule::Endless));
        overdue.filter_map(|end| end.command.clone()).collect()
    }

    /// Takes the excuse from an overdue command that has ended without faults.
    pub fn accuse_of_hang(&mut self, command: &str, results: &mut Results) {
        let mut status = String::new();
        for end in self.ends.iter_mut().filter(|end| end.facts.is_overdue && end.command.as_deref() == Some(command)) {
            end.facts.conditions.remove(&Rule::Endless);
            status.clone_from(&end.status);
        }
        let summary = format!("{command} hangs after the faults, and ends in a run without any: {status}");
        let identity = CommandFailure::Hang.identity(command);
        self.accusations.push(Accusation { origin: Origin::new(identity, None), ..Accusation::not_recovered(summary) });
        if let Some(result) = results.checkers.get_mut(Commands::NAME) {
            result.counts.remove(&count_name(Rule::Endless));
            if let (Verdict::Valid, Some(succeeded)) = (result.verdict, result.counts.get("ok")) {
                result.summary = summary_of_commands(*succeeded) + &self.excuses_of(Commands::NAME);
            }
        }
    }

    pub(super) fn count_excuses(&self, results: &mut Results) {
        for ((checker, rule), group) in excused(&self.ends) {
            if let Some(result) = results.checkers.get_mut(checker) {
                result.counts.insert(count_name(rule), group.len() as u64);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_fault_excuses_a_bad_access_or_a_deadlock() {
        let of_faults = Rule::ALL.map(|rule| (rule, rule <= Rule::DiskError));
        for manner in [Manner::BadAccess, Manner::Deadlock, Manner::Hang] {
            assert_eq!(EndFacts::new(manner, of_faults).excuse(), None);
        }
    }

    #[test]
    fn a_limit_of_whitewater_is_the_excuse_only_if_no_fault_is() {
        let excuse = |manner| EndFacts::new(manner, [(Rule::Whitewater, true), (Rule::DiskError, true)]).excuse();
        assert_eq!([Manner::Abort, Manner::BadAccess].map(excuse), [Some(Rule::DiskError), Some(Rule::Whitewater)]);
    }
}
