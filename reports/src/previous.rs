//! The last valid run of the same plan before a run, and what has changed since.

use crate::{
    run::Run,
    text::{count, duration, millis, percent},
};
use serde_json::{Map, Value};
use std::{ffi::OsString, fs};
use whitewater_model::{
    checker::Results,
    exit::Exit,
    store::{RunDir, read_json},
    test::RunSpec,
};

/// The settings that may differ between runs of the same plan, and whose changes are not worth a remark.
const FREE: [&str; 5] = ["seed", "out", "program", "reproduce", "replay_of"];
/// The settings that may differ, because they say what was tested and where.
const NOTED: [&str; 5] = ["program_version", "binaries", "upgrade_to", "bugs", "host"];
/// The greatest number of earlier runs that are searched.
const RUNS_MAX: usize = 500;

/// An earlier run.
#[derive(Debug)]
pub struct Previous {
    /// The name of its folder.
    pub name: String,
    test: RunSpec,
    pub results: Results,
}

/// Something that was measured in both runs.
#[derive(Debug, PartialEq, Eq)]
pub struct Change {
    pub what: String,
    pub before: String,
    pub now: String,
}

impl Previous {
    /// Finds the last valid run of the same plan among the folders beside that of the run.
    pub fn find(run: &Run) -> Option<Previous> {
        let plan = plan(run.test.as_ref().filter(|test| test.check_real_time().is_ok())?);
        let own = run.dir.path().canonicalize().ok()?;
        let (folder, own) = (own.parent()?, own.file_name()?);
        let names = fs::read_dir(folder).ok()?.flatten().map(|entry| entry.file_name());
        // The names begin with the date and the time.
        let mut names: Vec<OsString> = names.filter(|name| name.as_os_str() < own).collect();
        names.sort_unstable();
        names.into_iter().rev().take(RUNS_MAX).find_map(|name| {
            let dir = RunDir::new(folder.join(&name));
            let test: RunSpec = read_json(&dir.test()).ok().filter(|test| self::plan(test) == plan)?;
            let results: Results =
                read_json(&dir.results()).ok().filter(|results: &Results| Exit::of(results) == Exit::Valid)?;
            Some(Previous { name: name.to_string_lossy().into_owned(), test, results })
        })
    }

    /// Returns the measurements of both runs, and the settings that differ.
    pub fn changes(&self, test: &RunSpec, results: &Results) -> Vec<Change> {
        let row = |what: &str, measure: &dyn Fn(&Results) -> String| Change {
            what: what.to_owned(),
            before: measure(&self.results),
            now: measure(results),
        };
        let mut changes = vec![
            row("completed operations a second", &|results| count(results.stats.rate.round() as u64)),
            row("operations with an answer", &|results| percent(results.availability.success)),
            row("longest outage", &|results| {
                let longest = results.availability.gaps.iter().map(|gap| gap.end.saturating_sub(gap.start)).max();
                longest.map_or_else(|| "none".to_owned(), duration)
            }),
        ];
        // Commands have no availability.
        if !test.has_clients() {
            changes.truncate(1);
        }
        let median = |results: &Results, f: &str| Some(*results.performance.as_ref()?.latency_ms.get(f)?);
        for f in results.stats.operations.keys().filter(|f| median(results, f).is_some()) {
            changes.push(row(&format!("median latency of {f} without faults"), &|results| {
                median(results, f).map_or_else(|| "–".to_owned(), |ms| format!("{} ms", millis(ms)))
            }));
        }
        let (before, now) = (fields(&self.test), fields(test));
        let text = |fields: &Map<String, Value>, name: &str| match fields.get(name) {
            Some(Value::String(text)) => text.clone(),
            Some(Value::Array(names)) if names.is_empty() => "none".to_owned(),
            Some(value) => value.to_string(),
            None => "none".to_owned(),
        };
        let noted = NOTED.iter().filter(|name| before.get(**name) != now.get(**name));
        changes.extend(noted.map(|name| Change {
            what: name.replace('_', " "),
            before: text(&before, name),
            now: text(&now, name),
        }));
        changes
    }
}

/// Returns the settings that runs of the same plan have in common. The nemeses of a swarm depend on the seed.
fn plan(test: &RunSpec) -> Map<String, Value> {
    let mut fields = fields(test);
    fields.retain(|name, _| !FREE.contains(&name.as_str()) && !NOTED.contains(&name.as_str()));
    if test.swarm {
        fields.remove("nemesis");
    }
    fields
}

/// Returns the settings of a test by their names.
pub fn fields(test: &impl serde::Serialize) -> Map<String, Value> {
    match serde_json::to_value(test) {
        Ok(Value::Object(fields)) => fields,
        _ => Map::new(),
    }
}
