//! Nodes that share the loopback network of this machine, behind proxies.
//!
//! A node keeps its ports for the whole run (`port.rs`), and its peers reach it only through the proxies of the
//! [`Network`].

mod leak;
mod links;
mod port;

pub use port::Port;

use super::{
    Site, WorldError,
    kernel::kernel,
    processes::{Devices, ProcessWorld},
};
use crate::net::{ClientProxies, Network, ProxyThread};
use links::LocalLinks;

/// How the nodes are connected, and whether they are observed.
pub enum Wiring<'a> {
    /// The nodes are connected through proxies, and write traces.
    Proxies,
    /// As [`Wiring::Proxies`], but the nodes write no traces, and the proxies run on a separate thread.
    UntracedProxies(&'a ProxyThread),
    /// The nodes connect to each other directly, and write no traces. This is for measurements of speed: nothing slows
    /// the nodes down, and no link can be cut.
    Direct,
}

/// Opens the proxies, and reserves the ports of every node. No node is started.
///
/// # Errors
/// Returns an error if a proxy, a port or a directory is not available.
pub async fn open(wiring: Wiring<'_>, can_cut_clients: bool, site: &Site) -> Result<ProcessWorld, WorldError> {
    let all = site.names();
    let network = match wiring {
        Wiring::Proxies => Network::start(&all, site.seed).await?,
        Wiring::UntracedProxies(thread) => thread.network(all.clone(), site.seed).await?,
        Wiring::Direct => Network::start(&[], site.seed).await?,
    };
    kernel().bypass_proxies(&network);
    let (has_proxies, are_observed) = (!matches!(wiring, Wiring::Direct), matches!(wiring, Wiring::Proxies));
    let mut ports = Vec::new();
    for node in all {
        let reserve = || Port::reserve().map_err(|source| WorldError::Port { node: node.clone(), source });
        let (listen, client) = (reserve()?, reserve()?);
        if has_proxies {
            network.set_target(&node, listen.address());
        }
        ports.push((node, [listen, client]));
    }
    // The proxies increase the latency, so they are used only if they are needed.
    let needs_client_proxies = has_proxies && can_cut_clients;
    let behind = ports.iter().filter(|_| needs_client_proxies);
    let behind = behind.map(|(name, [_, client])| (name.clone(), client.address())).collect();
    let client_proxies = ClientProxies::open(behind).await.map_err(WorldError::ClientProxies)?;
    let links = LocalLinks { network, has_proxies, client_proxies, ports: ports.into_iter().collect() };
    ProcessWorld::new(Box::new(links), Devices::default(), are_observed, site)
}
