//! Merges files, and services that extend others. Both sides are in the long form.

use serde_json::Value;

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
        (Value::Array(base), Value::Array(mut later)) => {
            later.retain(|item| !base.contains(item));
            base.extend(later);
        }
        (_, Value::Null) => {}
        (base, later) => *base = later,
    }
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
