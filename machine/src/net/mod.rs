//! The network between the nodes, with one proxy per directed link. Node i is configured to reach its peer j at the
//! address of the proxy of the link i→j. The proxy forwards whole messages, or reads and drops them while the link is
//! cut. Because each direction has its own proxy, every shape of partition is a set of links, and none needs root
//! privileges.
//!
//! A message is delivered whole, or not at all, or as the [rules](Rule) of its link say. A message that reached the
//! receiver's kernel before a cut counts as delivered. The module [`grudge`] determines which links a partition cuts.
//! This module only cuts them.

mod client_proxy;
mod cost;
mod counter;
mod fate;
mod frame;
pub mod grudge;
mod links;
mod message_wire;
mod outlet;
mod proxy;
mod queue;
mod relay;
mod rule;
mod seen;
mod switch;
mod table;
mod thread;

pub use crate::history::ProxyCost;
pub use client_proxy::{ClientProxies, ClientProxyCounters};
pub use cost::measure_cost;
pub use counter::LinkCounters;
pub use frame::{FRAME_HEADER_BYTES, MESSAGE_BYTES_MAX};
pub use links::Links;
pub use message_wire::MessageWire;
pub use rule::{Distribution, Rule, RuleId};
pub use seen::{Passage, SeenMessage};
#[doc(hidden)]
pub use switch::intercept::{AnswerRule, Hit, Interception, KnownScript, Progress, Purpose, Reach, Recipients};
pub use switch::{Subnet, Switch};
pub use table::LinkTable;
pub(crate) use table::SetDirect;
pub use thread::ProxyThread;

use crate::{history::Link, machine::Mend};
use proxy::OpenProxy;
use simulator::guest::Splicer;
use std::{
    collections::BTreeMap,
    io,
    net::SocketAddr,
    ops::Deref,
    sync::{Arc, Mutex},
};

/// The reason why the network could not be started.
#[derive(Debug, thiserror::Error)]
pub enum NetError {
    /// A proxy could not listen.
    #[error("link {}→{}: the proxy cannot listen on the loopback address: {}", .link.from, .link.to, Mend(.source))]
    Listen {
        /// The link of the proxy.
        link: Link,
        source: io::Error,
    },
}

/// The address at which a node accepts connections from its peers, once it is known.
type Target = Arc<Mutex<Option<SocketAddr>>>;

/// All links between some nodes. Dropping it ends every proxy and closes every connection.
pub struct Network {
    links: LinkTable,
    proxies: BTreeMap<Link, OpenProxy>,
    targets: BTreeMap<String, Target>,
}

impl Network {
    /// Opens a proxy for each ordered pair of nodes, in the current runtime. At first, all links forward messages. The
    /// random choices of rules are derived from `seed`.
    pub async fn start(nodes: &[String], seed: u64) -> Result<Network, NetError> {
        let targets: BTreeMap<String, Target> = nodes.iter().map(|node| (node.clone(), Target::default())).collect();
        let mut network = Network { links: LinkTable::between(nodes, seed), proxies: BTreeMap::new(), targets };
        for (link, shared) in network.links.iter() {
            let open = proxy::open(shared.clone(), network.targets[&link.to].clone())
                .await
                .map_err(|source| NetError::Listen { link: link.clone(), source })?;
            network.proxies.insert(link.clone(), open);
        }
        Ok(network)
    }

    /// Lets the simulator forward the messages of links without a fault.
    pub(crate) fn add_splicers(&self) {
        for (link, shared) in self.links.iter() {
            let number = self.proxies[link].address.port();
            shared.splicer.get_or_init(|| Splicer { number, header_bytes: FRAME_HEADER_BYTES as u8 });
        }
    }

    /// Returns the address to which `from` has to connect in order to reach `to`.
    ///
    /// # Panics
    /// Panics if there is no such link.
    pub fn address(&self, from: &str, to: &str) -> SocketAddr {
        let proxy = self.proxies.get(&Link { from: from.to_owned(), to: to.to_owned() });
        proxy.unwrap_or_else(|| panic!("the network has no link {from}→{to}")).address
    }

    /// Sets the address at which a node really accepts connections. Existing connections do not change.
    ///
    /// # Panics
    /// Panics if there is no such node.
    pub fn set_target(&self, node: &str, address: SocketAddr) {
        let target = self.targets.get(node).unwrap_or_else(|| panic!("the network has no node {node}"));
        *target.lock().expect("no panic while a target is set") = Some(address);
    }
}

impl Deref for Network {
    type Target = LinkTable;

    fn deref(&self) -> &LinkTable {
        &self.links
    }
}
