//! The steps of a program's work with its disk at which it can be killed.

use crate::pattern::matches;
use serde::{Deserialize, Serialize};
use std::path::Path;

/// The name of the data directory itself.
pub const ROOT_NAME: &str = ".";

/// An action that a program must be able to interrupt at any time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskAction {
    Sync,
    Rename,
    Create,
    Truncate,
    Delete,
}

/// A call that changes a disk: a [`DiskAction`] or a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum FileCall {
    Rename,
    Sync,
    Truncate,
    Delete,
    Create,
    Write,
}

impl FileCall {
    pub const ALL: [FileCall; 6] =
        [FileCall::Rename, FileCall::Sync, FileCall::Truncate, FileCall::Delete, FileCall::Create, FileCall::Write];

    pub fn name(self) -> &'static str {
        match self {
            FileCall::Rename => "rename",
            FileCall::Sync => "sync",
            FileCall::Truncate => "truncate",
            FileCall::Delete => "delete",
            FileCall::Create => "create",
            FileCall::Write => "write",
        }
    }

    pub fn action(self) -> Option<DiskAction> {
        match self {
            FileCall::Rename => Some(DiskAction::Rename),
            FileCall::Sync => Some(DiskAction::Sync),
            FileCall::Truncate => Some(DiskAction::Truncate),
            FileCall::Delete => Some(DiskAction::Delete),
            FileCall::Create => Some(DiskAction::Create),
            FileCall::Write => None,
        }
    }
}

impl From<DiskAction> for FileCall {
    fn from(action: DiskAction) -> FileCall {
        FileCall::ALL.into_iter().find(|call| call.action() == Some(action)).expect("each action is a call")
    }
}

/// A step at which the processes of a node are killed: before the action takes effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskStep {
    /// A sync or a rename.
    pub action: DiskAction,
    /// The pattern that describes the file (see [`is_meant`]), after a rename under its new name.
    pub file: String,
    /// How many times the node does this; it is killed at the last of them.
    pub passing: u64,
}

/// Returns whether a pattern describes a file, given its path from the data directory. The pattern is compared with the
/// file's name, or with the path if it contains a `/`. `*` stands for any letters.
pub fn is_meant(pattern: &str, path: &Path) -> bool {
    if path.as_os_str().is_empty() {
        return pattern == ROOT_NAME;
    }
    let name = if pattern.contains('/') { Some(path.as_os_str()) } else { path.file_name() };
    name.is_some_and(|name| matches(pattern, &name.to_string_lossy()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_stands_for_any_letters() {
        for (pattern, name, expected) in [
            ("*", "0.wal", true),
            ("*.wal", "0.wal", true),
            ("*.wal", "0.wal.tmp", false),
            ("0.wal", "0.wal", true),
            ("0.wal", "0.wal2", false),
            ("a*b*b", "ab", false),
            ("a*b*b", "aXbXb", true),
        ] {
            assert_eq!(matches(pattern, name), expected, "{pattern} {name}");
        }
        let path = Path::new("member/wal/0.wal");
        assert!(is_meant("*.wal", path) && is_meant("member/*", path) && !is_meant("wal/*", path));
    }
}
