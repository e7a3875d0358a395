//! The keys that say when the nodes of a role start, restart and stop.

use super::{
    description::{Description, NodeDescription},
    mistake::{Mistake, mistake},
};
use crate::{
    nearest::find_named,
    system::{Condition, Restart},
};
use nix::sys::signal::Signal;
use serde::{Deserialize, Deserializer, de::Error};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

const STOP_GRACE_MAX: Duration = Duration::from_secs(24 * 3600);

pub(super) fn restart<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Restart, D::Error> {
    match Value::deserialize(deserializer)? {
        Value::Bool(false) => Ok(Restart::Never),
        Value::Bool(true) => Ok(Restart::Always),
        written if written == "on-failure" => Ok(Restart::OnFailure),
        written => Err(Error::custom(format!("`supervised` is true, false or \"on-failure\", and not {written}"))),
    }
}

pub(super) fn stop_signal<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Signal>, D::Error> {
    let text = match Value::deserialize(deserializer)? {
        Value::String(text) => text,
        other => other.to_string(),
    };
    parse_stop_signal(&text).map(Some).map_err(Error::custom)
}

/// Takes a name or a number. Signals that pause or continue a process, or that report a crash, cannot ask for a shutdown.
pub(super) fn parse_stop_signal(text: &str) -> Result<Signal, String> {
    use Signal::*;
    let unfit =
        [SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU, SIGCONT, SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGTRAP, SIGSYS];
    let name = match text.parse::<i32>().map(Signal::try_from) {
        Ok(Ok(signal)) => signal.as_str().to_owned(),
        _ => format!("SIG{}", text.to_uppercase().trim_start_matches("SIG")),
    };
    let signals = Vec::from_iter(Signal::iterator().filter(|signal| !unfit.contains(signal)));
    find_named("stop signal", &name, signals, |signal| signal.as_str())
}

impl Description {
    /// Returns the roles for which a role waits. In a file without any `depends_on`, these are the dependencies.
    pub(super) fn start_conditions(&self, node: &NodeDescription) -> BTreeMap<String, Condition> {
        if node.dependency || self.nodes().any(|(_, other)| !other.depends_on.is_empty()) {
            return node.depends_on.clone();
        }
        let dependencies = self.nodes().filter(|(_, other)| other.dependency);
        dependencies.map(|(role, _)| (role.to_owned(), Condition::Ready)).collect()
    }

    pub(super) fn check_lifecycles(&self) -> Result<(), Mistake> {
        if self.node.job {
            return mistake(&["node", "job"], "the first role has to keep running; describe a job in [roles.NAME]");
        }
        for (role, node) in self.nodes() {
            let table = self.table_of(role);
            if let Some(grace) = node.stop_grace.filter(|grace| grace.0 > STOP_GRACE_MAX) {
                return mistake(&[&table[..], &["stop_grace"]].concat(), format!("`stop_grace` {grace} is over 24h"));
            }
            if node.health_timeout.is_some_and(|time| time.0.is_zero()) {
                return mistake(&[&table[..], &["health_timeout"]].concat(), "`health_timeout` must be above 0");
            }
            if node.health_schedule.is_some_and(|schedule| schedule.has_zero_interval()) {
                return mistake(&[&table[..], &["health_schedule"]].concat(), "an interval must be above 0");
            }
            if node.job {
                check_job(&table, node)?;
            }
            for (other, condition) in &node.depends_on {
                let path = [&table[..], &["depends_on", other]].concat();
                self.check_role_name(&path, other)?;
                if *condition == Condition::Completed && !self.of_role(Some(other)).job {
                    return mistake(&path, format!("only a job completes; set `job = true` for the role `{other}`"));
                }
            }
        }
        for (role, _) in self.nodes() {
            if let Some(cycle) = self.path_between(role, role, &mut BTreeSet::new()) {
                let sentence = format!("`depends_on` has a cycle: {}", cycle.join(" waits for "));
                return mistake(&[self.table_of(role), vec!["depends_on"]].concat(), sentence);
            }
        }
        Ok(())
    }

    /// Returns roles of which each waits for the next one.
    fn path_between<'a>(&'a self, from: &'a str, to: &'a str, seen: &mut BTreeSet<&'a str>) -> Option<Vec<&'a str>> {
        for next in self.of_role(Some(from)).depends_on.keys() {
            if next == to {
                return Some(vec![from, to]);
            }
            if seen.insert(next)
                && let Some(rest) = self.path_between(next, to, seen)
            {
                return Some([vec![from], rest].concat());
            }
        }
        None
    }
}

fn check_job(table: &[&str], job: &NodeDescription) -> Result<(), Mistake> {
    let unfit = [
        ("count", job.count > Some(1)),
        ("clients", job.clients == Some(true)),
        ("commands", job.commands.is_some()),
        ("digest", job.digest.is_some()),
    ];
    match unfit.into_iter().find(|(_, is_set)| *is_set) {
        Some((key, _)) => mistake(
            &[table, &[key]].concat(),
            format!("a job runs once before the workload, so it cannot have `{key}`"),
        ),
        None => Ok(()),
    }
}
