//! Reads the panics of Go, and the messages of its package `testing` and of testify.

use super::{Entry, Error, Form, depth, is_among, leading};

/// The words with which a message compares two values. Such a message is no log.
const COMPARISONS: [&str; 5] = ["want", "wanted", "expected", "should", "mismatch"];
const FRAMING: [&str; 6] = ["=== *", "--- *", "FAIL", "FAIL *", "PASS", "exit status *"];

pub(super) fn panic(lines: &[String]) -> Option<Entry> {
    if !is_among(&["panic: *", "fatal error: *"], &lines[0]) {
        return None;
    }
    let is_of_stack = |line: &str| {
        is_among(&["", " *", "[signal *", "goroutine *:", "created by *", "panic(*)", "*.*(*)", "...*"], line)
    };
    let mut error = Error::new(&lines[0]);
    // Otherwise the next lines may be names of tests, as after a timeout.
    if lines[0].ends_with(':') {
        error.details = leading(&lines[1..], |line| depth(line) > 0).to_vec();
    }
    Some(Entry { form: Form::Panic, errors: vec![error], length: 1 + leading(&lines[1..], is_of_stack).len() })
}

pub(super) fn is_output_of_test(lines: &[String]) -> bool {
    lines.iter().any(|line| {
        without_place(line).is_some()
            || is_among(&["=== RUN *", "--- FAIL: *", "=== FAIL: *", "FAIL * *.*s"], line.trim())
    })
}

pub(super) fn errors_of_test(lines: &[String]) -> Vec<Error> {
    let mut errors = Vec::new();
    let mut rest = lines;
    while !rest.is_empty() {
        let entry = message(rest).or_else(|| panic(rest));
        rest = &rest[entry.as_ref().map_or(1, |entry| entry.length)..];
        errors.extend(entry.into_iter().flat_map(|entry| entry.errors));
    }
    // A test without a result has ended its process, as `log.Fatal` does.
    if errors.is_empty() && !lines.iter().any(|line| line.contains(" FAIL: ")) {
        let last = lines.iter().rfind(|line| !line.is_empty() && !is_among(&FRAMING, line.trim()));
        errors.extend(last.map(|line| Error::new(line)));
    }
    errors
}

/// Returns the text of a line such as `    shop_test.go:17: text`.
fn without_place(line: &str) -> Option<&str> {
    let (file, rest) = line.trim_start().split_once(".go:")?;
    let (number, text) = rest.split_once(':')?;
    (!file.contains(' ') && number.parse::<u32>().is_ok()).then(|| text.trim())
}

fn message(lines: &[String]) -> Option<Entry> {
    let text = without_place(&lines[0])?;
    let is_detail = |line: &str| line.is_empty() || depth(line) > depth(&lines[0]) && without_place(line).is_none();
    let rest = leading(&lines[1..], is_detail);
    let error = of_testify(rest).unwrap_or_else(|| {
        let mut error = Error { summary: lines[0].trim().to_owned(), ..Error::new(text) };
        let mut words = text.split(|letter: char| !letter.is_alphabetic());
        if !words.any(|word| COMPARISONS.contains(&word.to_lowercase().as_str())) {
            error.may_be_log = true;
            error.details = leading(rest, |line| !is_among(&["goroutine *", "--- *"], line.trim())).to_vec();
        }
        error
    });
    Some(Entry { form: Form::Text, errors: vec![error], length: 1 + rest.len() })
}

/// Reads the field `Error`. Its further lines are compared values, unless it announces an error.
fn of_testify(lines: &[String]) -> Option<Error> {
    if !lines.first()?.trim_start().starts_with("Error Trace:") {
        return None;
    }
    let at = lines.iter().position(|line| line.trim_start().starts_with("Error: "))?;
    let text = lines[at].trim_start().strip_prefix("Error:")?.trim();
    let rest = leading(&lines[at + 1..], |line| depth(line) > depth(&lines[at]));
    if let ("Received unexpected error:", [first, others @ ..]) = (text, rest) {
        // Some packages for errors add a stack.
        let has_stack = others.iter().any(|line| line.contains(".go:"));
        return Some(Error { details: if has_stack { Vec::new() } else { others.to_vec() }, ..Error::new(first) });
    }
    let chain = rest.iter().skip_while(|line| !line.trim_start().starts_with("in chain: "));
    Some(Error { details: chain.cloned().collect(), ..Error::new(text) })
}
