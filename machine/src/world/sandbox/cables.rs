//! Virtual cables between all nodes, and between the nodes and the clients. They carry the packets of links without a
//! fault, because the kernel does that faster than the switch, and leaves more time to the nodes. As soon as a link has a
//! fault, the route through its cable is removed. Its packets, also those of existing connections, then pass the switch.

use super::{namespace::Namespace, netlink};
use crate::{
    lock,
    net::{Subnet, Switch},
};
use simulator::guest;
use std::{
    cell::Cell,
    io,
    net::Ipv4Addr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicI32, Ordering::Relaxed},
    },
};

/// The index of the next cable. The kernel gives other interfaces lower ones. It removes a cable some time after the
/// network of its node, so an index is not used again.
static NEXT_INDEX: AtomicI32 = AtomicI32::new(20_000);

/// An end of several cables: a node, or the clients.
struct Place<'a> {
    address: Ipv4Addr,
    /// `None` for the clients, which are in the network of this process.
    namespace: Option<&'a Namespace>,
    routes: Arc<Mutex<netlink::Socket>>,
}

/// Connects all nodes with each other and with the clients, as long as the links of the switch have no fault.
pub(in crate::world) fn connect(subnet: Subnet, nodes: &[(String, Namespace)], switch: &Switch) -> io::Result<()> {
    let names: Vec<String> = nodes.iter().map(|(name, _)| name.clone()).collect();
    let mut places = Vec::new();
    for (position, (_, namespace)) in nodes.iter().enumerate() {
        let routes = Arc::new(Mutex::new(namespace.run(netlink::Socket::open)?));
        places.push(Place { address: subnet.node(position), namespace: Some(namespace), routes });
    }
    let routes = Arc::new(Mutex::new(netlink::Socket::open()?));
    places.push(Place { address: subnet.clients(), namespace: None, routes });

    let mut cables = vec![vec![0; places.len()]; places.len()];
    for (from, place) in places.iter().enumerate() {
        for (to, other) in places.iter().enumerate().skip(from + 1) {
            let index = NEXT_INDEX.fetch_add(1, Relaxed);
            netlink::create_cable(index, [place, other].map(|place| place.namespace.map(Namespace::file)))?;
            [place, other].iter().try_for_each(|place| lock(&place.routes).start(index))?;
            (cables[from][to], cables[to][from]) = (index, index);
        }
    }
    switch.add_direct_ways(&names, |[from, to]| {
        let (source, target, index) = (places[from].address, places[to].address, cables[from][to]);
        let routes = Arc::clone(&places[from].routes);
        let has_route = Cell::new(false);
        Box::new(move |direct| {
            // A route takes all packets or none.
            let is_open = direct == guest::Direct::All;
            if is_open != has_route.get() {
                lock(&routes).set_route(source, target, index, is_open)?;
                has_route.set(is_open);
            }
            Ok(())
        })
    });
    Ok(())
}
