//! etcd with a check of its messages. It is a system of its own, because all packets then pass through the harness, which
//! lowers the throughput.

use super::EtcdSystem;
use crate::{
    checker::replicas::Dump,
    client::{Client, ClientSpec, resp::RespMapping},
    future::BoxFuture,
    system::{Action, Membership, NodeSpec, NodeStatus, Profile, Program, StatusPoller, System},
    test::{MessageSource, PEER_PORT, RaftSettings, Test},
};
use std::{io, net::SocketAddr, process::Command, sync::Arc, time::Duration};

#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct EtcdWireSystem;

impl System for EtcdWireSystem {
    fn name(&self) -> &'static str {
        "etcd-wire"
    }

    fn summary(&self) -> &'static str {
        "etcd, with a check of its messages"
    }

    fn profile(&self, test: &Test) -> Option<Profile> {
        let raft = RaftSettings { messages: MessageSource::etcd(), port: Some(PEER_PORT), ..RaftSettings::default() };
        Some(Profile { raft: Some(raft), ..EtcdSystem.profile(test)? })
    }

    fn programs(&self) -> &'static [Program] {
        EtcdSystem.programs()
    }

    fn command(&self, test: &Test, node: &NodeSpec) -> Command {
        EtcdSystem.command(test, node)
    }

    fn status(&self, client: SocketAddr, limit: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        EtcdSystem.status(client, limit)
    }

    fn status_poller(&self, client: SocketAddr) -> Option<Box<dyn StatusPoller>> {
        EtcdSystem.status_poller(client)
    }

    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        EtcdSystem.client(spec, mapping)
    }

    fn takes_long_numbers(&self) -> bool {
        EtcdSystem.takes_long_numbers()
    }

    fn offers_extra(&self, function: &str) -> bool {
        EtcdSystem.offers_extra(function)
    }

    fn actions(&self) -> Vec<Action> {
        EtcdSystem.actions()
    }

    fn act(&self, action: &str, node: &NodeSpec) -> BoxFuture<'static, io::Result<()>> {
        EtcdSystem.act(action, node)
    }

    fn is_costly(&self, action: &str) -> bool {
        EtcdSystem.is_costly(action)
    }

    fn dump(&self, node: &NodeSpec) -> Option<BoxFuture<'static, io::Result<Dump>>> {
        EtcdSystem.dump(node)
    }

    fn membership(&self) -> Option<&dyn Membership> {
        EtcdSystem.membership()
    }
}
