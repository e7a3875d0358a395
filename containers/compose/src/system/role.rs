//! Writes the table of one role.

use super::{
    addresses::Addresses,
    mounts::{Mounts, Source},
    names::Names,
    purpose::{Purpose, Purposes},
    template::template,
    volumes::Volumes,
    words,
};
use crate::{
    Mapping, Report, Stack,
    model::{Condition, Healthcheck, Hook, Parsed, Service, Strings, Time},
    resolve::Project,
};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// No test has this many nodes.
const REPLICAS_MAX: u32 = 100;

/// The label with which set-ups for Antithesis keep faults from a service, and its words with the groups that they stand for.
const EXEMPTION_LABEL: &str = "com.antithesis.exclude_from_faults";
const EXEMPTION_WORDS: [(&str, &str); 4] =
    [("network", "network"), ("kill", "crashes"), ("pause", "pauses"), ("stop", "shutdowns")];

/// The facts about the whole stack that each role needs.
pub struct Context<'a> {
    pub stack: &'a Stack,
    pub addresses: Addresses<'a>,
    pub names: Names<'a>,
    pub mounts: BTreeMap<&'a str, Mounts>,
    pub volumes: Volumes,
    pub purposes: Purposes<'a>,
}

pub fn table(name: &str, context: &Context<'_>, report: &mut Report) -> Mapping {
    let mut role = Role { name, service: &context.stack.services[name], context, report, table: Mapping::new() };
    role.purpose();
    role.process();
    role.names();
    role.mounts();
    role.health();
    role.start_order();
    role.restart();
    role.stop();
    role.hooks();
    role.exempt();
    role.table
}

struct Role<'a> {
    name: &'a str,
    service: &'a Service,
    context: &'a Context<'a>,
    report: &'a mut Report,
    table: Mapping,
}

