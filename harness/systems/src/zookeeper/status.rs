//! The status of a member, as its command `srvr` reports it.

use crate::{client::connect, system::NodeStatus};
use std::{io, net::SocketAddr};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

pub(super) async fn ask(client: SocketAddr) -> io::Result<NodeStatus> {
    let mut stream = connect(client).await?;
    stream.write_all(b"srvr").await?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await?;
    let answer = String::from_utf8_lossy(&answer);
    status(&answer)
        .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, format!("srvr is answered with {answer:?}")))
}

fn status(answer: &str) -> Option<NodeStatus> {
    // A member that knows no leader accepts connections, but does not serve.
    if answer.contains("not currently serving requests") {
        return Some(NodeStatus { role: "candidate".to_owned(), ..NodeStatus::default() });
    }
    let field = |name: &str| answer.lines().find_map(|line| line.strip_prefix(name));
    let role = match field("Mode: ")? {
        // One member alone leads itself.
        "standalone" => "leader",
        mode => mode,
    };
    let zxid = u64::from_str_radix(field("Zxid: 0x")?, 16).ok()?;
    // The upper half of a transaction's number is the epoch of the leader that made it.
    let (term, applied) = (zxid >> 32, zxid & u64::from(u32::MAX));
    Some(NodeStatus { role: role.to_owned(), term, commit: applied, applied, ..NodeStatus::default() })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANSWER: &str = "Zookeeper version: 3.8.0-${mvngit.commit.id}, built on 2023-02-18 16:45 UTC\n\
                          Latency min/avg/max: 0/1.0/5\nReceived: 12\nSent: 11\nConnections: 1\nOutstanding: 0\n\
                          Zxid: 0x20000000a\nMode: follower\nNode count: 5\n";

    #[test]
    fn the_number_of_the_last_transaction_contains_the_epoch() {
        let expected =
            NodeStatus { role: "follower".to_owned(), term: 2, commit: 10, applied: 10, ..NodeStatus::default() };
        assert_eq!(status(ANSWER), Some(expected));
    }

    #[test]
    fn a_member_without_a_leader_is_a_candidate_and_nonsense_is_nothing() {
        let idle = status("This ZooKeeper instance is not currently serving requests\n").expect("a status");
        assert_eq!(idle.role, "candidate");
        assert_eq!(status("Mode: leader\n"), None);
        assert_eq!(status(""), None);
    }
}
