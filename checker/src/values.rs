//! Numbers for values. Values are arbitrary JSON, and equal if they are written alike.

use crate::text::first_few;
use rustc_hash::FxHashMap;
use serde_json::Value;

/// The number of values that a sentence names.
const SHOWN: usize = 12;

/// Values, numbered from 0 in order of appearance.
#[derive(Clone, Debug, Default)]
pub struct Values {
    values: Vec<Value>,
    /// The numbers of integers. Most values are integers, and finding them here is several times faster than in
    /// `others`.
    integers: FxHashMap<i64, u32>,
    others: FxHashMap<Value, u32>,
}

impl Values {
    /// Returns the number of a value. A value that has not been seen before gets the next number.
    pub fn number(&mut self, value: &Value) -> u32 {
        let next = u32::try_from(self.values.len()).unwrap_or(u32::MAX);
        let id = match value.as_i64() {
            Some(integer) => *self.integers.entry(integer).or_insert(next),
            None => match self.others.get(value) {
                Some(&id) => id,
                None => *self.others.entry(value.clone()).or_insert(next),
            },
        };
        if id == next {
            self.values.push(value.clone());
        }
        id
    }

    /// Returns the number of a value, if it has been seen before.
    fn find(&self, value: &Value) -> Option<u32> {
        match value.as_i64() {
            Some(integer) => self.integers.get(&integer).copied(),
            None => self.others.get(value).copied(),
        }
    }

    /// Returns the number of the value in its other form, if that has been seen before: see [`other_form`].
    pub fn in_other_form(&self, id: u32) -> Option<u32> {
        self.find(&other_form(&self.values[id as usize])?)
    }

    /// Formats a value together with its type: `the number 892`, `the text "892"`.
    pub fn with_form(&self, id: u32) -> String {
        with_form(&self.values[id as usize])
    }

    pub fn len(&self) -> usize {
        self.values.len()
    }

    /// Formats a value, without quotes if it is a text.
    pub fn word(&self, id: u32) -> String {
        let value = &self.values[id as usize];
        value.as_str().map_or_else(|| value_text(value), str::to_owned)
    }

    /// Formats a value as [`value_text`] does.
    pub fn text(&self, id: u32) -> String {
        value_text(&self.values[id as usize])
    }

    /// Describes which of the elements `of` were seen: `with 3 and 5 but not 7`. `between` separates the elements that
    /// were seen.
    pub fn presence(&self, seen: &[u32], of: &[u32], between: &str) -> String {
        let text = |ids: Vec<u32>, between: &str| {
            let mut words: Vec<String> = ids.iter().take(SHOWN).map(|&id| self.text(id)).collect();
            if ids.len() > SHOWN {
                words.push(format!("{} more", ids.len() - SHOWN));
            }
            words.join(between)
        };
        let is_twice = |pair: &[u32]| pair[0] == pair[1];
        let with = match seen {
            [one, ..] if seen.len() > 1 && seen.windows(2).all(is_twice) => {
                let times = if seen.len() == 2 { "twice".to_owned() } else { format!("({} times)", seen.len()) };
                format!("with {} {times}", self.text(*one))
            }
            _ => format!("with {}", text(seen.to_vec(), between)),
        };
        let missing: Vec<u32> = of.iter().copied().filter(|element| !seen.contains(element)).collect();
        match (seen, &missing[..]) {
            ([], _) => format!("without {}", text(missing, " or ")),
            (_, []) => with,
            _ => format!("{with} but not {}", text(missing, " or ")),
        }
    }

    /// Lists values, but only the first few of many: `1 2 3 … (100 in all)`.
    pub fn list(&self, ids: &[u32]) -> String {
        first_few(ids.iter().map(|&id| self.text(id)), SHOWN, " ")
    }
}

/// Returns the text that is written like a value, or the value that is written like a text: `"892"` for `892`, and the
/// reverse.
pub fn other_form(value: &Value) -> Option<Value> {
    match value {
        Value::Null => None,
        Value::String(text) => {
            serde_json::from_str(text).ok().filter(|value: &Value| !value.is_null() && !value.is_string())
        }
        value => Some(Value::String(value.to_string())),
    }
}

/// Formats a value together with its type: `the number 892`, `the text "892"`.
pub fn with_form(value: &Value) -> String {
    let form = match value {
        Value::Number(_) => "number",
        Value::String(_) => "text",
        Value::Array(_) => "list",
        _ => "value",
    };
    format!("the {form} {}", value_text(value))
}

/// Formats a value as JSON, and null as `nil`.
pub fn value_text(value: &Value) -> String {
    if value.is_null() { "nil".into() } else { value.to_string() }
}

/// Returns the elements of a list, for which nil stands if it is empty. Returns `None` for any other value.
pub fn as_list(list: &Value) -> Option<&[Value]> {
    if list.is_null() { Some(&[]) } else { list.as_array().map(Vec::as_slice) }
}
