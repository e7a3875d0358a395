//! Runs the replays with which `explain` finds the lost changes that cause a violation.

use super::{occurrence::Occurrence, original::Original};
use crate::{Failure, exit::Exit};
use whitewater_engine::simulation::{Record, Variation};
use whitewater_explain::{
    cause::{NodeLoss, Replayed, Replayer, investigate},
    mention,
};
use whitewater_model::{
    checker::Results,
    disk::{FileRecord, Keeping},
    parallel::{self, threads},
    store::{RunDir, read_json, replace_json},
    verdict::{Accusation, Evidence},
    words::plural,
};

/// Saves the result in the run's folder.
pub fn find_cause(original: &Original, subject: &Accusation) -> Result<(), Failure> {
    let Original { run, test, results, .. } = original;
    let mut records = Vec::new();
    for node in test.node_names().into_iter().chain(test.spare_names()) {
        if let Ok(record) = read_json::<FileRecord>(&run.node_files(&node)) {
            records.push((node, record));
        }
    }
    let until = subject.time.map_or(u64::MAX, |time| results.epoch + time);
    let mut losses = Vec::new();
    for (node, record) in &records {
        for loss in record.losses.iter().filter(|loss| loss.time <= until && !loss.changes.is_empty()) {
            let named_files =
                mention::of_loss(run, node, loss, &subject.origin.said).iter().map(|mention| mention.file).collect();
            losses.push(NodeLoss { node, loss, named_files });
        }
    }
    losses.sort_by_key(|loss| loss.loss.time);
    if losses.is_empty() || original.host.time_left().is_zero() {
        return Ok(());
    }

    eprintln!("replaying the run with lost changes kept");
    let evidence = Evidence::read(run, results);
    let own = Occurrence::of(subject, results, &evidence);
    let mut simulations =
        Simulations { original, losses: &losses, count: 0, passes_from: 0, fewest: usize::MAX, own, evidence };
    let investigation = investigate(subject, &losses, &mut simulations)?;
    replace_json(&run.cause(), &investigation)
        .map_err(|error| Failure::trouble(format!("{}: {error}", run.cause().display())))
}

struct Simulations<'a> {
    original: &'a Original,
    losses: &'a [NodeLoss<'a>],
    count: u32,
    /// The answers so far: the last time from which on nothing may be lost, and the fewest lost changes that fail.
    passes_from: u64,
    fewest: usize,
    own: Occurrence<'a>,
    evidence: Evidence,
}

impl Replayer for Simulations<'_> {
    type Error = Failure;

    fn replay(&mut self, keepings: &[Keeping]) -> Result<Vec<Option<Replayed>>, Failure> {
        let results = parallel::map(keepings, |keeping| self.replay_one(keeping));
        let results = results.into_iter().collect::<Result<Vec<_>, _>>()?;
        for (keeping, result) in keepings.iter().zip(&results) {
            if let Some(replayed) = result {
                self.count += 1;
                self.tell(keeping, replayed);
                self.show_answer(keeping, replayed);
            }
        }
        Ok(results)
    }

    fn width(&self) -> usize {
        threads()
    }
}

impl Simulations<'_> {
    fn replay_one(&self, keeping: &Keeping) -> Result<Option<Replayed>, Failure> {
        let original = self.original;
        let variation = Variation::Keeping(keeping.clone());
        let Some(replay) = original.replay(original.proposal(&original.faults), &variation)? else { return Ok(None) };
        Record::read(&replay.run())
            .and_then(|record| record.repeats_until(&original.record, original.results.epoch, keeping.time))
            .map_err(|why| Failure::trouble(format!("a replay does not repeat the run: {why}")))?;
        Ok(Some(self.judge(&replay.run(), replay.outcome.judged()?)))
    }

    fn judge(&self, run: &RunDir, results: &Results) -> Replayed {
        let evidence = Evidence::read(run, results);
        let standing = evidence.standing();
        let own = &self.own;
        let of_bug = standing.iter().filter(|accusation| accusation.is_same_bug(own.accusation));
        let of_bug = Vec::from_iter(of_bug.map(|accusation| Occurrence::of(accusation, results, &evidence)));
        let is_own = |other: &&Occurrence| other.has_words_of(own) && other.first_operation() == own.first_operation();
        if let Some(same) = of_bug.iter().find(is_own) {
            return Replayed::Shown(same.violation.cloned().map(Box::new));
        }
        if let Some(Occurrence { accusation, violation }) = of_bug.first() {
            return Replayed::Similar { violation: violation.cloned().map(Box::new), headline: accusation.headline() };
        }
        let is_new = |other: &&Accusation| !self.evidence.accusations.iter().any(|known| known.is_same_bug(other));
        let is_judged = matches!(Exit::of(results), Exit::Valid | Exit::Nothing | Exit::Gate | Exit::Violation);
        if is_judged && !standing.iter().any(is_new) { Replayed::Gone } else { Replayed::Unclear }
    }

    /// Prints what a replay has added to the answer.
    fn show_answer(&mut self, keeping: &Keeping, replayed: &Replayed) {
        let loss = self.losses.iter().find(|loss| loss.loss.time == keeping.time);
        let (Some(NodeLoss { node, loss, .. }), None) = (loss, keeping.seed) else { return };
        let time = reports::text::at(keeping.time.saturating_sub(self.original.results.epoch));
        match (replayed, keeping.lost.len()) {
            (Replayed::Gone, 0) if keeping.time > self.passes_from => {
                self.passes_from = keeping.time;
                eprintln!("  it passes if no disk loses anything from {time} on");
            }
            (Replayed::Shown(_), count) if (1..self.fewest).contains(&count) => {
                self.fewest = count;
                eprintln!("  it still fails if {node} loses only {count} of {} changes at {time}", loss.changes.len());
            }
            _ => {}
        }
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
