//! A switch between nodes that each have an IP address of their own. It reads the packets that a node sends from the
//! node's device, and writes them to the device of the node to which they are addressed. Links without a fault can have a
//! direct way instead, which is faster. There is no other way from one node to another, so every packet meets the faults
//! of its link.
//!
//! A message is a packet here, or up to 64 KiB that the sender's kernel passes on as one. A lost packet is no lost
//! message of the nodes: TCP sends it again, and so keeps connections alive through short cuts.
//!
//! The clients of a test have a device too, with a link to each node. The harness itself must reach every node at any
//! time, for example to end a fault inside of it. It uses a second address of the node, which the switch translates.
//! Packets of such connections have no link, and meet no fault.
//!
//! A node without power neither sends nor receives on its links.

pub(super) mod intercept;
mod packet;
mod wire;

use super::{ClientProxyCounters, LinkTable, Links, SetDirect, table::Detour};
use crate::{history::Link, power::Supply};
use intercept::{AnswerRule, Interception, Interceptor, Rules};
use nix::{
    poll::{PollFd, PollFlags, ppoll},
    sys::time::TimeSpec,
};
use packet::{PACKET_BYTES_MAX, Packet};
use simulator::message::Sample;
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, PipeReader, PipeWriter, Read, Write},
    net::{IpAddr, Ipv4Addr},
    ops::Deref,
    os::fd::AsFd,
    sync::{Arc, Weak},
    thread::{self, JoinHandle},
    time::Duration,
};
use tokio::time::Instant;
use wire::{Decision, Wire};

/// How often to look whether a rule was removed, or a cut is over, while packets wait.
const LOOK_AGAIN: Duration = Duration::from_millis(10);

/// The addresses of a switched network: `10.N.0.x` for each node and for the clients, and `10.N.1.x` to reach a node past
/// all faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Subnet(pub u8);

impl Subnet {
    /// The last number in the address of all clients.
    const CLIENTS: u8 = 254;

    /// Returns the address of a node, given its position.
    pub fn node(self, position: usize) -> Ipv4Addr {
        Ipv4Addr::new(10, self.0, 0, position as u8 + 1)
    }

    /// Returns the address of all clients.
    pub fn clients(self) -> Ipv4Addr {
        Ipv4Addr::new(10, self.0, 0, Subnet::CLIENTS)
    }

    /// Returns the address at which the harness reaches a node past all faults.
    pub fn control(self, position: usize) -> Ipv4Addr {
        Ipv4Addr::new(10, self.0, 1, position as u8 + 1)
    }

    /// Returns the address at which a node sees the harness on that way.
    pub(crate) fn controller(self) -> Ipv4Addr {
        Ipv4Addr::new(10, self.0, 1, Subnet::CLIENTS)
    }

    /// Returns whether an address is that of a multicast or a broadcast.
    fn is_group(self, address: Ipv4Addr) -> bool {
        address.is_multicast() || address.is_broadcast() || address == Ipv4Addr::new(10, self.0, 255, 255)
    }

    /// Returns the position of the device with this address, and whether the address is for control. The clients come
    /// after the nodes.
    fn find(self, address: Ipv4Addr, nodes: usize) -> Option<(usize, bool)> {
        let [10, subnet, control @ 0..=1, host] = address.octets() else { return None };
        let position = match host {
            Subnet::CLIENTS => nodes,
            _ => usize::from(host).checked_sub(1).filter(|position| *position < nodes)?,
        };
        (subnet == self.0).then_some((position, control == 1))
    }
}

/// The links of a switched network. Dropping it ends the switch.
pub struct Switch {
    links: LinkTable,
    /// The name of each node, and of the clients, by its address.
    names: BTreeMap<IpAddr, String>,
    rules: Arc<Rules>,
    /// Tells the thread to end by being closed.
    stop: Option<PipeWriter>,
    thread: Option<JoinHandle<()>>,
}

