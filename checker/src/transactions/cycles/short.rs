//! Finds short cycles in a graph in which each cycle is a violation.

use super::{COMPONENTS_MAX, Cycle, Search, TRIES_MAX, edges, keep_shorter};
use crate::transactions::{
    components::components,
    graph::{View, reason},
    history::NONE,
};

impl Search<'_> {
    /// Returns a short cycle of edges with these reasons for each of the first components. Finds one regardless of the
    /// budget.
    pub fn short(&mut self, reasons: u8) -> Vec<Cycle> {
        let whole = View::new(self.graph, reasons);
        let (mut component_of, mut found) = (vec![NONE; self.graph.nodes()], Vec::new());
        for (number, component) in (0..).zip(components(whole, self.states(false))).take(COMPONENTS_MAX) {
            component.iter().for_each(|&node| component_of[node as usize] = number);
            let view = View { within: Some((&component_of, number)), ..whole };
            let steps = std::mem::replace(&mut self.steps, u64::MAX);
            let mut best = edges(view, &component, !reason::ON).find_map(|edge| self.closed(view, edge)?.pop());
            self.steps = steps;
            // The first cycle contains the wrong read, but may reach it through transactions that do not matter.
            let nodes: Vec<u32> = best.iter().flat_map(|cycle| &cycle.steps).map(|step| step.0).collect();
            let suspects = edges(view, &nodes, reason::RW).chain(edges(view, &nodes, reason::WW | reason::WR));
            for edge in suspects.take(TRIES_MAX) {
                keep_shorter(&mut best, self.closed(view, edge).into_iter().flatten());
            }
            found.extend(best);
        }
        found
    }
}
