//! The links to other nodes, which follow the configuration in force.

use super::address::{Address, Peer};
use crate::{
    crash_point::{CrashPoint, reach},
    raft::{Body, Configuration, Message, NodeId, quorum::PerNode},
    transport::{Greeting, Introduction, LinkCounts, Passport, Sender},
};
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};

/// The time after which an unused link to a node that is not a member is closed.
const GUEST_IDLE: Duration = Duration::from_secs(10);

/// The links to other nodes, and the addresses of those nodes.
#[derive(Debug)]
pub struct Peers {
    own: NodeId,
    /// The addresses from the command line. They take precedence over those in a configuration, because this node may
    /// need another route, for example through a proxy.
    given: BTreeMap<NodeId, Address>,
    /// The addresses from configurations and greetings.
    heard: BTreeMap<NodeId, Address>,
    members: BTreeMap<NodeId, (SocketAddr, Sender)>,
    /// The links to nodes that are not members, and the time of their last use. A removed node must be told that it was
    /// removed. A node that this one does not know as a member yet may need its vote.
    guests: BTreeMap<NodeId, (Sender, Instant)>,
    /// The stamp that all messages carry, and the channel for refusals.
    passport: Passport,
    /// The message counts for each node. They continue when a link is replaced.
    links: BTreeMap<NodeId, Arc<LinkCounts>>,
}

impl Peers {
    /// Returns a set without links. `given` contains the addresses from the command line.
    pub fn new(own: NodeId, given: impl IntoIterator<Item = Peer>, passport: Passport) -> Peers {
        let given = given.into_iter().map(|peer| (peer.name, peer.address)).collect();
        Peers {
            own,
            given,
            passport,
            heard: BTreeMap::new(),
            members: BTreeMap::new(),
            guests: BTreeMap::new(),
            links: BTreeMap::new(),
        }
    }

    /// Adopts the configuration that is now in force.
    pub fn follow(&mut self, configuration: &Configuration) {
        for (&id, text) in &configuration.addresses {
            match text.parse() {
                Ok(address) => drop(self.heard.insert(id, address)),
                Err(error) => tracing::error!(node = %id, %error, "a member cannot be reached"),
            }
        }
        let (own, mut before) = (self.own, std::mem::take(&mut self.members));
        for id in configuration.members().into_iter().filter(|&id| id != own) {
            let Some(Address { peer, .. }) = self.address(id) else { continue };
            let kept = before.remove(&id).filter(|(address, _)| *address == peer);
            let way = kept.unwrap_or_else(|| (peer, self.start(id, peer)));
            self.members.insert(id, way);
            self.guests.remove(&id);
        }
        for (id, (_, sender)) in before.into_iter().filter(|(id, _)| !self.members.contains_key(id)) {
            self.guests.insert(id, (sender, Instant::now()));
        }
    }

    /// Sends messages, except those to nodes whose address is unknown.
    pub fn send(&mut self, messages: &[Message]) {
        let mut receivers = PerNode::new();
        for message in messages {
            match message.body {
                Body::VoteResponse { granted: true } => reach(CrashPoint::BeforeVoteAnswer),
                Body::AppendAccepted { .. } => reach(CrashPoint::BeforeAppendAnswer),
                _ => {}
            }
            if let Some(sender) = self.sender(message.to) {
                sender.add(message);
                if !receivers.contains(&message.to) {
                    receivers.push(message.to);
                }
            }
        }
        for to in receivers {
            if let Some(sender) = self.sender(to) {
                sender.flush();
            }
        }
        for message in messages {
            match message.body {
                Body::VoteResponse { granted: true } => reach(CrashPoint::AfterVoteAnswer),
                Body::AppendAccepted { .. } => reach(CrashPoint::AfterAppendAnswer),
                _ => {}
            }
        }
    }

    /// Introduces this node to another one. `is_there` states that a message from the other node has just arrived, so
    /// that it is worth connecting to it at once.
    pub fn introduce(&mut self, to: NodeId, introduction: &Introduction, is_there: bool) {
        let Some(sender) = self.sender(to) else { return };
        if is_there {
            sender.hurry();
        }
        sender.add_introduction(introduction);
        sender.flush();
    }

    /// Returns the link to a node, or `None` if its address is unknown.
    pub fn sender(&mut self, id: NodeId) -> Option<&Sender> {
        // A single `get` does not compile: the borrow checker extends a borrow that is returned in one branch to all
        // branches.
        if self.members.contains_key(&id) {
            return self.members.get(&id).map(|(_, sender)| sender);
        }
        let Address { peer, .. } = self.address(id)?;
        if !self.guests.contains_key(&id) {
            let sender = self.start(id, peer);
            self.guests.insert(id, (sender, Instant::now()));
        }
        let (sender, used) = self.guests.get_mut(&id)?;
        *used = Instant::now();
        Some(sender)
    }

    fn start(&mut self, id: NodeId, address: SocketAddr) -> Sender {
        let greeting = self.heard.get(&self.own).map(|own| Greeting { from: self.own, address: own.to_string() });
        Sender::start(id, address, &self.passport, greeting, self.links.entry(id).or_default().clone())
    }

