//! Repeats a real run that a busy machine has left without a verdict, or whose timing has hidden a bug. No run that
//! accuses a correct system gets a second try.

use super::{PROVED_NOTHING, assert_exit, notices::retried, run_once, stderr, stdout};
use std::{fs, path::Path, process::Output};

pub const RETRIES_MAX: usize = 2;
const UNDECIDED: i32 = 2;

/// As [`run_once`], but repeats a run without a verdict, each time more slowly. On a busy machine, clients may get no
/// answer between two faults.
pub fn run(arguments: &str, out: &Path) -> Output {
    let entries = || Vec::from_iter(fs::read_dir(out).into_iter().flatten().flatten().map(|entry| entry.path()));
    let older = entries();
    let mut arguments = arguments.to_owned();
    for _ in 0..RETRIES_MAX {
        let output = run_once(&arguments, out);
        let Some(reason) = reason_to_retry(&arguments, &output, out) else { return output };
        retried(&reason);
        for folder in entries().into_iter().filter(|entry| !older.contains(entry) && !entry.is_symlink()) {
            fs::remove_dir_all(folder).expect("the run can be removed");
        }
        arguments = slower(&arguments, output.status.code() == Some(UNDECIDED));
    }
    run_once(&arguments, out)
}

/// Demands that one of a few real runs ends with this exit code. This is for a bug that no known schedule always shows.
#[track_caller]
pub fn run_until_found(arguments: &str, out: &Path, code: i32, runs_max: u32) {
    let with_seed = |seed| run(&format!("{arguments} --seed {seed}"), out);
    for seed in 1..runs_max {
        if with_seed(seed).status.code() == Some(code) {
            return;
        }
        retried(&format!("`{arguments}` did not show its bug with the seed {seed}"));
    }
    assert_exit(&with_seed(runs_max), code);
}

/// Returns why a command that has its runs in `out` may be repeated.
pub fn reason_to_retry(arguments: &str, output: &Output, out: &Path) -> Option<String> {
    // A replay or a saved test is deterministic without the option.
    if arguments.contains("--deterministic") || out.join("latest/simulation.json").exists() {
        return None;
    }
    let is_overloaded = (stdout(output) + &stderr(output)).contains("overloaded");
    match output.status.code() {
        Some(UNDECIDED) if is_overloaded => Some(format!("`{arguments}` met an overloaded machine")),
        Some(PROVED_NOTHING) => Some(format!("`{arguments}` proved nothing")),
        _ => None,
    }
}

/// Returns the arguments with three times the time limit, and three times the time between faults. An
/// overloaded machine needs longer election timeouts, too.
fn slower(arguments: &str, is_overloaded: bool) -> String {
    let mut words: Vec<String> = arguments.split_whitespace().map(str::to_owned).collect();
    for place in 1..words.len() {
        if ["--time-limit", "--nemesis-interval"].contains(&words[place - 1].as_str()) {
            let whitewater_model::span::Span(time) = words[place].parse().expect("a duration");
            words[place] = format!("{}ms", 3 * time.as_millis());
        }
    }
    if is_overloaded && arguments.starts_with("test") && !arguments.contains("--election-timeout") {
        words.push("--election-timeout 600ms..1200ms".to_owned());
    }
    words.join(" ")
}
