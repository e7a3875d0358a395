//! The links of a local world: proxies between the nodes, and between clients and nodes.

use super::{
    Port,
    leak::{self, Suspect},
};
use crate::{
    net::{ClientProxies, ClientProxyCounters, LinkTable, Links, Network},
    world::LeakScan,
    world::processes::NodeNetwork,
};
use std::{collections::BTreeMap, net::SocketAddr, ops::Deref};

pub(super) struct LocalLinks {
    pub network: Network,
    /// Whether the nodes reach each other through the network, and not directly.
    pub has_proxies: bool,
    pub client_proxies: ClientProxies,
    /// The ports of each node for its peers and for clients.
    pub ports: BTreeMap<String, [Port; 2]>,
}

impl Deref for LocalLinks {
    type Target = LinkTable;

    fn deref(&self) -> &LinkTable {
        &self.network
    }
}

impl Links for LocalLinks {
    fn can_cut_clients(&self, node: &str) -> bool {
        self.client_proxies.address(node).is_some()
    }

    fn cut_clients(&self, nodes: &[String]) {
        self.client_proxies.cut(nodes);
    }

    fn restore_clients(&self, nodes: &[String]) {
        self.client_proxies.restore(nodes);
    }

    fn client_counters(&self, nodes: &[String]) -> ClientProxyCounters {
        self.client_proxies.counters(nodes)
    }
}

impl NodeNetwork for LocalLinks {
    fn links(&self) -> &dyn Links {
        self
    }

    fn addresses(&self, node: &str) -> [SocketAddr; 2] {
        self.ports[node].each_ref().map(Port::address)
    }

    fn peer_addresses(&self, from: &str, peer: &str) -> [SocketAddr; 2] {
        let [listen, _] = self.addresses(peer);
        [if self.has_proxies { self.network.address(from, peer) } else { listen }, self.client_address(peer)]
    }

    fn client_address(&self, node: &str) -> SocketAddr {
        self.client_proxies.address(node).unwrap_or(self.control_address(node))
    }

    fn leaks(&self, pids: &dyn Fn(&str) -> Vec<u32>) -> LeakScan {
        let suspect = |name: &String| Suspect { name: name.clone(), pids: pids(name), addresses: self.addresses(name) };
        let suspects: Vec<Suspect> = self.ports.keys().map(suspect).collect();
        Box::new(move || leak::find(&suspects))
    }
}
