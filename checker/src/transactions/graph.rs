//! Adya's direct serialization graph: which transaction must come before which, and why. It also contains the order of
//! processes and real time.
//!
//! Where each of many transactions must come before each of many others, the edges go through a *hub*, a node that is
//! not a transaction. With one hub for each moment of completion, real time needs three edges per transaction instead
//! of one for each pair.

use super::history::NONE;

/// The reasons why one transaction comes before another, as bits. An edge may have several reasons. It may only be used
/// where all of them are allowed.
pub mod reason {
    /// The first wrote a version, and the second wrote the next one.
    pub const WW: u8 = 1;
    /// The first wrote a version, and the second read it.
    pub const WR: u8 = 2;
    /// The first read a version, and the second wrote the next one.
    pub const RW: u8 = 4;
    /// The same process executed the first before the second.
    pub const PROCESS: u8 = 8;
    /// The first ended before the second began. In combination with one of the first three reasons: the order of the
    /// versions follows from real time.
    pub const REALTIME: u8 = 16;
    /// An edge that leaves a hub. It has no reason of its own.
    pub const ON: u8 = 32;
    /// In combination with `WW`: the order of the versions follows from a reader that must see a transaction whole.
    pub const WHOLE: u8 = 64;
    /// In combination with `RW`: the first read by a predicate, and the write of the second changes what fits it.
    pub const PREDICATE: u8 = 128;
    /// All dependencies.
    pub const DATA: u8 = WW | WR | RW | ON | PREDICATE;
}

/// An edge of a graph under construction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Edge {
    from: u32,
    to: u32,
    why: u8,
}

/// A graph under construction.
#[derive(Debug)]
pub struct Edges {
    nodes: u32,
    edges: Vec<Edge>,
}

impl Edges {
    /// Creates a graph of this many transactions without edges.
    pub fn new(transactions: usize) -> Edges {
        Edges { nodes: u32::try_from(transactions).unwrap_or(NONE), edges: Vec::new() }
    }

    /// Adds an edge. Edges from a node to itself are ignored, because they carry no information.
    pub fn add(&mut self, from: u32, to: u32, why: u8) {
        if from != to {
            self.edges.push(Edge { from, to, why });
        }
    }

    /// Adds a node that is not a transaction.
    pub fn hub(&mut self) -> u32 {
        self.nodes += 1;
        self.nodes - 1
    }

    /// Adds edges so that each node of `first` comes before each node of `second`, except for itself. Both must be in
    /// ascending order, without duplicates.
    ///
    /// Any two nodes that are in both form a cycle anyway, so it is enough to connect all of them with one of them. The
    /// other nodes of `first` reach `second` through a hub. The hub has no edge back to any of them.
    pub fn all_before_all(&mut self, first: &[u32], second: &[u32], why: u8) {
        if first.len() * second.len() <= first.len() + second.len() + 8 {
            for &from in first {
                second.iter().for_each(|&to| self.add(from, to, why));
            }
            return;
        }
        let hub = self.hub();
        second.iter().for_each(|&to| self.add(hub, to, reason::ON));
        let mut one_of_both = None;
        for &from in first {
            if second.binary_search(&from).is_err() {
                self.add(from, hub, why);
                continue;
            }
            match one_of_both {
                Some(one) => {
                    self.add(from, one, why);
                    self.add(one, from, why);
                }
                None => {
                    one_of_both = Some(from);
                    second.iter().for_each(|&to| self.add(from, to, why));
                }
            }
        }
    }

    /// Builds the graph.
    pub fn graph(self, transactions: usize) -> Graph {
        let mut starts = vec![0_u32; self.nodes as usize + 1];
        for edge in &self.edges {
            starts[edge.from as usize + 1] += 1;
        }
        for node in 1..starts.len() {
            starts[node] += starts[node - 1];
        }
        let (mut to, mut why) = (vec![0; self.edges.len()], vec![0; self.edges.len()]);
        let mut free = starts.clone();
        for edge in &self.edges {
            let place = &mut free[edge.from as usize];
            (to[*place as usize], why[*place as usize]) = (edge.to, edge.why);
            *place += 1;
        }
        Graph { transactions: u32::try_from(transactions).unwrap_or(NONE), starts, to, why }
    }
}

/// A graph in compact form. The edges of each node are stored consecutively.
#[derive(Debug)]
pub struct Graph {
    transactions: u32,
    starts: Vec<u32>,
    to: Vec<u32>,
    why: Vec<u8>,
}

impl Graph {
    /// Returns the number of nodes, including hubs.
    pub fn nodes(&self) -> usize {
        self.starts.len() - 1
    }

    pub fn edges(&self) -> usize {
        self.to.len()
    }

    /// Returns whether a node is a hub and not a transaction.
    pub fn is_hub(&self, node: u32) -> bool {
        node >= self.transactions
    }

