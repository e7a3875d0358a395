//! The data that was not synced when the power failed.

use std::{fmt, path::PathBuf};

/// How many files or names are listed by name.
const LISTED_MAX: usize = 5;

/// The data that was not synced at a moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unsynced {
    /// The files, each with the number of bytes written to it.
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
}

impl fmt::Display for Unsynced {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unit = |bytes: u64| if bytes == 1 { "byte" } else { "bytes" };
        let files = self.files.iter().map(|(path, bytes)| format!("{bytes} {} of {}", unit(*bytes), path.display()));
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
