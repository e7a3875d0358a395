//! Rewrites the short forms of Compose, so that files can be merged key by key.
//!
//! Afterwards each scalar is a string, each path starts at the folder of the main file, and mounts are mappings by
//! target. A value of a wrong type stays, and is refused when the model is read.

use super::{
    items,
    merge::{ITEM_KEY, extend},
};
use crate::Mapping;
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    path::{Component, Path, PathBuf},
};

pub struct Paths<'a> {
    /// The absolute folder of the main file.
    pub root: &'a Path,
    /// The folder at which the paths of this file start.
    pub folder: &'a Path,
    pub home: Option<&'a String>,
}

impl Paths<'_> {
    pub fn resolve(&self, written: &str) -> PathBuf {
        let path = match (Path::new(written).strip_prefix("~"), self.home) {
            (Ok(rest), Some(home)) => Path::new(home).join(rest),
            _ => self.folder.join(written),
        };
        let path = clean(&path);
        clean(path.strip_prefix(self.root).unwrap_or(&path))
    }

    fn rewrite(&self, value: Option<&mut Value>) {
        if let Some(Value::String(path)) = value {
            *path = self.resolve(path).display().to_string();
        }
    }
}

/// Removes `.` and `..` without following links, as Compose does.
pub fn clean(path: &Path) -> PathBuf {
    let mut parts = Vec::new();
    for part in path.components() {
        match (part, parts.last()) {
            (Component::CurDir, _) | (Component::ParentDir, Some(Component::RootDir)) => {}
            (Component::ParentDir, Some(Component::Normal(_))) => drop(parts.pop()),
            _ => parts.push(part),
        }
    }
    if parts.is_empty() { PathBuf::from(".") } else { parts.into_iter().collect() }
}

pub fn rewrite(document: &mut Value, paths: &Paths<'_>) {
    for section in super::SECTIONS {
        let Some(Value::Object(entries)) = document.get_mut(section) else { continue };
        for entry in entries.values_mut() {
            if entry.is_null() {
                *entry = json!({});
            }
            let Value::Object(fields) = entry else { continue };
            for (key, value) in fields.iter_mut().filter(|(key, value)| !key.starts_with("x-") && !value.is_null()) {
                stringify(value);
                match (section, key.as_str()) {
                    ("services", _) => *value = service_field(key, value.take(), paths),
                    (_, "file") => paths.rewrite(Some(value)),
                    (_, "driver_opts") => paths.rewrite(value.get_mut("device")),
                    (_, "external") if value.is_object() => *value = json!("true"),
                    _ => {}
                }
            }
        }
    }
}

fn stringify(value: &mut Value) {
    match value {
        Value::Null | Value::String(_) => {}
        // Compose writes 1.0 as 1.
        Value::Bool(_) | Value::Number(_) => *value = value.to_string().trim_end_matches(".0").into(),
        Value::Array(items) => items.iter_mut().for_each(stringify),
        Value::Object(mapping) => mapping.values_mut().for_each(stringify),
    }
}

fn service_field(key: &str, value: Value, paths: &Paths<'_>) -> Value {
    match key {
        "environment" | "labels" => mapping(value, |item| split(item, &['='])),
        "extra_hosts" => extra_hosts(value),
        "depends_on" => mapping(value, |name| (name, json!({"condition": "service_started", "required": "true"}))),
        "networks" => mapping(value, |name| (name, Value::Null)),
        "build" => expand(value, "context"),
        "extends" => expand(value, "service"),
        "post_start" | "pre_stop" => items(value).into_iter().map(hook).collect(),
        "tmpfs" => items(value).into(),
        "env_file" => {
            let mut files = Vec::new();
            extend(&mut files, items(value).into_iter().map(|file| env_file(file, paths)));
            files.into()
        }
        "volumes" => by_target(value, "/", |item| volume(item, paths)),
        "secrets" => by_target(value, "/run/secrets", |item| expand(item, "source")),
        "configs" => by_target(value, "/", |item| expand(item, "source")),
        _ => value,
    }
}

/// Turns a string into a mapping with one key.
pub fn expand(value: Value, key: &str) -> Value {
    if value.is_string() { json!({key: value}) } else { value }
}

fn mapping(value: Value, entry: fn(&str) -> (&str, Value)) -> Value {
    match &value {
        Value::Array(items) if items.iter().all(Value::is_string) => {
            items.iter().filter_map(Value::as_str).map(entry).collect()
        }
        _ => value,
    }
}

fn split<'a>(item: &'a str, separators: &[char]) -> (&'a str, Value) {
    item.split_once(separators).map_or((item, Value::Null), |(name, value)| (name, value.into()))
}

fn hook(mut value: Value) -> Value {
    if let Some(variables) = value.get_mut("environment") {
        *variables = mapping(variables.take(), |item| split(item, &['=']));
    }
    value
}

/// Gives each host a list of addresses, to which later entries and files add.
fn extra_hosts(value: Value) -> Value {
    let entries = match value {
        Value::Object(hosts) => Vec::from_iter(hosts),
        Value::Array(entries) if entries.iter().all(Value::is_string) => {
            let pairs = entries.iter().filter_map(Value::as_str).map(|entry| split(entry, &['=', ':']));
            pairs.map(|(name, address)| (name.to_owned(), address)).collect()
        }
        wrong => return wrong,
    };
    let mut hosts: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    for (name, addresses) in entries {
        extend(hosts.entry(name).or_default(), items(addresses));
    }
    hosts.into_iter().collect()
}

fn env_file(value: Value, paths: &Paths<'_>) -> Value {
    let mut file = expand(value, "path");
    // Compose compares the paths as they are written, so `./a.env` does not replace `a.env`.
    if let Some(written) = file["path"].as_str() {
        file[ITEM_KEY] = format!("{}/{written}", paths.folder.display()).into();
    }
    paths.rewrite(file.get_mut("path"));
    file
}

fn by_target(value: Value, folder: &str, long_form: impl Fn(Value) -> Value) -> Value {
    let mut mounts = Mapping::new();
    for mount in items(value).into_iter().map(long_form) {
        let target = mount["target"].as_str().or(mount["source"].as_str()).unwrap_or_default();
        mounts.insert(clean(&Path::new(folder).join(target)).display().to_string(), mount);
    }
    mounts.into()
}

fn volume(mut value: Value, paths: &Paths<'_>) -> Value {
    if let Value::String(short) = &value {
        value = short_volume(short);
    }
    if value["type"] == "bind" {
        paths.rewrite(value.get_mut("source"));
    }
    value
}

fn short_volume(text: &str) -> Value {
    let Some((source, rest)) = text.split_once(':') else { return json!({"type": "volume", "target": text}) };
    let (target, options) = rest.split_once(':').unwrap_or((rest, ""));
    let has = |option: &str| options.split(',').any(|it| it == option).to_string();
    json!({
        "type": if source.starts_with(['.', '/', '~']) { "bind" } else { "volume" },
        "source": source,
        "target": target,
        "read_only": has("ro"),
        "volume": {"nocopy": has("nocopy")},
    })
}
