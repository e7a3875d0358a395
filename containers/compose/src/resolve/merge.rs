//! Merges files, and services that extend others. Both sides are in the long form.

use serde_json::Value;

/// The field that identifies an item of a list whose order matters. Other lists with keys are mappings in the long form.
pub const ITEM_KEY: &str = "x-key-for-merging";

/// `path` has the keys that lead from the top of the file to both values.
pub fn merge(base: &mut Value, later: Value, path: &[&str]) {
    let is_replaced = matches!(
        path,
        ["services", _, "command" | "entrypoint"]
            | ["services", _, "healthcheck", "test"]
            | ["services", _, "environment" | "volumes" | "secrets" | "configs", _]
    );
    match (base, later) {
        (base, later) if is_replaced => *base = later,
        (Value::Object(base), Value::Object(later)) => {
            for (key, value) in later {
                merge(base.entry(&key).or_insert(Value::Null), value, &[path, &[&key]].concat());
            }
        }
        // Most lists of the extension are commands.
        (base, later) if path.contains(&crate::EXTENSION) => *base = later,
        (Value::Array(base), Value::Array(later)) if matches!(path, ["services", _, "post_start" | "pre_stop"]) => {
            base.extend(later);
        }
        (Value::Array(base), Value::Array(later)) => extend(base, later),
        (_, Value::Null) => {}
        (base, later) => *base = later,
    }
}

/// An item replaces an earlier one with the same key, in its place.
pub fn extend(list: &mut Vec<Value>, items: impl IntoIterator<Item = Value>) {
    for item in items {
        match list.iter_mut().find(|earlier| key_of(earlier) == key_of(&item)) {
            Some(earlier) => *earlier = item,
            None => list.push(item),
        }
    }
}

fn key_of(item: &Value) -> &Value {
    item.get(ITEM_KEY).unwrap_or(item)
}

pub fn remove(value: &mut Value, path: &[impl AsRef<str>]) {
    let Value::Object(mapping) = value else { return };
    match path {
        [] => mapping.clear(),
        [key] => drop(mapping.remove(key.as_ref())),
        [key, rest @ ..] => {
            if let Some(inner) = mapping.get_mut(key.as_ref()) {
                remove(inner, rest);
            }
        }
    }
}
