//! Checks the traces of all nodes of a Raft system together: `--model raft-trace`.

use super::{Judged, Limits};
use std::{
    fs,
    path::{Path, PathBuf},
};
use whitewater_model::{
    checker::{CheckResult, NodeTrace, Verdict, raft_safety},
    history::trace::TraceEventKind,
};

/// The value of `--model` that selects this check.
pub const MODEL: &str = "raft-trace";
/// The estimated ratio of the memory that a trace takes to the size of its file.
const GROWTH: u64 = 4;

/// Checks these traces together. The folder of a run stands for all traces in it.
///
/// # Errors
/// If a trace cannot be read. The error is a sentence that names the file.
pub fn judge(named: &[PathBuf], limits: Limits) -> Result<Judged, String> {
    let mut files = Vec::new();
    for path in named {
        if path.is_dir() { files.extend(traces_of_run(path)?) } else { files.push(path.clone()) }
    }
    let names: Vec<String> = named.iter().map(|path| path.display().to_string()).collect();
    Ok(Judged { path: names.join(", ").into(), result: all(&files, limits) })
}

fn traces_of_run(run: &Path) -> Result<Vec<PathBuf>, String> {
    let nodes = fs::read_dir(run.join("nodes")).into_iter().flatten().flatten();
    let mut traces: Vec<_> = nodes.map(|node| node.path().join("trace.jsonl")).filter(|path| path.is_file()).collect();
    traces.sort();
    if traces.is_empty() {
        Err(format!("{}: no traces of nodes are in this folder", run.display()))
    } else {
        Ok(traces)
    }
}

fn all(files: &[PathBuf], limits: Limits) -> Result<CheckResult, String> {
    let bytes = files.iter().filter_map(|path| fs::metadata(path).ok()).map(|file| file.len()).sum::<u64>() * GROWTH;
    if bytes > limits.memory {
        let mib = bytes >> 20;
        let summary = format!("not judged: it may take {mib} MiB of memory to read; --memory allows more");
        return Ok(CheckResult { verdict: Verdict::Unknown, summary, ..CheckResult::default() });
    }
    let mut traces: Vec<NodeTrace> = Vec::new();
    for path in files {
        let trace = read(path)?;
        if traces.iter().any(|known| known.node == trace.node) {
            return Err(format!("{}: another file is a trace of {}, too", path.display(), trace.node));
        }
        traces.push(trace);
    }
    let nodes: Vec<String> = traces.iter().map(|trace| trace.node.clone()).collect();
    let first = traces.iter().filter_map(|trace| trace.lines.first()).map(|(_, event)| event.t).min();
    Ok(raft_safety::judge(&traces, &nodes, first.unwrap_or_default()))
}

/// Reads the trace of a node. Its first line contains the name of the node.
fn read(path: &Path) -> Result<NodeTrace, String> {
    let refuse = |why: String| format!("{}: {why}", path.display());
    let text = fs::read(path).map_err(|error| refuse(error.to_string()))?;
    let text = String::from_utf8_lossy(&text);
    let mut trace = raft_safety::parse("", text.trim_start_matches('\u{feff}'));
    if let Some((line, error)) = trace.broken.first() {
        // Each line is parsed separately, so the line number in the parser's message would be misleading.
        let error = error.split(" at line ").next().unwrap_or(error);
        return Err(refuse(format!("line {line} is not a line of a trace: {error}")));
    }
    let Some((_, TraceEventKind::Start { node, .. })) = trace.lines.first().map(|(line, event)| (line, &event.kind))
    else {
        return Err(refuse("a trace begins with `start`, which names the node".to_owned()));
    };
    trace.node = node.clone();
    Ok(trace)
}