    /// Returns the number of bytes that building and searching a graph of this size takes.
    pub fn bytes(nodes: usize, edges: usize) -> usize {
        edges * (size_of::<Edge>() + size_of::<u32>() + size_of::<u8>()) + nodes * 8 * size_of::<u32>()
    }
}

/// A part of a graph: the edges whose reasons are all allowed, between the nodes of one component.
///
/// With `apart`, the view contains only walks in which no rw edge directly follows another. Each node then has two
/// states. One of them means that the node was reached by an rw edge, and no rw edge leaves it.
#[derive(Clone, Copy, Debug)]
pub struct View<'a> {
    pub graph: &'a Graph,
    /// The allowed reasons.
    pub reasons: u8,
    /// The component of each node, and the number of the component to which the view is limited. `None` allows all
    /// nodes.
    pub within: Option<(&'a [u32], u32)>,
    /// Whether an rw edge must not directly follow another.
    pub apart: bool,
}

impl<'a> View<'a> {
    /// Creates a view of all edges with these reasons.
    pub fn new(graph: &'a Graph, reasons: u8) -> View<'a> {
        View { graph, reasons, within: None, apart: false }
    }

    /// Returns the number of states.
    pub fn states(&self) -> usize {
        self.graph.nodes() << u32::from(self.apart)
    }

    pub fn node(&self, state: u32) -> u32 {
        state >> u32::from(self.apart)
    }

    /// Returns the state that is reached by an edge with the reasons `why` from the state `before`. An edge that leaves
    /// a hub continues the edge that led to the hub.
    pub fn state(&self, node: u32, why: u8, before: u32) -> u32 {
        match (self.apart, why) {
            (false, _) => node,
            (true, reason::ON) => node << 1 | before & 1,
            (true, _) => node << 1 | u32::from(why & reason::RW != 0),
        }
    }

    /// Returns the index of the first edge that leaves a state.
    pub fn first(&self, state: u32) -> u32 {
        self.graph.starts[self.node(state) as usize]
    }

    /// Returns the next allowed edge of a state, starting at index `edge`: the state that it leads to, and its reasons.
    /// Sets `edge` to the index after it.
    pub fn next(&self, state: u32, edge: &mut u32) -> Option<(u32, u8)> {
        let node = self.node(state);
        let end = self.graph.starts[node as usize + 1];
        while *edge < end {
            let (to, why) = (self.graph.to[*edge as usize], self.graph.why[*edge as usize]);
            *edge += 1;
            let is_inside = self.within.is_none_or(|(component, which)| component[to as usize] == which);
            let is_apart = !(self.apart && state & 1 == 1 && why & reason::RW != 0);
            if why & !self.reasons == 0 && is_inside && is_apart {
                return Some((self.state(to, why, state), why));
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reached(graph: &Graph, from: u32) -> Vec<u32> {
        let view = View::new(graph, reason::DATA);
        let (mut all, mut open) = (Vec::new(), vec![from]);
        while let Some(state) = open.pop() {
            let mut edge = view.first(state);
            while let Some((to, _)) = view.next(state, &mut edge) {
                if !all.contains(&to) {
                    all.push(to);
                    open.push(to);
                }
            }
        }
        all.retain(|&node| !graph.is_hub(node));
        all.sort_unstable();
        all
    }

    #[test]
    fn everybody_comes_before_all_others_and_not_before_itself() {
        for (first, second) in [(0..6, 6..12), (0..7, 6..12)] {
            let (first, second): (Vec<u32>, Vec<u32>) = (first.collect(), second.collect());
            let mut edges = Edges::new(12);
            edges.all_before_all(&first, &second, reason::RW);
            assert!(edges.edges.len() < first.len() * second.len());
            let graph = edges.graph(12);
            for &from in &first {
                let others: Vec<u32> = second.iter().copied().filter(|&to| to != from).collect();
                let mut seen = reached(&graph, from);
                // A node in both sets can be reached from the other nodes of `first`, but reaches itself only through
                // another node in both sets.
                seen.retain(|node| second.contains(node));
                assert_eq!(seen, others, "{from}");
            }
        }
    }

    #[test]
    fn edges_are_those_whose_reasons_count() {
        let mut edges = Edges::new(3);
        edges.add(0, 1, reason::WW);
        edges.add(0, 2, reason::RW | reason::REALTIME);
        edges.add(1, 1, reason::WW);
        let graph = edges.graph(3);
        assert_eq!((graph.nodes(), graph.edges()), (3, 2));
        let seen = |reasons| {
            let (view, mut edge, mut seen) = (View::new(&graph, reasons), 0, Vec::new());
            while let Some((to, _)) = view.next(0, &mut edge) {
                seen.push(to);
            }
            seen
        };
        assert_eq!(seen(reason::DATA), [1]);
        assert_eq!(seen(reason::DATA | reason::REALTIME), [1, 2]);
        assert_eq!(seen(reason::RW | reason::REALTIME), [2]);
    }
}
