//! etcd with a check of its messages. It is a system of its own, because all packets then pass through the harness, which
//! lowers the throughput.

use super::EtcdSystem;
use crate::{
    client::{Client, ClientSpec, OperationKind, resp::RespMapping},
    future::BoxFuture,
    system::{Capabilities, NodeSpec, NodeStatus, Profile, System, SystemSpec},
    test::{MessageSource, PEER_PORT, RaftSettings, RunSpec},
};
use std::{
    io,
    net::SocketAddr,
    process::Command,
    sync::{Arc, LazyLock},
    time::Duration,
};

#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct EtcdWireSystem;

impl System for EtcdWireSystem {
    fn spec(&self) -> &SystemSpec {
        static SPEC: LazyLock<SystemSpec> = LazyLock::new(|| SystemSpec {
            name: "etcd-wire".to_owned(),
            summary: "etcd, with a check of its messages",
            ..EtcdSystem.spec().clone()
        });
        &SPEC
    }

    fn profile(&self, test: &RunSpec) -> Profile {
        let raft = RaftSettings { messages: MessageSource::etcd(), port: Some(PEER_PORT), ..RaftSettings::default() };
        Profile { raft: Some(raft), ..EtcdSystem.profile(test) }
    }

    fn command(&self, test: &RunSpec, node: &NodeSpec) -> Command {
        EtcdSystem.command(test, node)
    }

    fn status(&self, client: SocketAddr, limit: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        EtcdSystem.status(client, limit)
    }

    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        EtcdSystem.client(spec, mapping)
    }

    fn offers(&self, kind: OperationKind, function: &str) -> bool {
        EtcdSystem.offers(kind, function)
    }

    fn capabilities(&self) -> Capabilities<'_> {
        EtcdSystem.capabilities()
    }
}
