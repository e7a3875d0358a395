//! The profile that a system of another project states.

use super::System;
use std::time::Duration;
use whitewater_engine::system as engine;
use whitewater_model::test::{Conventions, NetworkKind, RaftSettings, Test};

/// The facts about a system in a test. [`Profile::of`] resolves them.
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
    /// their waits keep the true time.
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
        engine::Profile::new(test, fail_over).into()
    }

    /// Returns the profile of a system in a test.
    pub fn of(system: &dyn System, test: &Test) -> Profile {
        Profile::resolve(system, test)
    }

    pub(super) fn resolve(system: &(impl System + ?Sized), test: &Test) -> Profile {
        system.profile(test).unwrap_or_else(|| {
            let usual = Profile::new(test, system.fail_over(test));
            let pipes = system.maelstrom().map(|_| NetworkKind::Pipes);
            Profile {
                network: pipes.or(system.needs_sandbox().then_some(NetworkKind::Sandbox)),
                has_links: system.has_links(),
                names_leader: system.names_leader(),
                has_trace: system.has_trace(),
                allows_tracing: system.allows_tracing(),
                has_user_probes: system.is_described(),
                may_detach: system.is_described(),
                redirects_clients: system.redirects_clients(),
                reads_at_every_node: system.reads_at_every_node(),
                states_fail_over: system.states_fail_over(),
                start_limit: system.start_limit(test),
                stated_start_limit: system.stated_start_limit(),
                first_start_interval: system.first_start_interval(),
                status_time: if system.has_trace() { Duration::ZERO } else { usual.status_time },
                short_timeout: system.short_timeout(test),
                ..usual
            }
        })
    }
}

macro_rules! conversions {
    ($($field:ident)*) => {
        #[doc(hidden)]
        impl From<engine::Profile> for Profile {
            fn from(profile: engine::Profile) -> Profile {
                Profile { $($field: profile.$field),* }
            }
        }

        impl Profile {
            /// The facts that only the engine knows are the usual ones.
            pub(crate) fn for_engine(self, test: &Test) -> engine::Profile {
                let mut profile = engine::Profile::new(test, self.fail_over);
                $(profile.$field = self.$field;)*
                profile
            }
        }
    };
}

conversions! {
    network has_addresses has_server has_client awaits_setup may_assert nodes_noun nodes_max has_links names_leader
    reports_applied value_bytes_max has_trace raft allows_tracing has_user_probes may_detach has_seeded_bugs
    takes_tuning is_light redirects_clients reads_at_every_node offers_stale_reads offers_any_reads fail_over
    states_fail_over has_fixed_times recovers_in_fail_over start_limit stated_start_limit first_start_interval
    status_time short_timeout conventions
}
