//! The nodes that a world is to have, and the configuration that each of them gets.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

/// The name of a node's main process, for faults that hit only one process.
pub const MAIN_PROCESS: &str = "main";

/// The nodes of a world, and their files.
#[doc(hidden)]
pub struct Site {
    /// The nodes that exist from the beginning come first.
    pub nodes: Vec<SiteNode>,
    /// The seed of all random decisions.
    pub seed: u64,
    pub last_words: LastWords,
}

/// Returns the lines that tell most about the end of a process. It gets the files of standard output and of standard
/// error, each with the offset at which the output of that process begins.
#[doc(hidden)]
pub type LastWords = fn([(&Path, u64); 2]) -> String;

#[doc(hidden)]
pub struct SiteNode {
    pub name: String,
    /// Whether the node does not exist at the beginning, and may be added.
    pub is_spare: bool,
    /// Whether it only runs a program during the set-up. It is then among neither the nodes nor the spares of its world.
    pub is_job: bool,
    /// The folder that has the following files.
    pub folder: PathBuf,
    pub data: PathBuf,
    pub trace: PathBuf,
    pub stdout: PathBuf,
    pub stderr: PathBuf,
    /// The file for each [`StateChange`](super::StateChange).
    pub states: PathBuf,
}

impl Site {
    pub fn names(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.name.clone()).collect()
    }
}

/// The configuration of a node.
#[derive(Clone, Debug)]
pub struct NodeSpec {
    /// The name, such as `n1`.
    pub name: String,
    /// The data directory, which exists.
    pub data: PathBuf,
    /// The file for the trace, if the node is to write one.
    pub trace: Option<PathBuf>,
    /// The address at which the node listens to its peers.
    pub listen: SocketAddr,
    /// The address at which the node listens to clients.
    pub client: SocketAddr,
    /// The address at which the harness reaches that listener past all faults.
    pub control: SocketAddr,
    /// The other founding members of the cluster.
    pub peers: Vec<PeerSpec>,
    /// Whether the node joins the cluster of its peers later, instead of being one of the founding members.
    pub joins: bool,
    /// Nodes that may be added later.
    pub spares: Vec<PeerSpec>,
    /// The seed for the node's random choices.
    pub seed: u64,
    /// Whether the node accepts commands that inject faults.
    pub allows_faults: bool,
}

/// The configuration of a node's peer.
#[derive(Clone, Debug)]
pub struct PeerSpec {
    /// The name, such as `n2`.
    pub name: String,
    /// The address to which the node sends: that of the proxy of the link to the peer, or of the peer itself if there
    /// are no proxies.
    pub address: SocketAddr,
    /// The address at which the peer listens to clients, for redirections.
    pub client: SocketAddr,
}
