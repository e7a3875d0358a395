//! Checks the messages of all nodes of a Raft system together: `--model raft-messages`.

use super::Judged;
use harness::{
    checker::{
        CheckResult, Verdict,
        raft_messages::{Cluster, RaftMessages, decode::JsonReader},
    },
    store::{RunDir, read_text},
    test::RaftSettings,
};
use serde::Deserialize;
use std::{
    fs::File,
    io::{BufRead, BufReader, Read},
    path::{Path, PathBuf},
};

const LINE_BYTES_MAX: u64 = 64 << 20;

/// A file with its next line.
struct Source {
    path: PathBuf,
    file: BufReader<File>,
    line: String,
    time: u64,
}

impl Source {
    /// Returns whether there was another line.
    fn advance(&mut self, needs_time: bool) -> Result<bool, String> {
        #[derive(Deserialize)]
        struct Timed {
            t: u64,
        }
        let refuse = |why: &dyn std::fmt::Display| format!("{}: {why}", self.path.display());
        self.line.clear();
        let count = (&mut self.file).take(LINE_BYTES_MAX).read_line(&mut self.line).map_err(|error| refuse(&error))?;
        if count as u64 == LINE_BYTES_MAX {
            return Err(refuse(&format!("a line has more than {} MiB", LINE_BYTES_MAX >> 20)));
        }
        self.line.drain(..self.line.len() - self.line.trim_start_matches('\u{feff}').len());
        match needs_time.then(|| serde_json::from_str(&self.line)) {
            Some(Ok(Timed { t })) => self.time = t,
            Some(Err(error)) if error.is_data() => {
                return Err(refuse(&"with several files, each line needs `t`: its time in whole ns"));
            }
            _ => {}
        }
        Ok(count > 0)
    }
}

/// The folder of a run stands for its printed messages, and a system file gives the names of their fields.
pub fn judge(named: &[PathBuf]) -> Judged {
    let names = Vec::from_iter(named.iter().map(|path| path.display().to_string()));
    Judged { path: names.join(", ").into(), result: all(named) }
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

fn all(named: &[PathBuf]) -> Result<CheckResult, String> {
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
    let (needs_time, mut sources, mut start) = (files.len() > 1, Vec::new(), None);
    for path in files {
        let file = BufReader::new(File::open(&path).map_err(|error| format!("{}: {error}", path.display()))?);
        let mut source = Source { path, file, line: String::new(), time: 0 };
        sources.extend(source.advance(needs_time)?.then_some(source));
    }
    while let Some((position, source)) = sources.iter_mut().enumerate().min_by_key(|(_, source)| source.time) {
        reader.read_line(
            &source.line,
            |time| time.map_or(0, |time| time.saturating_sub(*start.get_or_insert(time))),
            &mut checker,
        );
        if !source.advance(needs_time)? {
            sources.remove(position);
        }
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
