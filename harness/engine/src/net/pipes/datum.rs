//! The keys and values of the services. They stay as the node has written them, so a number may have any size.

use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// Parts that are nested deeper than this are compared as they were written.
const DEPTH_MAX: usize = 100;

/// Returns whether two JSON texts mean the same.
pub(super) fn are_equal(one: &str, other: &str) -> bool {
    one == other || edn(one) == edn(other)
}

/// Returns a JSON text as Maelstrom prints it, in Clojure's notation. Values are equal exactly if these texts are, so the
/// order of an object's members does not count, and 1 differs from 1.0.
pub(super) fn edn(json: &str) -> String {
    nested(json, 0).unwrap_or_else(|| json.to_owned())
}

fn nested(json: &str, depth: usize) -> Option<String> {
    let part = |part: &RawValue| nested(part.get(), depth + 1).unwrap_or_else(|| part.get().to_owned());
    let quoted = |text: &str| serde_json::Value::from(text).to_string();
    Some(match json.as_bytes().first().filter(|_| depth < DEPTH_MAX)? {
        b'[' => {
            let items: Vec<&RawValue> = serde_json::from_str(json).ok()?;
            format!("[{}]", Vec::from_iter(items.into_iter().map(part)).join(" "))
        }
        b'{' => {
            let members: BTreeMap<String, &RawValue> = serde_json::from_str(json).ok()?;
            let members = members.into_iter().map(|(name, value)| format!("{} {}", quoted(&name), part(value)));
            format!("{{{}}}", Vec::from_iter(members).join(", "))
        }
        b'"' => quoted(&serde_json::from_str::<String>(json).ok()?),
        b'n' => "nil".to_owned(),
        b'-' | b'0'..=b'9' if json.contains(['.', 'e', 'E']) => format!("{:?}", json.parse::<f64>().ok()? + 0.0),
        _ => if json == "-0" { "0" } else { json }.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    #[test]
    fn values_are_equal_as_in_clojure() {
        let big = "1267650600228229401496703205376";
        for (one, other) in [(r#"{"a":1,"b":[ 2 ]}"#, r#"{"b":[2],"\u0061":1}"#), ("1.50", "15e-1"), ("-0", "0")] {
            assert!(are_equal(one, other), "{one} {other}");
        }
        for (one, other) in [(big, "1267650600228229401496703205377"), ("1", "1.0"), ("1", "\"1\""), ("[]", "null")] {
            assert!(!are_equal(one, other), "{one} {other}");
        }
        assert_eq!(edn(&format!(r#"{{"b":[1,null,{big}],"a":"x"}}"#)), format!(r#"{{"a" "x", "b" [1 nil {big}]}}"#));
        assert!(!are_equal(&("[".repeat(5000) + &"]".repeat(5000)), "[]"));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(7), ..ProptestConfig::default() })]

        #[test]
        fn the_layout_of_a_value_does_not_count(
            values in prop::array::uniform2(prop::collection::btree_map("[a\" ]?", prop::collection::vec(0..2, 0..3), 0..2)),
        ) {
            let [one, other] = &values;
            let texts = (serde_json::to_string(one)?, serde_json::to_string_pretty(other)?);
            prop_assert_eq!(are_equal(&texts.0, &texts.1), one == other);
        }
    }
}
