//! The status of a server, and of the Sentinel beside it.

use super::{DOWN_AFTER, PRIMARY, sentinel};
use crate::{
    client::{Command, Reply, resp::RespConnection},
    system::NodeStatus,
};
use std::{io, net::SocketAddr, time::Duration};

pub(super) async fn status(server: SocketAddr) -> io::Result<NodeStatus> {
    let role = role(server).await?;
    let watched = ask(sentinel(server), ["SENTINEL", "MASTER", PRIMARY]).await?;
    // Each fail-over has a greater number than the one before.
    let term = config_epoch(&watched).ok_or_else(|| invalid(&watched))?;
    let name = if role.is_primary { "leader" } else { "follower" }.to_owned();
    Ok(NodeStatus { role: name, term, commit: role.offset, applied: role.offset, ..NodeStatus::default() })
}

/// Makes the Sentinels watch the primary, which is the first one of these servers, as soon as all others follow it.
pub(super) async fn watch(servers: Vec<SocketAddr>) -> io::Result<()> {
    let replicas = role(servers[0]).await?.replicas;
    if replicas + 1 < servers.len() {
        return Err(io::Error::other(format!("the primary has {replicas} of {} replicas", servers.len() - 1)));
    }
    let down_after = DOWN_AFTER.as_millis().to_string();
    for server in servers {
        ask(sentinel(server), ["SENTINEL", "SET", PRIMARY, "down-after-milliseconds", &down_after]).await?;
    }
    Ok(())
}

/// A server's answer to `ROLE`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Role {
    pub is_primary: bool,
    /// How many bytes of changes the server has sent to its replicas, or received from the primary.
    pub offset: u64,
    /// The number of replicas that follow the server.
    pub replicas: usize,
}

impl Role {
    pub fn parse(answer: &Reply) -> Option<Role> {
        let Reply::Array(parts) = answer else { return None };
        let (name, offset, replicas) = match parts.as_slice() {
            [Reply::Bulk(name), Reply::Integer(offset), Reply::Array(replicas)] => (name, offset, replicas.len()),
            [Reply::Bulk(name), .., Reply::Integer(offset)] => (name, offset, 0),
            _ => return None,
        };
        // A replica that was never connected has the offset -1.
        let offset = u64::try_from(*offset).unwrap_or_default();
        Some(Role { is_primary: name == b"master", offset, replicas })
    }
}

async fn role(server: SocketAddr) -> io::Result<Role> {
    let answer = ask(server, ["ROLE"]).await?;
    Role::parse(&answer).ok_or_else(|| invalid(&answer))
}

/// Asks a server for its time, which it answers in seconds and microseconds.
pub(super) async fn time(server: SocketAddr) -> io::Result<Duration> {
    let answer = ask(server, ["TIME"]).await?;
    let Reply::Array(parts) = &answer else { return Err(invalid(&answer)) };
    let number = |part: &Reply| match part {
        Reply::Bulk(text) => String::from_utf8_lossy(text).parse().ok(),
        _ => None,
    };
    match parts.iter().map(number).collect::<Vec<Option<u64>>>()[..] {
        [Some(seconds), Some(micros)] => Ok(Duration::from_secs(seconds) + Duration::from_micros(micros)),
        _ => Err(invalid(&answer)),
    }
}

/// Sends one command to a server or a Sentinel.
async fn ask<const N: usize>(address: SocketAddr, words: [&str; N]) -> io::Result<Reply> {
    RespConnection::open(address, None).await?.ask(&Command::new(words)).await
}

/// Returns the number of the last fail-over in an answer to `SENTINEL MASTER`, which consists of names and values.
fn config_epoch(watched: &Reply) -> Option<u64> {
    let Reply::Array(parts) = watched else { return None };
    let [_, Reply::Bulk(epoch)] =
        parts.as_chunks::<2>().0.iter().find(|pair| pair[0] == Reply::Bulk(b"config-epoch".into()))?
    else {
        return None;
    };
    String::from_utf8_lossy(epoch).parse().ok()
}

fn invalid(answer: &Reply) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("the answer of a node cannot be understood: {answer:?}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bulk(text: &str) -> Reply {
        Reply::Bulk(text.into())
    }

    #[test]
    fn a_server_tells_its_role_and_how_far_it_is() {
        let replica = Reply::Array(["10.1.0.2", "8000", "42"].map(bulk).into());
        let primary = Reply::Array(vec![bulk("master"), Reply::Integer(42), Reply::Array(vec![replica])]);
        assert_eq!(Role::parse(&primary), Some(Role { is_primary: true, offset: 42, replicas: 1 }));
        let replica = [bulk("slave"), bulk("10.1.0.1"), Reply::Integer(8000), bulk("connect"), Reply::Integer(-1)];
        assert_eq!(Role::parse(&Reply::Array(replica.into())), Some(Role::default()));
        for nonsense in [Reply::Nil, Reply::Array(Vec::new()), Reply::Array(vec![bulk("sentinel")])] {
            assert_eq!(Role::parse(&nonsense), None, "{nonsense:?}");
        }
    }

    #[test]
    fn a_sentinel_tells_the_number_of_the_last_fail_over() {
        let watched = |parts: &[&str]| Reply::Array(parts.iter().map(|part| bulk(part)).collect());
        assert_eq!(config_epoch(&watched(&["name", "main", "config-epoch", "3"])), Some(3));
        for parts in [&["name", "config-epoch"][..], &["config-epoch"], &["config-epoch", "x"]] {
            assert_eq!(config_epoch(&watched(parts)), None, "{parts:?}");
        }
        assert_eq!(config_epoch(&Reply::Nil), None);
    }
}
