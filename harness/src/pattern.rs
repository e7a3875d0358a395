//! Patterns in which `*` stands for any text.

/// Returns whether a pattern describes a whole text.
pub(crate) fn matches(pattern: &str, text: &str) -> bool {
    let (first, rest) = pattern.split_once('*').unwrap_or((pattern, ""));
    if first.len() == pattern.len() {
        return pattern == text;
    }
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    text.strip_prefix(first).and_then(|text| text.strip_suffix(last)).is_some_and(|text| occurs(middle, text))
}

/// Returns whether a pattern describes a part of a text.
pub(crate) fn occurs(pattern: &str, text: &str) -> bool {
    pattern.split('*').try_fold(text, |rest, part| Some(rest.split_once(part)?.1)).is_some()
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

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 2000, ..ProptestConfig::default() })]
        #[test]
        fn a_pattern_matches_as_a_search_of_all_ways_says(pattern in "[aé*]{0,5}", text in "[aé]{0,6}") {
            prop_assert_eq!(matches(&pattern, &text), by_trying(pattern.as_bytes(), text.as_bytes()));
            prop_assert_eq!(occurs(&pattern, &text), by_trying(format!("*{pattern}*").as_bytes(), text.as_bytes()));
        }
    }
}
