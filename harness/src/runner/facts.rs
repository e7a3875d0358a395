//! All that the phases of a run have recorded, as the input for judging it.

use super::{Clock, actors::CommandEnds, fail_over::Leaders, overload::Load, watch::Scans};
use crate::{
    assertions::Assertions,
    checker::{Aftermath, CheckResult, Checker},
    cluster::end::NodeEnd,
    history::Fault,
    launch::MissingModule,
    net::{ProxyCost, Traffic},
    store::{Recorded, RunDir},
    system::{LogRules, Profile},
    test::Test,
    verdict::{Gap, Trouble},
    world::UnexpectedExit,
};

/// The location of the traces and the parameters for reading them.
pub(super) struct Sources {
    pub(super) test: Test,
    pub(super) run: RunDir,
    pub(super) epoch: u64,
    /// The time on the machine's clock up to which traces are read.
    pub(super) trace_end: u64,
}

/// The results of the phases that have been completed.
#[derive(Default)]
pub(super) struct Progress {
    /// Whether a program had reported `setup_complete` before the actors began.
    pub(super) was_set_up: bool,
    pub(super) faults: Vec<Fault>,
    /// The end of the workload phase, in ns since its start.
    pub(super) workload_end: Option<u64>,
    pub(super) load: Load,
    pub(super) not_recovered: Option<String>,
    pub(super) gaps: Vec<Gap>,
    pub(super) aftermath: Option<Aftermath>,
    pub(super) replicas: Option<CheckResult>,
    pub(super) own_check: Option<CheckResult>,
}

/// All data about a run other than its traces.
pub(super) struct Facts {
    pub(super) sources: Sources,
    pub(super) recorded: Recorded,
    pub(super) checkers: Vec<Box<dyn Checker>>,
    pub(super) profile: Profile,
    pub(super) progress: Progress,
    /// Whether the faults come from a schedule, and not from the test's nemeses.
    pub(super) are_scheduled: bool,
    /// Whether the user has named each nemesis.
    pub(super) are_named: bool,
    /// `None` if the system does not report its leader.
    pub(super) leaders: Option<Leaders>,
    pub(super) node_ends: Vec<NodeEnd>,
    pub(super) command_ends: CommandEnds,
    /// See [`crate::verdict::Evidence::failed_start`].
    pub(super) failed_start: Option<(u64, Option<MissingModule>)>,
    pub(super) assertions: Assertions,
    pub(super) raft_messages: Option<CheckResult>,
    pub(super) log_rules: LogRules,
    pub(super) clock: Clock,
    pub(super) scans: Scans,
    pub(super) workload_end: u64,
    pub(super) proxies: Option<ProxyCost>,
    /// `None` if the nodes are not on pipes.
    pub(super) traffic: Option<Traffic>,
    pub(super) interrupted: bool,
    pub(super) troubles: Vec<Trouble>,
    /// The name of the file system by whose rules data was lost, and a sentence about these rules.
    pub(super) file_system: Option<(&'static str, String)>,
    pub(super) warnings: Vec<String>,
}

impl Facts {
    /// Returns the exits of nodes that no rule excuses.
    pub(super) fn crashes(&self) -> Vec<UnexpectedExit> {
        self.node_ends.iter().filter_map(NodeEnd::crash).collect()
    }
}
