//! Tells the failure of a program from one that the simulator has caused, because it lacks a file of the real machine.

use crate::checker::{Results, Witness, judge::is_gate};
use simulator::Fingerprint;
use std::path::PathBuf;

const NAMED_MAX: usize = 5;
/// Common libraries look into these folders at each start, and expect machines without them.
const OPTIONAL: [&str; 3] = ["/sys/kernel/mm/", "/sys/fs/", "/sys/devices/system/"];

/// Returns the files that programs have missed although this machine has them, each with whether one then failed at once.
fn files(run: &Fingerprint) -> impl Iterator<Item = (&str, bool)> {
    let real = |path: &str| match Vec::from_iter(path.split('/'))[..] {
        ["", "proc", _, "task", _, ref rest @ ..] => PathBuf::from("/proc/thread-self").join(rest.join("/")),
        ["", "proc", pid, ref rest @ ..] if pid.parse::<u32>().is_ok() => {
            PathBuf::from("/proc/self").join(rest.join("/"))
        }
        _ => path.into(),
    };
    run.missing_files
        .iter()
        .map(|(path, is_fatal)| (path.as_str(), *is_fatal))
        .filter(move |(path, _)| real(path).exists())
}

fn is_optional(path: &str) -> bool {
    OPTIONAL.iter().any(|folder| path.starts_with(folder))
}

/// Returns the text of each failure of a run. Returns none if operations or messages prove a violation, which no missing
/// file can excuse.
fn failures(results: &Results) -> Vec<String> {
    let checkers = results.checkers.iter().filter(|(name, _)| !is_gate(name));
    let violations = Vec::from_iter(checkers.flat_map(|(_, result)| &result.violations));
    let texts = violations.iter().map(|it| format!("{}\n{}", it.summary, it.explanation.join("\n")));
    let has_proof = violations.iter().any(|it| !matches!(it.witness, Witness::None));
    let outage = results.obstacles.not_recovered.clone().filter(|_| violations.is_empty());
    texts.chain(outage).filter(|_| !has_proof).collect()
}

/// Returns the error of a run whose failures all point to missing files.
pub(super) fn error(run: &Fingerprint, results: &Results) -> Option<String> {
    let cause =
        |text: &String| files(run).find(|(path, is_fatal)| *is_fatal && !is_optional(path) || text.contains(path));
    let (path, _) = *failures(results).iter().map(cause).collect::<Option<Vec<_>>>()?.first()?;
    Some(format!("a program failed after it had asked for {path}, which the simulator lacks: {}", results.reason))
}

/// Returns a warning if missing files may have caused a failure.
pub(super) fn warning(run: &Fingerprint, results: &Results) -> Option<String> {
    let unusual = files(run).map(|(path, _)| path).filter(|path| !is_optional(path));
    let paths = Vec::from_iter(unusual.take(NAMED_MAX)).join(", ");
    (!paths.is_empty() && !failures(results).is_empty())
        .then(|| format!("the simulator lacks {paths}; a program that needs that fails only with --deterministic"))
}
