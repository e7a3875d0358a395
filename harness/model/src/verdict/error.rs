//! The error with which a program has ended, as one line for a headline. An [`Identity`](super::Identity) has only the part of
//! it that stays the same from run to run.

use super::identity::{FAILED_CHILD, own_words, says_less};
use crate::{
    crash::{self, Message, Report},
    mask::masked,
};

/// The number of further lines of an error that are shown, and the characters after which none is added.
const FURTHER_LINES_MAX: usize = 4;
const CHARACTERS_MAX: usize = 240;
/// The beginnings of lines that add to the error before them.
const LABELS: [&str; 8] = ["DETAIL:", "HINT:", "CONTEXT:", "STATEMENT:", "QUERY:", "LOCATION:", "LINE ", "Caused by"];
/// The beginnings of lines with which runtimes go on after the message of an error.
const AFTER_MESSAGE: [&str; 4] = ["goroutine ", "[signal ", "note: run with ", "Node.js v"];
const FATAL: &str = "fatal: ";
/// The greatest number of lines that a tool prints after its error.
const ADVICE_LINES_MAX: usize = 8;
/// Go's first line if the message of a panic begins with a line break.
const BARE_PANIC: &str = "panic:";

/// Returns the error in the report of a crash. `status` is the name of the signal, or the exit code.
pub fn reported_error(output: &[String], status: &str) -> Option<String> {
    let Some(report) = Report::fatal(output) else {
        let at = output.iter().rposition(|line| line == BARE_PANIC)?;
        return Some(whole(&Message { first_line: BARE_PANIC.to_owned(), rest: Some(at + 1) }, output));
    };
    if !report.may_end_with(status) {
        return None;
    }
    if report.message.contains(FAILED_CHILD)
        && let Some(before) = report.lines.first().map(|start| &output[..*start])
        && let Some(error) = error_of_command(before, status).or_else(|| crash::spoken(before).next_back().cloned())
    {
        return Some(error);
    }
    let error = whole(&report.whole_message(), output);
    match report.outer.filter(|outer| !outer.first_line.contains(&report.message)) {
        Some(outer) => Some(format!("{}; caused by {error}", whole(&outer, output))),
        None => Some(error),
    }
}

/// Returns the error of a command, unless that is only one of its last two lines.
pub(super) fn error_of_command(output: &[String], status: &str) -> Option<String> {
    if let Some(error) = reported_error(output, status) {
        return Some(error);
    }
    if let Some((error, last)) = error_before_advice(output, status) {
        // The last line may matter, too.
        return Some(format!("{error} … {last}"));
    }
    let mut backwards = (0..output.len()).rev().filter(|at| !output[*at].trim().is_empty());
    let (last, before) = (backwards.next()?, backwards.next()?);
    let end = if says_less(&output[last], &output[before]) { before } else { last };
    let start = start_of(output, end);
    let has_several_lines = start < end || adds_to_error(&output[last]) && end < last;
    (has_several_lines && crash::names_failure(&output[start])).then(|| with_additions(output, start))
}

/// A tool may follow its error with advice, or with a line that only says that it gives up. Returns that error and the
/// last line. A script that ends with 1 has words of its own.
pub(super) fn error_before_advice<'a>(output: &'a [String], status: &str) -> Option<(&'a str, &'a str)> {
    let mut lines = Vec::from_iter(output.iter().map(|line| line.trim()).filter(|line| !line.is_empty()));
    lines.drain(..lines.len().saturating_sub(ADVICE_LINES_MAX + 1));
    let last = lines.pop()?;
    if status == "1" || last.starts_with(FATAL) {
        return None;
    }
    let first = match (lines.iter().rfind(|line| line.starts_with(FATAL)), tool_of(last)) {
        (Some(fatal), _) => fatal,
        (None, Some(tool)) => lines.iter().rev().take_while(|line| tool_of(line) == Some(tool)).last()?,
        (None, None) => return None,
    };
    (masked(first) != masked(last)).then_some((first, last))
}

