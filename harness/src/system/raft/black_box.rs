//! The same node, tested like a program of which the harness knows nothing. It writes no trace and injects no faults into
//! itself, so the harness serves its disk and changes its clock. With the seeded bugs, this tests those mechanisms.

use super::{RaftSystem, of_server};
use crate::{
    client::{Client, ClientSpec, DataType, resp::RespMapping},
    system::{BoxFuture, Membership, NodeSpec, NodeStatus, Profile, System},
    test::Test,
};
use std::{collections::BTreeSet, io, net::SocketAddr, process::Command, sync::Arc, time::Duration};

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

    fn command(&self, test: &Test, node: &NodeSpec) -> Command {
        RaftSystem.command(test, &NodeSpec { trace: None, allows_faults: false, ..node.clone() })
    }

    fn status(&self, client: SocketAddr, timeout: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        RaftSystem.status(client, timeout)
    }

    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        RaftSystem.client(spec, mapping)
    }

    fn offers(&self, data: DataType, function: &str) -> bool {
        RaftSystem.offers(data, function)
    }

    fn program_names(&self) -> BTreeSet<String> {
        RaftSystem.program_names()
    }

    fn membership(&self) -> Option<&dyn Membership> {
        RaftSystem.membership()
    }
}
