//! The requests of an operator.

use crate::{
    checker::replicas::Dump,
    client::{Command, Reply, resp::RespConnection},
};
use std::{io, net::SocketAddr};

pub(super) const ACTIONS: [&str; 2] = ["rewrite-aof", "save"];

pub(super) async fn act(action: String, server: SocketAddr) -> io::Result<()> {
    let command = match action.as_str() {
        "rewrite-aof" => Command::new(["BGREWRITEAOF"]),
        "save" => Command::new(["BGSAVE", "SCHEDULE"]),
        _ => return Err(io::ErrorKind::Unsupported.into()),
    };
    RespConnection::open(server, None).await?.ask(&command).await.map(drop)
}

pub(super) async fn dump(server: SocketAddr) -> io::Result<Dump> {
    let mut connection = RespConnection::open(server, None).await?;
    let revision = revision(&connection.ask(&Command::new(["INFO", "replication"])).await?);
    Ok(Dump { revision, content: connection.dump().await? })
}

/// Offsets are comparable only within the history of one primary, which its replication ID names.
fn revision(info: &Reply) -> Option<String> {
    let Reply::Bulk(info) = info else { return None };
    let info = String::from_utf8_lossy(info);
    let field = |name| info.lines().find_map(|line| line.strip_prefix(name));
    Some(format!("{} of {:.8}", field("master_repl_offset:")?, field("master_replid:")?))
}
