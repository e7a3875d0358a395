//! etcd. Every member serves clients, and passes their requests on to the leader.
//!
//! All members have to know each member under the same addresses, from which etcd derives their identity. So there can
//! be no proxies between them.

mod client;
mod deprecated;
mod lease;
mod message;
mod operator;
mod status;
mod watch;
mod wire;

#[doc(hidden)]
pub use deprecated::grpc;
pub use wire::EtcdWireSystem;

use crate::{
    checker::replicas::Dump,
    client::{Client, ClientSpec, ConnectionClient, OperationKind, resp::RespMapping},
    future::within,
    system::{
        Action, BoxFuture, Capabilities, Change, Inspector, Joining, Membership, NodeSpec, NodeStatus, Operator,
        Profile, Program, StatusPoller, System, SystemSpec,
    },
    test::{Equipment, RunSpec},
};
use client::EtcdConnection;
use std::{
    io,
    net::SocketAddr,
    process::Command,
    sync::{Arc, LazyLock},
    time::Duration,
};

const PROGRAM: Program = Program { name: "etcd", package: "etcd-server" };
/// The database size in bytes above which etcd refuses writes. It is sufficient for long measurements.
const QUOTA_BYTES: u64 = 8 << 30;
/// etcd refuses an election timeout that is shorter than this number of heartbeats.
const HEARTBEATS_MIN: u64 = 5;
/// The approximate length of a log entry of a test, in bytes. etcd counts entries between two snapshots.
const ENTRY_BYTES: u64 = 80;

/// How long an action may take.
const ACTION_LIMIT: Duration = Duration::from_secs(20);

/// A cluster of etcd members.
#[derive(Clone, Copy, Debug, Default)]
pub struct EtcdSystem;

impl System for EtcdSystem {
    fn spec(&self) -> &SystemSpec {
        static SPEC: LazyLock<SystemSpec> = LazyLock::new(|| SystemSpec {
            costly_actions: &[operator::FILL_LOG],
            actions: operator::ACTIONS
                .map(|(name, target)| Action { name: name.to_owned(), target, role: None })
                .into(),
            takes_long_numbers: true,
            ..SystemSpec::new("etcd", "etcd, from Debian's package etcd-server", &[PROGRAM])
        });
        &SPEC
    }

    fn profile(&self, test: &RunSpec) -> Profile {
        Profile {
            takes_tuning: true,
            reports_applied: true,
            // A request may have 1.5 MiB.
            value_bytes_max: Some(1_500_000),
            reads_at_every_node: true,
            // A new member asks each other one whether the cluster exists already, and does not answer meanwhile. Two
            // members that ask each other wait until their time limit of a second is over.
            first_start_interval: Duration::from_millis(50),
            ..Profile::sandboxed(test, test.fail_over())
        }
    }

    fn command(&self, test: &RunSpec, node: &NodeSpec) -> Command {
        let mut command = PROGRAM.command(test);
        if cfg!(target_arch = "aarch64") {
            // Without this, etcd 3.4 refuses to start there.
            command.env("ETCD_UNSUPPORTED_ARCH", "arm64");
        }
        let url = |address: SocketAddr| format!("http://{address}");
        let peers = node.peers.iter().map(|peer| format!("{}={}", peer.name, url(peer.address)));
        let own = std::iter::once(format!("{}={}", node.name, url(node.listen)));
        let members: Vec<String> = own.chain(peers).collect();
        command.args(["--name", &node.name]).arg("--data-dir").arg(&node.data);
        for option in ["--listen-peer-urls", "--initial-advertise-peer-urls"] {
            command.args([option, &url(node.listen)]);
        }
        for option in ["--listen-client-urls", "--advertise-client-urls"] {
            command.args([option, &url(node.client)]);
        }
        let state = if node.joins { "existing" } else { "new" };
        command.args(["--initial-cluster", &members.join(","), "--initial-cluster-state", state]);
        if test.has(Equipment::SpareNode) {
            // Otherwise etcd refuses most changes until all members have been connected for five seconds.
            command.arg("--strict-reconfig-check=false");
        }
        // A follower waits for one to two election timeouts.
        let election_ms = test.election_timeout_ms_min;
        let heartbeat_ms = test.heartbeat_ms.min(election_ms / HEARTBEATS_MIN).max(1);
        command.args(["--heartbeat-interval", &heartbeat_ms.to_string()]);
        command.args(["--election-timeout", &election_ms.to_string()]);
        if let Some(bytes) = test.snapshot_bytes {
            command.args(["--snapshot-count", &(bytes / ENTRY_BYTES).max(1).to_string()]);
        }
        // Snapshots and changes of the members are logged as information. Measurements do without that.
        let level = if node.allows_faults { "info" } else { "warn" };
        command.args(["--quota-backend-bytes", &QUOTA_BYTES.to_string(), "--log-level", level]);
        command
    }

    fn status(&self, client: SocketAddr, limit: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        Box::pin(async move { status::Poller::new(client).poll(limit).await })
    }

    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        Box::new(ConnectionClient::<EtcdConnection>::new(spec, mapping))
    }

    fn offers(&self, kind: OperationKind, _function: &str) -> bool {
        kind.is_standard() || matches!(kind, OperationKind::Delete | OperationKind::Watch | OperationKind::Lease)
    }

    fn capabilities(&self) -> Capabilities<'_> {
        Capabilities { operator: self, inspector: self, membership: Some(self), ..Capabilities::default() }
    }
}

impl Operator for EtcdSystem {
    fn act(&self, action: &str, node: &NodeSpec) -> BoxFuture<'static, io::Result<()>> {
        let (action, member) = (action.to_owned(), node.control);
        Box::pin(async move { within(ACTION_LIMIT, operator::act(&action, member)).await })
    }
}

impl Inspector for EtcdSystem {
    fn status_poller(&self, client: SocketAddr) -> Option<Box<dyn StatusPoller>> {
        Some(Box::new(status::Poller::new(client)))
    }

    fn dump(&self, node: &NodeSpec) -> Option<BoxFuture<'static, io::Result<Dump>>> {
        Some(Box::pin(operator::dump(node.control)))
    }
}

impl Membership for EtcdSystem {
    fn change(&self, leader: SocketAddr, change: &Change<'_>, limit: Duration) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(within(limit, operator::change(leader, change.into())))
    }

    fn joining(&self) -> Joining {
        Joining::EmptyAfterRequest
    }
}
