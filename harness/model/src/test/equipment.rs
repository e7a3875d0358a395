//! The parts of a cluster that only some nemeses need. They make it slower, so no other test has them.

use super::Test;
use crate::disk;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Equipment {
    /// Disks that the harness serves, unless the nodes inject such faults themselves.
    Disks,
    /// Clocks that the harness changes, unless the nodes do that themselves.
    Clocks,
    /// Proxies between the clients and the nodes.
    ClientProxies,
    /// A node that may be added to the members.
    SpareNode,
}

impl Test {
    /// Returns whether the cluster has this equipment. For a test that lists none, the names of its nemeses say it, as in
    /// earlier versions.
    #[doc(hidden)]
    pub fn has(&self, equipment: Equipment) -> bool {
        let names: &[&str] = match equipment {
            Equipment::Disks => &disk::NEMESES,
            Equipment::Clocks => &["clock"],
            Equipment::ClientProxies => &["clients"],
            Equipment::SpareNode => &["membership"],
        };
        self.equipment.contains(&equipment) || self.nemesis.iter().any(|name| names.contains(&name.as_str()))
    }
}
