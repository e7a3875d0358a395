//! Numbers in recorded values. Each number has one form, so that values are equal exactly if they mean the same.
//!
//! A whole number that fits into 64 bits is a JSON integer, however it was written. A fraction is a JSON number if a
//! double keeps all its digits. Any other number is a text of its digits, because it would be rounded otherwise.

use serde_json::{Number, Value, value::RawValue};
use std::collections::BTreeMap;

/// The most zeros that are written out. Beyond that, a number keeps an exponent.
const ZEROS_MAX: i64 = 100;
/// The maximum nesting depth of values. It leaves room for the event around a value, which must stay readable.
const DEPTH_MAX: usize = 100;

/// Parses a decimal number such as `5`, `-5.0` or `5e0`. Returns `None` if the text is not one.
pub fn parse(text: &str) -> Option<Value> {
    if let Ok(number) = text.parse::<i64>() {
        return Some(number.into());
    }
    let sign = if text.starts_with('-') { "-" } else { "" };
    let text = text.strip_prefix(['-', '+']).unwrap_or(text);
    // A history has millions of words, which need none of the following work.
    if !text.starts_with(|first: char| first.is_ascii_digit()) {
        return None;
    }
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all = [whole, fraction].concat();
    if !all.bytes().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    let zeros = all.len() - all.trim_end_matches('0').len();
    let exponent = exponent.parse::<i64>().ok()?.checked_add(zeros as i64 - fraction.len() as i64)?;
    Some(match all.trim_matches('0') {
        "" => 0.into(),
        digits => scaled(sign, digits, exponent),
    })
}

/// Returns `digits` times ten to the power of `exponent`. The digits neither begin nor end with a zero.
fn scaled(sign: &str, digits: &str, exponent: i64) -> Value {
    let places = exponent.unsigned_abs() as usize;
    if (0..=ZEROS_MAX).contains(&exponent) {
        let text = format!("{sign}{digits}{}", "0".repeat(places));
        return integer(&text).unwrap_or(Value::String(text));
    }
    if !(-ZEROS_MAX..0).contains(&exponent) {
        return format!("{sign}{digits}e{exponent}").into();
    }
    let padded = "0".repeat((places + 1).saturating_sub(digits.len())) + digits;
    let (whole, fraction) = padded.split_at(padded.len() - places);
    let text = format!("{sign}{whole}.{fraction}");
    text.parse::<f64>().ok().filter(|double| double.to_string() == text).map_or(Value::String(text), Value::from)
}

/// Returns the integer of 64 bits that is written exactly like this text. No two texts give the same integer.
fn integer(text: &str) -> Option<Value> {
    let number = text.parse::<i64>().map(Number::from).or_else(|_| text.parse::<u64>().map(Number::from)).ok()?;
    (number.to_string() == text).then_some(Value::Number(number))
}

/// Returns the number that a text means, or else the text. Many stores keep all values as text.
pub fn or_text(text: &str) -> Value {
    parse(text).unwrap_or_else(|| text.into())
}

/// Returns whether a value is a whole number of any size.
pub fn is_whole(value: &Value) -> bool {
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|digit| digit.is_ascii_digit());
    let is_large = |text: &str| is_digits(text.strip_prefix('-').unwrap_or(text)) && integer(text).is_none();
    value.is_i64() || value.is_u64() || value.as_str().is_some_and(is_large)
}

/// Parses JSON without rounding its numbers.
///
/// # Errors
/// If the bytes are not JSON, or are nested too deeply.
pub fn from_json(bytes: &[u8]) -> serde_json::Result<Value> {
    exact(serde_json::from_slice(bytes)?, 0)
}

