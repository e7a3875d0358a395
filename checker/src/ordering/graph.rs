//! A graph without cycles, and an order of its nodes that keeps all links while they are added and removed.

use super::{Problem, Steps};
use std::collections::VecDeque;

/// The reason for a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Why {
    /// The link is part of the problem, with this label.
    Given(u8),
    /// The choice with this number has no other way.
    Forced(u32),
    /// The search assumes the link, at this level.
    Assumed(u32),
}

/// States that one node comes before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Link {
    pub from: u32,
    pub to: u32,
    pub why: Why,
}

pub(super) struct Graph {
    /// For each node, the links that leave it, and those that lead to it.
    out: Vec<Vec<Link>>,
    into: Vec<Vec<Link>>,
    order: Vec<u32>,
    /// The position of each node in `order`.
    place: Vec<u32>,
    /// For each node, the number of the last walk that reached it, and the link by which it did.
    reached: Vec<(u64, Option<Link>)>,
    walks: u64,
}

impl Graph {
    /// Puts the nodes in their likely order. A node moves forward if an earlier one needs it.
    pub(super) fn new(problem: &Problem) -> Graph {
        let nodes = problem.nodes;
        let (mut out, mut into) = (vec![Vec::new(); nodes], vec![Vec::new(); nodes]);
        for &(from, to, label) in &problem.links {
            let link = Link { from, to, why: Why::Given(label) };
            out[from as usize].push(link);
            into[to as usize].push(link);
        }
        let (mut order, mut place, mut is_met) = (Vec::with_capacity(nodes), vec![0; nodes], vec![false; nodes]);
        let mut path = Vec::new();
        for root in problem.likely.iter().copied().chain(0..nodes as u32) {
            let mut next = Some(root);
            loop {
                path.extend(next.filter(|&it| !std::mem::replace(&mut is_met[it as usize], true)).map(|it| (it, 0)));
                let Some((node, done)) = path.last_mut() else { break };
                next = into[*node as usize].get(*done).map(|link| link.from);
                *done += 1;
                if next.is_none() {
                    place[*node as usize] = order.len() as u32;
                    order.push(*node);
                    path.pop();
                }
            }
        }
        let graph = Graph { out, into, order, place, reached: vec![(0, None); nodes], walks: 0 };
        assert!(problem.links.iter().all(|&(from, to, _)| graph.has((from, to))), "the given links form a cycle");
        graph
    }

    pub(super) fn places(&self) -> &[u32] {
        &self.place
    }

    /// Returns whether the first node comes before the second in the present order.
    pub(super) fn has(&self, (from, to): (u32, u32)) -> bool {
        self.place[from as usize] < self.place[to as usize]
    }

    /// Adds a link, and moves nodes if the order does not keep it. If the link would close a cycle, returns the links
    /// of the cycle instead. This link is the last of them.
    pub(super) fn add(&mut self, link: Link, steps: &mut Steps) -> Option<Vec<Link>> {
        if !self.has((link.from, link.to)) {
            let (first, last) = (self.place[link.to as usize] as usize, self.place[link.from as usize] as usize);
            let later = self.walk(link.to, link.from, true, steps);
            let forwards = self.walks;
            if self.reached[link.from as usize].0 == forwards {
                let back = std::iter::successors(Some(link), |link| self.reached[link.from as usize].1);
                let mut cycle: Vec<Link> = back.collect();
                cycle.reverse();
                return Some(cycle);
            }
            // Without a cycle, the two walks share no node. The nodes of the shorter one move past all others.
            let earlier = self.walk(link.from, link.to, false, steps);
            let (front, back): (Vec<u32>, Vec<u32>) = self.order[first..=last].iter().partition(|&&node| {
                let walk = self.reached[node as usize].0;
                if earlier <= later { walk == self.walks } else { walk != forwards }
            });
            steps.spend((last - first) / 2);
            for (at, node) in (first..).zip(front.into_iter().chain(back)) {
                (self.order[at], self.place[node as usize]) = (node, at as u32);
            }
        }
        self.out[link.from as usize].push(link);
        self.into[link.to as usize].push(link);
        None
    }

    /// Removes a link if the graph has it. The order stays.
    pub(super) fn remove(&mut self, link: Link) {
        for links in [&mut self.out[link.from as usize], &mut self.into[link.to as usize]] {
            if let Some(at) = links.iter().rposition(|other| *other == link) {
                links.remove(at);
            }
        }
    }

    /// Marks the nodes that `start` reaches without passing the place of `goal`, and returns their number. It follows
    /// assumptions last, so that a cycle blames few of them.
    fn walk(&mut self, start: u32, goal: u32, forwards: bool, steps: &mut Steps) -> usize {
        self.walks += 1;
        let (mut open, mut assumed, mut count) = (VecDeque::from([(start, None)]), VecDeque::new(), 0);
        while let Some((node, by)) = open.pop_front().or_else(|| assumed.pop_front()) {
            if self.reached[node as usize].0 == self.walks {
                continue;
            }
            (self.reached[node as usize], count) = ((self.walks, by), count + 1);
            if node == goal {
                break;
            }
            let links = if forwards { &self.out[node as usize] } else { &self.into[node as usize] };
            steps.spend(1 + links.len());
            for &link in links {
                let (next, beyond) = if forwards { (link.to, (goal, link.to)) } else { (link.from, (link.from, goal)) };
                if !self.has(beyond) {
                    let queue = if matches!(link.why, Why::Assumed(_)) { &mut assumed } else { &mut open };
                    queue.push_back((next, Some(link)));
                }
            }
        }
        count
    }
}
