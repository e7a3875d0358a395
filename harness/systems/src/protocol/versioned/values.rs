//! The keys that one operation reads and writes.

use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The values that an operation has read and written. A key that does not exist has the value null.
#[derive(Debug, Default)]
pub(super) struct Values {
    read: BTreeMap<String, Value>,
    written: BTreeMap<String, Value>,
}

impl Values {
    pub fn new(read: impl IntoIterator<Item = (String, Value)>) -> Values {
        Values { read: read.into_iter().collect(), written: BTreeMap::new() }
    }

    pub fn keys_read(self) -> Vec<String> {
        self.read.into_keys().collect()
    }

    /// Returns the new values, encoded as the store keeps them.
    pub fn written(&self) -> BTreeMap<String, Vec<u8>> {
        self.written.iter().map(|(key, value)| (key.clone(), value.to_string().into_bytes())).collect()
    }

    pub fn get(&mut self, key: &str) -> Value {
        match self.written.get(key) {
            Some(value) => value.clone(),
            None => self.read.entry(key.to_owned()).or_default().clone(),
        }
    }

    pub fn set(&mut self, key: &str, value: Value) {
        self.written.insert(key.to_owned(), value);
    }

    /// Returns the value of a key, or `absent` if it does not exist. A value of the wrong type is returned as it is, so
    /// that the checker can report it.
    pub fn get_or(&mut self, key: &str, absent: Value) -> Value {
        Some(self.get(key)).filter(|value| !value.is_null()).unwrap_or(absent)
    }

    /// Adds to a number, and returns the sum.
    pub fn add(&mut self, key: &str, amount: i64) -> Option<i64> {
        let sum = self.get_or(key, json!(0)).as_i64()?.checked_add(amount)?;
        self.set(key, json!(sum));
        Some(sum)
    }

    /// Returns a list, which is empty if the key does not exist. Returns `None` if the value is not a list.
    pub fn list(&mut self, key: &str) -> Option<Vec<Value>> {
        match self.get(key) {
            Value::Null => Some(Vec::new()),
            Value::Array(elements) => Some(elements),
            _ => None,
        }
    }

    /// Appends an element to a list.
    pub fn push(&mut self, key: &str, element: &Value) -> Option<()> {
        let mut elements = self.list(key)?;
        elements.push(element.clone());
        self.set(key, Value::Array(elements));
        Some(())
    }
}
