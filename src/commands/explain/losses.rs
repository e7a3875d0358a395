//! Runs the replays with which `explain` finds the lost changes that cause a violation.

use super::{occurrence::Occurrence, replays::Replays};
use crate::{Failure, exit::Exit};
use std::time::Instant;
use whitewater_engine::simulation::{Record, Simulated};
use whitewater_explain::cause::{NodeLoss, Replayed, Replayer, investigate};
use whitewater_model::{
    checker::Results,
    disk::{FileRecord, Keeping},
    store::{RunDir, read_json, replace_json},
    verdict::{Accusation, Evidence},
    words::plural,
};

/// Saves the result in the run's folder.
pub fn find_cause(replays: &Replays, subject: &Accusation) -> Result<(), Failure> {
    let Replays { run, test, results, .. } = replays;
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

    eprintln!("replaying the run with lost changes kept, for at most {}", whitewater_model::span::Span(replays.budget));
    let original = Evidence::read(run, results);
    let own = Occurrence::of(subject, results, &original);
    let mut simulations = Simulations { replays, begun: Instant::now(), count: 0, own, original };
    let investigation = investigate(subject, &losses, &mut simulations)?;
    replace_json(&run.cause(), &investigation)
        .map_err(|error| Failure::trouble(format!("{}: {error}", run.cause().display())))
}

struct Simulations<'a> {
    replays: &'a Replays,
    begun: Instant,
    count: u32,
    own: Occurrence<'a>,
    original: Evidence,
}

impl Replayer for Simulations<'_> {
    type Error = Failure;

    fn replay(&mut self, keeping: &Keeping) -> Result<Option<Replayed>, Failure> {
        let ended = self.replays.simulate(|test| Simulated::start_keeping(test, &self.replays.faults, keeping))?;
        let Some(run) = ended.as_ref().map(|replay| &replay.run) else { return Ok(None) };
        let record = Record::read(run).map_err(Failure::trouble)?;
        record
            .repeats_until(&self.replays.record, self.replays.results.epoch, keeping.time)
            .map_err(|why| Failure::trouble(format!("a replay does not repeat the run: {why}")))?;
        let replayed = self.judge(run, &read_json(&run.results()).map_err(Failure::trouble)?);
        self.count += 1;
        self.tell(keeping, &replayed);
        Ok(Some(replayed))
    }

    fn has_time_for(&self, replays: usize) -> bool {
        self.begun.elapsed() / self.count.max(1) * replays as u32 <= self.replays.time_left()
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
        let is_new = |it: &&Accusation| !self.original.accusations.iter().any(|known| known.is_same_bug(it));
        let is_judged = matches!(Exit::of(results), Exit::Valid | Exit::Nothing | Exit::Gate | Exit::Violation);
        if is_judged && !standing.iter().any(is_new) { Replayed::Gone } else { Replayed::Unclear }
    }

    fn tell(&self, keeping: &Keeping, replayed: &Replayed) {
        let lost = match keeping.lost.len() as u64 {
            0 => "nothing".to_owned(),
            count => plural(count, "change", "changes"),
        };
        let time = reports::text::at(keeping.time.saturating_sub(self.replays.results.epoch));
        let seed = if keeping.seed.is_some() { ", another seed" } else { "" };
        let result = match replayed {
            Replayed::Shown(_) => "the violation is there",
            Replayed::Similar { .. } => "a similar violation is there",
            Replayed::Gone => "the violation is gone",
            Replayed::Unclear => "another failure",
        };
        self.replays.tell(&format!("replay {}: {lost} lost from {time} on{seed}: {result}", self.count));
    }
}
