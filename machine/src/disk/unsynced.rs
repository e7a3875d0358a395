//! The data that was not synced when the power failed.

use serde::{Deserialize, Serialize};
use std::{fmt, path::PathBuf};

/// How many files or names are listed by name.
const LISTED_MAX: usize = 5;

/// The data that was not synced at a moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unsynced {
    /// The files, each with the number of bytes written to it. With 0, only its size has changed.
    pub files: Vec<(PathBuf, u64)>,
    /// The names that were given or taken away.
    pub names: Vec<PathBuf>,
}

impl Unsynced {
    /// Returns how much there was, by kind.
    pub fn numbers(&self) -> [(&'static str, u64); 3] {
        let bytes = self.files.iter().map(|(_, bytes)| bytes).sum();
        [("bytes", bytes), ("files", self.files.len() as u64), ("names", self.names.len() as u64)]
    }

    /// Returns a copy that JSON can hold, whose paths are valid UTF-8.
    pub(super) fn readable(&self) -> Unsynced {
        let readable = |path: &PathBuf| PathBuf::from(path.to_string_lossy().into_owned());
        Unsynced {
            files: self.files.iter().map(|(path, bytes)| (readable(path), *bytes)).collect(),
            names: self.names.iter().map(readable).collect(),
        }
    }
}

impl fmt::Display for Unsynced {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let files = self.files.iter().map(|(path, bytes)| match bytes {
            0 => format!("the size of {}", path.display()),
            1 => format!("1 byte of {}", path.display()),
            _ => format!("{bytes} bytes of {}", path.display()),
        });
        let names = self.names.iter().map(|path| format!("the name {}", path.display()));
        let lists = [listed(files.collect()), listed(names.collect())];
        let lists: Vec<String> = lists.into_iter().filter(|list| !list.is_empty()).collect();
        if lists.is_empty() { f.write_str("nothing") } else { f.write_str(&lists.join(", ")) }
    }
}

fn listed(mut words: Vec<String>) -> String {
    let more = words.len().saturating_sub(LISTED_MAX);
    words.truncate(LISTED_MAX);
    if more > 0 {
        words.push(format!("{more} more"));
    }
    words.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_without_writes_has_changed_its_size() {
        let unsynced = Unsynced { files: vec![("db".into(), 0), ("wal".into(), 1)], names: Vec::new() };
        assert_eq!(unsynced.to_string(), "the size of db, 1 byte of wal");
    }
}
