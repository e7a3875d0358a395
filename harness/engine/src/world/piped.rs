//! Nodes whose only network is their standard input and output.

use super::{Connect, NodeNetwork, ProcessWorld, WorldError, site};
use crate::{
    lock,
    net::{Links, Pipes},
    store::RunDir,
    test::Test,
    threads::{group, start_time},
};
use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, SocketAddr},
    sync::{Arc, Mutex},
};

/// The ID and the start time of a process.
type Started = (u32, Option<u64>);

struct PipedNetwork {
    pipes: Pipes,
    /// The last process of each node. Its ID is also that of its process group.
    leaders: Arc<Mutex<BTreeMap<String, Started>>>,
}

/// Creates the world of these pipes. No node is started.
///
/// # Errors
/// If a directory is not available.
pub fn open(pipes: Pipes, test: &Test, run: &RunDir) -> Result<ProcessWorld, WorldError> {
    let network = PipedNetwork { pipes, leaders: Arc::default() };
    ProcessWorld::with_network(Box::new(network), &site(test, run))
}

impl NodeNetwork for PipedNetwork {
    fn links(&self) -> &dyn Links {
        &self.pipes
    }

    /// The nodes have no addresses. The port only tells the position of a node, counted from 0.
    fn addresses(&self, node: &str) -> [SocketAddr; 2] {
        let position = self.pipes.post().position(node).unwrap_or_default();
        [(Ipv4Addr::UNSPECIFIED, position as u16).into(); 2]
    }

    fn checksum_errors(&self, node: &str) -> Option<u64> {
        let counters = self.pipes.counters().into_iter();
        Some(counters.filter(|(link, _)| link.to == node).map(|(_, counters)| counters.messages_corrupted).sum())
    }

    /// A node is often a script that starts the real program, which faults have to hit, too.
    fn processes(&self, node: &str) -> Vec<u32> {
        let leader = lock(&self.leaders).get(node).copied();
        // After the end of the whole group, another process may get its ID.
        let own = leader.filter(|(pid, started)| start_time(*pid).is_none_or(|time| Some(time) == *started));
        own.map(|(pid, _)| group(pid)).unwrap_or_default()
    }

    fn pipes(&self, node: &str) -> Option<Connect> {
        let (post, leaders, name) = (self.pipes.post().clone(), Arc::clone(&self.leaders), node.to_owned());
        let position = post.position(node)?;
        Some(Box::new(move |pid, pipes| {
            lock(&leaders).insert(name.clone(), (pid, start_time(pid)));
            post.connect(position, pid, pipes);
        }))
    }
}
