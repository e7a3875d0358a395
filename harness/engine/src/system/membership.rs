//! Changes of the members and of the leader.

use crate::future::BoxFuture;
use std::{io, net::SocketAddr, time::Duration};

/// A change of the members or the leader. Each variant describes the desired state, so a client that did not get the
/// answer can repeat the request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change<'a> {
    /// The node is a member without a vote. The addresses are those for its peers and for clients.
    Add(&'a str, SocketAddr, SocketAddr),
    /// The node is a member with a vote.
    Promote(&'a str),
    /// The node is not a member.
    Remove(&'a str),
    /// The node is the leader.
    Transfer(&'a str),
}

/// The way in which a node becomes a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Joining {
    /// A removed node goes on running, and returns with its data. The leader's status lists the members.
    WithData,
    /// A node starts without data, and then it is added. A confirmed change is the only evidence of the members.
    EmptyBeforeRequest,
    /// The same, but the node starts after it was added.
    EmptyAfterRequest,
}

/// A system whose members and leader can be changed while it runs.
pub trait Membership: Sync {
    /// Asks the leader, at its client address, for a change, and waits until it confirms the change or the timeout
    /// expires. After an error it is unknown whether the change will take place.
    fn change(&self, leader: SocketAddr, change: &Change<'_>, timeout: Duration) -> BoxFuture<'static, io::Result<()>>;

    fn joining(&self) -> Joining {
        Joining::WithData
    }

    /// Returns whether [`Change::Transfer`] is possible.
    fn can_transfer(&self) -> bool {
        true
    }
}
