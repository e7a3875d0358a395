use super::*;
use crate::Verdict::{self, Invalid, Unknown, Valid};
use proptest::prelude::*;

fn read(text: &[u8]) -> Assertions {
    let mut all = Assertions::default();
    text.split_inclusive(|byte| *byte == b'\n').for_each(|line| all.add(line, &Source::default(), 0));
    all
}

fn line(fields: &str) -> String {
    format!("{{\"antithesis_assert\": {{\"message\": \"m\", {fields}}}}}\n")
}

fn verdict(all: &Assertions) -> Option<Verdict> {
    all.judge(&[], 0).map(|result| result.verdict)
}

#[test]
fn each_kind_has_its_verdict_and_its_gap() {
    for (fields, expected, reached) in [
        (r#""condition": true"#, Valid, Some(1)),
        (r#""condition": false"#, Invalid, Some(1)),
        (r#""condition": false, "hit": false"#, Valid, Some(0)),
        (r#""condition": false, "hit": false, "must_hit": false"#, Valid, None),
        (r#""condition": false, "must_hit": false"#, Invalid, None),
        (r#""condition": false, "assert_type": "sometimes""#, Valid, Some(0)),
        (r#""condition": true, "display_type": "Sometimes""#, Valid, Some(1)),
        (r#""condition": false, "assert_type": "reachability", "must_hit": true"#, Valid, Some(1)),
        (r#""condition": true, "assert_type": "reachability", "must_hit": false"#, Invalid, None),
        (r#""condition": false, "details": ["\"NaN\\", NaN, -Infinity, "\udc80"]"#, Invalid, Some(1)),
        (r#""condition": "false""#, Unknown, None),
        (r#""conditon": false"#, Unknown, None),
        (r#""condition": false, "details": {"#, Unknown, None),
    ] {
        let all = read(line(fields).as_bytes());
        assert_eq!((verdict(&all), all.situations().next().map(|it| it.count)), (Some(expected), reached), "{fields}");
    }
    assert_eq!(verdict(&read(b"{\"an event\": 1}\r\n\n")), None);
}

#[test]
fn no_event_of_an_sdk_is_unknown_or_hides_a_failure() {
    let deep = "[".repeat(1000) + &"]".repeat(1000);
    let like_failure = r#"{"message": "m", "condition": false}"#;
    let nested = line(r#""condition": false"#);
    for details in [like_failure, nested.trim(), &deep, "null", "7", "1e999", "[nan, -nan, -inf]", r#"{"\ud800": 1}"#] {
        for name in ["event", "", "message", "condition", r"\udc80", "antithesis_guidance", "antithesis_setup"] {
            assert_eq!(verdict(&read(format!("{{\"{name}\": {details}}}\n").as_bytes())), None, "{name} {details}");
        }
        let failure = line(&format!(r#""details": {details}, "condition": false"#));
        assert_eq!(verdict(&read(failure.as_bytes())), Some(Invalid), "{details}");
        let setup = format!(r#"{{"antithesis_setup": {{"details": {details}, "status": "complete"}}}}"#);
        assert!(read(setup.as_bytes()).setup.is_some(), "{details}");
    }
    assert!(read(br#"{"antithesis_setup":"complete"}"#).setup.is_some());
    assert_eq!(verdict(&read(nested.replace(r#""m""#, r#""\ud83d""#).as_bytes())), Some(Invalid));
    assert_eq!(verdict(&read(format!("{}{{\"event\": 1}}\n", nested.trim()).as_bytes())), Some(Invalid));
    assert_eq!(verdict(&read(br#"{"event": {"condition": false, "mess"#)), Some(Valid));
    assert_eq!(verdict(&read(b"{\"event\": {\"a{\"event\": 1}\n")), None);
    for mistake in [like_failure.to_owned(), nested.replace("_assert", "_asert"), format!("[{}]", nested.trim())] {
        assert_eq!(verdict(&read(mistake.as_bytes())), Some(Unknown), "{mistake}");
    }
}

#[test]
fn a_cut_line_that_may_be_a_failure_is_never_valid() {
    for (fields, expected) in [
        (r#""condition": false"#, Unknown),
        (r#""assert_type": "reachability", "must_hit": false"#, Unknown),
        (r#""condition": true"#, Valid),
        (r#""condition": true, "details": {"condition": false}"#, Valid),
        (r#""condition": false, "details": {"hit": false}"#, Unknown),
        (r#""hit": false, "condition": false"#, Valid),
        (r#""assert_type": "sometimes", "condition": false"#, Valid),
    ] {
        assert_eq!(verdict(&read(line(fields).trim_end_matches("}\n").as_bytes())), Some(expected), "{fields}");
    }
}

#[test]
fn a_failure_counts_beyond_the_limit_of_messages() {
    let holding =
        (0..=ASSERTIONS_MAX).map(|number| line("\"condition\": true").replace("\"m\"", &format!("\"{number}\"")));
    let mut all = read(String::from_iter(holding).as_bytes());
    assert_eq!((all.rows.len(), verdict(&all)), (ASSERTIONS_MAX, Some(Unknown)));
    all.add(line("\"condition\": false").as_bytes(), &Source::default(), 0);
    assert_eq!(verdict(&all), Some(Invalid));
}

proptest! {
    #[test]
    fn nothing_before_a_failure_hides_it(noise: Vec<u8>, length in 0..58_usize) {
        let (cut, failure) = (line("\"condition\": true"), line("\"condition\": false"));
        let text = [&noise, &cut.as_bytes()[..length], failure.as_bytes()].concat();
        prop_assert_eq!(verdict(&read(&text)), Some(Invalid));
        prop_assert_eq!(verdict(&read((cut[..length].to_owned() + &cut).as_bytes())), Some(Valid));
    }
}
