//! Chooses the host name of each node. The user's names come before `n1`, `n2` and so on. As in DNS, case does not matter.

use super::Containers;

/// The limit of Linux.
const HOST_NAME_BYTES_MAX: usize = 64;

impl Containers {
    /// Returns the nodes that have this alias.
    pub(in crate::world) fn owners_of(&self, name: &str) -> Vec<&str> {
        let has_name = |aliases: &[String]| aliases.iter().any(|alias| alias.eq_ignore_ascii_case(name));
        self.aliases.iter().filter(|(_, aliases)| has_name(aliases)).map(|(node, _)| node.as_str()).collect()
    }

    /// A node resolves its host name to itself. So that is its own name only if the user means nothing else by it.
    pub(in crate::world) fn host_name(&self, node: &str, second_name: Option<&String>) -> String {
        let container = self.nodes.get(node);
        if let Some(stated) = container.and_then(|container| container.hostname.clone()) {
            return stated;
        }
        let is_free = |name: &str| {
            let mut extra_hosts = container.iter().flat_map(|container| container.extra_hosts.keys());
            self.owners_of(name).iter().all(|owner| *owner == node)
                && !extra_hosts.any(|extra| extra.eq_ignore_ascii_case(name))
        };
        if is_free(node) {
            return node.to_owned();
        }
        let own = self.aliases.get(node).into_iter().flatten().chain(second_name);
        let usable = own.filter(|name| name.len() <= HOST_NAME_BYTES_MAX && is_free(name));
        if let Some(shortest) = usable.min_by_key(|name| name.len()) {
            return shortest.clone();
        }
        (1..).map(|number| format!("{node}-{number}")).find(|name| is_free(name)).expect("the aliases are finite")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_node_has_a_host_name_that_stands_for_another() {
        let aliases = [("n1", "web.shop web"), ("n2", "N1"), ("n3", "n3 n3-1"), ("n4", "n3 n3-1"), ("n5", "n5 n2 n6")];
        let aliases = aliases.map(|(node, names)| (node.to_owned(), names.split(' ').map(str::to_owned).collect()));
        let containers = Containers { aliases: aliases.into(), ..Containers::default() };
        let names = ["n1", "n2", "n3", "n4", "n5", "n6"].map(|node| containers.host_name(node, None));
        assert_eq!(names, ["web", "N1", "n3-2", "n4", "n5", "n6-1"]);
        assert_eq!(containers.host_name("n3", Some(&"shop-n3-1".to_owned())), "shop-n3-1");
    }
}
