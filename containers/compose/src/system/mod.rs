//! Writes the system file of a stack.

mod addresses;
mod mounts;
mod names;
mod purpose;
mod role;
mod start_limit;
mod template;
mod volumes;
mod words;

use crate::{EXTENSION, Mapping, Report, Stack};
use addresses::Addresses;
use names::Names;
use purpose::Purposes;
use role::Context;
use serde_json::{Value, json};
use std::time::Duration;
use volumes::Volumes;

/// The text is only valid if the report has no refusal afterwards.
pub fn write(stack: &Stack, report: &mut Report) -> String {
    let addresses = Addresses::new(stack, report);
    let names = Names::new(stack, &addresses, report);
    let mounts = mounts::collect(stack, report);
    let volumes = Volumes::new(stack, &mounts, report);
    let purposes = Purposes::new(stack, &mounts, &names, &addresses);
    let first = purposes.first_role(report);
    let context = Context { stack, addresses, names, mounts, volumes, purposes };

    let mut file = json!({"node": {}});
    for (name, service) in stack.services() {
        let mut table = role::table(name, &context, report);
        let place = if first == Some(name) {
            file["test"] = json!({"nodes": table.remove("count").unwrap_or(json!(1))});
            table.insert("role".to_owned(), name.into());
            &mut file["node"]
        } else {
            &mut file["roles"][name]
        };
        *place = table.into();
        patch(place, &service.extension.role);
        if service.extension.role.contains_key("role") {
            report.refuse(name, "x-whitewater.role", "a role has the name of its service; remove the key");
        }
    }
    check_extension(&stack.definitions.extension, report);
    patch(&mut file, &stack.definitions.extension);
    if let Some(Value::Object(node)) = file.get_mut("node") {
        raise_start_limit(node, stack, report);
    }
    match toml::Value::try_from(file).and_then(|file| toml::to_string(&file)) {
        Ok(text) => text,
        Err(error) => {
            report.refuse(None, EXTENSION, format!("{error}; remove empty items of lists, and numbers over 63 bits"));
            String::new()
        }
    }
}

fn check_extension(extension: &Mapping, report: &mut Report) {
    for (key, value) in extension {
        let reason = match key.as_str() {
            "roles" => "put the keys of a role in the `x-whitewater` of its service",
            _ if value.is_object() => continue,
            _ => {
                "only tables of a system file belong here; put settings under `test`, and `role` or `fail_over` under `node`"
            }
        };
        report.refuse(None, &format!("{EXTENSION}.{key}"), reason);
    }
}

/// Merges tables key by key. Null removes a key, and any other value replaces it.
fn patch(target: &mut Value, changes: &Mapping) {
    let mut table = if let Value::Object(table) = target.take() { table } else { Mapping::new() };
    for (key, change) in changes {
        match change {
            Value::Null => drop(table.remove(key)),
            Value::Object(inner) => patch(table.entry(key).or_insert(Value::Null), inner),
            _ => drop(table.insert(key.clone(), change.clone())),
        }
    }
    *target = table.into();
}

fn raise_start_limit(node: &mut Mapping, stack: &Stack, report: &mut Report) {
    let fail_over = node.get("fail_over").and_then(|time| humantime::parse_duration(time.as_str()?).ok());
    if !node.contains_key("start_limit")
        && let Some(limit) = start_limit::needed(stack, fail_over).map(time_text)
    {
        report.note(None, format!("`start_limit` is {limit}, because the health checks allow that long"));
        node.insert("start_limit".to_owned(), limit.into());
    }
}

fn time_text(time: Duration) -> String {
    if time.subsec_millis() == 0 { format!("{}s", time.as_secs()) } else { format!("{}ms", time.as_millis()) }
}
