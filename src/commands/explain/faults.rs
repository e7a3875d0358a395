//! Runs the replays with which `explain` finds the faults that a violation does not need.

use super::{occurrence::Occurrence, original::Original};
use crate::Failure;
use std::{collections::BTreeSet, time::Instant};
use whitewater_engine::{nemesis::PlannedFault, simulation::Variation};
use whitewater_model::{
    exit::Exit,
    store::replace_json,
    verdict::{Accusation, Evidence},
};
use whitewater_search::shrink::NeededFaults;

/// These replays only shorten the explanation, so they get one part in so many of the budget.
const SHARE: u32 = 4;

/// Saves the result in the run's folder.
pub fn find_needed(original: &Original, subject: &Accusation) -> Result<(), Failure> {
    let Original { run, results, .. } = original;
    let until = subject.time.unwrap_or(u64::MAX);
    let begun = results.faults.iter().filter(|fault| fault.started.is_some_and(|start| start <= until));
    let suspects = BTreeSet::from_iter(begun.map(|fault| fault.id));
    eprintln!("trying the run with fewer faults");
    let needed = reduce(original, subject, &suspects)?;
    let path = run.needed_faults();
    replace_json(&path, &needed).map_err(|error| Failure::trouble(format!("{}: {error}", path.display())))
}

fn reduce(original: &Original, subject: &Accusation, suspects: &BTreeSet<u64>) -> Result<NeededFaults, Failure> {
    let Original { run, results, .. } = original;
    let own = Occurrence::of(subject, results, &Evidence::read(run, results));
    // Other faults may cause the same bug at another time, and would be taken for the cause of this violation.
    let tolerance = original.test.fail_over().as_nanos() as u64 / 2;
    let is_same = |it: Occurrence| {
        it.accusation.is_same_bug(subject) && it.clue() == own.clue() && it.start().abs_diff(own.start()) <= tolerance
    };
    let begun = Instant::now();
    let replay = |change: &str, faults: &[PlannedFault]| {
        if begun.elapsed() > original.host.budget / SHARE {
            return Ok(None);
        }
        let has_shown = match original.replay(original.proposal(faults), &Variation::None) {
            Ok(None) => return Ok(None),
            Ok(Some(replay)) => {
                let results = replay.outcome.judged()?;
                let evidence = Evidence::read(&replay.run(), results);
                evidence.accusations.iter().any(|it| is_same(Occurrence::of(it, results, &evidence)))
            }
            // The runner refuses some parts of a schedule.
            Err(failure) if failure.exit == Exit::BadInput => false,
            Err(failure) => return Err(failure),
        };
        original.tell(&format!("a replay {change}: the violation is {}", if has_shown { "there" } else { "gone" }));
        Ok(Some(has_shown))
    };
    NeededFaults::find(subject, &original.faults, suspects, replay)
}
