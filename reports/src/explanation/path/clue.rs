//! Finds the IDs in the words of a failure, such as `job-17`, or the 7 of `order 7 was charged 2 times`.

use super::blame::blamed;
use serde::{Deserialize, Serialize};
use std::fmt;
use whitewater_explain::timeline::CUT;
use whitewater_model::{checker::Violation, verdict::Accusation};

pub(super) const CLUES_MAX: usize = 4;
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
    pub(super) fn of_value(value: u64) -> Clue {
        Clue { text: value.to_string(), label: None }
    }

    /// Returns the clues of a failure, the best one first.
    pub fn of_failure(accusation: &Accusation, violation: &Violation) -> Vec<Clue> {
        blamed(accusation, violation).into_iter().map(|(clue, _)| clue).collect()
    }

    pub(super) fn all_in(said: &str) -> Vec<Clue> {
        let mut clues = Vec::new();
        for line in said.lines() {
            let words = line.split(|letter: char| letter.is_whitespace() || "=,;()[]{}".contains(letter));
            let mut before = "";
            for raw in words.filter(|raw| !raw.is_empty()) {
                // Python prints bytes as b'…'.
                let word = raw.strip_prefix("b'").unwrap_or(raw).trim_matches(|letter: char| !letter.is_alphanumeric());
                let clue = Clue::of_word(
                    word,
                    before,
                    raw.starts_with(['\'', '"', '`']) && raw.trim_end_matches([':', '.']).ends_with(['\'', '"', '`']),
                );
                clues.extend(clue.filter(|clue| !clues.contains(clue)));
                before = word;
            }
        }
        clues.sort_by_key(Clue::may_be_name);
        clues.truncate(CLUES_MAX);
        clues
    }

    /// A word with at most one digit is often a name, such as `db0` or `utf8`.
    pub(super) fn may_be_name(&self) -> bool {
        self.label.is_none()
            && self.text.strip_suffix(char::is_numeric).unwrap_or(&self.text).chars().all(char::is_alphabetic)
    }

    fn of_word(word: &str, before: &str, is_quoted: bool) -> Option<Clue> {
        let is_plain = word.chars().all(|letter| letter.is_alphanumeric() || "-_:".contains(letter));
        let unit = word.trim_start_matches(|letter: char| letter.is_ascii_digit());
        let is_node = word.strip_prefix('n').is_some_and(is_number);
        let is_time =
            word.starts_with(char::is_numeric) && word.contains(':') || ["s", "ms", "us", "ns", "x"].contains(&unit);
        let is_date = word.split('-').map(str::len).eq([4, 2, 2]);
        if !is_plain
            || is_node
            || is_time
            || is_date
            || word.starts_with("0x")
            || !(1..=LETTERS_MAX).contains(&word.len())
        {
            return None;
        }
        let clue = Clue { text: word.to_owned(), label: None };
        if !clue.is_ambiguous() {
            let names_program = ["command", "check"].contains(&before);
            return (is_quoted && !names_program || word.contains(char::is_numeric)).then_some(clue);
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
        let are_words = !self.text.contains(char::is_numeric) && !other.text.contains(char::is_numeric);
        self != other && (differs_only_in(char::is_numeric) || are_hashes || are_words)
    }

    pub(in crate::explanation) fn is_ambiguous(&self) -> bool {
        is_number(&self.text) && self.text.len() < UNIQUE_DIGITS
    }

    /// Returns where it stands as a whole word, so that `job-1` is not found in `job-17`.
    pub(super) fn position_in(&self, text: &str) -> Option<usize> {
        let mut starts = text.match_indices(&self.text).map(|(start, _)| start);
        starts.find(|start| {
            !text[..*start].ends_with(char::is_alphanumeric)
                && !text[start + self.text.len()..]
                    .starts_with(|next: char| next.is_alphanumeric() || CUT.contains(next))
        })
    }

    /// Returns whether a line surely means this ID. A short number needs its label.
    pub(in crate::explanation) fn is_named_in(&self, line: &str) -> bool {
        if self.is_ambiguous() { Clue::all_in(line).contains(self) } else { self.position_in(line).is_some() }
    }
}

fn is_number(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

impl fmt::Display for Clue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.label.iter().try_for_each(|label| write!(f, "{label} "))?;
        f.write_str(&self.text)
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
            ("on db0: order 7 was lost", "order 7, db0"),
            ("account 'alice' has 90, expected 100", "alice"),
            ("3 jobs failed at 10.0.0.1:7000 with code 5 in app.py:12", ""),
        ] {
            assert_eq!(Vec::from_iter(Clue::all_in(said).iter().map(Clue::to_string)).join(", "), clues);
        }
    }

    #[test]
    fn a_clue_is_no_part_of_a_longer_one() {
        assert_eq!(Clue::all_in("job-1")[0].position_in("job-17 rq:job-1"), Some(10));
        let order = &Clue::all_in("order 1")[0];
        assert_eq!(
            ["charging order=1", "order 11", "worker 1"].map(|line| order.is_named_in(line)),
            [true, false, false]
        );
    }

    #[test]
    fn an_id_at_the_cut_of_a_message_may_be_a_longer_one() {
        assert_eq!(Clue::all_in("job-1")[0].position_in(&format!("SET job-1{CUT}")), None);
    }
}
