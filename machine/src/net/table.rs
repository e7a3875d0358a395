//! The states of all links between some nodes. Faults change them, and what carries the messages obeys them: a proxy for
//! each link, or a switch.

use super::{
    LinkCounters,
    counter::Counters,
    rule::{ActiveRule, Rule, RuleId},
    seen::{Passage, SeenMessage, SeenMessages},
};
use crate::{history::Link, lock, power::Supply, seed};
use simulator::guest::{Direct, Splicer};
use std::{
    collections::BTreeMap,
    io,
    sync::{
        Arc, Mutex, OnceLock,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Instant,
};
use tokio::sync::watch;

/// A link, as shared by its faults and by what carries its messages.
#[derive(Default)]
pub(super) struct SharedLink {
    /// A watch channel, so that waiting relays are notified of changes.
    pub state: watch::Sender<LinkState>,
    pub counters: Counters,
    pub seen: SeenMessages,
    pub tap: OnceLock<Tap>,
    /// In a simulation, it forwards the frames of a proxy's connections until the link changes.
    pub splicer: OnceLock<Splicer>,
    direct: Mutex<DirectWay>,
}

/// A function that opens or closes a direct way for the messages of a link.
pub(crate) type SetDirect = Box<dyn Fn(Direct) -> io::Result<()> + Send>;

/// The way on which messages reach the receiver without being counted or disturbed. It is open while the link has no
/// fault. Most links have none.
#[derive(Default)]
struct DirectWay {
    takes: Direct,
    set: Option<SetDirect>,
}

/// Gets an IP packet, or the body of a message on a pipe, before any fault does.
type Tap = Box<dyn Fn(&[u8]) + Send + Sync>;

impl SharedLink {
    pub fn add_direct_way(&self, set: SetDirect) {
        lock(&self.direct).set = Some(set);
        self.follow();
    }

    pub fn change(&self, change: impl FnOnce(&mut LinkState)) {
        self.state.send_modify(change);
        // If this fails, the counters show that the fault had no effect.
        let _still_joined = self.splicer.get().map(Splicer::part_all);
        self.follow();
    }

    fn counters(&self) -> LinkCounters {
        let spliced = self.splicer.get().and_then(|splicer| splicer.totals().ok()).unwrap_or_default();
        let mut counters = *self.counters.lock();
        counters.messages_forwarded += spliced.frames;
        counters.bytes_forwarded += spliced.bytes;
        counters
    }

    fn messages(&self, start: Instant, end: Instant) -> Vec<SeenMessage> {
        let now = Instant::now();
        let frames = self.splicer.get().and_then(|splicer| splicer.last_frames().ok()).unwrap_or_default();
        let spliced = frames
            .into_iter()
            .map(|(age, frame)| SeenMessage::new(now - age, Passage::Forwarded, &frame.start, frame.payload_bytes));
        let mut messages = self.seen.between(start, end);
        messages.extend(spliced.filter(|message| (start..=end).contains(&message.moment)));
        messages
    }

    /// Opens or closes the direct way, as the current faults demand.
    fn follow(&self) {
        let mut direct = lock(&self.direct);
        let wanted = match (self.state.borrow().is_healthy(), self.tap.get()) {
            (false, _) => Direct::Nothing,
            (true, Some(_)) => Direct::Acknowledgements,
            (true, None) => Direct::All,
        };
        // If the way stays open by mistake, the counters show that the fault had no effect.
        if wanted != direct.takes && direct.set.as_ref().is_some_and(|set| set(wanted).is_ok()) {
            direct.takes = wanted;
        }
    }
}

/// The faults on a link. The totals show which changes were missed: a cut that began and ended while a relay slept still
/// drops messages.
#[derive(Default)]
pub(super) struct LinkState {
    /// The number of cuts in force. The link forwards messages if it is 0.
    pub cuts: u32,
    /// The number of cuts ever made.
    pub cuts_made: u64,
    /// The rules in force, in the order in which they were added.
    pub rules: Vec<ActiveRule>,
    /// The number of rules that were removed.
    pub rules_removed: u64,
    /// How often the connections of the link were reset by a fault.
    pub resets: u64,
    /// The number of reasons for which the switch has to see all packets.
    pub detours: u32,
    /// The power of the machines at both ends. Only a switch obeys it.
    pub sender: Supply,
    pub receiver: Supply,
}

impl LinkState {
    /// Returns whether no fault can affect the next message. A reset hits each connection when it sends something, which
    /// may be much later.
    fn is_healthy(&self) -> bool {
        self.cuts == 0 && self.rules.is_empty() && self.resets == 0 && self.detours == 0 && self.has_power()
    }

    pub fn has_power(&self) -> bool {
        self.sender == Supply::On && self.receiver == Supply::On
    }
}

/// Keeps the direct ways of some links closed.
pub(super) struct Detour(Vec<Arc<SharedLink>>);

impl Detour {
    pub fn new(links: Vec<Arc<SharedLink>>) -> Detour {
        links.iter().for_each(|link| link.change(|state| state.detours += 1));
        Detour(links)
    }
}

impl Drop for Detour {
    fn drop(&mut self) {
        self.0.iter().for_each(|link| link.change(|state| state.detours -= 1));
    }
}

/// The links between some nodes, one for each direction.
///
/// Methods that take links panic if one of them does not exist.
pub struct LinkTable {
    links: BTreeMap<Link, Arc<SharedLink>>,
    seed: u64,
    rules_added: AtomicU64,
}

impl LinkTable {
    /// Gives each link of a switch or of pipes a function that sees all that is sent on it.
    #[doc(hidden)]
    pub fn tap(&self, create: impl Fn(&Link) -> Tap) {
        for (link, shared) in self.between_nodes() {
            shared.tap.get_or_init(|| create(link));
            shared.follow();
        }
    }

    /// Creates links that forward all messages. The random choices of rules are derived from `seed`.
    pub(super) fn new(links: impl IntoIterator<Item = Link>, seed: u64) -> LinkTable {
        let links = links.into_iter().map(|link| (link, Arc::default())).collect();
        LinkTable { links, seed, rules_added: AtomicU64::new(0) }
    }

    /// Creates the links for each ordered pair of nodes.
    #[doc(hidden)]
    pub fn between(nodes: &[String], seed: u64) -> LinkTable {
        let pairs = nodes.iter().flat_map(|from| nodes.iter().map(move |to| (from, to)));
        let links = pairs.filter(|(from, to)| from != to);
        LinkTable::new(links.map(|(from, to)| Link { from: from.clone(), to: to.clone() }), seed)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Link, &Arc<SharedLink>)> {
        self.links.iter()
    }

    fn between_nodes(&self) -> impl Iterator<Item = (&Link, &Arc<SharedLink>)> {
        self.iter().filter(|(link, _)| !link.is_of_clients())
    }

    /// Adds the links between the clients and these nodes.
    pub(super) fn with_clients(mut self, nodes: &[String]) -> LinkTable {
        self.links.extend(nodes.iter().flat_map(|node| Link::of_clients(node)).map(|link| (link, Arc::default())));
        self
    }

    /// Cuts links immediately, including their existing connections. Cuts are counted: a link that was cut twice
    /// carries messages again when it was restored twice, so that partitions can overlap.
    pub fn cut(&self, links: &[Link]) {
        for link in links {
            self.link(link).change(|state| {
                state.cuts += 1;
                state.cuts_made += 1;
            });
        }
    }

    /// Removes one cut from each of these links.
    pub fn restore(&self, links: &[Link]) {
        for link in links {
            self.link(link).change(|state| state.cuts = state.cuts.saturating_sub(1));
        }
    }

    /// Resets the current connections of these links on both sides. Messages in transit are lost, and the sender has to
    /// connect again.
    pub fn reset(&self, links: &[Link]) {
        for link in links {
            self.link(link).change(|state| state.resets += 1);
        }
    }

    /// Returns the links that are cut.
    pub fn links_cut(&self) -> Vec<Link> {
        let cut = self.between_nodes().filter(|(_, shared)| shared.state.borrow().cuts > 0);
        cut.map(|(link, _)| link.clone()).collect()
    }

    /// Puts a rule into force on each of these links immediately, including their existing connections. The links make
    /// their random choices independently of each other.
    pub fn add_rule(&self, links: &[Link], rule: Rule) -> RuleId {
        let id = RuleId(self.rules_added.fetch_add(1, Relaxed));
        for link in links {
            let seed = seed::derive(self.seed, &format!("net/{}→{}/{}", link.from, link.to, id.0));
            self.link(link).change(|state| state.rules.push(ActiveRule::new(id, rule, seed)));
        }
        id
    }

    /// Removes a rule from all its links. The messages that it held back are forwarded immediately, unless another rule
    /// holds them back too. Does nothing if the rule was removed before.
    pub fn remove_rule(&self, id: RuleId) {
        self.remove_rule_from(id, &|_| true);
    }

    /// Removes a rule from the links for which `is_meant` returns true. The rule stays in force on the others.
    pub fn remove_rule_from(&self, id: RuleId, is_meant: &dyn Fn(&Link) -> bool) {
        for (_, shared) in self.links.iter().filter(|(link, _)| is_meant(link)) {
            shared.state.send_if_modified(|state| {
                let before = state.rules.len();
                state.rules.retain(|rule| rule.id != id);
                let removed = before - state.rules.len();
                state.rules_removed += removed as u64;
                removed > 0
            });
            shared.follow();
        }
    }

    /// Returns what each link between two nodes has counted since the start.
    pub fn counters(&self) -> BTreeMap<Link, LinkCounters> {
        self.between_nodes().map(|(link, shared)| (link.clone(), shared.counters())).collect()
    }

    /// The same with the links of clients, which only a switch has.
    #[doc(hidden)]
    pub fn all_counters(&self) -> BTreeMap<Link, LinkCounters> {
        self.links.iter().map(|(link, shared)| (link.clone(), shared.counters())).collect()
    }

    /// Returns the messages that the links have seen in this period, as far as they are kept, in order of time.
    pub fn messages(&self, start: Instant, end: Instant) -> Vec<(Link, SeenMessage)> {
        let of_link = |(link, shared): (&Link, &Arc<SharedLink>)| {
            let link = link.clone();
            shared.messages(start, end).into_iter().map(move |message| (link.clone(), message))
        };
        let mut messages: Vec<_> = self.between_nodes().flat_map(of_link).collect();
        messages.sort_by_key(|(_, message)| message.moment);
        messages
    }

    fn link(&self, link: &Link) -> &SharedLink {
        self.links.get(link).unwrap_or_else(|| panic!("the network has no link {}→{}", link.from, link.to))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_direct_way_is_open_while_its_link_has_no_fault() {
        let nodes = ["n1", "n2"].map(str::to_owned);
        let (table, link) = (LinkTable::between(&nodes, 0), Link { from: nodes[0].clone(), to: nodes[1].clone() });
        let changes = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&changes);
        table.link(&link).add_direct_way(Box::new(move |direct| {
            seen.lock().expect("a list").push(direct == Direct::All);
            Ok(())
        }));
        let mut expected = vec![true];
        let links = [link];
        let mut expect = |new: &[bool]| {
            expected.extend(new);
            assert_eq!(*changes.lock().expect("a list"), expected);
        };
        expect(&[]);
        table.cut(&links);
        expect(&[false]);
        let rule = table.add_rule(&links, Rule::Loss { probability: 1.0 });
        table.restore(&links);
        expect(&[]);
        table.remove_rule(rule);
        expect(&[true]);
        // Each connection meets the reset when it next sends something.
        table.reset(&links);
        expect(&[false]);
    }
}
