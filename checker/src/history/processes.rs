//! The effect of a fault on the processes of nodes.

use super::Fault;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Processes {
    Untouched,
    /// They are stopped, and keep their memory.
    Stopped,
    /// Those in [`Fault::nodes_down`] end, and are started again when the fault ends.
    Killed,
    /// All that are hit end and start again, at times that the fault does not record.
    Restarted,
    /// Those that are hit may end by themselves.
    MayEnd,
    /// The members change, so those that are hit and the spare nodes may end or start.
    Replaced,
    /// Only a part of each stands still. The others may not notice that, so no service can be demanded of any node.
    Held,
}

impl Fault {
    /// Returns the effect on processes. For a fault that does not record it, the name says it, as in earlier versions.
    pub fn processes(&self) -> Processes {
        self.processes.unwrap_or(match self.nemesis.as_str() {
            "pause" => Processes::Stopped,
            "restart" | "upgrade" => Processes::Restarted,
            "disk" => Processes::MayEnd,
            "membership" if self.kind != "transfer" => Processes::Replaced,
            _ if self.nodes_down.is_empty() => Processes::Untouched,
            _ => Processes::Killed,
        })
    }
}
