//! Roles: groups of nodes with the same commands.

use super::{FIRST_ROLE, Test};
use serde::{Deserialize, Serialize};

/// A group of nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Role {
    pub name: String,
    /// The number of its nodes; `None` for the first role, which has all nodes that the others leave. A job has 0,
    /// because it is over before the workload.
    pub count: Option<usize>,
    /// Whether clients use its nodes.
    pub has_clients: bool,
    pub needs: Needs,
}

impl Role {
    #[doc(hidden)]
    pub fn is_job(&self) -> bool {
        self.count == Some(0)
    }
}

/// How many nodes of a role a system needs to serve.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Needs {
    #[default]
    Majority,
    One,
    All,
    None,
}

impl Needs {
    pub fn of(self, nodes: usize) -> usize {
        match self {
            Needs::Majority => nodes / 2 + 1,
            Needs::One => 1,
            Needs::All => nodes,
            Needs::None => 0,
        }
    }
}

impl Test {
    /// Returns the initial nodes of the first role. They have the leader, and their members can change.
    pub fn first_nodes(&self) -> Vec<String> {
        let others: usize = self.roles.iter().filter_map(|role| role.count).sum();
        self.node_names().into_iter().take(self.nodes.saturating_sub(others)).collect()
    }

    /// Returns each role with its initial nodes, except the jobs.
    pub fn nodes_by_role(&self) -> Vec<(&Role, Vec<String>)> {
        let (first, mut names) = (self.first_nodes().len(), self.node_names().into_iter());
        let roles = self.roles.iter().filter(|role| !role.is_job());
        roles.map(|role| (role, names.by_ref().take(role.count.unwrap_or(first)).collect())).collect()
    }

    /// Returns the nodes on which the jobs run, one for each. They are not among [`Test::node_names`], so no fault, client
    /// or checker knows them.
    #[doc(hidden)]
    pub fn job_names(&self) -> Vec<String> {
        self.jobs().flat_map(|(_, nodes)| nodes).collect()
    }

    /// Returns all nodes that have a folder and an address: the initial ones, those of jobs, and the spare ones.
    #[doc(hidden)]
    pub fn all_node_names(&self) -> Vec<String> {
        [self.node_names(), self.job_names(), self.spare_names()].concat()
    }

    fn jobs(&self) -> impl Iterator<Item = (&Role, Vec<String>)> {
        let names = (self.nodes + 1..).map(|number| vec![format!("n{number}")]);
        self.roles.iter().filter(|role| role.is_job()).zip(names)
    }

    /// Returns the initial nodes of a role, or `None` if there is no such role.
    pub fn nodes_of(&self, role: &str) -> Option<Vec<String>> {
        self.nodes_by_role()
            .into_iter()
            .chain(self.jobs())
            .find(|(known, _)| known.name == role)
            .map(|(_, nodes)| nodes)
    }

    /// Returns the role of a node, if the system has roles. A spare node has the first one.
    pub fn role_of(&self, node: &str) -> Option<&Role> {
        let found = self
            .nodes_by_role()
            .into_iter()
            .chain(self.jobs())
            .find(|(_, nodes)| nodes.iter().any(|name| name == node));
        found.map(|(role, _)| role).or(self.roles.first())
    }

    #[doc(hidden)]
    pub fn role_name(&self, node: &str) -> &str {
        self.role_of(node).map_or(FIRST_ROLE, |role| &role.name)
    }

    /// Returns whether the first role has a single node beside others, so that faults have no reason to prefer it. In a
    /// system with a workload and without images, the user has chosen that role as the one under test.
    #[doc(hidden)]
    pub fn is_stack(&self) -> bool {
        let has_images = self.stated_conventions.as_ref().is_some_and(|it| !it.layouts.containers.is_empty());
        self.nodes > 1 && self.first_nodes().len() == 1 && (has_images || self.checks_only_health())
    }

    /// Returns whether drawn faults may hit a role, or the first one.
    #[doc(hidden)]
    pub fn aims_at(&self, role: Option<&str>) -> bool {
        self.role.is_none() || self.role.as_deref() == role.or(self.roles.first().map(|first| first.name.as_str()))
    }

    /// Returns the nodes of each role, with the number of them that service needs.
    pub fn quorums(&self) -> Vec<(Vec<String>, usize)> {
        let quorum = |(role, nodes): (&Role, Vec<String>)| (nodes.clone(), role.needs.of(nodes.len()));
        self.nodes_by_role().into_iter().map(quorum).collect()
    }

    /// Returns whether service needs each node of the role that the faults prefer, as with one database behind a pooler.
    #[doc(hidden)]
    pub fn needs_each_target(&self) -> bool {
        let preferred = self.nodes_by_role().into_iter().find(|(role, _)| self.aims_at(Some(&role.name)));
        preferred.is_some_and(|(role, nodes)| role.needs.of(nodes.len()) == nodes.len())
    }

    /// Returns whether the drawn faults can take the leader away. Those that aim at another role or at one process may not.
    pub fn can_hit_leader(&self) -> bool {
        self.first_nodes().len() > 1 && self.aims_at(None) && self.process.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_role_has_the_first_nodes_and_the_spare_one() {
        let role = |name: &str, count| Role { name: name.to_owned(), count, has_clients: true, needs: Needs::One };
        let roles = vec![role("db", None), role("agent", Some(2)), role("proxy", Some(1))];
        let test = Test { nodes: 6, roles, ..Test::example() };
        assert_eq!(test.first_nodes(), ["n1", "n2", "n3"]);
        assert_eq!(test.nodes_of("agent").expect("a role"), ["n4", "n5"]);
        let roles = ["n3", "n4", "n6", "n7"].map(|node| test.role_of(node).expect("a role").name.as_str());
        assert_eq!(roles, ["db", "agent", "proxy", "db"]);
        assert_eq!((test.nodes_of("cache"), Test::example().first_nodes().len()), (None, 3));
        let needs_each = |role: Option<&str>| Test { role: role.map(Into::into), ..test.clone() }.needs_each_target();
        assert_eq!([None, Some("agent"), Some("proxy")].map(needs_each), [false, false, true]);
    }
}