impl Switch {
    /// Starts the thread that carries the packets. `devices` has the TUN device of each node, followed by that of the
    /// clients. They must not block. The thread reads at most `burst` packets from one before it looks at the others.
    ///
    /// # Errors
    /// Returns an error if the system refuses a thread or a pipe.
    pub(crate) fn start(
        nodes: &[String],
        subnet: Subnet,
        devices: Vec<File>,
        burst: usize,
        seed: u64,
    ) -> io::Result<Switch> {
        assert_eq!(devices.len(), nodes.len() + 1, "each node has a device, and the clients have one");
        let links = LinkTable::between(nodes, seed).with_clients(nodes);
        let names: Vec<&str> = nodes.iter().map(String::as_str).chain([Link::CLIENTS]).collect();
        let wire = |from: &str, to: &str| {
            let (_, shared) = links.iter().find(|(link, _)| link.from == from && link.to == to)?;
            Some(if to == Link::CLIENTS { Wire::to_clients(shared.clone()) } else { Wire::new(shared.clone()) })
        };
        let wires = names.iter().map(|from| names.iter().map(|to| wire(from, to)).collect()).collect();
        let (stopped, stop) = io::pipe()?;
        let rules = Arc::<Rules>::default();
        let carrier = Carrier { subnet, wires, is_holding: false, interceptor: Interceptor::new(Arc::clone(&rules)) };
        let addresses = (0..nodes.len()).map(|position| subnet.node(position)).chain([subnet.clients()]);
        let names = addresses.map(IpAddr::V4).zip(names.into_iter().map(str::to_owned)).collect();
        let thread = thread::Builder::new().name("switch".to_owned());
        let thread = thread.spawn(move || carrier.run(&devices, &stopped, burst))?;
        Ok(Switch { links, names, rules, stop: Some(stop), thread: Some(thread) })
    }

    /// Lets packets bypass the switch as long as their link has no fault. `create` returns a function that opens and
    /// closes the direct way of a link. The clients have the position after the last node.
    pub(crate) fn add_direct_ways(&self, nodes: &[String], create: impl Fn([usize; 2]) -> SetDirect) {
        let position = |name: &String| nodes.iter().position(|node| node == name).unwrap_or(nodes.len());
        for (link, shared) in self.links.iter() {
            shared.add_direct_way(create([&link.from, &link.to].map(position)));
        }
    }

    /// Returns a function that tells the links of a node about its power. It does not keep them alive.
    pub(crate) fn power_of(&self, node: &str) -> impl Fn(Supply) + Send + Sync + use<> {
        let links_where = |is_meant: &dyn Fn(&Link) -> bool| {
            let links = self.links.iter().filter(|(link, _)| is_meant(link));
            Vec::from_iter(links.map(|(_, shared)| Arc::downgrade(shared)))
        };
        let outgoing = links_where(&|link| link.from == node);
        let incoming = links_where(&|link| link.to == node);
        move |supply| {
            outgoing.iter().filter_map(Weak::upgrade).for_each(|link| link.change(|state| state.sender = supply));
            incoming.iter().filter_map(Weak::upgrade).for_each(|link| link.change(|state| state.receiver = supply));
        }
    }
}

impl Deref for Switch {
    type Target = LinkTable;

    fn deref(&self) -> &LinkTable {
        &self.links
    }
}

impl Links for Switch {
    fn cut_clients(&self, nodes: &[String]) {
        nodes.iter().for_each(|node| self.links.cut(&Link::of_clients(node)));
    }

    fn restore_clients(&self, nodes: &[String]) {
        nodes.iter().for_each(|node| self.links.restore(&Link::of_clients(node)));
    }

    fn client_counters(&self, nodes: &[String]) -> ClientProxyCounters {
        let counters = self.links.all_counters();
        let both_ways = || nodes.iter().map(|node| Link::of_clients(node).map(|link| counters[&link]));
        ClientProxyCounters {
            connections_cut: both_ways().map(|[there, back]| there.connections_cut.max(back.connections_cut)).sum(),
            bytes_dropped: both_ways().flatten().map(|link| link.bytes_dropped).sum(),
        }
    }

    fn intercept(&self, rule: AnswerRule) -> Option<Interception> {
        let is_on_route = |link: &Link| {
            let mut routes = rule.routes.iter().map(|route| route.map(|end| self.names.get(&end)));
            routes.any(|ends| ends.contains(&Some(&link.from)) && ends.contains(&Some(&link.to)))
        };
        let links = self.links.iter().filter(|(link, _)| is_on_route(link));
        let detour = Detour::new(links.map(|(_, shared)| Arc::clone(shared)).collect());
        Some(self.rules.add(rule, detour))
    }

    fn seen_requests(&self) -> Sample {
        self.rules.sample()
    }
}

