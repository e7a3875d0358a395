//! Episodes: faults whose nodes are named from the leader on, so that a schedule hits the same roles in every run.

use super::{Domain, Parameter, PlannedFault, run::NemesisContext};

/// A parameter that every kind of fault can have.
pub const EPISODE: Parameter = Parameter::new(
    "episode",
    "in all faults with this name, n1 is the node that leads when the first of them begins",
    Domain::Name,
);

impl NemesisContext<'_> {
    /// Replaces the names in a fault of an episode by those of the nodes that they stand for.
    pub(super) async fn resolve_names(&self, planned: &mut PlannedFault) {
        let Some(steps) = self.steps(planned).await else { return };
        let nodes = self.cluster.test().first_nodes();
        let ends = planned.links.iter_mut().flat_map(|link| [&mut link.from, &mut link.to]);
        planned.nodes.iter_mut().chain(ends).for_each(|name| *name = rotated(name, &nodes, steps));
        planned.nodes.sort();
        planned.links.sort();
    }

    /// Returns the node that a name in a condition of a fault stands for.
    pub(super) async fn resolve(&self, planned: &PlannedFault, name: &str) -> String {
        rotated(name, &self.cluster.test().first_nodes(), self.steps(planned).await.unwrap_or(0))
    }

    /// Lets n1 stand for the node at this position, unless the episode of the fault has begun.
    pub(super) async fn begin_episode_at(&self, planned: &PlannedFault, position: usize) {
        if let Some(episode) = planned.parameters.name(EPISODE.name) {
            self.episodes.lock().await.entry(episode.to_owned()).or_insert(position);
        }
    }

    /// Returns the position of the node that n1 stands for, or `None` if the fault has no episode.
    async fn steps(&self, planned: &PlannedFault) -> Option<usize> {
        let episode = planned.parameters.name(EPISODE.name)?;
        if let Some(steps) = self.episodes.lock().await.get(episode) {
            return Some(*steps);
        }
        // During an election, the last leader stands for the leader.
        let leader = self.cluster.leader().await.map(|(leader, _)| leader);
        let leader = leader.or_else(|| Some(self.cluster.leaders().pop()?.1));
        let position = self.cluster.test().first_nodes().into_iter().position(|node| Some(node) == leader);
        Some(*self.episodes.lock().await.entry(episode.to_owned()).or_insert(position.unwrap_or(0)))
    }
}

/// Returns the one of `nodes` that comes so many steps after this one. Any other name stays.
fn rotated(name: &str, nodes: &[String], steps: usize) -> String {
    let position = nodes.iter().position(|node| node == name);
    position.map_or(name, |position| &nodes[(position + steps) % nodes.len()]).to_owned()
}
