//! Reads a message with the lines that follow it: details, a stack and causes. Java, JavaScript and Rust's `main` print their
//! errors in this way.

use super::{Entry, Error, Form, depth, is_among, leading, python};
use crate::crash;

/// The greatest number of lines between an exception and its stack.
const MESSAGE_LINES_MAX: usize = 12;
/// The labels of lines that add to the error before them, in lower case.
const LABELS: [&str; 5] = ["detail", "hint", "context", "note", "help"];
/// The lines that runtimes and the programs that start them print after an error.
const TRAILERS: [&str; 13] = [
    "}",
    "] {",
    "Node.js v*",
    "Emitted 'error' event*",
    "⎯*⎯",
    "Serialized Error: *",
    "Unclosed client session",
    "client_session: *",
    "Location:",
    "exit status *",
    "make*: * Error *",
    "npm error*",
    "npm ERR!*",
];
const CAUSES: [&str; 4] = ["Caused by: ", "[cause]: ", "cause: ", "Rejected to value: "];

pub(super) fn is_addition(line: &str) -> bool {
    let is_of_stack = depth(line) == 0 && crash::spoken(&[line.to_owned()]).next().is_none();
    is_among(&TRAILERS, line)
        || is_of_stack
        || line.split_once(": ").is_some_and(|(label, _)| LABELS.iter().any(|it| it.eq_ignore_ascii_case(label)))
}

pub(super) fn read(lines: &[String]) -> Entry {
    let head = without_thread(&lines[0]);
    let length = length(lines);
    let rest = &lines[1..length];
    let mut error = Error::new(head);
    let has_stack = rest.iter().any(|line| is_frame(line));
    let form = if has_stack && is_exception(head) { Form::Exception } else { Form::Text };
    if head.ends_with(':') && !error.is_assertion {
        error.details.extend(rest.first().filter(|line| !is_frame(line)).cloned());
    }
    Entry { form, errors: with_causes(error, rest), length }
}

/// Returns the number of lines that belong to the first one, with that one.
pub(super) fn length(lines: &[String]) -> usize {
    let mut end = 1;
    if is_exception(without_thread(&lines[0])) {
        let is_of_message = |line: &&String| !is_exception(line) && crash::mark(line).is_none();
        let mut message = lines[1..].iter().take(MESSAGE_LINES_MAX).take_while(is_of_message);
        end += message.position(|line| is_frame(line)).unwrap_or(0);
    }
    while let Some(line) = lines.get(end) {
        let is_after_stack = end > 1 && lines[end - 1].is_empty() && is_frame(&lines[end - 2]);
        let is_detail = depth(line) > depth(&lines[0]) && !is_after_stack && !python::begins_group(line);
        if !(line.is_empty() || is_detail || is_addition(line) || line.trim_start().starts_with("Caused by:")) {
            break;
        }
        end += 1;
    }
    end
}

/// Adds the causes that these lines name to an error. Returns its members in its place if it only collects other errors. Failed
/// assertions among the causes are errors of their own.
pub(super) fn with_causes(error: Error, lines: &[String]) -> Vec<Error> {
    let is_list = |line: &str| is_among(&["*Multiple Failures (* failure*", "[errors]: ["], line);
    let mut has_members = is_list(&error.summary);
    // Each of them is caused by all that follows it.
    let mut chain = vec![error];
    let mut members = Vec::new();
    let mut suppressed = Vec::new();
    for (at, line) in lines.iter().enumerate() {
        let text = line.trim_start();
        if has_members {
            if depth(line) > 0 && is_exception(text) {
                members.push(Error::new(text));
            }
        } else if is_list(text) {
            has_members = true;
        } else if let Some(message) = text.strip_prefix("Suppressed: ") {
            suppressed.push(Error::new(message));
        } else if suppressed.is_empty() || depth(line) == 0 {
            for cause in causes_at(&lines[at..]).into_iter().map(Error::new) {
                chain.iter_mut().for_each(|error| error.details.extend(cause.message.clone()));
                if cause.is_assertion {
                    chain.push(cause);
                }
            }
        }
    }
    if members.is_empty() {
        chain.extend(suppressed.into_iter().filter(|error| error.is_assertion));
        return chain;
    }
    // The message of a list may repeat those of all its members.
    for member in members.iter_mut().filter(|member| !member.is_assertion) {
        member.details.extend(chain[0].message.clone().filter(|message| !is_list(message)));
    }
    members
}

/// Returns the causes that the first line names or announces. The code of an error of Node.js counts as one.
fn causes_at(lines: &[String]) -> Vec<&str> {
    let text = lines[0].trim_start();
    if text == "Caused by:" {
        return leading(&lines[1..], |line| depth(line) > depth(&lines[0])).iter().map(String::as_str).collect();
    }
    if is_among(&["code: '*", "Serialized Error: * code: '*"], text) {
        let code = text.split_once("code: '").and_then(|(_, rest)| rest.split('\'').next());
        return Vec::from_iter(code.filter(|code| *code != "ERR_TEST_FAILURE"));
    }
    // Vitest repeats the label.
    CAUSES.iter().filter(|label| text.starts_with(**label)).map(|label| text.trim_start_matches(*label)).collect()
}

fn without_thread(line: &str) -> &str {
    let named = line.strip_prefix("Exception in thread \"").and_then(|rest| rest.split_once("\" "));
    named.map_or(line, |(_, message)| message)
}

fn is_exception(line: &str) -> bool {
    let class = line.split([':', ' ']).next().unwrap_or_default();
    is_among(&["*Error", "*Exception", "*.*Failure", "error"], class)
}

fn is_frame(line: &str) -> bool {
    depth(line) > 0 && line.trim_start().starts_with("at ")
}
