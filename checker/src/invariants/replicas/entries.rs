//! The data of a node as short lines, so that a difference can be named: `k1 = 5`, `k2[0] = 7`, `k3 has 9`.

use rustc_hash::FxBuildHasher;
use serde_json::Value;
use std::hash::BuildHasher;

/// A hash replaces the rest of a longer value.
const CHARACTERS_MAX: usize = 160;

/// Sorted. Duplicates are numbered.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Entries(Vec<String>);

impl Entries {
    /// The order of an outermost list never counts, and that of inner ones only if they are no sets.
    pub fn of(content: &Value, are_sets: bool) -> Entries {
        let mut entries = Entries::default();
        match content {
            Value::Null => {}
            Value::Object(keys) => keys.iter().for_each(|(key, value)| entries.add(key, value, are_sets)),
            Value::Array(items) => entries.0.extend(items.iter().map(|item| text(item, are_sets))),
            digest => entries.0.push(text(digest, are_sets)),
        }
        entries.0.sort_unstable();
        for equal in entries.0.chunk_by_mut(|one, other| one == other) {
            (2..).zip(&mut equal[1..]).for_each(|(number, entry)| *entry += &format!(" (copy {number})"));
        }
        entries.0.sort_unstable();
        entries
    }

    fn add(&mut self, path: &str, value: &Value, are_sets: bool) {
        match value {
            Value::Object(fields) if !fields.is_empty() => {
                for (name, field) in fields {
                    self.add(&format!("{path}.{name}"), field, are_sets);
                }
            }
            Value::Array(items) if !items.is_empty() => {
                for (index, item) in items.iter().enumerate() {
                    match are_sets {
                        true => self.0.push(format!("{path} has {}", text(item, are_sets))),
                        false => self.add(&format!("{path}[{index}]"), item, are_sets),
                    }
                }
            }
            _ => self.0.push(format!("{path} = {}", text(value, are_sets))),
        }
    }

    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// Returns those that the other node lacks.
    pub fn beyond<'a>(&'a self, other: &Entries) -> Vec<&'a str> {
        let mut others = other.0.iter().peekable();
        let is_own = |entry: &&String| {
            while others.next_if(|other| other < entry).is_some() {}
            others.next_if_eq(entry).is_none()
        };
        self.0.iter().filter(is_own).map(String::as_str).collect()
    }
}

fn text(value: &Value, are_sets: bool) -> String {
    let whole = match value {
        Value::String(text) => text.replace('\n', "\\n"),
        Value::Object(_) => format!("{{{}}}", Entries::of(value, are_sets).0.join(", ")),
        Value::Array(_) if are_sets => format!("[{}]", Entries::of(value, are_sets).0.join(", ")),
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(|it| text(it, are_sets))).join(", ")),
        other => other.to_string(),
    };
    match whole.char_indices().nth(CHARACTERS_MAX) {
        Some((end, _)) => format!("{}… (hash {:x})", &whole[..end], FxBuildHasher.hash_one(&whole)),
        None => whole,
    }
}
