//! Messages as crash points. The simulator tells them apart by their content, and this file adds the roles of both ends.

use crate::{history::Link, net::Subnet, test::Test};
use serde::{Deserialize, Serialize};
use simulator::message::{Content, Message, Sent};
use std::{collections::BTreeMap, fmt, net::IpAddr};
use whitewater_protocols::RequestKind;

/// Each end is a node, a role or [`Link::CLIENTS`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MessageKind {
    pub from: String,
    /// `None` for any receiver.
    pub to: Option<String>,
    /// Whether `content` is that of the request which the message answers.
    pub is_answer: bool,
    pub content: Content,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MessagePoint {
    pub kind: MessageKind,
    /// See [`Message::stack`].
    pub stack: u32,
}

/// One time at which such a message was sent, in ns since the start of the workload, and its number.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Sending {
    pub point: MessagePoint,
    pub time: u64,
    pub number: u64,
}

impl MessageKind {
    pub fn request(&self) -> Option<&RequestKind> {
        if let Content::Request(request) = &self.content { Some(request) } else { None }
    }
}

/// Formats it as in a schedule: ``database answers `COMMIT` after `UPDATE jobs` to worker``.
impl fmt::Display for MessageKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} ", self.from, if self.is_answer { "answers" } else { "sends" })?;
        match &self.content {
            Content::Words { first, .. } if first.is_empty() => f.write_str("a message")?,
            Content::Words { first, after } if after.is_empty() => write!(f, "`{}`", first.join(" "))?,
            Content::Words { first, after } => write!(f, "`{}` after `{}`", first.join(" "), after.join(" "))?,
            Content::Length { least, most } => write!(f, "{least} to {most} bytes")?,
            Content::Request(request) => write!(f, "`{request}`")?,
        }
        self.to.iter().try_for_each(|to| write!(f, " to {to}"))
    }
}

/// The nodes and the clients of a sandbox, by their addresses.
#[derive(Default)]
pub(crate) struct Hosts(BTreeMap<IpAddr, Host>);

struct Host {
    name: String,
    role: String,
}

impl Hosts {
    pub fn new(nodes: impl Iterator<Item = (String, IpAddr)>, test: &Test) -> Hosts {
        let host = |name: String| Host { role: test.role_name(&name).to_owned(), name };
        let mut hosts = BTreeMap::from_iter(nodes.map(|(name, address)| (address, host(name))));
        if let Some(IpAddr::V4(node)) = hosts.keys().next() {
            let clients = Host { name: Link::CLIENTS.to_owned(), role: Link::CLIENTS.to_owned() };
            hosts.insert(Subnet(node.octets()[1]).clients().into(), clients);
        }
        Hosts(hosts)
    }

    /// Returns the pairs of addresses for two ends. `None` stands for any end.
    pub fn routes(&self, from: Option<&str>, to: Option<&str>) -> Vec<[IpAddr; 2]> {
        self.addresses(from).flat_map(|from| self.addresses(to).map(move |to| [from, to])).collect()
    }

    fn addresses(&self, end: Option<&str>) -> impl Iterator<Item = IpAddr> {
        let meant = self.0.iter().filter(move |(_, host)| end.is_none_or(|end| end == host.name || end == host.role));
        meant.map(|(address, _)| *address)
    }

    pub fn name(&self, address: IpAddr) -> &str {
        self.0.get(&address).map_or(Link::CLIENTS, |host| &host.name)
    }

    pub fn role(&self, address: IpAddr) -> &str {
        self.0.get(&address).map_or(Link::CLIENTS, |host| &host.role)
    }

    pub fn between_nodes(&self, message: &Message) -> MessageKind {
        self.kind(message, Hosts::name)
    }

    pub fn sending(&self, Sent { message, time, number }: &Sent, epoch: u64) -> Sending {
        let point = MessagePoint { kind: self.kind(message, Hosts::role), stack: message.stack };
        Sending { point, time: time.saturating_sub(epoch), number: *number }
    }

    fn kind(&self, message: &Message, end: fn(&Hosts, IpAddr) -> &str) -> MessageKind {
        let [from, to] = [message.from, message.to].map(|address| end(self, address).to_owned());
        MessageKind { from, to: Some(to), is_answer: message.is_answer, content: message.content.clone() }
    }
}
