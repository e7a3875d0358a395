//! Delays messages for `bench delay`. Delaying a minority of followers should cost nothing. Delaying all nodes shows
//! how many round trips a commit takes.

use crate::{BenchError, RunningCluster};
use std::time::Duration;
use whitewater_engine::net::{Distribution, Rule, RuleId};
use whitewater_model::history::Link;

impl RunningCluster {
    /// Returns the current followers, in the order of their names.
    ///
    /// # Errors
    /// If there is no leader.
    pub async fn followers(&self) -> Result<Vec<String>, BenchError> {
        self.find_leader().await?;
        let is_follower = |node: &&String| self.cluster.client_address(node) != self.leader.get();
        Ok(self.cluster.nodes().iter().filter(is_follower).cloned().collect())
    }

    /// Adds `delay` to every message from or to one of these nodes. The cluster must have been started with proxies.
    pub fn delay(&self, nodes: &[String], delay: Duration) -> RuleId {
        let all = self.cluster.nodes();
        let pairs = all.iter().flat_map(|from| all.iter().map(move |to| (from, to)));
        let links = pairs.filter(|(from, to)| from != to && (nodes.contains(from) || nodes.contains(to)));
        let links: Vec<Link> = links.map(|(from, to)| Link { from: from.clone(), to: to.clone() }).collect();
        let rule = Rule::Delay { delay, jitter: Duration::ZERO, distribution: Distribution::Uniform };
        self.cluster.links().add_rule(&links, rule)
    }

    /// Removes a delay.
    pub fn undo(&self, delay: RuleId) {
        self.cluster.links().remove_rule(delay);
    }

    pub fn nodes(&self) -> &[String] {
        self.cluster.nodes()
    }
}
