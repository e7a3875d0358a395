//! Patterns in which `*` stands for any text.

/// The greatest length of the constant part of a line, in characters.
const PART_MAX: usize = 100;

/// Returns whether a pattern describes a whole text.
pub fn matches(pattern: &str, text: &str) -> bool {
    let (first, rest) = pattern.split_once('*').unwrap_or((pattern, ""));
    if first.len() == pattern.len() {
        return pattern == text;
    }
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    text.strip_prefix(first).and_then(|text| text.strip_suffix(last)).is_some_and(|text| occurs(middle, text))
}

/// Returns whether a pattern describes a part of a text.
pub fn occurs(pattern: &str, text: &str) -> bool {
    pattern.split('*').try_fold(text, |rest, part| Some(rest.split_once(part)?.1)).is_some()
}

/// Replaces each word that has a digit. Such words are numbers, times, addresses and IDs, which differ between runs.
pub fn masked(text: &str, mask: &str) -> String {
    let mut masked = String::new();
    for piece in text.split_inclusive(|letter: char| !letter.is_alphanumeric()) {
        let word = piece.trim_end_matches(|letter: char| !letter.is_alphanumeric());
        masked += if word.contains(|letter: char| letter.is_ascii_digit()) { mask } else { word };
        masked += &piece[word.len()..];
    }
    masked
}

/// Returns a part of a line of a log that other lines of its kind have, too: of the parts without numbers and paths, the
/// one with the most words. A line without such a part of two words has none.
pub fn constant_part(line: &str) -> Option<String> {
    let is_break = |letter: char| letter.is_whitespace() || "\"',=()[]{}".contains(letter);
    let mut parts = vec![String::new()];
    for piece in line.split_inclusive(is_break) {
        match piece.contains(|letter: char| letter.is_ascii_digit() || letter.is_control() || "/*`".contains(letter)) {
            true => parts.push(String::new()),
            false => parts.last_mut()?.push_str(piece),
        }
    }
    let words = |part: &&str| part.split_whitespace().filter(|word| word.contains(char::is_alphabetic)).count();
    let parts = parts.iter().map(|part| part.trim_matches(|letter: char| is_break(letter) || !letter.is_alphabetic()));
    let part = parts.rev().max_by_key(words).filter(|part| words(part) > 1)?;
    Some(part.chars().take(PART_MAX).collect::<String>().trim_end().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    fn by_trying(pattern: &[u8], text: &[u8]) -> bool {
        match pattern {
            [] => text.is_empty(),
            [b'*', rest @ ..] => (0..=text.len()).any(|skipped| by_trying(rest, &text[skipped..])),
            [letter, rest @ ..] => text.first() == Some(letter) && by_trying(rest, &text[1..]),
        }
    }

    #[test]
    fn the_constant_part_of_a_line_has_no_time_and_no_number() {
        for (line, part) in [
            ("81:M 26 Dec 2026 04:36:09.976 * Background saving started by pid 95", "Background saving started by pid"),
            (
                r#"{"level":"info","ts":"2026-12-26T04:36","msg":"saved snapshot","index":7}"#,
                r#"msg":"saved snapshot","index"#,
            ),
            ("2026-12-26 I | raft: 8e9e05c5 became leader at term 2", "became leader at term"),
            ("cannot open the file /runs/raft-kill/wal", "cannot open the file"),
        ] {
            assert_eq!(constant_part(line).as_deref(), Some(part));
            assert!(occurs(part, line));
        }
        assert_eq!(constant_part("Dec 26 04:36:09 ok"), None);
        assert_eq!(masked("member/wal/00a1-0002.wal", "*"), "member/wal/*-*.wal");
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 2000, ..ProptestConfig::default() })]
        #[test]
        fn a_pattern_matches_as_a_search_of_all_ways_says(pattern in "[aé*]{0,5}", text in "[aé]{0,6}") {
            prop_assert_eq!(matches(&pattern, &text), by_trying(pattern.as_bytes(), text.as_bytes()));
            prop_assert_eq!(occurs(&pattern, &text), by_trying(format!("*{pattern}*").as_bytes(), text.as_bytes()));
        }
    }
}
