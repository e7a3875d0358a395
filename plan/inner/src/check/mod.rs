//! Chooses the checkers for recorded histories and runs, and applies them without a cluster.

mod fitting;
mod history;
mod messages;
mod run;
mod traces;

use history::Model;
use std::path::{Path, PathBuf};
use whitewater_model::{
    checker::{
        Budget, CheckResult, Remark, Verdict,
        judge::{is_judged, is_trouble},
        raft_messages,
    },
    exit::Exit,
    history::{Operation, Outcome},
    store::{HistoryError, Recorded, RunDir, folder_of},
    verdict::Reason,
};

/// The limits of a check.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub budget: Budget,
    /// The greatest amount of memory, in bytes, that reading a history may take.
    pub memory: u64,
    /// Whether a truncated history is checked up to the cut.
    pub truncated: bool,
}

/// The result for one file, or the reason why it could not be checked.
pub struct Judged {
    pub path: PathBuf,
    pub result: Result<CheckResult, String>,
}

impl Judged {
    pub fn exit(&self) -> Exit {
        match &self.result {
            Err(_) => Exit::BadInput,
            Ok(result) => match result.verdict {
                Verdict::Invalid => Exit::Violation,
                Verdict::Unknown if is_trouble(result) => Exit::Trouble,
                Verdict::Unknown => Exit::Unknown,
                Verdict::Valid if !is_judged(result) => Exit::Nothing,
                Verdict::Valid => Exit::Valid,
            },
        }
    }
}

/// As [`Judged`], with the summary of its result in parts.
#[non_exhaustive]
pub struct Checked {
    pub judged: Judged,
    pub reason: Reason,
}

impl From<Judged> for Checked {
    fn from(judged: Judged) -> Checked {
        let reason = judged.result.as_ref().map(short_reason).unwrap_or_default();
        Checked { judged, reason }
    }
}

/// A result, with its summary in parts.
struct Summed {
    result: CheckResult,
    reason: Reason,
}

impl From<CheckResult> for Summed {
    fn from(result: CheckResult) -> Summed {
        Summed { reason: short_reason(&result), result }
    }
}

/// Returns the summary of a result without that of its first violation, which is printed below the verdict.
fn short_reason(result: &CheckResult) -> Reason {
    let Some(first) = result.violations.first().filter(|first| !first.summary.is_empty()) else {
        return Reason::new(&result.summary);
    };
    let line = result.summary.replacen(&format!(": {}", first.summary), "", 1);
    Reason::new(line.replacen(&first.summary, &format!("found a violation ({})", first.property), 1))
}

/// Checks each file with a model and a promise, which are named as on the command line. If a file cannot be read, the
/// others are still checked. The traces of a Raft system are checked together. Notes go to standard error.
///
/// # Errors
/// If the model, the promise and the initial value do not fit together.
pub fn files(
    files: &[PathBuf],
    model: Option<&str>,
    promise: Option<&str>,
    initial: &str,
    limits: Limits,
) -> Result<Vec<Judged>, String> {
    Ok(files_with_remarks(files, model, promise, initial, limits)?.into_iter().map(|it| it.judged).collect())
}

/// As [`files`], and keeps the remarks of each verdict apart.
pub fn files_with_remarks(
    files: &[PathBuf],
    model: Option<&str>,
    promise: Option<&str>,
    initial: &str,
    limits: Limits,
) -> Result<Vec<Checked>, String> {
    let files: Vec<PathBuf> = files.iter().map(|path| folder_of(path)).collect();
    if initial != "null" && model.is_none() && files.iter().all(|path| path.is_dir()) {
        eprintln!("warning: --initial has no effect on a run without --model: its workload has the initial values");
    }
    match model.map(str::trim) {
        Some(model @ (traces::MODEL | raft_messages::NAME)) if initial != "null" => {
            Err(format!("--initial: the model {model} knows no initial value"))
        }
        Some(model @ (traces::MODEL | raft_messages::NAME)) if promise.is_some() => {
            Err(format!("--consistency: the model {model} knows no promise"))
        }
        Some(traces::MODEL) => Ok(vec![traces::judge(&files, limits)?.into()]),
        Some(raft_messages::NAME) => Ok(vec![messages::judge(&files, limits).into()]),
        _ => Ok(each(files, &Model::of(model, promise, initial)?, limits)),
    }
}