impl Drop for Switch {
    fn drop(&mut self) {
        self.stop = None;
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// The thread that carries the packets.
struct Carrier {
    subnet: Subnet,
    /// The wire from each device to each other one.
    wires: Vec<Vec<Option<Wire>>>,
    /// Whether packets may be waiting.
    is_holding: bool,
    interceptor: Interceptor,
}

impl Carrier {
    fn run(mut self, devices: &[File], stopped: &PipeReader, burst: usize) {
        let mut buffer = vec![0; PACKET_BYTES_MAX];
        let files = devices.iter().map(AsFd::as_fd).chain([stopped.as_fd()]);
        let mut polls: Vec<PollFd<'_>> = files.map(|file| PollFd::new(file, PollFlags::POLLIN)).collect();
        loop {
            let for_wires = if self.is_holding { self.release(devices) } else { None };
            let wait = for_wires.into_iter().chain(self.interceptor.expire()).min();
            self.pass_intercepted(devices);
            // An error can only be an interruption by a signal. No device is then marked as readable.
            if ppoll(&mut polls, wait.map(TimeSpec::from), None).is_err() {
                continue;
            }
            let is_ready = |poll: &PollFd<'_>| poll.any() == Some(true);
            if is_ready(&polls[devices.len()]) {
                return;
            }
            for (from, device) in devices.iter().enumerate().filter(|(from, _)| is_ready(&polls[*from])) {
                for _ in 0..burst {
                    let mut reader = device;
                    let Ok(length) = reader.read(&mut buffer) else { break };
                    if let Some(packet) = Packet::new(&mut buffer[..length]) {
                        self.carry(packet, from, devices);
                    }
                }
            }
        }
    }

    fn carry(&mut self, mut packet: Packet<'_>, from: usize, devices: &[File]) {
        let clients = devices.len() - 1;
        if self.subnet.is_group(packet.target()) {
            // Each copy meets the faults of its own link. The receiver's kernel knows which groups it has joined.
            return (0..devices.len()).for_each(|to| self.send(&packet, from, to, devices));
        }
        let Some((to, is_control)) = self.subnet.find(packet.target(), clients) else { return };
        if is_control {
            // Each side sees the other one at its control address. The sum of the addresses stays the same.
            if from == clients || to == clients {
                let ([a, b, _, source], [.., target]) = (packet.source().octets(), packet.target().octets());
                packet.readdress([a, b, 1, source].into(), [a, b, 0, target].into());
                let _ = write(&devices[to], packet.bytes());
            }
            return;
        }
        self.send(&packet, from, to, devices);
    }

    fn send(&mut self, packet: &Packet<'_>, from: usize, to: usize, devices: &[File]) {
        let Some(wire) = &mut self.wires[from][to] else { return };
        match wire.arrive(packet) {
            Decision::Forward => forward(wire, &mut self.interceptor, &devices[to], packet.bytes()),
            Decision::Keep => self.is_holding = true,
            Decision::Reset([back, on]) => {
                let _ = write(&devices[from], &back).and(write(&devices[to], &on));
            }
        }
        self.pass_intercepted(devices);
    }

    fn pass_intercepted(&mut self, devices: &[File]) {
        for mut bytes in self.interceptor.output.drain(..) {
            let target = Packet::new(&mut bytes).and_then(|it| self.subnet.find(it.target(), devices.len() - 1));
            if let Some((to, _)) = target {
                let _repeated_by_tcp = write(&devices[to], &bytes);
            }
        }
    }

    /// Forwards the waiting packets that are due. Returns how long to wait for the next one, or `None` if no packet
    /// waits.
    fn release(&mut self, devices: &[File]) -> Option<Duration> {
        let now = Instant::now();
        let mut next: Option<Instant> = None;
        for (from, wires) in self.wires.iter_mut().enumerate() {
            for (to, wire) in wires.iter_mut().enumerate().filter_map(|(to, wire)| Some((to, wire.as_mut()?))) {
                for reset in wire.take_resets() {
                    let _ = write(&devices[from], &reset);
                }
                while let Some(packet) = wire.take_next(now) {
                    forward(wire, &mut self.interceptor, &devices[to], &packet);
                }
                next = next.into_iter().chain(wire.next()).min();
            }
        }
        self.is_holding = next.is_some();
        next.map(|next| next.saturating_duration_since(now).min(LOOK_AGAIN))
    }
}

fn forward(wire: &Wire, interceptor: &mut Interceptor, device: &File, packet: &[u8]) {
    let counters = &wire.link.counters;
    let passed = if interceptor.takes(packet) { Ok(()) } else { write(device, packet) };
    match passed {
        Ok(()) => counters.forwarded(1, packet.len() - packet::OFFLOAD_BYTES),
        Err(_) => counters.lock().messages_undeliverable += 1,
    }
}

/// Passes a packet to the kernel behind a device, which takes it whole or not at all.
fn write(mut device: &File, packet: &[u8]) -> io::Result<()> {
    device.write(packet).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_address_belongs_to_one_device() {
        let subnet = Subnet(3);
        assert_eq!(subnet.find(subnet.node(0), 5), Some((0, false)));
        assert_eq!(subnet.find(subnet.node(4), 5), Some((4, false)));
        assert_eq!(subnet.find(subnet.clients(), 5), Some((5, false)));
        assert_eq!(subnet.find(subnet.control(1), 5), Some((1, true)));
        for other in [[10, 3, 0, 6], [10, 3, 0, 0], [10, 3, 2, 1], [10, 4, 0, 1], [10, 3, 255, 255], [224, 3, 0, 1]] {
            assert_eq!(subnet.find(other.into(), 5), None, "{other:?}");
        }
    }
}
