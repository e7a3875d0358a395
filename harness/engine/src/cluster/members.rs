//! Nodes that leave the members with their data, and join them without any.

use super::Cluster;
use crate::{
    lock,
    store::empty_folder,
    system::Change,
    test::{NodeSpec, PeerSpec},
    world::WorldError,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    time::Duration,
};

#[derive(Default)]
pub(super) struct Joiners {
    /// The configuration of each node that was added, for all its later starts.
    specs: BTreeMap<String, NodeSpec>,
    /// The nodes that were not started since their data was deleted.
    erased: BTreeSet<String>,
    /// The nodes for which a request for removal has got no confirmation. It may still take effect.
    doubtful: BTreeSet<String>,
}

impl Cluster {
    /// Kills a node, and deletes its data. Its next start is like a first one.
    pub(crate) async fn erase(&self, node: &str) -> Result<(), WorldError> {
        let (_dead_already, spec) = (self.kill(node).await, self.spec(node));
        self.prepare_data(spec)?;
        let remove_mark =
            |()| self.system.capabilities().startup.setup_mark(&self.test, spec).map_or(Ok(()), fs::remove_file);
        match empty_folder(&spec.data, &[]).and_then(remove_mark) {
            Err(source) if source.kind() != io::ErrorKind::NotFound => {
                return Err(WorldError::File { node: node.to_owned(), path: spec.data.clone(), source });
            }
            _ => lock(&self.joiners).erased.insert(node.to_owned()),
        };
        self.disk(node).inspect(|disk| disk.sync_all());
        self.clear_memory(node);
        Ok(())
    }

    /// Sends one request for a change to a node. After an error it is unknown whether the change will take place.
    pub(crate) async fn ask_for_change(
        &self,
        node: &str,
        change: &Change<'_>,
        timeout: Duration,
    ) -> Result<(), String> {
        let members = self.system.capabilities().membership.ok_or("the members of this system cannot be changed")?;
        let answer = members.change(self.control_address(node), change, timeout).await;
        if let (Change::Remove(removed), Err(_)) = (change, &answer) {
            lock(&self.joiners).doubtful.insert((*removed).to_owned());
        }
        answer.map_err(|error| format!("{node}: {}", error.to_string().replace('\n', " ")))
    }

    /// Returns whether a request to remove a node has an unknown outcome.
    pub(crate) fn may_be_removed(&self, node: &str) -> bool {
        lock(&self.joiners).doubtful.contains(node)
    }

    /// Lets a node start as a new member from now on. `members` are those of the first role.
    pub(crate) fn let_join(&self, node: &str, members: &BTreeSet<String>) {
        let (spec, first) = (self.spec(node), self.test.first_nodes());
        let is_kept = |peer: &&PeerSpec| {
            members.contains(&peer.name) || self.nodes().contains(&peer.name) && !first.contains(&peer.name)
        };
        let (peers, spares): (Vec<_>, Vec<_>) = spec.peers.iter().chain(&spec.spares).partition(is_kept);
        let (peers, spares) = (peers.into_iter().cloned().collect(), spares.into_iter().cloned().collect());
        lock(&self.joiners).specs.insert(node.to_owned(), NodeSpec { joins: true, peers, spares, ..spec.clone() });
    }

    /// Returns the configuration for the next start of a node.
    pub(super) fn current_spec(&self, node: &str) -> NodeSpec {
        lock(&self.joiners).specs.get(node).unwrap_or(self.spec(node)).clone()
    }

    pub(super) fn is_erased(&self, node: &str) -> bool {
        lock(&self.joiners).erased.contains(node)
    }

    /// Returns whether this is the first start of a node since its data was deleted.
    pub(super) fn take_erased(&self, node: &str) -> bool {
        lock(&self.joiners).erased.remove(node)
    }
}
