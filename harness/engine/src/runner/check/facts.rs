//! All that the phases of a run have recorded, as the input for judging it.

use super::{fail_over::Leaders, overload::Load};
use crate::{
    assertions::Assertions,
    checker::{self, Aftermath, CheckResult, Checker},
    cluster::end::NodeEnd,
    history::Fault,
    launch::MissingModule,
    net::{ProxyCost, Traffic},
    runner::{
        Clock,
        recovery::digests::Digests,
        watch::Scans,
        workload::{actors::CommandEnds, early::EarlyStop},
    },
    store::{Recorded, RunDir},
    system::{Audit, LogRules, Profile},
    test::RunSpec,
    verdict::{Accusation, Gap, Identity, Judged, LOGS, PROCESSES, RecoveryFailure, Retry, Trouble},
    world::UnexpectedExit,
};

/// The location of the traces and the parameters for reading them.
pub(crate) struct Sources {
    pub(crate) test: RunSpec,
    pub(crate) run: RunDir,
    pub(crate) epoch: u64,
    /// The time on the machine's clock up to which traces are read.
    pub(crate) trace_end: u64,
}

/// The results of the phases that have been completed.
#[derive(Default)]
pub(crate) struct Progress {
    /// Whether a program had reported `setup_complete` before the actors began.
    pub(crate) was_set_up: bool,
    pub(crate) faults: Vec<Fault>,
    /// The end of the workload phase, in ns since its start.
    pub(crate) workload_end: Option<u64>,
    pub(crate) load: Load,
    pub(crate) not_recovered: Vec<RecoveryFailure>,
    pub(crate) gaps: Vec<Gap>,
    pub(crate) retries: Vec<Retry>,
    pub(crate) completed_roles: Vec<String>,
    pub(crate) aftermath: Option<Aftermath>,
    pub(crate) early_stop: Option<EarlyStop>,
    pub(crate) digests: Digests,
    pub(crate) replicas: Option<CheckResult>,
    pub(crate) health: Option<Judged>,
    pub(crate) own_check: Option<CheckResult>,
    pub(crate) checks_end: Option<ChecksEnd>,
}

/// The moment at which the drivers may go on after last checks that may have removed their data.
pub(crate) struct ChecksEnd {
    /// In ns since the start of the workload.
    pub(crate) time: u64,
    /// The forbidden lines until then. The output of a node has no times.
    pub(crate) lines: Vec<Identity>,
}

impl ChecksEnd {
    /// Returns the violations that nodes have shown only after this moment.
    pub(crate) fn only_later(&self, accusations: &[Accusation]) -> Vec<Identity> {
        let (later, earlier): (Vec<_>, Vec<_>) = accusations.iter().partition(|accusation| self.precedes(accusation));
        let new = later.into_iter().filter(|accusation| !earlier.iter().any(|other| other.is_same_bug(accusation)));
        new.map(|accusation| accusation.origin.identity.clone()).collect()
    }

    fn precedes(&self, accusation: &Accusation) -> bool {
        match accusation.checker.as_str() {
            LOGS => !self.lines.contains(&accusation.origin.identity),
            PROCESSES | checker::assertions::NAME => accusation.time > Some(self.time),
            _ => false,
        }
    }
}

/// All data about a run other than its traces.
pub(crate) struct Facts {
    pub(crate) sources: Sources,
    pub(crate) recorded: Recorded,
    pub(crate) checkers: Vec<Box<dyn Checker>>,
    pub(crate) conditional_functions: &'static [&'static str],
    pub(crate) profile: Profile,
    pub(crate) progress: Progress,
    /// Whether the faults come from a schedule, and not from the test's nemeses.
    pub(crate) are_scheduled: bool,
    /// Whether the user has named each nemesis.
    pub(crate) are_named: bool,
    pub(crate) is_leader_exempt: bool,
    /// `None` if the system does not report its leader.
    pub(crate) leaders: Option<Leaders>,
    pub(crate) node_ends: Vec<NodeEnd>,
    pub(crate) command_ends: CommandEnds,
    /// See [`crate::verdict::Evidence::failed_start`].
    pub(crate) failed_start: Option<(u64, Option<MissingModule>)>,
    pub(crate) assertions: Assertions,
    pub(crate) audit: Option<Audit>,
    pub(crate) raft_messages: Option<CheckResult>,
    pub(crate) log_rules: LogRules,
    pub(crate) clock: Clock,
    pub(crate) scans: Scans,
    pub(crate) workload_end: u64,
    pub(crate) proxies: Option<ProxyCost>,
    /// `None` if the nodes are not on pipes.
    pub(crate) traffic: Option<Traffic>,
    pub(crate) interrupted: bool,
    pub(crate) troubles: Vec<Trouble>,
    /// The name of the file system by whose rules data was lost, and a sentence about these rules.
    pub(crate) file_system: Option<(&'static str, String)>,
    pub(crate) warnings: Vec<String>,
}

impl Facts {
    /// Returns the exits of nodes that no rule excuses.
    pub(crate) fn crashes(&self) -> Vec<UnexpectedExit> {
        self.node_ends.iter().filter_map(NodeEnd::crash).collect()
    }
}
