//! Finds the lines that name the errors of a command or of one of its tests. Each of them has to be expected. Stacks and source
//! code are left out, because they mention errors that did not happen.

use super::junit::Failure;
use crate::{
    crash::{self, Report},
    mask::plain,
};

/// The beginnings of lines that report a failed check. A later error, as in a clean-up, must not hide one.
const ASSERTIONS: [&str; 3] = ["AssertionError", "java.lang.AssertionError", "assertion failed"];
const FAILED_TESTS: [&str; 3] = ["FAIL", "--- FAIL", "not ok"];
/// The labels of lines that add to the error before them, in lower case.
const ADDITIONS: [&str; 5] = ["detail", "hint", "context", "note", "help"];

/// `last_words` are the lines of `output` that explain the failure.
pub(super) fn in_output(output: &str, last_words: &[String]) -> Vec<String> {
    let report = Report::fatal(last_words);
    // A script may print an exception that it has caught, and fail later for another reason.
    let later = report.as_ref().map_or(last_words, |report| &last_words[report.end..]);
    let last = crash::spoken(later).rfind(|line| !continues_error(line));
    let failed =
        output.lines().map(plain).filter(|line| FAILED_TESTS.iter().any(|start| line.trim_start().starts_with(start)));
    let cause = last.cloned().or(report.map(|report| report.message)).unwrap_or_default();
    assertions(output).chain(failed).chain([cause]).collect()
}

/// Returns the errors that a command has had besides those of its tests. A test runner ends with a summary, and with no report
/// of an exception.
pub(super) fn beside_tests(output: &str, last_words: &[String]) -> Vec<String> {
    let is_last = |report: &Report| crash::spoken(&last_words[report.end..]).all(|line| continues_error(line));
    assertions(output).chain(Report::fatal(last_words).filter(is_last).map(|report| report.message)).collect()
}

pub(super) fn of_test(Failure { kind, message, text }: &Failure) -> Vec<String> {
    let message = message.trim().lines().next().unwrap_or_default();
    let lines = || text.lines().filter(|line| !line.trim().is_empty());
    let depth = |line: &str| line.len() - line.trim_start().len();
    let mut errors = match lines().next() {
        // The last marked lines have the exception, after those that have caused it.
        _ if message == "collection failure" => {
            let last = lines().rev().skip_while(|line| marked(line).is_none()).map_while(marked).last();
            vec![plain(last.unwrap_or(message))]
        }
        // Some tools have the same message for all failures. Their text has the errors, with indented details.
        Some(first) if ["", "failed"].contains(&message.to_lowercase().as_str()) => {
            lines().filter(|line| depth(line) <= depth(first)).map(|line| plain(line.trim())).collect()
        }
        _ if message.contains(kind.as_str()) => vec![plain(message)],
        _ => vec![plain(&format!("{kind}: {message}"))],
    };
    errors.extend(assertions(text));
    errors
}

/// Node.js ends a report with a second stack, the fields of its error and its version.
fn continues_error(line: &str) -> bool {
    line.starts_with(char::is_whitespace)
        || line.split_once(": ").is_some_and(|(label, _)| ADDITIONS.contains(&label.to_lowercase().as_str()))
        || line == "}"
        || ["Node.js v", "Emitted 'error' event"].iter().any(|it| line.starts_with(it))
}

/// pytest marks the lines of an error, and leaves out the name of a failed assertion there.
fn marked(line: &str) -> Option<&str> {
    line.strip_prefix("E ").map(str::trim_start)
}

fn assertions(text: &str) -> impl Iterator<Item = String> {
    text.lines().map(plain).filter_map(|line| {
        let marked = marked(&line);
        let error = marked.unwrap_or(&line);
        let is_failed = ASSERTIONS.iter().any(|start| error.starts_with(start))
            || marked.is_some_and(|it| it.starts_with("assert "));
        is_failed.then(|| error.to_owned())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn errors(output: &str) -> Vec<String> {
        in_output(output, &Vec::from_iter(output.lines().map(str::to_owned)))
    }

    #[test]
    fn a_refused_connection_hides_no_failed_check_before_or_after_it() {
        let python =
            |error| format!("Traceback (most recent call last):\n  File \"a.py\", line 1, in f\n    f()\n{error}\n");
        let refused = python("OSError: refused");
        assert_eq!(errors(&refused), ["OSError: refused"]);
        assert_eq!(errors(&(python("AssertionError: 3") + &refused)), ["AssertionError: 3", "OSError: refused"]);
        assert_eq!(errors(&format!("{refused}the sum is 3")), ["the sum is 3"]);
        assert_eq!(errors("FAIL: sum\nrefused"), ["FAIL: sum", "refused"]);
    }

    #[test]
    fn the_details_of_an_error_are_no_further_error() {
        assert_eq!(errors("refused\nDETAIL:  still recovering\nhint: try later"), ["refused"]);
        assert_eq!(errors("refused\nthe sum is 3\nHINT: refused"), ["the sum is 3"]);
    }

    #[test]
    fn the_source_of_a_test_is_no_error() {
        let errors = |message: &str, text: &str| {
            of_test(&Failure { kind: String::new(), message: message.to_owned(), text: text.to_owned() })
        };
        assert_eq!(errors("KeyError: 1\n refused", "    except Refused:\n    assert a"), ["KeyError: 1"]);
        assert_eq!(errors("collection failure", "E  First\n  f()\nE  Refused\nE   detail"), ["Refused"]);
        assert_eq!(errors("Refused", "E    assert 1 == 2\nE    Refused"), ["Refused", "assert 1 == 2"]);
        assert_eq!(
            errors("Failed", "  a.go:1: refused\n    detail\n  a.go:2: got 3"),
            ["a.go:1: refused", "a.go:2: got 3"]
        );
    }
}
