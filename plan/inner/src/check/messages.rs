//! Checks the messages of all nodes of a Raft system together: `--model raft-messages`.

use super::{Judged, Limits, too_large};
use serde::Deserialize;
use std::path::{Path, PathBuf};
use whitewater_model::{
    checker::{
        CheckResult, Verdict,
        raft_messages::{Cluster, RaftMessages, decode::JsonReader},
    },
    store::{HistoryError, LineReader, RunDir, read_text},
    test::RaftSettings,
};

/// A file with its next line.
struct Source {
    path: PathBuf,
    file: LineReader,
    line: String,
    /// The number of that line, from 1.
    number: u64,
    time: u64,
}

impl Source {
    fn open(path: &Path, limits: Limits) -> Result<Source, HistoryError> {
        let file = LineReader::open(path, limits.memory)?;
        Ok(Source { path: path.to_owned(), file, line: String::new(), number: 0, time: 0 })
    }

    /// Returns whether there was another line.
    fn advance(&mut self, needs_time: bool) -> Result<bool, HistoryError> {
        #[derive(Deserialize)]
        struct Timed {
            t: u64,
        }
        let has_line = self.file.read(&mut self.line)?;
        self.number += 1;
        self.line.drain(..self.line.len() - self.line.trim_start_matches('\u{feff}').len());
        match needs_time.then(|| serde_json::from_str(&self.line)) {
            Some(Ok(Timed { t })) => self.time = t,
            Some(Err(error)) if error.is_data() => {
                let reason = "with several files, each line needs `t`: its time in whole ns".to_owned();
                return Err(HistoryError::Line { path: self.path.display().to_string(), line: self.number, reason });
            }
            _ => {}
        }
        Ok(has_line)
    }
}

/// The folder of a run stands for its printed messages, and a system file gives the names of their fields.
pub fn judge(named: &[PathBuf], limits: Limits) -> Judged {
    let names = Vec::from_iter(named.iter().map(|path| path.display().to_string()));
    Judged { path: names.join(", ").into(), result: all(named, limits) }
}

fn settings(path: &Path) -> Result<RaftSettings, String> {
    #[derive(Deserialize)]
    struct SystemFile {
        #[serde(default)]
        raft: RaftSettings,
    }
    let file = read_text(path)
        .map_err(|error| error.to_string())
        .and_then(|text| crate::toml_text::parse::<SystemFile>(&text));
    file.map(|file| file.raft).map_err(|error| format!("{}: {error}", path.display()))
}

/// Passes the lines of all files on, in the order of their times.
fn read(
    files: &[PathBuf],
    limits: Limits,
    mut reader: JsonReader,
    checker: &mut RaftMessages,
) -> Result<(), HistoryError> {
    let needs_time = files.len() > 1;
    let mut sources = Vec::new();
    for path in files {
        let mut source = Source::open(path, limits)?;
        sources.extend(source.advance(needs_time)?.then_some(source));
    }
    let mut start = None;
    while let Some((position, source)) = sources.iter_mut().enumerate().min_by_key(|(_, source)| source.time) {
        let since_start = |time: Option<u64>| time.map_or(0, |time| time.saturating_sub(*start.get_or_insert(time)));
        reader.read_line(&source.line, since_start, checker);
        if !source.advance(needs_time)? {
            sources.remove(position);
        }
    }
    Ok(())
}

fn all(named: &[PathBuf], limits: Limits) -> Result<CheckResult, String> {
    let files = named.iter().flat_map(|path| match RunDir::new(path) {
        run if path.is_dir() => vec![run.raft_messages(), run.system_file()],
        _ => vec![path.clone()],
    });
    let (systems, files): (Vec<_>, Vec<_>) =
        files.partition(|path| path.extension().is_some_and(|kind| kind == "toml"));
    let mut reader =
        JsonReader::new(&systems.first().map(|path| settings(path)).transpose()?.unwrap_or_default().names);
    reader.learns_nodes = true;
    let mut checker = RaftMessages::new(Cluster { is_self_reported: true, ..Cluster::default() });
    match read(&files, limits, reader, &mut checker) {
        Ok(()) => {}
        Err(HistoryError::TooLarge { bytes, .. }) => return Ok(too_large(bytes)),
        // The other files end at the same time, so no message is missing before it.
        Err(error @ HistoryError::Torn { .. }) if limits.truncated => eprintln!("note: {error}"),
        Err(error @ HistoryError::Torn { .. }) => {
            return Err(format!("{error}; --truncated checks the part before it"));
        }
        Err(error) => return Err(error.to_string()),
    }
    checker.note_silent_nodes();
    let result = checker.judge(0).ok_or_else(|| {
        format!("no message of Raft was recognised: {}", checker.gap().unwrap_or("they need the fields of the paper"))
    })?;
    // A test has other checkers, but here a gap leaves too little.
    Ok(CheckResult {
        verdict: result.verdict.max(checker.gap().map_or(Verdict::Valid, |_| Verdict::Unknown)),
        ..result
    })
}
