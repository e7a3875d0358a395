//! Runs the replays with which `explain` finds the faults that a violation does not need.

use super::{occurrence::Occurrence, replays::Replays};
use crate::Failure;
use std::time::Instant;
use whitewater_engine::{nemesis::PlannedFault, simulation::Simulated};
use whitewater_model::{
    exit::Exit,
    store::{read_json, replace_json},
    verdict::{Accusation, Evidence},
};
use whitewater_search::shrink::NeededFaults;

/// These replays only shorten the explanation, so they get one part in so many of the budget.
const SHARE: u32 = 4;

/// Saves the result in the run's folder.
pub fn find_needed(replays: &Replays, subject: &Accusation) -> Result<(), Failure> {
    let Replays { run, results, .. } = replays;
    let until = subject.time.unwrap_or(u64::MAX);
    let begun = results.faults.iter().filter(|fault| fault.started.is_some_and(|start| start <= until));
    let own = Occurrence::of(subject, results, &Evidence::read(run, results));
    // Other faults may cause the same bug at another time, and would be taken for the cause of this violation.
    let tolerance = replays.test.fail_over().as_nanos() as u64 / 2;
    let is_same = |it: Occurrence| {
        it.accusation.is_same_bug(subject) && it.clue() == own.clue() && it.start().abs_diff(own.start()) <= tolerance
    };
    eprintln!("trying the run with fewer faults");
    let deadline = Instant::now() + replays.budget / SHARE;
    let replay = |change: &str, faults: &[PlannedFault]| {
        if Instant::now() > deadline {
            return Ok(None);
        }
        let has_shown = match replays.simulate(|test| Simulated::start(test, faults, None)) {
            Ok(None) => return Ok(None),
            Ok(Some(replay)) => {
                let results = read_json(&replay.run.results()).map_err(Failure::trouble)?;
                let evidence = Evidence::read(&replay.run, &results);
                evidence.accusations.iter().any(|it| is_same(Occurrence::of(it, &results, &evidence)))
            }
            // The runner refuses some parts of a schedule.
            Err(failure) if failure.exit == Exit::BadInput => false,
            Err(failure) => return Err(failure),
        };
        replays.tell(&format!("a replay {change}: the violation is {}", if has_shown { "there" } else { "gone" }));
        Ok(Some(has_shown))
    };
    let needed = NeededFaults::find(subject, &replays.faults, &begun.map(|fault| fault.id).collect(), replay)?;
    let path = run.needed_faults();
    replace_json(&path, &needed).map_err(|error| Failure::trouble(format!("{}: {error}", path.display())))
}
