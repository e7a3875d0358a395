//! `whitewater check`: checks recorded histories and runs without a cluster.

use super::print;
use crate::{
    Failure,
    cli::{CheckOptions, Format},
    exit::Exit,
    out_of_memory,
};
use node::server::ByteSize;
use reports::{
    BULLET,
    wrap::{NO_BREAK, beside},
};
use serde_json::{Value, json};
use std::io::{IsTerminal, stdout};
use whitewater_model::{
    checker::{Budget, CheckResult, Verdict, Witness, judge::is_judged},
    history::event_number,
    memory::free_bytes,
};
use whitewater_plan::check::{self, Checked, Judged, Limits};

/// Checks each file. The worst verdict decides the exit code.
pub fn run(options: &CheckOptions) -> Result<Exit, Failure> {
    out_of_memory::exits_with(Exit::Unknown);
    node::allocator::prefer_speed();
    let limits = Limits {
        budget: Budget { steps: options.budget, ..Budget::default() },
        memory: options.memory.map_or_else(|| free_bytes() / 2, |ByteSize(bytes)| bytes),
        truncated: options.truncated,
    };
    let checked = check::files_with_remarks(
        &options.files,
        options.model.as_deref(),
        options.consistency.as_deref(),
        &options.initial,
        limits,
    );
    let checked = checked.map_err(Failure::bad_input)?;
    let judged = Vec::from_iter(checked.iter().map(|it| &it.judged));
    match options.format {
        Format::Human if judged.len() == 1 && judged[0].result.is_err() => {}
        Format::Human => print(&human(&checked, stdout().is_terminal())),
        Format::Json => print(&json(&judged)),
    }
    for error in judged.iter().filter_map(|judged| judged.result.as_ref().err()) {
        eprintln!("error: {error}");
    }
    Ok(judged.into_iter().map(Judged::exit).max().unwrap_or(Exit::Valid))
}

/// Returns the results as text: a line for each file, its remarks and violations below it, and a summary if there are several
/// files. Long lines are wrapped only on a terminal, so that other programs can search whole lines.
fn human(checked: &[Checked], on_terminal: bool) -> String {
    let judged = Vec::from_iter(checked.iter().map(|it| &it.judged));
    let mut text = String::new();
    let line = |start: &str, says: &str| match on_terminal {
        true => beside(start, says),
        false => format!("{start}{says}\n"),
    };
    for Checked { judged: Judged { path, result }, reason, .. } in checked {
        let Ok(result) = result else { continue };
        let gap = if on_terminal { format!("{NO_BREAK} ") } else { "  ".to_owned() };
        text += &line(&format!("{:7} ", word(result)), &format!("{}{gap}{}", path.display(), reason.line));
        text.extend(reason.remarks.iter().map(|remark| line(BULLET, remark)));
        for violation in &result.violations {
            text.push('\n');
            text += &line("  ", &violation.summary);
            for (number, sentence) in (1..).zip(&violation.explanation) {
                text += &line(&format!("    {number}. "), sentence);
            }
        }
    }
    if on_terminal {
        let terms = reports::glossary::of_checkers(judged.iter().filter_map(|judged| judged.result.as_ref().ok()));
        terms.iter().for_each(|term| text += &format!("\n{}", line("  ", term)));
    }
    if judged.len() > 1 {
        text.push_str(&sum(&judged));
    }
    text
}

fn word(result: &CheckResult) -> String {
    if is_judged(result) { result.verdict.to_string().to_uppercase() } else { "PROVED NOTHING".to_owned() }
}

fn sum(judged: &[&Judged]) -> String {
    let results = || judged.iter().filter_map(|judged| judged.result.as_ref().ok());
    let count = |verdict| results().filter(|result| result.verdict == verdict && is_judged(result)).count();
    let refused = judged.len() - results().count();
    let nothing = match results().filter(|result| !is_judged(result)).count() {
        0 => String::new(),
        count => format!("{count} proved nothing, "),
    };
    let (valid, invalid, unknown) = (count(Verdict::Valid), count(Verdict::Invalid), count(Verdict::Unknown));
    let files = judged.len();
    format!(
        "{files} files: {valid} valid, {invalid} invalid, {unknown} unknown, {nothing}{refused} could not be read\n"
    )
}

/// Returns the results as a JSON array with an object for each file.
fn json(judged: &[&Judged]) -> String {
    let one = |Judged { path, result }: &Judged| match result {
        Ok(result) => json!({"file": path, "result": with_plain_times(result)}),
        Err(error) => json!({"file": path, "error": error}),
    };
    Value::Array(judged.iter().copied().map(one).collect()).to_string()
}

/// Replaces times with the numbers of the events if the history has no times.
fn with_plain_times(result: &CheckResult) -> CheckResult {
    let mut result = result.clone();
    let plain = |moment: &mut u64| *moment = event_number(*moment).unwrap_or(*moment);
    for violation in &mut result.violations {
        violation.time.iter_mut().for_each(plain);
        if let Witness::Operations { operations, context, .. } = &mut violation.witness {
            for operation in operations.iter_mut().chain(context) {
                plain(&mut operation.start);
                operation.end.iter_mut().for_each(plain);
            }
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::checker::Violation;

    #[test]
    fn lines_are_broken_on_a_terminal_alone() {
        let sentence = "process 1 read 2 although 3 had been written before it began ".repeat(3).trim_end().to_owned();
        let violation =
            Violation::shown("Linearizability", ("k", "nil"), sentence.clone(), vec![sentence.clone()], Vec::new());
        let result = CheckResult {
            verdict: Verdict::Invalid,
            summary: sentence,
            violations: vec![violation],
            ..CheckResult::default()
        };
        let mut judged = [Checked::from(Judged { path: "a.edn".into(), result: Ok(result) })];
        judged[0].reason.remarks.push("a remark".to_owned());
        let (whole, broken) = (human(&judged, false), human(&judged, true));
        assert_eq!(whole.lines().count(), 5, "{whole}");
        assert_eq!(whole.lines().nth(1), Some("  - a remark"));
        assert!(broken.lines().all(|line| line.chars().count() <= 80), "{broken}");
        assert!(broken.starts_with("INVALID a.edn  found a violation (Linearizability)\n"), "{broken}");
        let words = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        assert_eq!(words(&whole), words(&broken));
    }
}
