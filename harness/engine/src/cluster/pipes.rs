//! The part of a cluster that concerns nodes on pipes: their mistakes, and their logs.

use super::{Cluster, Tail};
use crate::{net::Post, world::WorldError};
use std::{
    future::pending,
    io::{self, Write},
    time::Duration,
};

/// How often to look for a mistake, and for new lines of the logs.
const POLL: Duration = Duration::from_millis(100);

impl Cluster {
    /// Returns the handle of the network, if the nodes are on pipes.
    pub fn post(&self) -> Option<&Post> {
        self.post.as_ref()
    }

    /// Returns the first violation of the protocol by a node, or the failure of the pipes.
    pub async fn mistake(&self) -> Option<String> {
        self.post()?.mistake().await
    }

    /// Waits until a node has violated the protocol.
    pub(crate) async fn await_mistake(&self) -> String {
        while self.post.is_some() {
            match self.mistake().await {
                Some(sentence) => return sentence,
                None => self.sleep(POLL).await,
            }
        }
        pending().await
    }

    /// Waits for the time that nodes on pipes have before the final reads.
    pub(crate) async fn wait_for_final_reads(&self) {
        if let Some(post) = self.post().filter(|_| !self.test.wait().is_zero()) {
            post.wait(self.test.wait()).await;
        }
    }

    /// Returns a more helpful error for nodes on pipes that have not started.
    pub(super) async fn explain_start(&self, error: WorldError) -> WorldError {
        let Some(post) = self.post() else { return error };
        post.end_silent_nodes().await;
        match (self.mistake().await, error) {
            (Some(sentence), _) => WorldError::Protocol(sentence),
            (
                None,
                WorldError::NotAnswering { node, limit, error, stderr, .. }
                | WorldError::NotReady { node, limit, error, stderr, .. },
            ) => {
                WorldError::Protocol(format!("{node}: not ready within {limit:?}: {error}; its last words:\n{stderr}"))
            }
            (None, error) => error,
        }
    }

    /// Prints the lines that the nodes write to standard error, if the test asks for that.
    pub(crate) async fn print_logs(&self) -> ! {
        let is_asked = self.post().is_some_and(|post| post.settings().printed.logs);
        let mut logs = Vec::from_iter(self.nodes().iter().map(|node| (node, Tail::from_start(self.outputs(node)))));
        if !is_asked {
            pending::<!>().await;
        }
        loop {
            for (node, log) in &mut logs {
                log.lines().lines().for_each(|line| _ = writeln!(io::stderr(), "{node}: {line}"));
            }
            self.sleep(POLL).await;
        }
    }
}
