//! Runs the replays with which `explain` finds the lost changes that cause a violation.

use super::{occurrence::Occurrence, original::Original};
use crate::{Failure, exit::Exit};
use std::time::{Duration, Instant};
use whitewater_engine::simulation::{Record, Variation};
use whitewater_explain::cause::{NodeLoss, Replayed, Replayer, investigate};
use whitewater_model::{
    checker::Results,
    disk::{FileRecord, Keeping},
    store::{RunDir, read_json, replace_json},
    verdict::{Accusation, Evidence},
    words::plural,
};

/// Saves the result in the run's folder.
pub fn find_cause(original: &Original, subject: &Accusation) -> Result<(), Failure> {
    let Original { run, test, results, .. } = original;
    let nodes = test.node_names().into_iter().chain(test.spare_names());
    let records: Vec<(String, FileRecord)> =
        nodes.filter_map(|node| read_json(&run.node_files(&node)).ok().map(|record| (node, record))).collect();
    let until = subject.time.map_or(u64::MAX, |time| results.epoch + time);
    let losses =
        records.iter().flat_map(|(node, record)| record.losses.iter().map(move |loss| NodeLoss { node, loss }));
    let mut losses = Vec::from_iter(losses.filter(|it| it.loss.time <= until && !it.loss.changes.is_empty()));
    losses.sort_by_key(|it| it.loss.time);
    if losses.is_empty() {
        return Ok(());
    }

    eprintln!(
        "replaying the run with lost changes kept, for at most {}",
        whitewater_model::span::Span(original.host.budget)
    );
    let evidence = Evidence::read(run, results);
    let own = Occurrence::of(subject, results, &evidence);
    let mut simulations = Simulations { original, count: 0, first_time: Duration::ZERO, own, evidence };
    let investigation = investigate(subject, &losses, &mut simulations)?;
    replace_json(&run.cause(), &investigation)
        .map_err(|error| Failure::trouble(format!("{}: {error}", run.cause().display())))
}

struct Simulations<'a> {
    original: &'a Original,
    count: u32,
    /// The time of the first replay.
    first_time: Duration,
    own: Occurrence<'a>,
    evidence: Evidence,
}

impl Replayer for Simulations<'_> {
    type Error = Failure;

    fn replay(&mut self, keeping: &Keeping) -> Result<Option<Replayed>, Failure> {
        let original = self.original;
        let variation = Variation::Keeping(keeping.clone());
        let begun = Instant::now();
        let Some(replay) = original.replay(original.proposal(&original.faults), &variation)? else { return Ok(None) };
        if self.count == 0 {
            self.first_time = begun.elapsed();
        }
        let replayed = self.judge(&replay.run(), replay.outcome.judged()?);
        Record::read(&replay.run())
            .and_then(|record| record.repeats_until(&original.record, original.results.epoch, keeping.time))
            .map_err(|why| Failure::trouble(format!("a replay does not repeat the run: {why}")))?;
        self.count += 1;
        self.tell(keeping, &replayed);
        Ok(Some(replayed))
    }

    fn has_time_for(&self, count: usize) -> bool {
        self.first_time * count as u32 <= self.original.host.time_left()
    }
}

impl Simulations<'_> {
    fn judge(&self, run: &RunDir, results: &Results) -> Replayed {
        let evidence = Evidence::read(run, results);
        let standing = evidence.standing();
        let own = &self.own;
        let of_bug = standing.iter().filter(|it| it.is_same_bug(own.accusation));
        let of_bug = Vec::from_iter(of_bug.map(|it| Occurrence::of(it, results, &evidence)));
        if let Some(same) =
            of_bug.iter().find(|it| it.clue() == own.clue() && it.first_operation() == own.first_operation())
        {
            return Replayed::Shown(same.violation.cloned().map(Box::new));
        }
        if let Some(Occurrence { accusation, violation }) = of_bug.first() {
            return Replayed::Similar { violation: violation.cloned().map(Box::new), headline: accusation.headline() };
        }
        let is_new = |it: &&Accusation| !self.evidence.accusations.iter().any(|known| known.is_same_bug(it));
        let is_judged = matches!(Exit::of(results), Exit::Valid | Exit::Nothing | Exit::Gate | Exit::Violation);
        if is_judged && !standing.iter().any(is_new) { Replayed::Gone } else { Replayed::Unclear }
    }

    fn tell(&self, keeping: &Keeping, replayed: &Replayed) {
        let lost = match keeping.lost.len() as u64 {
            0 => "nothing".to_owned(),
            count => plural(count, "change", "changes"),
        };
        let time = reports::text::at(keeping.time.saturating_sub(self.original.results.epoch));
        let seed = if keeping.seed.is_some() { ", another seed" } else { "" };
        let result = match replayed {
            Replayed::Shown(_) => "the violation is there",
            Replayed::Similar { .. } => "a similar violation is there",
            Replayed::Gone => "the violation is gone",
            Replayed::Unclear => "another failure",
        };
        self.original.tell(&format!("replay {}: {lost} lost from {time} on{seed}: {result}", self.count));
    }
}
