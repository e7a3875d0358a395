//! The status of a member.

use super::message::Message;
use crate::{
    future::{BoxFuture, within},
    protocol::grpc::Channel,
    system::{NodeStatus, StatusPoller},
};
use std::{io, net::SocketAddr, time::Duration};

/// Asks a member over one connection.
pub(super) struct Poller {
    client: SocketAddr,
    channel: Option<Channel>,
}

impl Poller {
    pub fn new(client: SocketAddr) -> Poller {
        Poller { client, channel: None }
    }

    pub async fn ask(&mut self) -> io::Result<NodeStatus> {
        let mut channel = match self.channel.take().filter(Channel::is_open) {
            Some(channel) => channel,
            None => Channel::open(self.client).await?,
        };
        let answer = channel.call("/etcdserverpb.Maintenance/Status", b"").await.map_err(io::Error::other)?;
        self.channel = Some(channel);
        status(&answer).ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "the answer to Status is no message"))
    }
}

impl StatusPoller for Poller {
    fn poll(&mut self, limit: Duration) -> BoxFuture<'_, io::Result<NodeStatus>> {
        Box::pin(within(limit, self.ask()))
    }
}

/// Parses a `StatusResponse`. Returns `None` if it is not well-formed. The field numbers are those in etcd's
/// `rpc.proto`.
fn status(answer: &[u8]) -> Option<NodeStatus> {
    let answer = Message::parse(answer)?;
    let own = Message::parse(answer.bytes(1))?.number(2);
    let leader = answer.number(4);
    Some(NodeStatus {
        role: if leader != 0 && leader == own { "leader" } else { "follower" }.to_owned(),
        leader: (leader != 0).then(|| format!("{leader:x}")),
        commit: answer.number(5),
        term: answer.number(6),
        applied: answer.number(7),
        ..NodeStatus::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_is_the_member_that_it_names() {
        // header { member_id: 9, raft_term: 3 }, version "3", leader 9, index 300, term 3, applied 299
        let answer = b"\x0a\x04\x10\x09\x20\x03\x12\x013\x20\x09\x28\xac\x02\x30\x03\x38\xab\x02";
        let known = status(answer).expect("a message");
        let leader = Some("9".to_owned());
        assert_eq!(
            known,
            NodeStatus {
                role: "leader".to_owned(),
                term: 3,
                leader,
                commit: 300,
                applied: 299,
                ..NodeStatus::default()
            }
        );
        assert_eq!(status(b"\x0a\x02\x10\x09\x20\x08").expect("a message").role, "follower");
        assert_eq!(status(b"").expect("a message").leader, None);
        assert_eq!(status(&answer[..4]), None, "and what is cut off is nothing");
    }
}
