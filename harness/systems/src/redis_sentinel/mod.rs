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
        Client, ClientSpec, Endpoint,
        resp::{RespMapping, StandardMapping},
    },
    future::within,
    system::{Action, ActionTarget, BoxFuture, NodeSpec, NodeStatus, Profile, Program, System},
    test::{Test, VALUE_BYTES},
};
use client::RedisClient;
use std::{io, net::SocketAddr, process::Command, sync::Arc, time::Duration};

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

impl System for RedisSentinelSystem {
    fn name(&self) -> &'static str {
        "redis-sentinel"
    }

    fn summary(&self) -> &'static str {
        "Redis with Sentinel, from Debian's package redis-server"
    }

    fn profile(&self, test: &Test) -> Option<Profile> {
        Some(Profile {
            redirects_clients: true,
            value_bytes_max: Some(VALUE_BYTES.1),
            ..Profile::sandboxed(test, FAIL_OVER)
        })
    }

    fn programs(&self) -> &'static [Program] {
        &[SERVER]
    }

    fn command(&self, test: &Test, node: &NodeSpec) -> Command {
        let mut command = SERVER.command(test);
        command.arg(configuration::file(node, "redis.conf", configuration::server));
        command
    }

    fn other_commands(&self, test: &Test, node: &NodeSpec) -> Vec<(String, Command)> {
        let mut command = SERVER.command(test);
        command.arg(configuration::file(node, "sentinel.conf", configuration::sentinel)).arg("--sentinel");
        vec![("sentinel".to_owned(), command)]
    }

    fn process_names(&self, _: Option<&str>) -> Vec<String> {
        vec!["sentinel".to_owned()]
    }

    fn prepare(&self, nodes: &[Endpoint]) -> BoxFuture<'static, io::Result<()>> {
        let servers = nodes.iter().map(|node| node.address).collect();
        Box::pin(status::watch(servers))
    }

    fn status(&self, client: SocketAddr, limit: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        Box::pin(within(limit, status::status(client)))
    }

    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        Box::new(RedisClient::new(spec, mapping))
    }

    fn takes_long_numbers(&self) -> bool {
        true
    }

    fn offers_extra(&self, function: &str) -> bool {
        StandardMapping::EXTRA_FUNCTIONS.contains(&function) || coordination::FUNCTIONS.contains(&function)
    }

    fn actions(&self) -> Vec<Action> {
        operator::ACTIONS.map(|name| Action { name: name.to_owned(), target: ActionTarget::One, role: None }).into()
    }

    fn act(&self, action: &str, node: &NodeSpec) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(within(FAIL_OVER, operator::act(action.to_owned(), node.control)))
    }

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
