//! The things that a run may leave unchecked, or excuse. A search counts its trials by them.

use super::{Rule, Stall};
use crate::{
    checker::raft_messages::NAME as RAFT_MESSAGES,
    test::Ability,
    words::{count, plural, role_name},
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fmt};

/// Files store the names of the variants and of their fields, so only the sentences may change.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "name", rename_all = "kebab-case")]
pub enum Topic {
    CatchUp,
    Replicas,
    SomeReplicas,
    NamesStoredEarly,
    SilentAssertions,
    LeftoverProcess,
    OutputAtFinalStop,
    ForbiddenLineAtFinalStop,
    LastRaftMessages,
    RaftRules {
        kind: String,
    },
    NotJudged {
        check: String,
    },
    ExcusedNode {
        rule: Rule,
    },
    ExcusedCommand {
        rule: Rule,
    },
    ExcusedTests {
        command: String,
    },
    ToldError {
        command: String,
    },
    UnfinishedJunit {
        command: String,
    },
    FinallyNotRun {
        command: String,
    },
    MissingTool {
        command: String,
        tool: String,
    },
    StalledCommand {
        command: String,
        has_succeeded: bool,
        stall: Stall,
    },
    NotWorkingAgain {
        key: String,
    },
    FailedAfterChecks {
        ability: Ability,
    },
    StaysSlow {
        key: String,
    },
    SlowCheck {
        command: String,
    },
    UnrepeatableCheck {
        command: String,
    },
    EarlySingleton {
        command: String,
    },
    UsualError,
    RecoveryAfterChecks,
    ChecksAfterOutage,
    CausedByChecks,
    MaybeCausedByChecks,
    UnknownMembers,
    OnlyHealth,
    NoHealthCheck {
        roles: Vec<String>,
    },
    HealthAfterDamage,
    StillRestarting {
        role: String,
    },
    SlowHealthCheck {
        role: String,
    },
    RestartLoop {
        node: String,
    },
    EndAfterFault {
        node: String,
    },
    UncheckedJob {
        role: String,
    },
    RareHealthCheck {
        role: String,
    },
    FailedHook {
        role: String,
        hook: String,
    },
    Exempt {
        role: String,
        faults: Vec<String>,
    },
    UnusedCommands {
        files: Vec<String>,
    },
    OneTemplate {
        templates: Vec<String>,
    },
    FailedFeature {
        feature: String,
    },
    InternalError,
    /// Only stored runs have it.
    UnrepeatedCases,
    ExcusedDamage,
    LastAudit,
    UnreadReplicas,
    UnsavedStatements,
    DataOfDependency {
        role: String,
    },
    DataOutsideVolumes {
        role: String,
    },
    CasesLeft {
        library: String,
        judged: u64,
        left: u64,
        left_of_first_rank: u64,
    },
    UnjudgedCases {
        cases: u64,
    },
    MissedRequests {
        cases: u64,
    },
    FailedControls {
        controls: u64,
        smallest: String,
    },
    FailuresNotAlone {
        failures: u64,
        example: String,
    },
    /// The number of the small cases with each anomaly.
    AllowedInCases {
        anomalies: BTreeMap<String, u64>,
    },
    ScenariosLeftOut {
        scenarios: Vec<String>,
    },
    StallsUnderNemesis,
    NoTransactions,
    NoServerAssignor,
    // Only stored files have such a topic. It is shown and counted, and decides nothing.
    Retired {
        sentence: String,
    },
}

impl Topic {
    /// Returns the checker or the command that the user has asked for, if this topic says that a run has left it out.
    pub fn requested_check(&self) -> Option<&str> {
        match self {
            Topic::NotJudged { check } | Topic::FinallyNotRun { command: check } => Some(check),
            _ => None,
        }
    }
}

