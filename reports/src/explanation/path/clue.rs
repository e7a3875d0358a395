//! The words of a failure that may be IDs, such as `job-17`, or the 7 of `order 7 was charged 2 times`.

use serde::{Deserialize, Serialize};
use std::fmt;
use whitewater_explain::timeline::CUT;

const LETTERS_MAX: usize = 80;
/// A number with fewer digits may be in any message by chance.
const UNIQUE_DIGITS: usize = 6;
/// After these words, a number is an amount, a time or a code.
const NO_LABELS: &str = "is was are were be has have had got of to at in on by for from after than but and or not only with want \
                         code status errno error signal line port pid exit total sum count found ran";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Clue {
    pub text: String,
    /// The word before a short number.
    pub label: Option<String>,
}

impl Clue {
    /// Returns the clues of a line in their order.
    pub(super) fn all_in(line: &str) -> Vec<Clue> {
        let mut clues = Vec::new();
        let mut before = "";
        for raw in line.split(|letter: char| letter.is_whitespace() || "=,;()[]{}/".contains(letter)) {
            if raw.is_empty() {
                continue;
            }
            // Python prints bytes as b'…'.
            let word = raw.strip_prefix("b'").unwrap_or(raw).trim_matches(|letter: char| !letter.is_alphanumeric());
            if let Some(clue) = Clue::of_word(word, before)
                && !clues.contains(&clue)
            {
                clues.push(clue);
            }
            before = word;
        }
        clues
    }

    fn of_word(word: &str, before: &str) -> Option<Clue> {
        // A file may be named after an ID, as in `report-17.csv.gz`. A decimal or an address goes on with a digit.
        if let Some((stem, extension)) = word.split_once('.') {
            let is_file = extension.starts_with(char::is_alphabetic) && Clue::of_word(stem, "").is_some();
            return (is_file && !word.contains(':')).then(|| Clue { text: word.to_owned(), label: None });
        }
        let is_plain = word.chars().all(|letter| letter.is_alphanumeric() || "-_:".contains(letter));
        let unit = word.trim_start_matches(|letter: char| letter.is_ascii_digit());
        let is_node = word.split(':').next().and_then(|host| host.strip_prefix('n')).is_some_and(is_number);
        let is_clock = word.starts_with(char::is_numeric) && word.contains(':');
        let is_duration = ["s", "ms", "us", "ns", "x"].contains(&unit);
        let is_date = word.split('-').map(str::len).eq([4, 2, 2]);
        // A word with at most one digit is mostly a name, such as `n1`, `db0` or `utf8`.
        let is_name =
            !is_number(word) && word.strip_suffix(char::is_numeric).unwrap_or(word).chars().all(char::is_alphabetic);
        let has_digit = word.contains(char::is_numeric) && word.len() <= LETTERS_MAX;
        if !has_digit || !is_plain || is_name || is_node || is_clock || is_duration || is_date || word.starts_with("0x")
        {
            return None;
        }
        let clue = Clue { text: word.to_owned(), label: None };
        if !clue.is_ambiguous() {
            return Some(clue);
        }
        let label = before.to_lowercase();
        let is_noun = label.ends_with(char::is_alphabetic) && !label.ends_with("ed") && !label.ends_with("error");
        (is_noun && NO_LABELS.split(' ').all(|other| other != label)).then_some(Clue { label: Some(label), ..clue })
    }

    /// Returns whether it is another ID of the same kind.
    pub(super) fn is_sibling_of(&self, other: &Clue) -> bool {
        let differs_only_in = |is_digit: fn(char) -> bool| {
            self.to_string().replace(is_digit, "") == other.to_string().replace(is_digit, "")
        };
        let are_hashes = self.text.len() == other.text.len() && differs_only_in(|letter| letter.is_ascii_hexdigit());
        self != other && (differs_only_in(char::is_numeric) || are_hashes)
    }

