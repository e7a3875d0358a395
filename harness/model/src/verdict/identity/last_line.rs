//! Decides whether the last line of a script may be the same for all its failures.

use super::{is_telling, own_words};
use crate::{
    crash::{self, COMPLAINTS, has_word, names_failure},
    mask::masked,
};

/// Words that follow the number of failed checks in a summary.
const COUNTED: [&str; 7] = ["fail", "error", "wrong", "bad", "problem", "mismatch", "violation"];

/// Returns whether the line before the last one is needed to tell the failure from others.
pub(in crate::verdict) fn says_less(last: &str, before: &str) -> bool {
    let is_harmless = !names_failure(last) && (names_failure(before) || crash::may_be_closing(last));
    let is_general = own_words(&masked(last)) == 0 || is_summary(last) || crash::is_closing(last) || is_harmless;
    is_general && (is_telling(&masked(before)) || has_word(COMPLAINTS, before))
}

/// Returns whether a line counts failures, as `3 passed, 1 failed` and `errors: 2` do.
fn is_summary(line: &str) -> bool {
    let is_counted = |word: &str| COUNTED.iter().any(|start| word.to_lowercase().starts_with(start));
    let is_number = |word: &str| word.parse::<u64>().is_ok();
    line.split([',', ';']).any(|part| {
        let words = Vec::from_iter(part.split([' ', ':', '=', '.']).filter(|word| !word.is_empty()));
        match words[..] {
            [word, number] if is_number(number) => is_counted(word),
            [.., number, word] => is_number(number) && is_counted(word),
            _ => false,
        }
    })
}