/// Returns the name with which a tool begins each line, as in `tar: ` and `tar (child): `.
fn tool_of(line: &str) -> Option<&str> {
    let name = line.split_once(": ")?.0.split(" (").next()?;
    (name.chars().all(|letter| letter.is_ascii_lowercase()) && !crash::names_failure(name)).then_some(name)
}

/// Returns the error of a server, which may print further lines while it shuts down.
pub fn error_of_server(output: &[String], status: &str) -> Option<String> {
    if let Some(error) = reported_error(output, status) {
        return Some(error);
    }
    if crash::is_silent(status) {
        return None;
    }
    let Some(fatal) = crash::fatal_error(output) else {
        let last = || crash::last_error(output, status).map(|line| line.trim().to_owned());
        return error_of_command(output, status).or_else(last);
    };
    let at = output.iter().rposition(|line| line == fatal).expect("the fatal line is one of the output");
    Some(with_additions(output, start_of(output, at)))
}

/// Returns a message with its further lines. Python and Rust do not mark their end.
fn whole(message: &Message, output: &[String]) -> String {
    let mut text = message.first_line.clone();
    let further = message.rest.and_then(|rest| output.get(rest..)).unwrap_or_default();
    for line in further.iter().take(FURTHER_LINES_MAX) {
        if line.trim().is_empty() && (text.is_empty() || text.ends_with(':')) {
            continue;
        }
        if is_after_message(line) {
            break;
        }
        append(&mut text, line);
    }
    text
}

fn is_after_message(line: &str) -> bool {
    let only_says_failed = line.contains(char::is_alphabetic) && own_words(&masked(line)) == 0;
    !line.contains(char::is_alphanumeric)
        || is_of_runtime(line)
        || crash::mark(line).is_some()
        || crash::is_log_record(line)
        || crash::is_closing(line)
        || only_says_failed
}

fn is_of_runtime(line: &str) -> bool {
    crash::is_of_stack(line) || AFTER_MESSAGE.iter().any(|start| line.starts_with(start))
}

fn adds_to_error(line: &str) -> bool {
    line.starts_with(char::is_whitespace)
        || !line.contains(char::is_alphanumeric)
        || is_of_runtime(line)
        || LABELS.iter().any(|label| crash::body(line).starts_with(label))
}

/// Returns the first line of the error to which this one belongs.
fn start_of(output: &[String], at: usize) -> usize {
    output[..=at].iter().rposition(|line| !adds_to_error(line)).unwrap_or(at)
}

fn with_additions(output: &[String], start: usize) -> String {
    let mut text = output[start].trim().to_owned();
    let additions = output[start + 1..].iter().take_while(|line| adds_to_error(line));
    let spoken = additions.filter(|line| line.contains(char::is_alphanumeric) && !is_of_runtime(line));
    for line in spoken.take(FURTHER_LINES_MAX) {
        append(&mut text, if crash::is_log_record(line) { crash::body(line) } else { line });
    }
    text
}