    /// Returns whether a message has another ID of the same kind.
    pub(super) fn has_sibling_in(&self, text: &str) -> bool {
        let words = text.split(|letter: char| !letter.is_alphanumeric() && !self.text.contains(letter));
        let other = |word: &str| Clue { text: word.to_owned(), label: self.label.clone() };
        let is_like = |other: &Clue| !other.text.is_empty() && other.is_ambiguous() == self.is_ambiguous();
        let mut others = words.map(other).filter(is_like);
        others.any(|other| other.is_sibling_of(self) && other.is_named_in(text))
    }

    pub(super) fn is_ambiguous(&self) -> bool {
        is_number(&self.text) && self.text.len() < UNIQUE_DIGITS
    }

    /// Returns each place at which it stands as a whole word, so that `job-1` is not found in `job-17`.
    fn positions_in(&self, text: &str) -> impl Iterator<Item = usize> {
        let continues = |next: char| next.is_alphanumeric() || CUT.contains(next);
        text.match_indices(&self.text).map(|(start, _)| start).filter(move |start| {
            !text[..*start].ends_with(char::is_alphanumeric) && !text[start + self.text.len()..].starts_with(continues)
        })
    }

    /// Returns where a text surely means this ID. A short number needs its label, as in `order_id=7` or `/orders/7`.
    pub(super) fn position_in(&self, text: &str) -> Option<usize> {
        let Some(label) = self.label.as_deref().and_then(last_noun) else { return self.positions_in(text).next() };
        self.positions_in(text)
            .find(|start| last_noun(&text[..*start]).is_some_and(|noun| noun.eq_ignore_ascii_case(label)))
    }

    pub(in crate::explanation) fn is_named_in(&self, text: &str) -> bool {
        self.position_in(text).is_some()
    }
}

/// Returns the last word of a text other than `id`, in the singular.
fn last_noun(text: &str) -> Option<&str> {
    let mut words = text.rsplit(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    let last = words.next()?;
    let noun = if last.eq_ignore_ascii_case("id") { words.next().unwrap_or(last) } else { last };
    Some(noun.trim_end_matches('s'))
}

fn is_number(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

impl fmt::Display for Clue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.label {
            Some(label) => write!(f, "{label} {}", self.text),
            None => f.write_str(&self.text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_clues_but_amounts_times_and_addresses_are_not() {
        for (said, clues) in [
            ("order 1 was charged 12 times", "order 1"),
            ("2027-01-01 10:00:01 n2: lost [b'job-17'] after 30s", "job-17"),
            ("on db0: order 7 was lost", "order 7"),
            ("account 'alice' has 90, expected 100", ""),
            ("3 jobs failed at 10.0.0.1:7000 with code 5 in app.py:12", ""),
            ("http://n1:7000/files/file-17.csv.gz is gone", "file-17.csv.gz"),
        ] {
            assert_eq!(Vec::from_iter(Clue::all_in(said).iter().map(Clue::to_string)).join(", "), clues);
        }
    }

    #[test]
    fn a_clue_is_no_part_of_a_longer_one() {
        assert_eq!(Clue::all_in("job-1")[0].position_in("job-17 rq:job-1"), Some(10));
    }

    #[test]
    fn a_short_number_counts_only_after_its_label() {
        let order = &Clue::all_in("order 1")[0];
        for text in ["charging order=1", "GET /orders/1", r#"{"amount": 1, "order_id": 1}"#, "POST /order-1"] {
            assert!(order.is_named_in(text), "{text}");
        }
        for text in ["order 11", "worker 1", "SELECT id FROM orders LIMIT 1", "order_id=2 amount=1", "1"] {
            assert!(!order.is_named_in(text), "{text}");
        }
    }

    #[test]
    fn an_id_at_the_cut_of_a_message_may_be_a_longer_one() {
        assert_eq!(Clue::all_in("job-1")[0].position_in(&format!("SET job-1{CUT}")), None);
    }
}
