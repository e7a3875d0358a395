//! Finds the node that a program has named.

use super::Endpoint;
use crate::test::{Conventions, Test};
use std::{collections::BTreeMap, sync::Arc};

/// The further host names of nodes, by their first names.
#[derive(Clone, Debug, Default)]
pub struct HostNames {
    second: Arc<BTreeMap<String, String>>,
    aliases: Arc<BTreeMap<String, Vec<String>>>,
}

impl HostNames {
    pub fn new(second: BTreeMap<String, String>) -> HostNames {
        HostNames { second: Arc::new(second), aliases: Arc::default() }
    }

    #[doc(hidden)]
    pub fn of(test: &Test, conventions: &Conventions) -> HostNames {
        let mut aliases = BTreeMap::new();
        for node in test.all_node_names() {
            if let Some(of_role) = conventions.layouts.aliases.get(test.role_name(&node)) {
                aliases.insert(node, of_role.clone());
            }
        }
        HostNames { aliases: Arc::new(aliases), ..HostNames::new(conventions.host_names.clone()) }
    }

    /// Returns the node with this name or address, which may have a port, or stand in a URL.
    pub fn find<'a>(&self, nodes: &'a [Endpoint], text: &str) -> Option<&'a Endpoint> {
        let host = text.split_once("://").map_or(text, |(_, rest)| rest).split([':', '/']).next()?;
        nodes.iter().find(|node| self.is_host_of(node, host))
    }

    /// Returns whether a host is the address of a node, or one of its names. As in DNS, case and a last dot do not matter.
    pub fn is_host_of(&self, node: &Endpoint, host: &str) -> bool {
        let is_same = |name: &String| name.trim_end_matches('.').eq_ignore_ascii_case(host.trim_end_matches('.'));
        // An alias such as `n2` hides the node with that name.
        let mut owners = self.aliases.iter().filter(|(_, aliases)| aliases.iter().any(is_same));
        if let Some((owner, _)) = owners.next() {
            return *owner == node.name && owners.next().is_none();
        }
        is_same(&node.name) || self.second.get(&node.name).is_some_and(is_same) || host.parse() == Ok(node.address.ip())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_found_by_each_of_its_names() {
        let nodes = [1, 2].map(|n| Endpoint { name: format!("n{n}"), address: ([10, 0, 0, n], 7000).into() });
        let names = HostNames::new([("n2".to_owned(), "db.local".to_owned())].into());
        for text in ["n2", "10.0.0.2:80", "db.local", "DB.local.:80", "http://db.local/n1"] {
            assert_eq!(names.find(&nodes, text), Some(&nodes[1]), "{text}");
        }
        for text in ["", "db", "n22", "10.0.0.20", "http://other/n1"] {
            assert_eq!(names.find(&nodes, text), None, "{text}");
        }
    }

    #[test]
    fn an_alias_of_one_node_comes_before_the_name_of_another() {
        let nodes = [1, 2].map(|n| Endpoint { name: format!("n{n}"), address: ([10, 0, 0, n], 7000).into() });
        let aliases = [("n1", ["all", "n2"]), ("n2", ["all", "db"])];
        let aliases = aliases.map(|(node, names)| (node.to_owned(), names.map(str::to_owned).into()));
        let names = HostNames { aliases: Arc::new(aliases.into()), ..HostNames::default() };
        let found = ["N2:80", "db", "all"].map(|text| names.find(&nodes, text));
        assert_eq!(found, [Some(&nodes[0]), Some(&nodes[1]), None]);
    }
}
