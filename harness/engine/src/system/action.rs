//! Actions: what an operator may do to a running system at any time, such as a compaction.

use serde::Deserialize;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action {
    pub name: String,
    pub target: ActionTarget,
    /// The role of the nodes at which it runs; `None` for the first role.
    pub role: Option<String>,
}

/// The nodes at which an action runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ActionTarget {
    #[default]
    One,
    Leader,
    All,
}
