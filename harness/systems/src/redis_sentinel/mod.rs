//! Redis with Sentinel, or Valkey. One server is the primary, and the others are its replicas. Beside each server runs a
//! Sentinel. If a majority of them cannot reach the primary, they promote a replica.
//!
//! The primary does not wait for its replicas before it acknowledges a write. So Redis promises no linearizability, and a
//! fail-over can lose acknowledged writes.

mod client;
mod configuration;
mod coordination;
mod mapping;
mod operator;
mod status;

use crate::{
    checker::replicas::Dump,
    client::{
        Client, ClientSpec, Endpoint, OperationKind,
        resp::{RespMapping, StandardMapping},
    },
    future::within,
    system::{
        Action, ActionTarget, BoxFuture, Capabilities, Inspector, LogRules, NodeSpec, NodeStatus, Operator, Profile,
        Program, RoleSpec, Startup, System, SystemSpec,
    },
    test::{RunSpec, VALUE_BYTES},
};
use client::RedisClient;
use nix::libc::{SIGBUS, SIGFPE, SIGILL, SIGSEGV};
use std::{
    io,
    net::SocketAddr,
    process::Command,
    sync::{Arc, LazyLock},
    time::Duration,
};

/// The program is also Sentinel.
const SERVER: Program = Program { name: "redis-server", package: "redis-server" };
const SENTINEL_PORT: u16 = 26379;
/// The name by which the Sentinels know the primary.
const PRIMARY: &str = "main";
/// How long the primary may be silent before a Sentinel considers it down. On a busy machine, a shorter time would cause
/// fail-overs without a fault, which can lose writes.
const DOWN_AFTER: Duration = Duration::from_secs(1);
/// How long a fail-over may take: a second attempt begins after two of Sentinel's `failover-timeout`, 4 s.
const FAIL_OVER: Duration = Duration::from_secs(10);

/// Redis servers with a Sentinel each.
#[derive(Clone, Copy, Debug, Default)]
pub struct RedisSentinelSystem;

/// A real run can miss the crash of a child that saves the data, but that child logs it.
fn log_rules() -> LogRules {
    let pattern = |signal| format!(" crashed by signal: {signal},").try_into().expect("a pattern of one line");
    LogRules { violations: [SIGSEGV, SIGBUS, SIGILL, SIGFPE].map(pattern).into(), ..LogRules::default() }
}

impl System for RedisSentinelSystem {
    fn spec(&self) -> &SystemSpec {
        static SPEC: LazyLock<SystemSpec> = LazyLock::new(|| SystemSpec {
            first_role: RoleSpec { process_names: vec!["sentinel".to_owned()], ..RoleSpec::default() },
            actions: operator::ACTIONS
                .map(|name| Action { name: name.to_owned(), target: ActionTarget::One, role: None })
                .into(),
            takes_long_numbers: true,
            log_rules: log_rules(),
            ..SystemSpec::new("redis-sentinel", "Redis with Sentinel, from Debian's package redis-server", &[SERVER])
        });
        &SPEC
    }

    fn profile(&self, test: &RunSpec) -> Profile {
        Profile { redirects_clients: true, value_bytes_max: Some(VALUE_BYTES.1), ..Profile::sandboxed(test, FAIL_OVER) }
    }

    fn command(&self, test: &RunSpec, node: &NodeSpec) -> Command {
        let mut command = SERVER.command(test);
        command.arg(configuration::file(node, "redis.conf", configuration::server));
        command
    }

    fn status(&self, client: SocketAddr, limit: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        Box::pin(within(limit, status::status(client)))
    }

    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        Box::new(RedisClient::new(spec, mapping))
    }

    fn offers(&self, kind: OperationKind, _function: &str) -> bool {
        StandardMapping::supports(kind) || matches!(kind, OperationKind::Lease | OperationKind::Jobs)
    }

    fn capabilities(&self) -> Capabilities<'_> {
        Capabilities { startup: self, operator: self, inspector: self, ..Capabilities::default() }
    }
}

impl Startup for RedisSentinelSystem {
    fn other_commands(&self, test: &RunSpec, node: &NodeSpec) -> Vec<(String, Command)> {
        let mut command = SERVER.command(test);
        command.arg(configuration::file(node, "sentinel.conf", configuration::sentinel)).arg("--sentinel");
        vec![("sentinel".to_owned(), command)]
    }

    fn prepare(&self, nodes: &[Endpoint]) -> BoxFuture<'static, io::Result<()>> {
        let servers = nodes.iter().map(|node| node.address).collect();
        Box::pin(status::watch(servers))
    }
}

impl Operator for RedisSentinelSystem {
    fn act(&self, action: &str, node: &NodeSpec) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(within(FAIL_OVER, operator::act(action.to_owned(), node.control)))
    }
}

impl Inspector for RedisSentinelSystem {
    fn dump(&self, node: &NodeSpec) -> Option<BoxFuture<'static, io::Result<Dump>>> {
        Some(Box::pin(operator::dump(node.control)))
    }

    fn time(&self, client: SocketAddr) -> Option<BoxFuture<'static, io::Result<Duration>>> {
        Some(Box::pin(status::time(client)))
    }
}

/// Returns the address of the Sentinel beside a server.
fn sentinel(server: SocketAddr) -> SocketAddr {
    (server.ip(), SENTINEL_PORT).into()
}
