//! Episodes: faults whose nodes are named from the leader on, so that a schedule hits the same roles in every run.

use super::{Domain, Parameter, PlannedFault, run::NemesisContext};

/// A parameter that every kind of fault can have.
pub(crate) const EPISODE: Parameter = Parameter {
    name: "episode",
    summary: "in all faults with this name, n1 is the node that leads when the first of them begins",
    allowed: Domain::Name,
    drawn: Domain::Name,
};

impl NemesisContext<'_> {
    /// Replaces the names in a fault of an episode by those of the nodes that they stand for.
    pub(super) async fn resolve_names(&self, planned: &mut PlannedFault) {
        let Some(episode) = planned.parameters.name(EPISODE.name) else { return };
        let (nodes, mut episodes) = (self.cluster.test().first_nodes(), self.episodes.lock().await);
        if !episodes.contains_key(episode) {
            // During an election, the last leader stands for the leader.
            let leader = self.cluster.leader().await.map(|(leader, _)| leader);
            let leader = leader.or_else(|| Some(self.cluster.leaders().pop()?.1));
            episodes
                .insert(episode.to_owned(), nodes.iter().position(|node| Some(node) == leader.as_ref()).unwrap_or(0));
        }
        let steps = episodes[episode];
        rotate(planned, &nodes, steps);
    }
}

/// Replaces each of `nodes` in a fault by the one that comes so many steps after it.
fn rotate(planned: &mut PlannedFault, nodes: &[String], steps: usize) {
    let ends = planned.links.iter_mut().flat_map(|link| [&mut link.from, &mut link.to]);
    for name in planned.nodes.iter_mut().chain(ends) {
        if let Some(position) = nodes.iter().position(|node| node == name) {
            name.clone_from(&nodes[(position + steps) % nodes.len()]);
        }
    }
    planned.nodes.sort();
    planned.links.sort();
}
