//! The flags and times of a system, which may depend on the test.

use super::System;
use crate::test::{Conventions, NetworkKind, RaftSettings, RunSpec, Test};
use std::time::Duration;
use whitewater_model::features::Feature;

/// The least time that nodes get for their first start, unless the system states a limit.
const START_LIMIT_MIN: Duration = Duration::from_secs(20);

/// The facts about a system in a test. Each field means only what it says: do not infer another fact from it.
#[derive(Clone, Debug, PartialEq)]
pub struct Profile {
    /// The only network in which the nodes run; `None` if the user may choose. Nodes that use fixed ports, or tell each
    /// other their addresses, need the sandbox. They may listen there on any port of `node.client.ip()`.
    pub network: Option<NetworkKind>,
    /// Whether other programs than the harness can reach a node at its address.
    pub has_addresses: bool,
    /// Whether a program of the system runs on a node all the time. If not, only the commands of a workload do.
    pub has_server: bool,
    /// Whether the harness can perform operations. If not, only commands can test the system.
    pub has_client: bool,
    /// Whether a program reports that the set-up is complete; `None` if that is not known.
    pub awaits_setup: Option<bool>,
    /// Whether the programs of the nodes may report assertions.
    pub may_assert: bool,
    /// The words for the nodes in a refusal.
    pub nodes_noun: &'static str,
    /// The greatest number of nodes; `None` for the usual limit.
    pub nodes_max: Option<usize>,
    /// Whether the nodes connect to each other at the addresses that they are given. If not, faults of the links between
    /// them have no effect.
    pub has_links: bool,
    /// Whether a node's status says whether it leads. If not, faults cannot be aimed at the leader.
    pub names_leader: bool,
    /// Whether a node's status has the index that it has applied, of a log that all nodes share.
    pub reports_applied: bool,
    /// The length of the longest text that a register is known to take, in bytes; `None` if it may take only numbers.
    pub value_bytes_max: Option<u64>,
    /// Whether the nodes write a trace of their protocol (see [`crate::history::trace`]), which is then checked as well.
    pub has_trace: bool,
    /// Where the messages of Raft can be read. They are checked, and show the roles of nodes that do not name their leader.
    pub raft: Option<RaftSettings>,
    /// Whether the harness may trace the nodes in a test with clock faults. If not, their monotonic clock stays right, and
    /// their waits keep the true time (see [`crate::clock`]).
    pub allows_tracing: bool,
    /// Whether the user has said how to see that a node is ready, and which node leads. Errors then name these settings.
    pub has_user_probes: bool,
    /// Whether the command of a node may put its program into the background by mistake.
    pub may_detach: bool,
    /// Whether the nodes have the bugs of [`Test::bugs`].
    pub has_seeded_bugs: bool,
    /// Whether the nodes use the election timeouts and the snapshot size of the test.
    pub takes_tuning: bool,
    /// Whether a cluster is idle most of the time, unless its clients work at a high rate.
    pub is_light: bool,

    /// Whether every node sends clients on to the leader, unless their reads allow any node. It then does not matter at
    /// which node they begin.
    pub redirects_clients: bool,
    /// Whether every node has to answer the final reads. If not, a node may refuse them, as a follower.
    pub reads_at_every_node: bool,
    /// Whether clients can ask for stale reads.
    pub offers_stale_reads: bool,
    /// Whether clients can read at any node, and the system promises something about those reads.
    pub offers_any_reads: bool,
    /// The promise for transactions that holds unless the user names one.
    pub promise: Option<&'static str>,
    pub features: Vec<Feature>,
    /// Whether the clients send SQL. The bugs of its features need a long and fast load.
    pub speaks_sql: bool,

    /// How long a fail-over may take: the time from the loss of a leader until a connected majority serves again.
    /// Availability is judged by it.
    pub fail_over: Duration,
    /// Whether that time is known of this system, and not assumed.
    pub states_fail_over: bool,
    /// Whether the default times of a test are fixed, and do not follow the fail-over. Seeds then keep their schedules.
    pub has_fixed_times: bool,
    /// Whether a correct cluster recovers from any fault within a fail-over. Others may need long to start or to catch up.
    pub recovers_in_fail_over: bool,
    /// How long the nodes may take to answer for the first time, and then to elect a leader.
    pub start_limit: Duration,
    /// How long the nodes may take for any start, if the system states it.
    pub stated_start_limit: Option<Duration>,
    /// How long to wait between the first starts of two nodes.
    pub first_start_interval: Duration,
    /// How long a node may take to report its status. The cluster allows at least 300 ms.
    pub status_time: Duration,
    /// How long half of the clients wait for a reply at most. Another leader may serve by then, while the old one may
    /// still consider itself the leader.
    pub short_timeout: Duration,

    /// The names of the nodes, the shape of the load and the demands. The test has to [adopt](Test::adopt) them
    /// before its faults are planned.
    pub conventions: Conventions,
}

impl Profile {
    /// Returns the usual profile of a system with this time for a fail-over. A system states how it differs.
    pub fn new(test: &Test, fail_over: Duration) -> Profile {
        Profile {
            network: None,
            has_addresses: true,
            has_server: true,
            has_client: true,
            may_assert: true,
            awaits_setup: None,
            nodes_noun: "these nodes",
            nodes_max: None,
            has_links: true,
            names_leader: true,
            reports_applied: false,
            value_bytes_max: None,
            has_trace: false,
            raft: None,
            allows_tracing: true,
            has_user_probes: false,
            may_detach: false,
            has_seeded_bugs: false,
            takes_tuning: false,
            is_light: false,
            redirects_clients: false,
            reads_at_every_node: false,
            offers_stale_reads: true,
            offers_any_reads: false,
            promise: None,
            features: Vec::new(),
            speaks_sql: false,
            fail_over,
            states_fail_over: true,
            has_fixed_times: false,
            recovers_in_fail_over: false,
            start_limit: START_LIMIT_MIN.max(3 * fail_over).max(Duration::from_millis(test.recovery_ms)),
            stated_start_limit: None,
            first_start_interval: Duration::ZERO,
            status_time: fail_over / 5,
            short_timeout: Duration::from_millis(test.election_timeout_ms_max) * 2 / 3,
            conventions: test.implied_conventions(),
        }
    }

    /// Returns a profile for a caller that has no test. Only the flags are right.
    pub fn flags_of(system: &dyn System) -> Profile {
        system.profile(&RunSpec::example())
    }

    /// Returns whether the leader is known, or will be if the nodes turn out to speak Raft.
    pub(crate) fn may_name_leader(&self) -> bool {
        self.names_leader || self.raft.is_some()
    }

    /// The same for a system that runs only in the sandbox.
    pub fn sandboxed(test: &Test, fail_over: Duration) -> Profile {
        Profile { network: Some(NetworkKind::Sandbox), ..Profile::new(test, fail_over) }
    }

    /// Takes over the limit for starts, if the system states one.
    pub fn starting_within(self, stated: Option<Duration>) -> Profile {
        Profile { start_limit: stated.unwrap_or(self.start_limit), stated_start_limit: stated, ..self }
    }
}
