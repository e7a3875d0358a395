//! The requests of an operator. The stream and each consumer are Raft groups with leaders of their own.

use super::{
    client::{STREAM, parse},
    connection::NatsConnection,
};
use serde_json::Value;
use std::{io, net::SocketAddr};

pub(super) const ACTIONS: [&str; 1] = ["step-down"];

/// Lets the leaders of the consumers and of the stream step down.
pub(super) async fn act(action: String, server: SocketAddr) -> io::Result<()> {
    if !ACTIONS.contains(&action.as_str()) {
        return Err(io::ErrorKind::Unsupported.into());
    }
    let connection = &mut NatsConnection::open(server).await?;
    let names = ask(connection, &format!("CONSUMER.NAMES.{STREAM}")).await?;
    let names = names["consumers"].as_array().into_iter().flatten().filter_map(Value::as_str);
    // The consumers of watchers have a single copy.
    for name in names.filter(|name| !name.starts_with(super::watch::PREFIX)) {
        ask(connection, &format!("CONSUMER.LEADER.STEPDOWN.{STREAM}.{name}")).await?;
    }
    ask(connection, &format!("STREAM.LEADER.STEPDOWN.{STREAM}")).await.map(drop)
}

async fn ask(connection: &mut NatsConnection, request: &str) -> io::Result<Value> {
    let answer = connection.request(&format!("$JS.API.{request}"), "", b"").await;
    let (answer, text) = answer.and_then(|answer| parse(&answer)).map_err(io::Error::other)?;
    if answer["error"].is_null() { Ok(answer) } else { Err(io::Error::other(text)) }
}
