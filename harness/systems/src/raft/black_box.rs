//! The same node, tested like a program of which the harness knows nothing. It writes no trace and injects no faults into
//! itself, so the harness serves its disk and changes its clock. With the seeded bugs, this tests those mechanisms.

use super::{RaftSystem, of_server};
use crate::{
    checker::{raft_messages::decode::Protocol, replicas::Dump},
    client::{Client, ClientSpec, OperationKind, resp::RespMapping},
    system::{BoxFuture, Capabilities, Inspector, NodeSpec, NodeStatus, Profile, StatusPoller, System, SystemSpec},
    test::{MessageSource, PEER_PORT, RaftSettings, RunSpec},
};
use std::{
    io,
    net::SocketAddr,
    process::Command,
    sync::{Arc, LazyLock},
    time::Duration,
};

macro_rules! as_any_program {
    () => {
        fn command(&self, test: &RunSpec, node: &NodeSpec) -> Command {
            RaftSystem.command(test, &NodeSpec { trace: None, allows_faults: false, ..node.clone() })
        }

        fn status(&self, client: SocketAddr, timeout: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
            RaftSystem.status(client, timeout)
        }

        fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
            RaftSystem.client(spec, mapping)
        }

        fn offers(&self, kind: OperationKind, function: &str) -> bool {
            RaftSystem.offers(kind, function)
        }
    };
}

#[derive(Clone, Copy, Debug, Default)]
pub struct BlackBoxSystem;

impl System for BlackBoxSystem {
    fn spec(&self) -> &SystemSpec {
        static SPEC: LazyLock<SystemSpec> = LazyLock::new(|| SystemSpec {
            name: "raft-black-box".to_owned(),
            summary: "Whitewater's own server, without its trace and its own faults",
            ..RaftSystem.spec().clone()
        });
        &SPEC
    }

    fn profile(&self, test: &RunSpec) -> Profile {
        of_server(Profile::sandboxed(test, test.fail_over()))
    }

    fn capabilities(&self) -> Capabilities<'_> {
        Capabilities { inspector: self, membership: Some(&RaftSystem), ..Capabilities::default() }
    }

    as_any_program!();
}

impl Inspector for BlackBoxSystem {
    fn status_poller(&self, client: SocketAddr) -> Option<Box<dyn StatusPoller>> {
        RaftSystem.status_poller(client)
    }

    fn dump(&self, node: &NodeSpec) -> Option<BoxFuture<'static, io::Result<Dump>>> {
        RaftSystem.dump(node)
    }
}

/// The same with a decoder for its messages. Its files can be damaged, because it promises to notice that.
#[derive(Clone, Copy, Debug, Default)]
pub struct WireSystem;

impl System for WireSystem {
    fn spec(&self) -> &SystemSpec {
        static SPEC: LazyLock<SystemSpec> = LazyLock::new(|| SystemSpec {
            name: "raft-wire".to_owned(),
            summary: "Whitewater's own server, checked by its messages",
            ..RaftSystem.spec().clone()
        });
        &SPEC
    }

    fn profile(&self, test: &RunSpec) -> Profile {
        let raft = RaftSettings {
            messages: MessageSource::Tcp(Protocol::Whitewater),
            port: Some(PEER_PORT),
            ..RaftSettings::default()
        };
        Profile { raft: Some(raft), ..BlackBoxSystem.profile(test) }
    }

    fn capabilities(&self) -> Capabilities<'_> {
        Capabilities { data_files: Some(&RaftSystem), ..BlackBoxSystem.capabilities() }
    }

    as_any_program!();
}
