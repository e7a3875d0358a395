//! The released traits, as other projects implement and call them.

use harness::{
    released::{SystemAdapter, released_system},
    span::Span,
    system::{
        BoxFuture, NodeSpec, NodeStatus, Profile, System,
        etcd::EtcdSystem,
        maelstrom::MaelstromSystem,
        raft::{BlackBoxSystem, RaftSystem},
        zookeeper::ZooKeeperSystem,
    },
    test::{Maelstrom, NetworkKind, Test},
};
use std::{io, net::SocketAddr, process::Command, sync::Arc, time::Duration};
use whitewater_engine::client::OperationKind;

/// A system that states no profile, and overrides some of the older methods.
struct Older {
    has_trace: bool,
}

impl System for Older {
    fn name(&self) -> &'static str {
        "older"
    }
    fn summary(&self) -> &'static str {
        ""
    }
    fn command(&self, _: &Test, _: &NodeSpec) -> Command {
        Command::new("false")
    }
    fn status(&self, _: SocketAddr, _: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        Box::pin(std::future::pending())
    }
    fn has_trace(&self) -> bool {
        self.has_trace
    }
    fn offers_extra(&self, function: &str) -> bool {
        function == "delete"
    }
    fn needs_sandbox(&self) -> bool {
        true
    }
    fn fail_over(&self, _: &Test) -> Duration {
        Duration::from_secs(30)
    }
}

#[test]
fn the_older_methods_are_the_source_of_a_profile_that_is_not_stated() {
    let profile = Profile::of(&Older { has_trace: false }, &Test::example());
    assert_eq!(profile.network, Some(NetworkKind::Sandbox));
    assert!(!profile.has_trace && profile.names_leader);
    let times = [profile.fail_over, profile.start_limit, profile.status_time];
    assert_eq!(times, [30, 90, 6].map(Duration::from_secs));
    let traced = Profile::of(&Older { has_trace: true }, &Test::example());
    assert!(traced.has_trace && traced.status_time.is_zero());
}

#[test]
fn the_older_methods_return_what_a_profile_states() {
    let test = Test { election_timeout_ms_max: 900, ..Test::example() };
    assert!(RaftSystem.has_trace() && RaftSystem.redirects_clients() && !RaftSystem.needs_sandbox());
    assert!(!BlackBoxSystem.has_trace() && BlackBoxSystem.needs_sandbox());
    assert!(ZooKeeperSystem.reads_at_every_node() && !ZooKeeperSystem.is_described());
    let times = [EtcdSystem.fail_over(&test), EtcdSystem.start_limit(&test), EtcdSystem.short_timeout(&test)];
    assert_eq!(times, [9000, 27_000, 600].map(Duration::from_millis));

    let piped = |start_limit| MaelstromSystem::new("node", Maelstrom { start_limit, ..Maelstrom::default() }, ".");
    assert!(!piped(None).states_fail_over() && !piped(None).names_leader());
    let limits = [None, Some(Span(Duration::from_secs(3)))].map(|limit| piped(limit).start_limit(&test));
    assert_eq!(limits, [12, 3].map(Duration::from_secs));
}

#[test]
fn a_built_in_system_keeps_the_facts_that_the_released_trait_lacks() {
    let released = released_system(Arc::new(EtcdSystem));
    assert!(released.offers_extra("grant") && !released.offers_extra("submit"));
    let adapted: &dyn whitewater_engine::system::System = &SystemAdapter::new(released);
    assert!(adapted.spec().takes_long_numbers && adapted.offers(OperationKind::Lease, "grant"));
    assert!(adapted.capabilities().inspector.status_poller(([127, 0, 0, 1], 1).into()).is_some());
}

#[test]
fn a_system_of_another_project_offers_only_the_further_functions_that_it_names() {
    let adapted: &dyn whitewater_engine::system::System = &SystemAdapter::new(&Older { has_trace: false });
    let offered = ["write", "delete", "watch"].map(|f| adapted.offers(OperationKind::Watch.defining(f), f));
    assert_eq!(offered, [true, true, false]);
}
