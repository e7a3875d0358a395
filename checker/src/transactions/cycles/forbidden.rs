//! Decides whether a graph has a cycle that a model forbids. [`Search::cycles`] cannot decide that: it looks at a
//! limited number of components and edges, and allowed cycles may use up these limits.

use super::{Cycle, Search, edges};
use crate::transactions::{
    components::components,
    exact::{Reads, demands},
    graph::{View, reason},
    history::NONE,
    models::Model,
};

/// The search has used up its steps.
#[derive(Debug)]
pub struct OutOfSteps;

impl Search<'_> {
    /// Returns no cycle if the graph has none that the model forbids. Otherwise returns cycles of which at least one is
    /// forbidden.
    ///
    /// # Errors
    /// Only for consistent-view. The other models take linear time.
    pub fn forbidden(&mut self, model: Model) -> Result<Vec<Cycle>, OutOfSteps> {
        let (reads, reasons) = demands(model);
        let reasons = if model == Model::ReadUncommitted { reason::WW } else { reasons };
        let cycles = self.any(View { apart: reads == Reads::Snapshot, ..View::new(self.graph, reasons) });
        if cycles.is_empty() && model == Model::ConsistentView { self.single() } else { Ok(cycles) }
    }

    /// Returns a cycle without rw edges, if there is one when each reader sees transactions whole.
    pub fn fractured(&mut self) -> Option<Cycle> {
        self.any(View::new(self.graph, reason::WW | reason::WR | reason::WHOLE)).pop()
    }

    /// Returns the simple cycles of one closed walk in the view, regardless of the budget. If the walk has no two rw
    /// edges in a row, neither has one of its cycles: where the walk visits a transaction twice, only one of the two
    /// parts can join two rw edges.
    fn any(&mut self, view: View<'_>) -> Vec<Cycle> {
        let all = components(view, self.states(view.apart));
        let Some(smallest) = all.iter().min_by_key(|component| component.len()) else { return Vec::new() };
        let inside = |edge: &(u32, u32, u8)| smallest.binary_search(&edge.1).is_ok();
        let edge = edges(view, smallest, !reason::ON).find(inside);
        let steps = std::mem::replace(&mut self.steps, u64::MAX);
        let cycles = edge.and_then(|edge| self.closed(view, edge));
        self.steps = steps;
        cycles.unwrap_or_default()
    }

    /// Returns a cycle with exactly one rw edge. Tries each rw edge that is on a walk without two of them in a row.
    fn single(&mut self) -> Result<Vec<Cycle>, OutOfSteps> {
        let whole = View::new(self.graph, reason::DATA);
        let mut component_of = vec![NONE; self.graph.nodes()];
        for (number, component) in (0..).zip(components(whole, self.states(false))) {
            component.iter().for_each(|&node| component_of[node as usize] = number);
        }
        let apart = View { apart: true, ..whole };
        for states in components(apart, self.states(true)) {
            let within = Some((&component_of[..], component_of[apart.node(states[0]) as usize]));
            let back = View { reasons: reason::DATA & !reason::RW, within, ..whole };
            for (from, to, why) in edges(apart, &states, reason::RW).filter(|it| states.binary_search(&it.1).is_ok()) {
                match self.closed(back, (apart.node(from), apart.node(to), why)) {
                    Some(cycles) => return Ok(cycles),
                    None if self.steps == 0 => return Err(OutOfSteps),
                    None => {}
                }
            }
        }
        Ok(Vec::new())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transactions::{broken::forbids, graph::Edges};
    use rand::RngExt;
    use reason::{PREDICATE, PROCESS, REALTIME, RW, WR, WW};

    type Edge = (u32, u32, u8);

    /// Adds all simple cycles that continue a path from `start` to `at`.
    fn all_cycles(all: &[Edge], (start, at): (u32, u32), path: &mut Vec<(u32, u8)>, found: &mut Vec<Cycle>) {
        for &(_, to, why) in all.iter().filter(|edge| edge.0 == at && edge.1 != at) {
            path.push((at, why));
            if to == start {
                found.push(Cycle { steps: path.clone() });
            } else if to > start && path.iter().all(|step| step.0 != to) {
                all_cycles(all, (start, to), path, found);
            }
            path.pop();
        }
    }

    fn search(all: &[Edge], model: Model, steps: u64) -> Result<Vec<Cycle>, OutOfSteps> {
        let mut edges = Edges::new(6);
        all.iter().for_each(|&(from, to, why)| edges.add(from, to, why));
        Search::new(&edges.graph(6), steps).forbidden(model)
    }

    #[test]
    fn a_forbidden_cycle_is_found_exactly_if_one_of_all_cycles_is_forbidden() {
        let (mut random, mut broken) = (crate::seed::rng(1, "forbidden"), [0; 10]);
        for _ in 0..5_000 {
            let (count, reasons) =
                (random.random_range(3..14), [WW, WW, WR, RW, RW, RW | PREDICATE, PROCESS, REALTIME]);
            let edge = |_| (random.random_range(0..6), random.random_range(0..6), reasons[random.random_range(0..8)]);
            let (all, mut cycles): (Vec<Edge>, _) = ((0..count).map(edge).collect(), Vec::new());
            (0..6).for_each(|start| all_cycles(&all, (start, start), &mut Vec::new(), &mut cycles));
            for (model, broken) in Model::ALL.into_iter().zip(&mut broken) {
                let is_forbidden = |cycle: &Cycle| forbids(model, cycle.anomaly(), false);
                let found = search(&all, model, 1_000_000).expect("enough steps");
                let expected = cycles.iter().any(is_forbidden);
                assert_eq!(
                    (found.iter().any(is_forbidden), !found.is_empty()),
                    (expected, expected),
                    "{model:?} {all:?}"
                );
                *broken += usize::from(expected);
            }
        }
        assert!(broken.iter().all(|count| (200..4_800).contains(count)), "{broken:?}");
    }

    #[test]
    fn only_consistent_view_needs_a_budget() {
        let read_skew = [(0, 1, RW), (1, 2, WR), (2, 3, WW), (3, 0, WR)];
        assert!(search(&read_skew, Model::ConsistentView, 1).is_err());
        assert_eq!(search(&read_skew, Model::SnapshotIsolation, 1).expect("no budget").len(), 1);
    }
}
