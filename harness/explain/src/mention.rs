//! Finds the damaged files that a node names in its output after a loss of data. A program that meets a damaged file often
//! prints its name.

use crate::{
    disk::DataLoss,
    store::{OutputStart, RunDir, read_output},
};
use std::collections::BTreeMap;

/// So many bytes of each stream are examined before the restart, and so many after it.
const BYTES_MAX: u64 = 1 << 20;
/// The greatest number of files that are looked for.
const FILES_MAX: usize = 1000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mention {
    /// The number of the file in its [`DataLoss`].
    pub file: u64,
    pub path: String,
    /// The first line with its name.
    pub line: String,
}

/// Returns the files with lost changes that the node has named after its next start, and not before. `said` is the
/// message of the failure, which counts as such output.
pub fn of_loss(run: &RunDir, node: &str, loss: &DataLoss, said: &str) -> Vec<Mention> {
    let starts = OutputStart::read(&run.node_states(node));
    let Some(start) = starts.iter().find(|start| start.change.t >= loss.time) else { return Vec::new() };
    let (mut before, mut after) = (String::new(), format!("{said}\n"));
    for (path, offset) in [(run.node_stdout(node), start.stdout), (run.node_stderr(node), start.stderr)] {
        before += &(read_output(&path, offset.saturating_sub(BYTES_MAX), offset.min(BYTES_MAX)) + "\n");
        after += &(read_output(&path, offset, BYTES_MAX) + "\n");
    }
    let files = BTreeMap::from_iter(loss.changes.iter().map(|change| (change.id.file, change.path.as_str())));
    in_output(files.into_iter().rev().take(FILES_MAX), &before, &after)
}

/// Returns the mentions in the order of their lines.
fn in_output<'a>(files: impl Iterator<Item = (u64, &'a str)>, before: &str, after: &str) -> Vec<Mention> {
    let mut mentions = Vec::new();
    for (file, path) in files {
        if let Some(name) = distinct_name(path)
            && position(name, before).is_none()
            && let Some(at) = position(name, after)
        {
            let line_start = after[..at].rfind('\n').map_or(0, |end| end + 1);
            let line = after[line_start..].lines().next().unwrap_or_default().trim().to_owned();
            mentions.push((at, Mention { file, path: path.to_owned(), line }));
        }
    }
    mentions.sort_by_key(|(at, _)| *at);
    mentions.into_iter().map(|(_, mention)| mention).collect()
}

/// Returns the name of a file with that of its folder. A single word, such as `log`, may mean anything in a line.
fn distinct_name(path: &str) -> Option<&str> {
    let start = path.rmatch_indices('/').nth(1).map_or(0, |(slash, _)| slash + 1);
    let name = &path[start..];
    (name.contains(char::is_alphanumeric) && name.contains(['/', '.'])).then_some(name)
}

/// Returns where a name stands that is no part of a longer one.
fn position(name: &str, text: &str) -> Option<usize> {
    let is_of_name = |letter: char| letter.is_alphanumeric() || "-_".contains(letter);
    text.match_indices(name).map(|(start, _)| start).find(|start| {
        let rest = &text[start + name.len()..];
        !text[..*start].ends_with(is_of_name) && !rest.trim_start_matches(['.', '/']).starts_with(is_of_name)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_counts_if_its_whole_name_is_new_in_the_output() {
        let files = ["store/index/17", "store/index/1", "log", "wal.0", "state.json", "state.json.tmp"];
        let after =
            "replaying the log\nopening wal.0\nbad /srv/state.json.tmp.\n  error: /srv/store/index/17 is empty\n";
        let mentions = in_output((0..).zip(files), "opening wal.0\n", after);
        let found = Vec::from_iter(mentions.iter().map(|mention| (mention.file, mention.line.as_str())));
        assert_eq!(found, [(5, "bad /srv/state.json.tmp."), (0, "error: /srv/store/index/17 is empty")]);
    }
}
