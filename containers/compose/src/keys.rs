//! The keys of Compose, and how each is treated. A key that is not listed is refused.

use crate::{EXTENSION, Report, error::suggestion};
use Treatment::{Each, Fields, Ignored, Refused, RefusedUnless, Translated, Warned};
use serde_json::Value;

type Keys = &'static [(&'static [&'static str], Treatment)];

/// Each text is the reason for the treatment.
#[derive(Clone, Copy)]
enum Treatment {
    Translated,
    /// A mapping with these keys.
    Fields(Keys),
    /// A list or mapping of mappings with these keys.
    Each(Keys),
    /// It does not change how the services behave.
    Ignored(&'static str),
    /// It is left out, and that may matter.
    Warned(&'static str),
    Refused(&'static str),
    /// Only these values describe a node.
    RefusedUnless(&'static [&'static str], &'static str),
}

const FOR_TOOLS: Treatment = Ignored("only container tools use it");
const LIMIT: Treatment = Warned("nodes have the resources and limits of this machine");
const DEVICES: Treatment = Refused("nodes get no devices of this machine");
const INTERFACES: Treatment = Warned("Whitewater sets up the network interfaces");
const EXTERNAL: Treatment = Refused("nodes reach nothing outside of the stack");

const TOP: Keys =
    &[(&["name", "version", "include", "services", "volumes", "networks", "secrets", "configs", "models"], Translated)];

const SERVICE: Keys = &[
    (&["image", "build", "entrypoint", "command", "environment", "working_dir", "user", "group_add"], Translated),
    (&["hostname", "domainname", "container_name", "links", "extra_hosts"], Translated),
    (&["tmpfs", "volumes_from", "read_only"], Translated),
    (&["extends", "profiles", "scale", "restart", "stop_signal", "stop_grace_period"], Translated),
    (&["env_file"], Each(&[(&["path", "required", "format"], Translated)])),
    (&["depends_on"], Each(&[(&["condition", "required"], Translated), (&["restart"], FOR_TOOLS)])),
    (&["healthcheck"], Fields(HEALTHCHECK)),
    (&["labels"], Translated),
    (&["post_start", "pre_stop"], Each(HOOK)),
    (&["deploy"], Fields(DEPLOY)),
    (&["networks"], Each(NETWORK)),
    (&["volumes"], Each(VOLUME)),
    (&["secrets", "configs"], Each(FILE)),
    (&["ports", "expose"], Ignored("nodes and commands reach each port of a service at its name")),
    (&["init"], Ignored("no program is process 1, as if this were always set")),
    (&["logging"], Ignored("the run folder has all output")),
    (&["label_file", "annotations", "attach", "develop", "isolation"], FOR_TOOLS),
    (&["platform", "pull_policy", "pull_refresh_after"], Ignored("the local image is used")),
    (&["cpus", "cpuset", "cpu_count", "cpu_percent", "cpu_shares", "cpu_quota", "cpu_period"], LIMIT),
    (&["cpu_rt_period", "cpu_rt_runtime", "blkio_config", "storage_opt", "pids_limit", "ulimits"], LIMIT),
    (&["mem_limit", "mem_reservation", "mem_swappiness", "memswap_limit", "shm_size"], LIMIT),
    (&["oom_kill_disable", "oom_score_adj", "cgroup", "cgroup_parent"], LIMIT),
    (&["privileged", "cap_add", "cap_drop", "security_opt", "userns_mode"], Warned("all nodes have the same rights")),
    (&["sysctls"], Warned("nodes have the default settings of the kernel")),
    (&["dns", "dns_opt", "dns_search"], Warned("only the names of the stack resolve")),
    (&["mac_address"], INTERFACES),
    (&["tty"], Warned("a node has no terminal, so programs may buffer their output, and an idle shell ends")),
    (&["stdin_open"], Warned("a node has no input, so a program that only waits for input ends")),
    (
        &["network_mode"],
        RefusedUnless(
            &["bridge", "default"],
            "faults need each node at an address of its own, where the others reach it by name",
        ),
    ),
    (&["ipc", "pid", "uts"], RefusedUnless(&["private", "shareable"], "a node cannot join another namespace")),
    (&["runtime"], RefusedUnless(&["runc", "crun"], "Whitewater runs the nodes itself")),
    (&["devices", "device_cgroup_rules", "gpus"], DEVICES),
    (&["external_links", "provider", "models", "use_api_socket", "credential_spec"], EXTERNAL),
    (&["pre_start"], Refused("this hook does not run, so its work belongs in the entry point or a job")),
];

const HEALTHCHECK: Keys =
    &[(&["test", "disable", "interval", "timeout", "retries", "start_period", "start_interval"], Translated)];

const HOOK: Keys = &[
    (&["command", "user", "working_dir", "environment"], Translated),
    (&["privileged"], Warned("all nodes have the same rights")),
];

const DEPLOY: Keys = &[
    (&["replicas", "mode"], Translated),
    (&["restart_policy"], Fields(RESTART_POLICY)),
    (&["resources"], Fields(&[(&["limits"], LIMIT), (&["reservations"], Fields(RESERVATIONS))])),
    (&["labels", "placement", "endpoint_mode", "update_config", "rollback_config"], FOR_TOOLS),
];

const RESTART_POLICY: Keys = &[(&["condition", "max_attempts"], Translated), (&["delay", "window"], FOR_TOOLS)];
const RESERVATIONS: Keys = &[(&["cpus", "memory"], FOR_TOOLS), (&["devices", "generic_resources"], DEVICES)];

const NETWORK: Keys = &[
    (&["aliases", "ipv4_address"], Translated),
    (&["priority", "gw_priority"], Ignored("there is one network")),
    (&["ipv6_address", "link_local_ips", "mac_address", "interface_name", "driver_opts"], INTERFACES),
];

const VOLUME: Keys = &[
    (&["type", "source", "target", "read_only", "image"], Translated),
    (&["consistency"], FOR_TOOLS),
    (&["bind"], Fields(&[(&["create_host_path"], Translated), (&["propagation", "recursive", "selinux"], FOR_TOOLS)])),
    (&["volume"], Fields(VOLUME_OPTIONS)),
    (&["tmpfs"], Warned("a tmpfs has no options")),
];

const VOLUME_OPTIONS: Keys = &[(&["subpath", "nocopy"], Translated), (&["labels"], FOR_TOOLS)];

const FILE: Keys =
    &[(&["source", "target"], Translated), (&["uid", "gid", "mode"], Warned("a mount sets no owner or mode"))];

pub fn check_top(document: &Value, report: &mut Report) {
    Check { service: None, report }.fields(document, TOP, "");
}

pub fn check_service(name: &str, service: &Value, report: &mut Report) {
    Check { service: Some(name), report }.fields(service, SERVICE, "");
}

struct Check<'a> {
    service: Option<&'a str>,
    report: &'a mut Report,
}

impl Check<'_> {
    fn fields(&mut self, mapping: &Value, keys: Keys, prefix: &str) {
        for (key, value) in mapping.as_object().into_iter().flatten() {
            let path = format!("{prefix}{key}");
            if let Some((_, treatment)) = keys.iter().find(|(names, _)| names.contains(&key.as_str())) {
                self.apply(*treatment, value, &path);
            } else if key == EXTENSION {
                if !prefix.is_empty() {
                    self.report.refuse(self.service, &path, "it has no effect here; put it directly in the service");
                }
            } else if !key.starts_with("x-") || strsim::damerau_levenshtein(key, EXTENSION) <= 2 {
                let known = keys.iter().flat_map(|(names, _)| names.iter().copied()).chain([EXTENSION]);
                self.report.refuse(self.service, &path, format!("this key is unknown; {}", suggestion(key, known)));
            }
        }
    }

    fn apply(&mut self, treatment: Treatment, value: &Value, path: &str) {
        if is_off(value) {
            return;
        }
        match treatment {
            Translated => {}
            Fields(keys) => self.fields(value, keys, &format!("{path}.")),
            Each(keys) => {
                let named = value.as_object().into_iter().flat_map(|mapping| mapping.values());
                for item in named.chain(value.as_array().into_iter().flatten()) {
                    self.fields(item, keys, &format!("{path}."));
                }
            }
            Ignored(reason) => self.report.note(self.service, format!("`{path}` is ignored: {reason}")),
            Warned(reason) => self.report.warn(self.service, format!("`{path}` is ignored: {reason}")),
            RefusedUnless(allowed, _) if allowed.iter().any(|allowed| value == allowed) => {}
            Refused(reason) | RefusedUnless(_, reason) => {
                let remedy = format!(
                    "remove the key, or give the service `{EXTENSION}: {{ignore: [{path}]}}` or `{{skip: true}}`"
                );
                self.report.refuse(self.service, path, format!("{reason}; {remedy}"));
            }
        }
    }
}

fn is_off(value: &Value) -> bool {
    match value {
        Value::String(text) => text.is_empty() || text == "false",
        Value::Array(items) => items.is_empty(),
        Value::Object(mapping) => mapping.is_empty(),
        _ => value.is_null(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_has_each_key_of_a_service_under_its_treatment() {
        let manual = include_str!("../../../docs/reference/compose.md");
        for (names, treatment) in SERVICE {
            let heading = match treatment {
                Translated | Fields(_) | Each(_) => "Translated",
                Ignored(_) => "Without effect",
                Warned(_) => "Ignored with a warning",
                Refused(_) | RefusedUnless(..) => "Refused",
            };
            let section = manual.split("\n### ").find(|section| section.starts_with(heading)).expect(heading);
            for name in *names {
                assert!(section.contains(&format!("`{name}`")), "{name} is not under {heading}");
            }
        }
    }
}
