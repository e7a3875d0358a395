//! Reads the panics of Rust, and the errors that its tests return.

use super::{Entry, Error, Form, is_among, message};

/// The messages with which a thread passes the panic of another one on.
const CONSEQUENCES: [&str; 4] = ["*: Any { .. }", "*JoinError::Panic(*", "*PoisonError*", "a scoped thread panicked"];
const UNWRAP: &str = "called `Result::unwrap()` on an `Err` value: ";

pub(super) fn panic(lines: &[String]) -> Option<Entry> {
    let (_, place) = lines[0].strip_prefix("thread '")?.split_once(" panicked at ")?;
    // Before Rust 1.73, the message stood in quotes before the place.
    let (text, at) = match place.strip_prefix('\'') {
        Some(quoted) => (quoted.rsplit_once("', ").map_or(quoted, |(text, _)| text), 0),
        None => (lines.get(1)?.as_str(), 1),
    };
    let length = at + message::length(&lines[at..]);
    if is_among(&CONSEQUENCES, text) {
        return Some(Entry { form: Form::Panic, errors: Vec::new(), length });
    }
    let rest = &lines[at + 1..length];
    let mut error = Error { summary: text.to_owned(), ..Error::new(text.trim_start_matches(UNWRAP)) };
    // `assert_eq!(result, Ok(4))` fails because of the error in the result.
    error.details.extend(rest.iter().filter(|line| line.trim_start().starts_with("left: Err(")).cloned());
    Some(Entry { form: Form::Panic, errors: message::with_causes(error, rest), length })
}

/// Returns the panics of all threads, and the error that the test has returned after them. It has printed the other lines.
pub(super) fn errors_of_test(entries: &[Entry]) -> Vec<Error> {
    let is_panic = |entry: &&Entry| entry.form == Form::Panic;
    let mut after_panics = entries.iter().rev().take_while(|entry| !is_panic(entry));
    let returned = after_panics.find(|entry| entry.errors[0].summary.starts_with("Error:"));
    entries.iter().filter(is_panic).chain(returned).flat_map(|entry| entry.errors.clone()).collect()
}
