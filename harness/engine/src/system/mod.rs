//! The interface to a system under test: how its nodes are started and queried.

mod action;
mod auditor;
mod capabilities;
mod command_rules;
pub mod crash_point;
mod data_files;
mod health_schedule;
mod inner_fault;
mod membership;
mod poller;
mod profile;
mod program;
mod setup;
mod spec;

pub use crate::log_rules::{Crashes, LogMatch, LogRules, Pattern};
pub use crate::{
    future::BoxFuture,
    test::{NodeSpec, PeerSpec},
};
pub use action::{Action, ActionTarget};
pub use auditor::{Audit, Auditor, Damage, Excuse};
pub use capabilities::{Capabilities, Inspector, Operator, Startup, UserPrograms, WrongSetup};
pub use command_rules::{CommandRules, Endings};
pub use data_files::DataFiles;
pub use health_schedule::HealthSchedule;
pub use inner_fault::{InnerFault, InnerFaults, InnerRequest, Loss, NodePart};
pub use membership::{Change, Joining, Membership};
pub use poller::StatusPoller;
pub use profile::Profile;
pub use program::{Program, missing};
pub use setup::Setup;
pub use spec::{Condition, Hook, Restart, RoleSpec, StopProcess, SystemSpec};

use crate::{
    client::{
        Client, ClientSpec, OperationKind,
        resp::{OperationClient, RespMapping},
    },
    test::{CommandKind, RunSpec, Test},
};
use std::{io, net::SocketAddr, process::Command, sync::Arc, time::Duration};

/// A system that can be tested.
pub trait System: Send + Sync {
    fn spec(&self) -> &SystemSpec;

    fn profile(&self, test: &RunSpec) -> Profile;

    /// Returns the command that starts a node. The cluster adds the redirections, and ends the process.
    fn command(&self, test: &RunSpec, node: &NodeSpec) -> Command;

    /// Asks a node for its status.
    fn status(&self, client: SocketAddr, timeout: Duration) -> BoxFuture<'static, io::Result<NodeStatus>>;

    /// Creates the client of a process. The default client speaks RESP. `mapping` is that of the workload; clients for
    /// other protocols do not need it.
    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        Box::new(OperationClient::new(spec, mapping))
    }

    /// Returns whether clients can perform a function, given the kind that [defines](OperationKind::defining) it.
    fn offers(&self, kind: OperationKind, _function: &str) -> bool {
        kind.is_standard()
    }

    fn capabilities(&self) -> Capabilities<'_> {
        Capabilities::default()
    }
}

/// Returns the nodes of the roles that are dependencies.
pub fn dependencies(system: &dyn System, test: &Test) -> Vec<String> {
    test.node_names().into_iter().filter(|node| system.spec().role(Some(test.role_name(node))).is_dependency).collect()
}

/// Returns whether the programs beside the nodes are under test themselves.
pub fn tests_clients(system: &dyn System, test: &Test) -> bool {
    match test.commands {
        Some(_) => system.spec().roles_of_commands.is_empty(),
        None => system.spec().is_application(),
    }
}

/// Returns whether no step of a test has to come between the first start of the nodes and the workload.
pub fn can_have_faults_at_start(system: &dyn System, test: &Test) -> bool {
    let has_first = test.commands.as_ref().is_some_and(|commands| !commands.of(&[CommandKind::First]).is_empty());
    system.spec().starts_unaided && !has_first
}

/// The status of a node, as it reports it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeStatus {
    /// `follower`, `pre-candidate`, `candidate` or `leader`.
    pub role: String,
    pub term: u64,
    /// The leader that the node knows of.
    pub leader: Option<String>,
    /// The index of the last committed entry that the node knows of.
    pub commit: u64,
    /// The index of the last entry that the node has applied.
    pub applied: u64,
    /// The members that vote in the configuration in force. During a change, this includes members that will not vote
    /// after it.
    pub voters: Vec<String>,
    /// Members that do not vote.
    pub learners: Vec<String>,
    /// Whether a change of the members is in progress.
    pub is_joint: bool,
    /// How many messages of other nodes the process has rejected since its start because of a wrong checksum. `None` if
    /// the node does not report this.
    pub frames_rejected: Option<u64>,
}