    /// Stores the address that another node has sent. This is necessary if that node joined while this one was down,
    /// and is the leader now. This node must answer that it lacks the entries before the leader's, but the leader's
    /// address is in one of those entries. A greeting does not change an address that the configuration in force
    /// contains.
    pub fn greeted(&mut self, greeting: &Greeting) {
        let Greeting { from, address } = greeting;
        if let Ok(address) = address.parse()
            && !self.members.contains_key(from)
            && self.heard.insert(*from, address) != Some(address)
        {
            self.guests.remove(from);
        }
    }

    /// Returns the address at which another node serves clients. Returns `None` for this node, which knows its own
    /// address.
    pub fn client_address(&self, id: NodeId) -> Option<SocketAddr> {
        self.address(id).filter(|_| id != self.own).map(|address| address.client)
    }

    /// Returns whether there is a connection to a node at present.
    pub fn is_connected(&self, id: NodeId) -> bool {
        self.links.get(&id).is_some_and(|link| link.connected() > 0)
    }

    /// Returns the message counts for each node.
    pub fn links(&self) -> &BTreeMap<NodeId, Arc<LinkCounts>> {
        &self.links
    }

    /// Closes the links that are no longer needed. To be called regularly.
    pub fn tidy(&mut self) {
        self.guests.retain(|_, (_, used)| used.elapsed() < GUEST_IDLE);
    }

    fn address(&self, id: NodeId) -> Option<Address> {
        self.given.get(&id).or_else(|| self.heard.get(&id)).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        raft::{Body, Term},
        transport::{Frame, Verdict, receive},
    };
    use tokio::{net::TcpListener, sync::mpsc};

    fn message(to: u64) -> Message {
        Message { from: NodeId(1), to: NodeId(to), term: Term(1), body: Body::VoteResponse { granted: true } }
    }

    /// Starts a receiver, and returns its address and the messages that arrive there.
    async fn place() -> (SocketAddr, mpsc::UnboundedReceiver<Message>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (messages, arrived) = mpsc::unbounded_channel();
        let deliver = move |_, frame| {
            let verdict = match frame {
                Frame::Message(message) => messages.send(message).map_or(Verdict::End, |()| Verdict::Taken),
                _ => Verdict::Taken,
            };
            async move { verdict }
        };
        tokio::spawn(receive(listener, Passport::any().stamp, deliver, || ()));
        (address, arrived)
    }

    /// Sends messages until one arrives, because messages that are sent before there is a connection may be lost.
    async fn arrives(peers: &mut Peers, to: u64, arrived: &mut mpsc::UnboundedReceiver<Message>) {
        let deadline = Instant::now() + Duration::from_secs(30);
        loop {
            peers.send(&[message(to)]);
            match tokio::time::timeout(Duration::from_millis(20), arrived.recv()).await {
                Ok(message) => return assert_eq!(message.unwrap().to, NodeId(to)),
                Err(_) => assert!(Instant::now() < deadline, "nothing arrives"),
            }
        }
    }

    #[tokio::test]
    async fn ways_follow_the_configuration_and_the_command_line_wins() {
        let ((two, mut at_two), (four, mut at_four)) = (place().await, place().await);
        let client: SocketAddr = "127.0.0.1:9".parse().unwrap();
        let address = |peer| Address { peer, client };
        let mut peers = Peers::new(NodeId(1), [Peer { name: NodeId(2), address: address(two) }], Passport::any());
        let founding = Configuration::of([NodeId(1), NodeId(2)]);
        peers.follow(&founding);
        arrives(&mut peers, 2, &mut at_two).await;
        assert_eq!(peers.client_address(NodeId(4)), None);

        let joined = founding.with_learner(NodeId(4), address(four).to_string());
        peers.follow(&joined.with_learner(NodeId(2), address(four).to_string()));
        arrives(&mut peers, 4, &mut at_four).await;
        arrives(&mut peers, 2, &mut at_two).await;
        assert_eq!(peers.client_address(NodeId(4)), Some(client));

        // A removed member can still be told so, but the link to it is closed after a while.
        peers.follow(&founding);
        assert!(!peers.members.contains_key(&NodeId(4)));
        arrives(&mut peers, 4, &mut at_four).await;
        peers.guests.values_mut().for_each(|(_, used)| *used -= GUEST_IDLE);
        peers.tidy();
        assert!(peers.guests.is_empty());
    }

    #[tokio::test]
    async fn greeting_tells_where_one_is_that_is_no_member_yet() {
        let ((elsewhere, mut at_elsewhere), (four, mut at_four)) = (place().await, place().await);
        let client: SocketAddr = "127.0.0.1:9".parse().unwrap();
        let greeting = |peer| Greeting { from: NodeId(4), address: Address { peer, client }.to_string() };
        let mut peers = Peers::new(NodeId(1), [], Passport::any());
        let founding = Configuration::of([1, 2].map(NodeId));
        peers.follow(&founding);
        assert!(peers.sender(NodeId(4)).is_none());
        peers.greeted(&greeting(elsewhere));
        arrives(&mut peers, 4, &mut at_elsewhere).await;
        peers.greeted(&greeting(four));
        arrives(&mut peers, 4, &mut at_four).await;
        // A greeting must not replace an address on which the cluster has agreed.
        peers.follow(&founding.with_learner(NodeId(4), greeting(four).address));
        peers.greeted(&greeting(elsewhere));
        arrives(&mut peers, 4, &mut at_four).await;
        peers.greeted(&Greeting { from: NodeId(5), address: "nowhere".to_owned() });
        assert!(peers.sender(NodeId(5)).is_none());
    }
}
