//! The requests of an operator: maintenance, and changes of the members. The field numbers are those in etcd's `rpc.proto`.

use super::{
    message::{Message, bytes, number},
    status::Poller,
};
use crate::{
    checker::replicas::Dump,
    protocol::grpc::Channel,
    system::{ActionTarget, Change},
};
use serde_json::json;
use std::{io, net::SocketAddr};

/// The actions, with the members at which they run.
pub(super) const ACTIONS: [(&str, ActionTarget); 4] = [
    ("compact", ActionTarget::One),
    ("defragment", ActionTarget::One),
    ("step-down", ActionTarget::Leader),
    (FILL_LOG, ActionTarget::Leader),
];

pub(super) const FILL_LOG: &str = "fill-log";
/// A leader keeps 5,000 entries before its last snapshot, and sends the snapshot only to a member that lacks older ones.
/// `fill-log` writes more, this many at a time. So a member that is down meanwhile gets one.
const FILL_ENTRIES: usize = 6000;
const FILL_CALLS: usize = 500;
/// No workload uses this key.
const KEY: &[u8] = b"whitewater:fill";

struct Member {
    id: u64,
    /// Empty until the member has started.
    name: String,
    peer_url: String,
    is_learner: bool,
}

pub(super) async fn act(action: &str, member: SocketAddr) -> io::Result<()> {
    let mut channel = Channel::open(member).await?;
    match action {
        "compact" => {
            // With the second field, the answer comes only when the old revisions are deleted.
            let request = [number(1, header(&mut channel).await?.1), number(2, 1)].concat();
            call(&mut channel, "KV/Compact", &request).await.map(drop)
        }
        "defragment" => call(&mut channel, "Maintenance/Defragment", b"").await.map(drop),
        "step-down" => {
            let (own, members) = (header(&mut channel).await?.0, members(&mut channel).await?);
            let voters: Vec<u64> = members.iter().filter(|member| !member.is_learner).map(|member| member.id).collect();
            let others = || voters.iter().filter(|id| **id != own);
            let next = others()
                .find(|id| **id > own)
                .or(others().next())
                .ok_or_else(|| io::Error::other("no other member can lead"))?;
            call(&mut channel, "Maintenance/MoveLeader", &number(1, *next)).await.map(drop)
        }
        FILL_LOG => {
            let request = bytes(1, KEY);
            for _ in 0..FILL_ENTRIES / FILL_CALLS {
                channel.call_many("/etcdserverpb.KV/Put", &request, FILL_CALLS).await.map_err(io::Error::other)?;
            }
            Ok(())
        }
        _ => Err(io::ErrorKind::Unsupported.into()),
    }
}

pub(super) async fn dump(member: SocketAddr) -> io::Result<Dump> {
    // A member that has skipped entries has a lower revision of its own, so the applied index names the state.
    let applied = Poller::new(member).ask().await?.applied;
    // A serializable read of all keys.
    let request = [bytes(1, b"\0"), bytes(2, b"\0"), number(7, 1)].concat();
    let answer = call(&mut Channel::open(member).await?, "KV/Range", &request).await?;
    let answer = parsed(&answer)?;
    let entry = |pair| {
        let pair = parsed(pair)?;
        let [key, value] = [1, 5].map(|field| String::from_utf8_lossy(pair.bytes(field)).into_owned());
        Ok((
            key,
            json!({"value": value, "revision": pair.number(3), "version": pair.number(4), "lease": pair.number(6)}),
        ))
    };
    Ok(Dump { revision: Some(applied.to_string()), content: answer.repeated(2).map(entry).collect::<io::Result<_>>()? })
}

/// A change that does not borrow its names.
pub(super) enum Wish {
    /// The URL at which the new member listens to its peers.
    Add(String),
    Promote(String),
    Remove(String),
    Transfer(String),
}

impl From<&Change<'_>> for Wish {
    fn from(change: &Change<'_>) -> Wish {
        match *change {
            Change::Add(_, peer, _) => Wish::Add(format!("http://{peer}")),
            Change::Promote(name) => Wish::Promote(name.to_owned()),
            Change::Remove(name) => Wish::Remove(name.to_owned()),
            Change::Transfer(name) => Wish::Transfer(name.to_owned()),
        }
    }
}

/// Makes a change, unless the members are already as it wants them.
pub(super) async fn change(leader: SocketAddr, wish: Wish) -> io::Result<()> {
    let mut channel = Channel::open(leader).await?;
    let members = members(&mut channel).await?;
    let named = |name: &str| {
        let found = members.iter().find(|member| member.name == name);
        found.ok_or_else(|| io::Error::other(format!("{name} is no member that has started")))
    };
    let (method, request) = match wish {
        Wish::Add(url) if members.iter().any(|member| member.peer_url == url) => return Ok(()),
        Wish::Add(url) => {
            // A request that was executed late may have left a learner behind, and etcd allows only one.
            for learner in members.iter().filter(|member| member.is_learner) {
                call(&mut channel, "Cluster/MemberRemove", &number(1, learner.id)).await?;
            }
            ("Cluster/MemberAdd", [number(2, 1), bytes(1, url.as_bytes())].concat())
        }
        Wish::Promote(name) if !named(&name)?.is_learner => return Ok(()),
        Wish::Promote(name) => ("Cluster/MemberPromote", number(1, named(&name)?.id)),
        Wish::Remove(name) => {
            // A learner acknowledges entries before it has a name. Only one node joins at a time.
            let unnamed = members.iter().find(|member| member.is_learner && member.name.is_empty());
            let Some(member) = named(&name).ok().or(unnamed) else { return Ok(()) };
            ("Cluster/MemberRemove", number(1, member.id))
        }
        Wish::Transfer(name) => ("Maintenance/MoveLeader", number(1, named(&name)?.id)),
    };
    call(&mut channel, method, &request).await.map(drop)
}

/// Returns the members after all changes that are committed.
async fn members(channel: &mut Channel) -> io::Result<Vec<Member>> {
    // etcd 3.4 lists the members without asking a majority. A read waits until the member has applied all entries.
    header(channel).await?;
    let answer = call(channel, "Cluster/MemberList", b"").await?;
    let member = |member| {
        let member = parsed(member)?;
        let text = |field| String::from_utf8_lossy(member.bytes(field)).into_owned();
        Ok(Member { id: member.number(1), name: text(2), peer_url: text(3), is_learner: member.number(5) != 0 })
    };
    parsed(&answer)?.repeated(2).map(member).collect()
}

/// Returns the ID of the member and the revision, from a linearizable read.
async fn header(channel: &mut Channel) -> io::Result<(u64, u64)> {
    let answer = call(channel, "KV/Range", &bytes(1, KEY)).await?;
    let header = parsed(parsed(&answer)?.bytes(1))?;
    Ok((header.number(2), header.number(3)))
}

async fn call(channel: &mut Channel, method: &str, request: &[u8]) -> io::Result<Vec<u8>> {
    channel.call(&format!("/etcdserverpb.{method}"), request).await.map_err(io::Error::other)
}

fn parsed(message: &[u8]) -> io::Result<Message<'_>> {
    super::message::parsed(message).map_err(io::Error::other)
}
