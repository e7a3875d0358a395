//! The facts about a system that are the same in every test.

use super::{Action, CommandRules, HealthSchedule, LogRules, Pattern, Program};
use crate::test::{Maelstrom, Role};
use nix::sys::signal::Signal;
use serde::Deserialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

#[derive(Clone, Default)]
pub struct SystemSpec {
    /// The name on the command line.
    pub name: String,
    pub summary: &'static str,
    /// The installed programs that the nodes run.
    pub programs: &'static [Program],
    /// The names of the programs for which a test may name other files.
    pub program_names: BTreeSet<String>,
    /// Empty if all nodes are alike, and a majority of them serves.
    pub roles: Vec<Role>,
    pub first_role: RoleSpec,
    /// By name. A role without an entry is like the first one.
    pub other_roles: BTreeMap<String, RoleSpec>,
    /// The actions that the [`Operator`](super::Operator) may take at any time.
    pub actions: Vec<Action>,
    /// The actions that take as much work as a whole trial, so that a search cannot repeat them all the time.
    pub costly_actions: &'static [&'static str],
    pub log_rules: LogRules,
    /// Whether each simulation may send all values as numbers of ten digits, which `explain` can follow.
    pub takes_long_numbers: bool,
    /// Whether the nodes form a cluster without any other step, and have the same command at each start. Only then
    /// can faults hit their first start.
    pub starts_unaided: bool,
    /// Whether a node may have a [`Setup`](super::Setup).
    pub has_setup: bool,
    /// The settings of nodes that speak Maelstrom's protocol.
    pub maelstrom: Option<Maelstrom>,

    pub command_rules: CommandRules,
    /// All roles on whose nodes the files of `--commands` run. [`CommandRules::on`] is the first of them.
    pub roles_of_commands: Vec<String>,
    /// The executable files in the test templates of images that never run.
    pub unused_commands: BTreeSet<String>,
    /// The errors with which these files may fail under faults.
    pub expected_errors: Vec<Pattern>,
    /// Whether the command `first_` runs under faults.
    pub has_faults_in_first: bool,
}

#[derive(Clone, Default)]
pub struct RoleSpec {
    /// The names that [`Startup::other_commands`](super::Startup::other_commands) gives.
    pub process_names: Vec<String>,
    /// Whether the role is a program that the system only uses.
    pub is_dependency: bool,
    pub restart: Restart,
    /// The signal that asks a node to shut down; `None` for SIGTERM.
    pub stop_signal: Option<Signal>,
    pub stop_process: StopProcess,
    /// The time from that signal until SIGKILL; `None` if each fault chooses it.
    pub stop_grace: Option<Duration>,
    /// The roles for which the first start of a node waits, and each later one without a supervisor.
    pub depends_on: BTreeMap<String, Condition>,
    /// Whether the status of a node says nothing, so that only its process and its ports show that it is ready.
    pub lacks_health_check: bool,
    /// The TCP ports on which such a node may be going to listen.
    pub exposed_ports: Vec<u16>,
    /// Whether the check of a node shows only that it has started, as a line of its output does.
    pub checks_only_start: bool,
    /// Whether the check has to succeed again after the faults of any workload.
    pub must_regain_health: bool,
    /// The time after which a repeated check counts as failed.
    pub health_timeout: Option<Duration>,
    /// `None` if the check may run at any time.
    pub health_schedule: Option<HealthSchedule>,
    /// The nemeses and the groups of faults that must not hit the role.
    pub exempt: Vec<String>,
    /// Whether the check may be meant for another program, so that an exit with 0 before its first success shows a job.
    pub may_end_unchecked: bool,
}

impl RoleSpec {
    pub fn can_repeat_check(&self) -> bool {
        !self.lacks_health_check && !self.checks_only_start
    }

    /// Returns the interval of a check that is repeated on a schedule.
    pub fn check_interval(&self) -> Option<Duration> {
        let schedule = self.health_schedule?;
        if self.can_repeat_check() { Some(schedule.interval) } else { None }
    }

    pub fn is_supervised(&self) -> bool {
        self.restart != Restart::Never
    }
}

/// The moments at which commands of the user run on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Hook {
    PostStart,
    PreStop,
}

impl Hook {
    /// Returns the key in a system file.
    pub fn name(self) -> &'static str {
        match self {
            Hook::PostStart => "post_start",
            Hook::PreStop => "pre_stop",
        }
    }
}

/// The exits after which a supervisor starts a node again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Restart {
    #[default]
    Never,
    OnFailure,
    Always,
}

/// The processes of a node that get its stop signal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum StopProcess {
    #[default]
    All,
    /// As in a container, the other processes are killed whenever the main one ends.
    Main,
}

/// The stages of the first start of a node, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Condition {
    Started,
    Ready,
    /// A job has exited with 0.
    Completed,
}

impl SystemSpec {
    pub fn new(name: impl Into<String>, summary: &'static str, programs: &'static [Program]) -> SystemSpec {
        let program_names = programs.iter().map(|program| program.name.to_owned()).collect();
        SystemSpec { name: name.into(), summary, programs, program_names, ..SystemSpec::default() }
    }

    /// Returns the role with this name, or the first one.
    pub fn role(&self, name: Option<&str>) -> &RoleSpec {
        name.and_then(|name| self.other_roles.get(name)).unwrap_or(&self.first_role)
    }

    pub fn role_specs(&self) -> impl Iterator<Item = &RoleSpec> {
        [&self.first_role].into_iter().chain(self.other_roles.values())
    }

    pub fn has_exemptions(&self) -> bool {
        self.role_specs().any(|role| !role.exempt.is_empty())
    }

    /// Returns whether any role is a dependency.
    pub fn is_application(&self) -> bool {
        self.role_specs().any(|role| role.is_dependency)
    }
}