/// Checks the files one after the other.
fn each(files: Vec<PathBuf>, model: &Model, limits: Limits) -> Vec<Checked> {
    let judge = |path: &Path| match path.is_dir() && !model.is_chosen {
        true => run::judge(path, model.promise, limits),
        false => history::judge(path, model, limits),
    };
    let check = |path: PathBuf| match judge(&path) {
        Ok(Summed { result, reason }) => Checked { judged: Judged { path, result: Ok(result) }, reason },
        Err(error) => Judged { path, result: Err(error) }.into(),
    };
    files.into_iter().map(check).collect()
}

/// Prints notes on a history that has been read, and decides whether it can be checked. Returns a result if it is too
/// large. Returns an error if it is empty or damaged, or if it is truncated and `--truncated` is not set.
fn usable(path: &Path, recorded: &Recorded, limits: Limits) -> Result<Option<CheckResult>, String> {
    for note in &recorded.notes {
        eprintln!("note: {}: {note}", path.display());
    }
    match &recorded.error {
        Some(HistoryError::TooLarge { bytes, .. }) => return Ok(Some(too_large(*bytes))),
        Some(error @ HistoryError::Torn { .. }) if limits.truncated => eprintln!("note: {error}"),
        Some(error @ HistoryError::Torn { .. }) => {
            return Err(format!("{error}; --truncated checks the part before it"));
        }
        Some(error) => return Err(error.to_string()),
        None => {}
    }
    match recorded.operations.is_empty() {
        true => Err(format!("{}: the history has no operations; there is nothing to judge", path.display())),
        false => Ok(None),
    }
}

fn too_large(bytes: u64) -> CheckResult {
    let mib = bytes >> 20;
    let summary = format!("not judged: it may take more than {mib} MiB of memory to read; --memory allows more");
    CheckResult { verdict: Verdict::Unknown, summary, ..CheckResult::default() }
}

/// Returns whether any operation of a history succeeded.
fn is_served(operations: &[Operation]) -> bool {
    operations.iter().any(|operation| operation.outcome == Outcome::Ok)
}

/// Returns the result, but marks a valid one as not judged if no operation succeeded.
fn confirmed(summed: Summed, is_served: bool) -> Summed {
    match summed.result.verdict {
        Verdict::Valid if !is_served => {
            CheckResult::not_judged("no operation succeeded: this proves nothing".to_owned()).into()
        }
        _ => summed,
    }
}

/// Adds the remarks to a valid result. After a decisive one, the result has proved nothing.
fn with_remarks(mut summed: Summed, remarks: impl FnOnce() -> Vec<Remark>) -> Summed {
    if summed.result.verdict != Verdict::Valid {
        return summed;
    }
    for Remark { sentence, example, is_decisive } in remarks() {
        let example = if example.is_empty() { example } else { format!(" ({example})") };
        if is_decisive {
            return CheckResult::not_judged(format!("{sentence}: this proves nothing{example}")).into();
        }
        summed.result.summary += &format!("; but {sentence}{example}");
        summed.reason.remarks.push(sentence + &example);
    }
    summed
}

/// Returns the result with the name of the promise in its summary, if one was stated.
fn as_promised(mut summed: Summed, promise: Option<&str>) -> Summed {
    if let Some(promise) = promise {
        summed.result.summary = format!("as {promise}: {}", summed.result.summary);
        summed.reason.line = format!("as {promise}: {}", summed.reason.line);
    }
    summed
}

/// Returns the path of the history: that in the folder of a run, or the file itself.
fn history_file(path: &Path) -> PathBuf {
    if path.is_dir() { RunDir::new(path).history() } else { path.to_owned() }
}
