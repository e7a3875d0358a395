//! The verdict of the command `check`.

use super::command::last_lines;
use crate::checker::{CheckResult, Verdict, Violation, Witness};
use std::{io, process::Output};

/// The property that the command checks.
const PROPERTY: &str = "Own Check";
/// The summary of a violation for which the command gives no reason.
pub(crate) const UNEXPLAINED_INVALID: &str = "the command `check` says invalid";

/// Reads the verdict from the last line of the standard output. The exit code cannot give it, because a script that fails
/// by its own error ends with the same code as one that finds a violation.
pub fn of(output: io::Result<Output>) -> CheckResult {
    let unknown = |summary| CheckResult { verdict: Verdict::Unknown, summary, ..CheckResult::default() };
    let output = match output {
        Ok(output) => output,
        Err(error) => return unknown(error.to_string()),
    };
    let mut explanation = last_lines(&output.stdout);
    let last = explanation.pop().unwrap_or_default();
    let line = last.trim_start_matches(|letter: char| letter.is_whitespace() || letter == '\u{feff}');
    let (word, rest) = line.split_once([' ', ':', ',']).unwrap_or((line, ""));
    let word = word.to_ascii_lowercase();
    let summary = match rest.trim_start_matches([' ', ':']) {
        "" => format!("the command `check` says {word}"),
        sentence => sentence.to_owned(),
    };
    match word.as_str() {
        "valid" if output.status.success() => CheckResult { summary, ..CheckResult::default() },
        "unknown" => unknown(summary),
        "invalid" => {
            let property = PROPERTY.to_owned();
            CheckResult::of(
                vec![Violation { property, summary, explanation, time: None, witness: Witness::None }],
                [],
                String::new,
            )
        }
        _ => {
            let said = last_lines(&output.stderr).pop().unwrap_or(last);
            unknown(format!(
                "the command `check` gave no verdict ({}): {said}; its last line has to begin with valid, invalid or unknown",
                output.status
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn only_a_last_line_with_a_verdict_accuses_the_system() {
        let check = |script| of(Command::new("sh").args(["-c", script]).output());
        assert_eq!(check("echo looked; printf 'VALID\\r\\n\\n'").verdict, Verdict::Valid);
        let invalid = check("echo n1 has 7; echo 'invalid: the hashes differ'; exit 1");
        assert_eq!((invalid.verdict, invalid.summary.as_str()), (Verdict::Invalid, "the hashes differ"));
        assert_eq!(invalid.violations[0].explanation, ["n1 has 7"]);
        for script in ["echo unknown", "echo valid; exit 1", "echo invalid; echo more", "echo validating", "true"] {
            assert_eq!(check(script).verdict, Verdict::Unknown, "{script}");
        }
        assert!(check("echo KeyError >&2; exit 1").summary.contains("(exit status: 1): KeyError"));
    }
}
