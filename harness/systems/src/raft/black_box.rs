//! The same node, tested like a program of which the harness knows nothing. It writes no trace and injects no faults into
//! itself, so the harness serves its disk and changes its clock. With the seeded bugs, this tests those mechanisms.

use super::{RaftSystem, of_server};
use crate::{
    checker::{raft_messages::decode::Protocol, replicas::Dump},
    client::{Client, ClientSpec, DataType, resp::RespMapping},
    system::{BoxFuture, DataFiles, Membership, NodeSpec, NodeStatus, Profile, StatusPoller, System},
    test::{MessageSource, PEER_PORT, RaftSettings, Test},
};
use std::{collections::BTreeSet, io, net::SocketAddr, process::Command, sync::Arc, time::Duration};

macro_rules! as_any_program {
    () => {
        fn command(&self, test: &Test, node: &NodeSpec) -> Command {
            RaftSystem.command(test, &NodeSpec { trace: None, allows_faults: false, ..node.clone() })
        }

        fn status(&self, client: SocketAddr, timeout: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
            RaftSystem.status(client, timeout)
        }

        fn status_poller(&self, client: SocketAddr) -> Option<Box<dyn StatusPoller>> {
            RaftSystem.status_poller(client)
        }

        fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
            RaftSystem.client(spec, mapping)
        }

        fn offers(&self, data: DataType, function: &str) -> bool {
            RaftSystem.offers(data, function)
        }

        fn offers_extra(&self, function: &str) -> bool {
            RaftSystem.offers_extra(function)
        }

        fn program_names(&self) -> BTreeSet<String> {
            RaftSystem.program_names()
        }

        fn dump(&self, node: &NodeSpec) -> Option<BoxFuture<'static, io::Result<Dump>>> {
            RaftSystem.dump(node)
        }

        fn membership(&self) -> Option<&dyn Membership> {
            RaftSystem.membership()
        }
    };
}

#[derive(Clone, Copy, Debug, Default)]
pub struct BlackBoxSystem;

impl System for BlackBoxSystem {
    fn name(&self) -> &'static str {
        "raft-black-box"
    }

    fn summary(&self) -> &'static str {
        "Whitewater's own server, without its trace and its own faults"
    }

    fn profile(&self, test: &Test) -> Option<Profile> {
        Some(of_server(Profile::sandboxed(test, test.fail_over())))
    }

    as_any_program!();
}

/// The same with a decoder for its messages. Its files can be damaged, because it promises to notice that.
#[derive(Clone, Copy, Debug, Default)]
pub struct WireSystem;

impl System for WireSystem {
    fn name(&self) -> &'static str {
        "raft-wire"
    }

    fn summary(&self) -> &'static str {
        "Whitewater's own server, checked by its messages"
    }

    fn profile(&self, test: &Test) -> Option<Profile> {
        let raft = RaftSettings {
            messages: MessageSource::Tcp(Protocol::Whitewater),
            port: Some(PEER_PORT),
            ..RaftSettings::default()
        };
        Some(Profile { raft: Some(raft), ..BlackBoxSystem.profile(test)? })
    }

    fn data_files(&self) -> Option<&dyn DataFiles> {
        RaftSystem.data_files()
    }

    as_any_program!();
}