impl fmt::Display for Topic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sentence: &str = match self {
            Topic::CatchUp => "catching up was not checked",
            Topic::Replicas => "the replicas were not compared",
            Topic::SomeReplicas => "not all replicas were compared",
            Topic::NamesStoredEarly => {
                "a disk stored changes of names without a sync, to free deleted files, so power failures could not lose them"
            }
            Topic::SilentAssertions => "a program kept a file for assertions open and wrote nothing",
            Topic::LeftoverProcess => "a command left a process running, whose later assertions were not read",
            Topic::OutputAtFinalStop => "the output of the nodes at their final stop was not checked",
            Topic::ForbiddenLineAtFinalStop => {
                "a forbidden line was not counted, because it came when the nodes were stopped after the test"
            }
            Topic::LastRaftMessages => &format!("{RAFT_MESSAGES} did not check the last traffic"),
            Topic::RaftRules { kind } => &format!("{RAFT_MESSAGES} did not check {}", kind.replace('-', " ")),
            Topic::NotJudged { check } => &format!("the check `{check}` was asked for, but not judged"),
            Topic::ExcusedNode { rule } => &format!("the rule `{rule}` excused a node that ended {}", rule.condition()),
            Topic::ExcusedCommand { rule } => {
                &format!("the rule `{rule}` excused a command that ended {}", rule.condition())
            }
            Topic::ExcusedTests { command } => {
                &format!("failed tests of {command} do not count, because the command was excused")
            }
            Topic::ToldError { command } => {
                &format!("failures of {command} do not count if they name the error of a fault")
            }
            Topic::UnfinishedJunit { command } => {
                &format!("{command} has left a JUnit file unfinished, which may lack failed tests")
            }
            Topic::FinallyNotRun { command } => {
                &format!("{command} did not run, because not every command ended by itself")
            }
            Topic::MissingTool { command, tool } => &format!("{command} called {tool}, which is not installed"),
            Topic::StalledCommand { command, has_succeeded: true, stall } => &format!("{command} was stopped: {stall}"),
            Topic::StalledCommand { command, stall, .. } => &format!("{command} never succeeded: {stall}"),
            Topic::NotWorkingAgain { key } => &format!("`{key}` was not seen to work again after the faults"),
            Topic::FailedAfterChecks { ability } => &format!("{ability} failed unexpectedly after the final checks"),
            Topic::StaysSlow { key } => &format!("`{key}` stayed much slower than before the faults"),
            Topic::SlowCheck { command } => &format!("{command} took longer than the recovery time"),
            Topic::UnrepeatableCheck { command } => {
                &format!("{command} did not check new work, because it cannot run twice, even without faults")
            }
            Topic::EarlySingleton { command } => &format!(
                "{command} ended before the last fault did, so no load has tested the recovery; a serial driver would"
            ),
            Topic::UsualError => {
                "the system got more than the time for recovery, because it gave only an error that is usual for it"
            }
            Topic::RecoveryAfterChecks => {
                "no load came between the last fault and the last checks, so they must not repair the system"
            }
            Topic::ChecksAfterOutage => {
                "the remaining checks of recovery were left out after a failure, so another one may be unseen"
            }
            Topic::CausedByChecks => {
                "a failure of a node after the last checks does not count, because these cause such failures without faults, too"
            }
            Topic::MaybeCausedByChecks => {
                "something failed after the last checks, but not in a run that postponed them, so they may have caused it"
            }
            Topic::UnknownMembers => "a change of the members was not undone, so not every node had to recover",
            Topic::OnlyHealth => {
                "only the health of the services was checked, and none of their data or answers; --commands adds a workload"
            }
            Topic::NoHealthCheck { roles } => &format!(
                "without a health check, it was enough for these roles to start and not to fail: {}",
                Vec::from_iter(roles.iter().map(|role| role_name(role))).join(", ")
            ),
            Topic::StillRestarting { role } => &format!(
                "{} still exited and was restarted after the last fault, which is right only if it is meant to end",
                role_name(role)
            ),
            Topic::SlowHealthCheck { role } => {
                &format!("the health check of {} succeeded in the end, but was slow", role_name(role))
            }
            Topic::RestartLoop { node } => &format!("node {node} keeps exiting with 0 after the faults"),
            Topic::EndAfterFault { node } => &format!("node {node} exited with 0 after a fault, and stayed down"),
            Topic::UncheckedJob { role } => &format!(
                "{} counts as a job, because it exited with 0 before the health check of its image succeeded",
                role_name(role)
            ),
            Topic::RareHealthCheck { role } => &format!(
                "the health check of {} ran only at its starts, because its interval is too long for a test",
                role_name(role)
            ),
            Topic::FailedHook { role, hook } => &format!("the hook `{hook}` of {} failed", role_name(role)),
            Topic::Exempt { role, faults } => {
                &format!("{} was exempt from these faults: {}", role_name(role), faults.join(", "))
            }
            Topic::UnusedCommands { files } => &format!(
                "these files of test templates never run, because their names have no known prefix: {}",
                files.join(", ")
            ),
            Topic::OneTemplate { templates } => {
                &format!("a run has only one of the test templates {}; --variant chooses it", templates.join(", "))
            }
            Topic::HealthAfterDamage => "a service stayed unhealthy, which damage that was not undone may explain",
            Topic::FailedFeature { feature } => &format!("the feature {feature} was not tested"),
            Topic::UnrepeatedCases => "some interleavings failed only once, and not on new tables, which proves no bug",
            Topic::InternalError => "the server reported an internal error, which proves no damage",
            Topic::ExcusedDamage => "a violation of integrity does not count, because a fault may explain it",
            Topic::LastAudit => "the table and its indexes were not audited after the faults",
            Topic::UnreadReplicas => "no replica has answered a transaction",
            Topic::UnsavedStatements => "not all statements were saved",
            Topic::DataOfDependency { role } => &format!(
                "{} is a dependency, so it kept its unsynced data in power failures; `dependency = false` tests its syncs",
                role_name(role)
            ),
            Topic::DataOutsideVolumes { role } => {
                &format!("power failures could not lose what {} wrote outside of its volumes", role_name(role))
            }
            Topic::CasesLeft { library, judged, left, left_of_first_rank } => {
                let of_first_rank = match left_of_first_rank {
                    0 => String::new(),
                    number => format!(", {} of them of the first rank", count(*number)),
                };
                let left = if *left == 0 { "none is".to_owned() } else { plural(*left, "is", "are") };
                &format!("{} of {library} ran, and {left} left{of_first_rank}", small_cases(*judged))
            }
            Topic::UnjudgedCases { cases } => &format!("{} had no verdict", small_cases(*cases)),
            Topic::MissedRequests { cases } => &format!("the fault of {} hit no request", small_cases(*cases)),
            Topic::FailedControls { controls, smallest } => &format!(
                "{} did not reach the end, and so got no faults; the first is {smallest}",
                plural(*controls, "control", "controls")
            ),
            Topic::FailuresNotAlone { failures, example } => &format!(
                "{} of small cases did not repeat alone, such as {example}",
                plural(*failures, "failure", "failures")
            ),
            Topic::AllowedInCases { anomalies } => {
                let named =
                    anomalies.iter().map(|(name, cases)| format!("{name} ({})", plural(*cases, "case", "cases")));
                &format!("the checker allowed these in small cases: {}", Vec::from_iter(named).join(", "))
            }
            Topic::ScenariosLeftOut { scenarios } => {
                &format!("the library or the broker lacks an ability for the small cases of {}", scenarios.join(", "))
            }
            Topic::StallsUnderNemesis => "stalls and errors of small cases under the nemesis were not judged",
            Topic::NoTransactions => "transactions were not tested, because the broker cannot begin one",
            Topic::NoServerAssignor => "the group protocol `consumer` was not tested",
            Topic::Retired { sentence } => sentence,
        };
        f.write_str(sentence)
    }
}

fn small_cases(number: u64) -> String {
    plural(number, "small case", "small cases")
}
