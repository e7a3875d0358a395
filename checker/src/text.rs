//! Formats objects, times and lists of names for explanations.

use crate::history::{ONLY_KEY, event_number};

/// Returns the key of an object, or the noun if the object is the only one.
pub fn labelled<'a>(key: &'a str, noun: &'a str) -> &'a str {
    if key == ONLY_KEY { noun } else { key }
}

/// Formats an object: its key in backquotes, or the noun if the object is the only one, such as `the set`.
pub fn named(key: &str, noun: &str) -> String {
    if key == ONLY_KEY { format!("the {noun}") } else { format!("`{key}`") }
}

/// Formats a time of a history with microseconds: `5.773870 s`. Returns `event 3` if the history has no times.
pub fn time(moment: u64) -> String {
    match event_number(moment) {
        Some(event) => format!("event {event}"),
        None => format!("{}.{:06} s", moment / 1_000_000_000, moment % 1_000_000_000 / 1_000),
    }
}

/// Returns the text with a capital first letter.
pub fn capital(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

/// Joins names: `A, B and C`. If there are more than `most`, the others are counted: `A, B and 5 others`.
pub fn listed(names: &[String], most: usize) -> String {
    let (shown, rest) = names.split_at(names.len().min(most));
    match (shown, rest.len()) {
        ([], _) => String::new(),
        ([one], 0) => one.clone(),
        ([first @ .., last], 0) => format!("{} and {last}", first.join(", ")),
        (shown, 1) => format!("{} and 1 other", shown.join(", ")),
        (shown, more) => format!("{} and {more} others", shown.join(", ")),
    }
}

/// Joins words, but only the first `most` of many: `1 2 3 … (100 in all)`.
pub fn first_few(words: impl ExactSizeIterator<Item = String>, most: usize, between: &str) -> String {
    let rest = (words.len() > most).then(|| format!("… ({} in all)", words.len()));
    words.take(most).chain(rest).collect::<Vec<_>>().join(between)
}
