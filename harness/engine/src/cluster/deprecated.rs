//! Methods that only earlier releases documented. See docs/compatibility.md.

use super::Cluster;
use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

impl Cluster {
    #[deprecated(note = "use `spec(node).data`")]
    pub fn data(&self, node: &str) -> PathBuf {
        self.spec(node).data.clone()
    }

    #[deprecated(note = "use `spec(node).listen`")]
    pub fn peer_address(&self, node: &str) -> SocketAddr {
        self.spec(node).listen
    }

    #[deprecated(note = "use `spec(node).trace`")]
    pub fn trace(&self, node: &str) -> Option<&Path> {
        self.spec(node).trace.as_deref()
    }

    #[deprecated(note = "use `last_output`")]
    pub fn stderr_tail(&self, node: &str) -> String {
        self.last_output(node)
    }
}
