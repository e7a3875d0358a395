//! Runs the replays with which `explain` finds the faults and the nodes that a violation needs.

use super::{occurrence::Occurrence, original::Original};
use crate::Failure;
use std::{collections::BTreeSet, time::Duration};
use whitewater_engine::simulation::{Record, Variation};
use whitewater_model::{
    exit::Exit,
    parallel::{self, threads},
    store::replace_json,
    verdict::{Accusation, Evidence},
};
use whitewater_search::shrink::{FaultSearch, FaultTrial, NeededFaults, Recurrence};

pub struct FewerFaults<'a> {
    original: &'a Original,
    subject: Accusation,
    evidence: Evidence,
    search: FaultSearch,
    has_begun: bool,
}

impl<'a> FewerFaults<'a> {
    pub fn new(original: &'a Original, known: NeededFaults) -> FewerFaults<'a> {
        FewerFaults {
            original,
            subject: known.subject.clone(),
            evidence: Evidence::read(&original.run, &original.results),
            search: FaultSearch::new(&original.faults, &original.results.faults, known),
            has_begun: false,
        }
    }

    pub fn prefer(&mut self, faults: &BTreeSet<u64>) {
        self.search.prefer(faults);
    }

    /// Begins replays on all CPUs until the answer is complete, or so much of the budget is spent.
    pub fn reduce_until(&mut self, spent: Duration) -> Result<(), Failure> {
        while self.search.needed().is_cut_short && self.original.host.begun.elapsed() < spent {
            self.run_round(threads())?;
        }
        Ok(())
    }

    /// Makes up to so many replays at a time, and saves what is known then in the run's folder.
    pub fn run_round(&mut self, width: usize) -> Result<(), Failure> {
        let trials = self.search.next(width);
        if !trials.is_empty() && !std::mem::replace(&mut self.has_begun, true) {
            eprintln!("trying the run with fewer faults");
        }
        let results = parallel::map(&trials, |trial| self.replay(trial));
        for (trial, result) in trials.into_iter().zip(results) {
            let Some(recurrence) = result? else { continue };
            let (result, answer) = match recurrence {
                Recurrence::Same => ("the violation is there", "it still fails"),
                Recurrence::Similar => ("a similar violation is there", "it fails in a similar way"),
                Recurrence::Gone => ("the violation is gone", "it is gone"),
            };
            let change = trial.change.clone();
            self.original.tell(&format!("a replay {change}: {result}"));
            if self.search.end(trial, recurrence) {
                eprintln!("  {answer} {change}");
            }
        }
        let path = self.original.run.needed_faults();
        replace_json(&path, self.search.needed())
            .map_err(|error| Failure::trouble(format!("{}: {error}", path.display())))
    }

    /// Returns `None` if the budget ends first.
    fn replay(&self, trial: &FaultTrial) -> Result<Option<Recurrence>, Failure> {
        let original = self.original;
        let replay = match original.replay(original.proposal(&trial.faults), &Variation::None) {
            Ok(Some(replay)) => replay,
            Ok(None) => return Ok(None),
            // The runner refuses some parts of a schedule.
            Err(failure) if failure.exit == Exit::BadInput && !trial.faults.is_empty() => {
                return Ok(Some(Recurrence::Gone));
            }
            Err(failure) => return Err(failure),
        };
        // A replay of a changed program says nothing about this run.
        if let Some(file) = Record::read(&replay.run()).map_err(Failure::trouble)?.changed_file(&original.record) {
            return Err(Failure::trouble(format!("a replay does not repeat the run: {file} has changed")));
        }
        let results = replay.outcome.judged()?;
        let evidence = Evidence::read(&replay.run(), results);
        let own = Occurrence::of(&self.subject, &original.results, &self.evidence);
        // Other faults may cause the same bug at another time, and would be taken for the cause of this violation.
        let tolerance = original.test.fail_over().as_nanos() as u64 / 2;
        let mut recurrence = Recurrence::Gone;
        for accusation in evidence.accusations.iter().filter(|accusation| accusation.is_same_bug(&self.subject)) {
            let other = Occurrence::of(accusation, results, &evidence);
            let is_same = other.has_words_of(&own) && other.start().abs_diff(own.start()) <= tolerance;
            if is_same && trial.is_carried_out(&results.faults) {
                return Ok(Some(Recurrence::Same));
            }
            recurrence = Recurrence::Similar;
        }
        Ok(Some(recurrence))
    }
}