fn append(text: &mut String, line: &str) {
    if text.chars().count() >= CHARACTERS_MAX {
        return;
    }
    if !text.is_empty() {
        text.push_str(if text.ends_with([':', ',', ';', '.', '{', '[', '(']) { " " } else { "; " });
    }
    // Python draws a border beside the exceptions of a group.
    text.extend(line.trim_start_matches([' ', '\t', '|']).trim_end().chars().take(CHARACTERS_MAX));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mask::plain;

    const STACK: &str = "Traceback (most recent call last):\n  File \"a.py\", line 1, in f\n    f()\n";

    fn lines(output: &str) -> Vec<String> {
        output.replace("STACK", STACK).lines().map(plain).collect()
    }

    #[test]
    fn an_error_of_several_lines_is_one_headline() {
        for (output, expected) in [
            (
                "STACKValueError: 2 orders differ\norder 7 is lost\ncheck FAILED",
                "ValueError: 2 orders differ; order 7 is lost",
            ),
            ("STACKKeyError: 'term'\nwhile loading\n12:00:01 INFO bye", "KeyError: 'term'; while loading"),
            (
                "STACKKeyError: 7\n\nThe above exception was the direct cause of the following exception:\n\nSTACKOSError: no job\nof n2",
                "OSError: no job; of n2; caused by KeyError: 7",
            ),
            (
                "the store is damaged\nSTACKCalledProcessError: Command 'a' returned non-zero exit status 1.",
                "the store is damaged",
            ),
            (
                "thread 'main' panicked at a.rs:1:2:\nassertion `left == right` failed\n  left: 1\n right: 2\nnote: run with `RUST_BACKTRACE=1`",
                "assertion `left == right` failed; left: 1; right: 2",
            ),
            (
                "panic: bad log:\n\tno entry 7\n\ngoroutine 1 [running]:\nmain.main()\n\t/a.go:3",
                "panic: bad log: no entry 7",
            ),
            (
                "panic: \n\tno entry 7\n\ngoroutine 1 [running]:\nmain.main()\n\t/a.go:3\nexit status 2",
                "panic: no entry 7",
            ),
            (
                "Exception in thread \"main\" java.lang.RuntimeException: no start\n\tat A.main(A.java:1)\n\
                 Caused by: java.io.IOException: bad log\nat byte 7\n\tat A.load(A.java:6)\n\t... 1 more",
                "java.lang.RuntimeException: no start; caused by java.io.IOException: bad log; at byte 7",
            ),
            (
                "/a.js:1\n  throw e\n  ^\n\nAssertionError: Expected values to be equal:\n\n1 !== 2\n\n    at f (/a.js:1:3) {\n  \
                 code: 'ERR'\n}\n\nNode.js v26.0.0",
                "AssertionError: Expected values to be equal: 1 !== 2",
            ),
            ("failed to save {\n  code: 'EIO'\n}", "failed to save { code: 'EIO'"),
            (
                "BEGIN\nERROR:  duplicate key\nDETAIL:  Key (id)=(7) exists.",
                "ERROR:  duplicate key; DETAIL:  Key (id)=(7) exists.",
            ),
            (
                "ERROR:  no block\nDETAIL:  The file is short.\nHINT:  Restore it.",
                "ERROR:  no block; DETAIL:  The file is short. HINT:  Restore it.",
            ),
            ("Error: no start\n\nCaused by:\n    the log is short", "Error: no start; Caused by: the log is short"),
        ] {
            for error in [error_of_command, error_of_server] {
                assert_eq!(error(&lines(output), "1").as_deref(), Some(expected));
            }
        }
    }

    #[test]
    fn an_earlier_error_is_not_that_of_a_command() {
        assert_eq!(error_of_command(&lines("ERROR:  busy\nDETAIL:  Try again.\nrow 7 is lost"), "1"), None);
        assert_eq!(error_of_command(&lines("reading\n  row 7 is lost"), "1"), None);
    }

    #[test]
    fn the_error_of_a_server_is_not_its_last_line() {
        let output = lines(
            "10:00 [7] FATAL:  could not read the log\n10:00 [7] DETAIL:  It is short.\n10:01 [1] LOG:  shut down",
        );
        let expected = "10:00 [7] FATAL:  could not read the log; DETAIL:  It is short.";
        assert_eq!(error_of_server(&output, "1").as_deref(), Some(expected));
        assert_eq!(error_of_server(&output, "SIGSEGV"), None);
        assert_eq!(error_of_server(&lines("listening"), "3"), None);
    }

    #[test]
    fn the_advice_of_a_tool_does_not_hide_its_error() {
        let error = |text: &str, status| error_of_command(&Vec::from_iter(text.lines().map(str::to_owned)), status);
        let locked = "fatal: the lock exists\n\nAnother process may be running.\nRemove it to go on.";
        assert_eq!(error(locked, "128").as_deref(), Some("fatal: the lock exists … Remove it to go on."));
        assert_eq!(error(locked, "1"), None, "the last line is that of a script");
        let archive = "unpacking\nuntar: this is no archive\nuntar: giving up";
        assert_eq!(error(archive, "2").as_deref(), Some("untar: this is no archive … untar: giving up"));
        assert_eq!(error("get: try 1 failed\nget: try 2 failed", "7"), None);
    }
}