impl Role<'_> {
    /// Sets a key, unless its value is empty.
    fn set(&mut self, key: &str, value: impl Into<Value>) {
        let value = value.into();
        if ![Value::Null, json!(""), json!([]), json!({})].contains(&value) {
            self.table.insert(key.to_owned(), value);
        }
    }

    fn is_overridden(&self, key: &str) -> bool {
        self.service.extension.role.contains_key(key)
    }

    fn purpose(&mut self) {
        let (purpose, note) = self.context.purposes.of(self.name);
        self.report.note(self.name, note);
        match purpose {
            Purpose::Tested => {}
            Purpose::Dependency => self.set("dependency", true),
            Purpose::Job => self.set("job", true),
        }
        let replicas = self.service.replicas();
        if replicas > REPLICAS_MAX {
            self.report.refuse(self.name, "deploy.replicas", "these are too many nodes; set `count` in `x-whitewater`");
        }
        if replicas > 1 {
            self.set("count", replicas);
        }
        if replicas > 1 && purpose != Purpose::Job && !self.is_overridden("needs") {
            self.set("needs", "all");
            self.report
                .note(self.name, "service is demanded only while all replicas are healthy; `needs` demands more");
        }
    }

    fn process(&mut self) {
        let service = self.service;
        self.set("image", service.image.as_str());
        self.set("working_directory", service.working_dir.as_str());
        // `${UID}:${GID}` leaves a colon if the variables are not set.
        self.set("user", service.user.trim_end_matches(':'));
        self.set("groups", service.group_add.clone());
        if let Some(words) = self.command("entrypoint", service.entrypoint.as_ref()) {
            self.table.insert("entrypoint".to_owned(), if words == [""] { json!([]) } else { words.into() });
        }
        let command = self.command("command", service.command.as_ref());
        self.set("command", command);
        let environment = self.environment("environment", &service.environment);
        self.set("environment", environment);
        let unset = service.environment.iter().filter(|(_, value)| value.is_none());
        self.set("unset_environment", Vec::from_iter(unset.map(|(name, _)| name.as_str())));
    }

    fn environment(&mut self, key: &str, variables: &BTreeMap<String, Option<String>>) -> Mapping {
        let mut environment = Mapping::new();
        for (name, value) in variables {
            if let Some(value) = value {
                environment.insert(name.clone(), self.template(&format!("{key}.{name}"), value).into());
            }
        }
        environment
    }

    fn command(&mut self, key: &str, written: Option<&Strings>) -> Option<Vec<String>> {
        let text = match written.filter(|_| !self.is_overridden(key))? {
            Strings::List(words) => return Some(self.templates(key, words)),
            Strings::One(text) => text,
        };
        let Some(split) = words::split(text) else {
            self.report.refuse(
                self.name,
                key,
                "a quote, bracket or escape is not complete; correct it, or write a list",
            );
            return None;
        };
        if let Some(operator) = split.operator {
            self.report
                .warn(self.name, format!("`{key}` ends before `{operator}`, as in Compose, because no shell runs it"));
        }
        Some(self.templates(key, &split.words))
    }

    fn templates(&mut self, key: &str, words: &[String]) -> Vec<String> {
        words.iter().map(|word| self.template(key, word)).collect()
    }

    fn template(&mut self, key: &str, text: &str) -> String {
        self.context.addresses.check_subnets(self.name, &format!("`{key}`"), text, self.report);
        template(text, &self.context.addresses).unwrap_or_else(|mistake| {
            self.report.refuse(self.name, key, mistake.to_string());
            String::new()
        })
    }

    fn names(&mut self) {
        let Context { stack, names, .. } = self.context;
        self.set("hostname", self.service.hostname.as_str());
        self.set("domainname", self.service.domainname.as_str());
        self.set("aliases", names.aliases(self.name));
        self.set("extra_hosts", json!(names.extra_hosts.get(self.name)));
        if self.service.container_name.is_empty() {
            let numbers = 1..=self.service.replicas().min(REPLICAS_MAX);
            let Project { name: project, separator, .. } = &stack.project;
            let containers =
                Vec::from_iter(numbers.map(|number| format!("{project}{separator}{}{separator}{number}", self.name)));
            self.set("host_names", containers);
        }
    }

    fn mounts(&mut self) {
        let Context { addresses, mounts, volumes, .. } = self.context;
        let mounts = &mounts[self.name];
        addresses.check_mounts(self.name, mounts, self.report);
        self.set(
            "mounts",
            Value::from_iter(mounts.iter().map(|(target, mount)| (target, volumes.text(&mount.source)))),
        );
        let empty = mounts.iter().filter(|(_, mount)| mount.starts_empty && matches!(mount.source, Source::Volume(_)));
        self.set("starts_empty", Vec::from_iter(empty.map(|(target, _)| target.as_str())));
        let root = self.service.read_only.0.then_some("/");
        let targets = mounts.iter().filter(|(_, mount)| mount.is_read_only).map(|(target, _)| target.as_str());
        self.set("read_only", Vec::from_iter(root.into_iter().chain(targets)));
    }

    fn health(&mut self) {
        const KEY: &str = "healthcheck.test";
        let Some(check) = &self.service.healthcheck else { return };
        if self.is_overridden("ready") || self.context.purposes.of(self.name).0 == Purpose::Job {
            return;
        }
        if check.is_disabled() {
            return self.set("ready", "running");
        }
        // Zero stands for the default.
        let timeout = check.timeout.map(|Parsed(time)| *time).filter(|time| !time.is_zero());
        self.set("health_timeout", timeout.map(super::time_text));
        // Even an empty table gives the check the schedule of the image, or that of Docker.
        self.table.insert("health_schedule".to_owned(), schedule(check).into());
        let (form, words) = match &check.test {
            Some(script @ Strings::One(_)) => ("CMD-SHELL", script.as_slice()),
            Some(Strings::List(words)) if !words.is_empty() => (words[0].as_str(), &words[1..]),
            _ => return,
        };
        let mut command = match (form, words) {
            ("CMD", [_, ..]) => Vec::new(),
            ("CMD-SHELL", [_, ..]) => vec!["/bin/sh".to_owned(), "-c".to_owned()],
            _ => return self.report.refuse(self.name, KEY, "write CMD or CMD-SHELL, and then the command"),
        };
        command.extend(self.templates(KEY, words));
        self.set("ready", command);
    }

    fn start_order(&mut self) {
        let conditions = self.service.depends_on.iter().map(|(other, dependency)| match dependency.condition {
            Condition::Started => (other, "started"),
            Condition::Healthy => (other, "ready"),
            Condition::Completed => (other, "completed"),
        });
        self.set("depends_on", Value::from_iter(conditions));
    }

    fn restart(&mut self) {
        let service = self.service;
        let (key, policy, attempts) = match (&service.deploy.restart_policy, service.restart.split_once(':')) {
            (Some(policy), _) => {
                ("deploy.restart_policy", policy.condition.as_deref().unwrap_or("any"), policy.max_attempts.as_deref())
            }
            (None, Some((policy, attempts))) => ("restart", policy, Some(attempts)),
            (None, None) => ("restart", service.restart.as_str(), None),
        };
        let is_job = self.context.purposes.of(self.name).0 == Purpose::Job;
        match policy {
            "" | "no" | "none" | "false" => return,
            "always" | "unless-stopped" | "any" if !is_job => self.set("supervised", true),
            "always" | "unless-stopped" | "any" | "on-failure" => self.set("supervised", "on-failure"),
            _ => self.report.refuse(
                self.name,
                key,
                format!("`{policy}` is unknown; write no, always, unless-stopped or on-failure"),
            ),
        }
        if attempts.is_some_and(|attempts| attempts != "0") {
            self.report
                .warn(self.name, format!("the limit in `{key}` is ignored: a node is restarted any number of times"));
        }
    }

    fn stop(&mut self) {
        self.set("stop_grace", self.service.stop_grace_period.map(|Parsed(time)| super::time_text(*time)));
        self.set("stop_signal", self.service.stop_signal.as_str());
    }

    fn exempt(&mut self) {
        let Some(Some(label)) = self.service.labels.get(EXEMPTION_LABEL) else { return };
        let label = label.to_lowercase();
        let words = Vec::from_iter(label.split(',').map(str::trim).filter(|word| !word.is_empty()));
        if EXEMPTION_WORDS.iter().all(|(word, _)| words.contains(word)) {
            // The label has no words for the other faults.
            return self.set("exempt", true);
        }
        let mut groups = Vec::new();
        for word in words {
            match EXEMPTION_WORDS.iter().find(|(known, _)| *known == word) {
                Some((_, group)) => groups.push(*group),
                None if self.is_overridden("exempt") => {}
                None => {
                    let remedy = "write network, kill, pause or stop, or set `exempt` in `x-whitewater`";
                    self.report.refuse(self.name, "labels", format!("{EXEMPTION_LABEL} has {word:?}; {remedy}"));
                }
            }
        }
        self.set("exempt", groups);
    }

    fn hooks(&mut self) {
        for (key, hooks) in [("post_start", &self.service.post_start), ("pre_stop", &self.service.pre_stop)] {
            if !self.is_overridden(key) {
                let tables = Vec::from_iter(hooks.iter().map(|hook| self.hook(key, hook)));
                self.set(key, tables);
            }
        }
    }

    fn hook(&mut self, key: &str, hook: &Hook) -> Value {
        let command_key = format!("{key}.command");
        let command = self.command(&command_key, Some(&hook.command));
        if command.as_ref().is_some_and(Vec::is_empty) {
            self.report.refuse(self.name, &command_key, "it is empty; write a command, or remove the hook");
        }
        let mut table = Mapping::from_iter([("command".to_owned(), command.unwrap_or_default().into())]);
        for (key, text) in [("user", hook.user.trim_end_matches(':')), ("working_directory", &hook.working_dir)] {
            if !text.is_empty() {
                table.insert(key.to_owned(), text.into());
            }
        }
        let environment = self.environment(&format!("{key}.environment"), &hook.environment);
        if !environment.is_empty() {
            table.insert("environment".to_owned(), environment.into());
        }
        table.into()
    }
}

/// Returns the fields that a health check states. Zero stands for the default.
fn schedule(check: &Healthcheck) -> Mapping {
    let times: [(&str, Option<Time>); 3] =
        [("interval", check.interval), ("start_interval", check.start_interval), ("start_period", check.start_period)];
    let mut table = Mapping::new();
    for (key, time) in times {
        if let Some(Parsed(time)) = time
            && time.as_millis() > 0
        {
            table.insert(key.to_owned(), super::time_text(*time).into());
        }
    }
    if let Some(Parsed(retries @ 1..)) = check.retries {
        table.insert("retries".to_owned(), retries.into());
    }
    table
}
