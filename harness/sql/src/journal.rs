//! The record of a database in a run: its statements, its damage, and the use of each feature.

use crate::{catalog::Entry, error::Error, interleaving::Tally, step::Action};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::OpenOptions,
    io::Write,
    mem,
    path::PathBuf,
    time::Instant,
};
use whitewater_engine::system::{Audit, Damage};
use whitewater_model::{
    checker::{Situation, SituationKind},
    store::{Sender, Statement},
    verdict::{Gap, GapKind, Topic},
};

const BUFFER_BYTES: usize = 64 << 10;
/// Fewer refusals in a row may all be conflicts with other clients.
const REFUSALS_MIN: u64 = 30;
/// Clients soon leave a row, so they seldom read an older element.
const APPENDS_MAX: usize = 100_000;

#[derive(Default)]
pub(crate) struct Journal {
    pub file: PathBuf,
    pub buffer: String,
    /// The start of the workload.
    pub start: Option<Instant>,
    pub audit: Audit,
    /// The successes of each feature, and its last error.
    pub uses: BTreeMap<&'static str, u64>,
    pub errors: BTreeMap<&'static str, String>,
    /// The kinds of steps that have worked under the load, and the number of refusals of each with the last error.
    pub working_steps: BTreeSet<&'static str>,
    pub refused_steps: BTreeMap<&'static str, (u64, String)>,
    /// The error of each setting that the server has refused.
    pub refused_settings: BTreeMap<&'static str, String>,
    /// The sender and the unit of each recent element.
    pub appends: BTreeMap<u64, (Sender, u64)>,
    pub cases: Tally,
    pub has_unchecked_batches: bool,
    pub interrupted_jobs: u64,
    /// The transactions that replicas have answered; `None` if there is no replica.
    pub replica_reads: Option<u64>,
    /// The last error of a transaction at a replica.
    pub replica_error: Option<String>,
    /// The node, the property and the part of each damage.
    pub damaged: BTreeSet<(String, &'static str, String)>,
}

impl Journal {
    /// Returns a time in ns since the start of the workload.
    pub fn time(&self, moment: Instant) -> u64 {
        self.start.map_or(0, |start| moment.saturating_duration_since(start).as_nanos() as u64)
    }

    pub fn count_step(&mut self, action: Action, result: &Result<Value, Error>) {
        match result {
            // The row did not exist.
            Ok(Value::Bool(false)) if action == Action::Delete => {}
            Ok(_) => _ = self.working_steps.insert(action.noun()),
            Err(error) if error.ends_session() => {}
            Err(error) => {
                let (count, last) = self.refused_steps.entry(action.noun()).or_default();
                (*count, *last) = (*count + 1, error.to_string());
            }
        }
    }

    pub fn note_append(&mut self, element: u64, writer: (Sender, u64)) {
        self.appends.insert(element, writer);
        if self.appends.len() > APPENDS_MAX {
            self.appends.pop_first();
        }
    }

    pub fn add(&mut self, statement: &Statement<'_>) {
        statement.write(&mut self.buffer);
        if self.buffer.len() >= BUFFER_BYTES {
            self.flush();
        }
    }

    pub fn flush(&mut self) {
        let lines = mem::take(&mut self.buffer);
        let file = OpenOptions::new().create(true).append(true).open(&self.file);
        if let Err(error) = file.and_then(|mut file| file.write_all(lines.as_bytes())) {
            self.add_gap(Topic::UnsavedStatements, &error.to_string());
        }
    }

    /// Keeps the first damage of each property and part at each node. Later audits would find it again.
    pub fn add_damage(&mut self, part: &str, damage: Damage) {
        if self.damaged.insert((damage.node.clone(), damage.property, part.to_owned())) {
            self.audit.damage.push(damage);
        }
    }

    pub fn add_gap(&mut self, topic: Topic, cause: &str) {
        let gap = Gap::skipped(topic, &format!(": {cause}"));
        if !self.audit.gaps.iter().any(|known| known.kind == gap.kind) {
            self.audit.gaps.push(gap);
        }
    }

    pub fn count(&mut self, entries: &[&'static Entry]) {
        for entry in entries {
            *self.uses.entry(&entry.name).or_default() += 1;
        }
    }

    /// Returns the audit of a run with these entries.
    pub fn summed_up(&self, entries: &[&'static Entry]) -> Audit {
        let mut audit = self.audit.clone();
        let mut add = |name: &str, summary: &str, count| {
            audit.situations.push(Situation { name: name.to_owned(), summary: summary.to_owned(), count });
        };
        for Entry { name, summary, has_cases, .. } in entries.iter().filter(|entry| !entry.is_plain()) {
            let uses =
                if *has_cases { self.cases.judged() } else { self.uses.get(name.as_str()).copied().unwrap_or(0) };
            add(&SituationKind::Feature(name).name(), summary, uses);
            if uses == 0 && !has_cases && self.start.is_some() {
                let cause = self
                    .errors
                    .get(name.as_str())
                    .map_or("no transaction or job with it succeeded during the load", |it| it);
                audit.gaps.push(Gap::skipped(Topic::FailedFeature { feature: name.clone() }, &format!(": {cause}")));
            }
        }
        for (kind, (count, error)) in self.refused_steps.iter().filter(|(kind, _)| !self.working_steps.contains(*kind))
        {
            let sentence = format!("no {kind} succeeded ({count} refused), so none was tested: {error}");
            audit.gaps.push(Gap::remark(GapKind::Operations, sentence, *count >= REFUSALS_MIN));
        }
        for (setting, error) in &self.refused_settings {
            let sentence =
                format!("clients may stall without `{setting}`, so set that at the server; they got {error}");
            audit.gaps.push(Gap::remark(GapKind::Operations, sentence, false));
        }
        if self.has_unchecked_batches {
            let sentence =
                "the number of changed rows was not checked for some batches, as after an error or behind a proxy";
            audit.gaps.push(Gap::remark(GapKind::Operations, sentence, false));
        }
        if entries.iter().any(|entry| entry.job.is_some()) {
            add("interrupted maintenance", "jobs of maintenance that lost their server", self.interrupted_jobs);
        }
        if let Some(count) = self.replica_reads {
            add("read at a replica", "transactions that a read-only node has answered", count);
        }
        if let (Some(0), Some(error)) = (self.replica_reads, &self.replica_error) {
            audit.gaps.push(Gap::skipped(Topic::UnreadReplicas, &format!(": {error}")));
        }
        audit
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Dialect, selection::Selection};

    #[test]
    fn a_feature_that_never_ran_is_named_without_an_error() {
        let entries = Selection::new(Dialect::Postgres, &["merge".to_owned()]).0;
        let mut journal = Journal { start: Some(Instant::now()), ..Journal::default() };
        assert!(journal.summed_up(&entries).gaps[0].sentence.contains("the feature merge was not tested"));
        journal.count(&entries);
        assert!(journal.summed_up(&entries).gaps.is_empty());
    }
}
