use super::*;
use proptest::prelude::*;

fn found(version: u64, value: &str) -> Versioned {
    Versioned { version, value: value.into() }
}

#[test]
fn a_read_returns_each_key_or_nothing() {
    // header { revision: 5 }, succeeded, responses { range { kvs { key "a", create 2, mod 3, version 2, value "7" }, count 1 } },
    // responses { range {} }
    let answer = b"\x0a\x02\x18\x05\x10\x01\x1a\x12\x0a\x10\x12\x0c\x0a\x01a\x10\x02\x18\x03\x20\x02\x2a\x017\x20\x01\x1a\x02\x0a\x00";
    assert_eq!(values(answer), Some(vec![found(3, "7"), found(0, "")]));
    assert_eq!(has_succeeded(answer), Some(true));
    assert_eq!(values(&answer[..20]), None);
}

#[test]
fn a_write_whose_comparison_failed_has_not_succeeded() {
    assert_eq!(has_succeeded(b"\x0a\x02\x18\x05"), Some(false));
    assert_eq!(has_succeeded(b"\x0a\x02\x18"), None);
}

#[test]
fn a_write_compares_the_revision_of_each_key_that_was_read() {
    let keys = Found::from([("a".to_owned(), found(3, "7"))]);
    let request = write_request(&keys, &BTreeMap::from([("b".to_owned(), b"8".to_vec())]));
    // compare { target: MOD, key "a", mod_revision 3 }, success { put { key "b", value "8" } }
    assert_eq!(request, b"\x0a\x07\x10\x02\x1a\x01a\x30\x03\x12\x08\x12\x06\x0a\x01b\x12\x018");
}

proptest! {
    #[test]
    fn any_answer_is_read_without_a_panic(answer: Vec<u8>) {
        let _ = (values(&answer), has_succeeded(&answer));
    }
}