fn exact(raw: &RawValue, depth: usize) -> serde_json::Result<Value> {
    let text = raw.get();
    match text.as_bytes().first() {
        _ if depth > DEPTH_MAX => {
            Err(serde::de::Error::custom(format!("values are nested more than {DEPTH_MAX} deep")))
        }
        Some(b'[') => {
            serde_json::from_str::<Vec<&RawValue>>(text)?.into_iter().map(|item| exact(item, depth + 1)).collect()
        }
        Some(b'{') => {
            let members: BTreeMap<String, &RawValue> = serde_json::from_str(text)?;
            members.into_iter().map(|(name, member)| Ok((name, exact(member, depth + 1)?))).collect()
        }
        Some(b'-' | b'0'..=b'9') => Ok(or_text(text)),
        _ => serde_json::from_str(text),
    }
}

/// Gives the doubles in a value the form of this module: 5.0 becomes 5.
pub fn settle(value: &mut Value) {
    replace(value, &|part| {
        part.as_number().filter(|number| number.is_f64()).and_then(|double| parse(&double.to_string()))
    });
}

/// Returns the value with integers in place of the texts that are written exactly like them, or `None` if it has no such
/// text. Texts such as `007` and `1e3` stay, because they may be ids that differ from `7` and `1000`.
pub fn unquoted(value: &Value) -> Option<Value> {
    fn has_any(value: &Value) -> bool {
        match value {
            Value::String(text) => integer(text).is_some(),
            Value::Array(items) => items.iter().any(has_any),
            Value::Object(members) => members.values().any(has_any),
            _ => false,
        }
    }
    let mut value = has_any(value).then(|| value.clone())?;
    replace(&mut value, &|part| integer(part.as_str()?));
    Some(value)
}

/// Replaces each part of a value that is neither a list nor an object, if `other` has a replacement for it.
fn replace(value: &mut Value, other: &impl Fn(&Value) -> Option<Value>) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| replace(item, other)),
        Value::Object(members) => members.values_mut().for_each(|member| replace(member, other)),
        _ => {
            if let Some(other) = other(value) {
                *value = other;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn numbers_are_equal_exactly_if_they_mean_the_same() {
        let groups: [(&[&str], Value); 11] = [
            (&["5", "5.0", "5e0", "+5", "0.5E+1", "500e-2", "05"], json!(5)),
            (&["0", "-0", "-0.0", "0e99"], json!(0)),
            (&["9007199254740992.0"], json!(1_u64 << 53)),
            (&["9007199254740993.0", "9.007199254740993e15"], json!((1_u64 << 53) + 1)),
            (&["18446744073709551615", "18446744073709551615.0"], json!(u64::MAX)),
            (&["18446744073709551616", "1.8446744073709551616e19"], json!("18446744073709551616")),
            (&["-1e21", "-1000000000000000000000"], json!("-1000000000000000000000")),
            (&["-0.25", "-25e-2", "-0.2500"], json!(-0.25)),
            (&["5.0000000000000000001"], json!("5.0000000000000000001")),
            (&["1e400", "10e399"], json!("1e400")),
            (&["1e-400"], json!("1e-400")),
        ];
        for (texts, value) in groups {
            for text in texts {
                assert_eq!(parse(text).as_ref(), Some(&value), "{text}");
            }
        }
        for text in ["", "-", ".", "e5", "5e", "5 ", "0x5", "5.5.5", "NaN", "--5", "5/0"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    #[test]
    fn json_is_read_without_rounding() {
        let value = from_json(br#" {"a": [5.0, "5.0", 36893488147419103233, true], "b": null} "#).expect("JSON");
        assert_eq!(value, json!({"a": [5, "5.0", "36893488147419103233", true], "b": null}));
        assert!(from_json(b"[5,]").is_err());
        assert!(from_json(("[".repeat(500) + &"]".repeat(500)).as_bytes()).is_err());
    }

    #[test]
    fn different_texts_stay_different() {
        let texts = json!(["7", {"a": "-7"}, "007", "+7", "7e0", "7.0"]);
        assert_eq!(unquoted(&texts), Some(json!([7, {"a": -7}, "007", "+7", "7e0", "7.0"])));
        assert_eq!(unquoted(&json!(["k", 7])), None);
    }
}
