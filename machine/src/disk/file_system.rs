//! The file systems whose losses a disk can have.

use serde::{Deserialize, Serialize};
use std::str::FromStr;

/// The rules for what a power failure may take.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FileSystem {
    /// Only what ext4 with its default options can lose.
    #[default]
    Ext4,
    /// All data and names that POSIX does not promise to keep.
    Posix,
    /// The rules of runs that name no file system: a sync stores the names up to the last one that concerns its file.
    Ordered,
}

impl FileSystem {
    /// Returns whether `sync` and `syncfs` store anything.
    pub(super) fn has_sync_of_all(self) -> bool {
        self != FileSystem::Ordered
    }

    /// Returns the name in options and files.
    pub fn name(self) -> &'static str {
        match self {
            FileSystem::Ext4 => "ext4",
            FileSystem::Posix => "posix",
            FileSystem::Ordered => "ordered",
        }
    }

    /// Returns a phrase that completes "The disks lost …".
    pub fn summary(self) -> &'static str {
        match self {
            FileSystem::Ext4 => "only what ext4 with its default options can lose",
            FileSystem::Posix => "what POSIX allows, which is more than ext4 loses",
            FileSystem::Ordered => "more than ext4 loses, and less than POSIX allows",
        }
    }

    #[doc(hidden)]
    pub fn unnamed() -> FileSystem {
        FileSystem::Ordered
    }
}

impl FromStr for FileSystem {
    type Err = String;

    fn from_str(text: &str) -> Result<FileSystem, String> {
        let all = [FileSystem::Ext4, FileSystem::Posix, FileSystem::Ordered];
        all.into_iter().find(|it| it.name() == text).ok_or_else(|| format!("`{text}` is neither `ext4` nor `posix`"))
    }
}
