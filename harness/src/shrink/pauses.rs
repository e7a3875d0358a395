//! Reduces the thousands of pauses in a run with preemptions to the few that cause its violation.
//!
//! Leaving out a pause changes all that follows, so delta debugging does not work. But a run stays the same up to its last
//! pause, and pauses at the right place show a race with almost any seed. So there are three steps:
//! 1. Bisect for the pause after which the violation needs no further one.
//! 2. Let threads pause only at its place, or at that of a pause right before it, and bisect again.
//! 3. Leave out all but a few of these pauses, with other seeds if necessary.

use super::Scenario;
use crate::{
    nemesis::{
        PlannedFault, Value,
        pauses::{MOST, PLACE, SKIP, UNLIMITED},
    },
    seed,
};

/// The aim for the number of pauses.
const FEW: u64 = 3;
/// The number of seeds that are tried for the start, for each place, and for a few pauses.
const START_SEEDS: u64 = 4;
const PLACE_SEEDS: u64 = 4;
const FEW_SEEDS: u64 = 12;
const PLACES_MAX: usize = 4;
/// A run goes on for this time after its violation, in ns.
const TAIL_NS: u64 = 100_000_000;

/// A run that shows the violation.
#[derive(Clone)]
pub(super) struct Shown {
    pub scenario: Scenario,
    /// The number of pauses of each fault, by its position.
    pub counts: Vec<u64>,
    /// The places of the last pauses, the newest first.
    pub places: Vec<String>,
    pub seen_ns: Option<u64>,
}

pub(super) trait Replayer {
    type Error;

    /// Returns `None` if the run does not show the violation. `change` describes the scenario.
    fn replay(&mut self, change: &str, scenario: &Scenario) -> Result<Option<Shown>, Self::Error>;
    fn has_time(&self) -> bool;
}

pub(super) fn has_pauses(scenario: &Scenario) -> bool {
    scenario.faults.iter().any(|fault| fault.kind.traits.is_inside_code)
}

/// Returns the run with the fewest pauses that was found, or `None` if no run has shown the violation.
pub(super) fn reduce<R: Replayer>(start: &Scenario, replayer: &mut R) -> Result<Option<Shown>, R::Error> {
    let starts = (0..START_SEEDS).map(|seed| ("with all pauses".to_owned(), reseeded(start, seed)));
    let Some(whole) = first_shown(starts, replayer)? else { return Ok(None) };
    let decided = bisect(whole, replayer)?;
    if decided.total() <= FEW {
        return Ok(Some(decided));
    }

    let mut places = Vec::new();
    for place in &decided.places {
        if places.len() < PLACES_MAX && !places.contains(&place) {
            places.push(place);
        }
    }
    let tries = (0..PLACE_SEEDS).flat_map(|seed| places.iter().map(move |place| (seed, place)));
    let at_one_place = tries.map(|(seed, place)| {
        let scenario = changed(&reseeded(start, seed), |_, fault| {
            fault.parameters.set_name(PLACE, place);
            fault.parameters.set(MOST, Value::Count(UNLIMITED));
        });
        (format!("only at {place}"), scenario)
    });
    let Some(placed) = first_shown(at_one_place, replayer)? else { return Ok(Some(decided)) };
    let placed = bisect(placed, replayer)?;
    if placed.total() <= FEW {
        return Ok(Some(placed));
    }

    let few = (0..FEW_SEEDS).map(|seed| (format!("with the last {FEW} pauses"), placed.with_last_pauses(seed)));
    match first_shown(few, replayer)? {
        Some(few) => bisect(few, replayer).map(Some),
        None => Ok(Some(placed)),
    }
}

fn first_shown<R: Replayer>(
    candidates: impl Iterator<Item = (String, Scenario)>,
    replayer: &mut R,
) -> Result<Option<Shown>, R::Error> {
    for (change, scenario) in candidates {
        if !replayer.has_time() {
            break;
        }
        if let shown @ Some(_) = replayer.replay(&change, &scenario)? {
            return Ok(shown);
        }
    }
    Ok(None)
}

/// Returns a run with the first pauses of this one, which has no violation without the last of them.
fn bisect<R: Replayer>(mut shown: Shown, replayer: &mut R) -> Result<Shown, R::Error> {
    let mut least = 0;
    let mut is_limited = false;
    // Only a run with a limit records what the other threads do during its last pauses, so at least one is made.
    while (least < shown.total() || !is_limited && least == shown.total()) && replayer.has_time() {
        let count = least.midpoint(shown.total());
        match replayer.replay(&format!("up to pause {count}"), &shown.with_first_pauses(count))? {
            Some(fewer) => {
                shown = fewer;
                is_limited = true;
            }
            None => least = count + 1,
        }
    }
    Ok(shown)
}

impl Shown {
    pub fn total(&self) -> u64 {
        self.counts.iter().sum()
    }

    fn with_first_pauses(&self, mut count: u64) -> Scenario {
        let scenario = changed(&self.scenario, |position, fault| {
            let most = count.min(self.counts[position]);
            count -= most;
            fault.parameters.set(MOST, Value::Count(most));
        });
        // A check at the end of the run sees its violation after the time limit.
        let end_ns = self.seen_ns.map(|seen_ns| seen_ns + TAIL_NS).filter(|end_ns| *end_ns < scenario.time_limit_ns);
        match end_ns {
            Some(end_ns) => scenario.until(end_ns.next_multiple_of(super::scenario::MS)),
            None => scenario,
        }
    }

    fn with_last_pauses(&self, seed: u64) -> Scenario {
        let last = self.counts.iter().rposition(|count| *count > 0);
        changed(&reseeded(&self.scenario, seed), |position, fault| {
            let skipped = fault.parameters.count(SKIP) + self.counts[position].saturating_sub(FEW);
            // Without the earlier pauses, the same numbers come at other times, so half of the tries begin anywhere.
            let skipped = if seed.is_multiple_of(2) { skipped } else { fault.random % (skipped + 1) };
            fault.parameters.set(SKIP, Value::Count(skipped.min(UNLIMITED)));
            fault.parameters.set(MOST, Value::Count(if Some(position) == last { FEW } else { 0 }));
        })
    }
}

/// Changes each fault that makes pauses. The function also gets its position.
fn changed(scenario: &Scenario, mut change: impl FnMut(usize, &mut PlannedFault)) -> Scenario {
    let mut scenario = scenario.clone();
    for (position, fault) in scenario.faults.iter_mut().enumerate() {
        if fault.kind.traits.is_inside_code {
            change(position, fault);
        }
    }
    scenario
}

/// Gives the pauses other random numbers, except for the seed 0.
fn reseeded(scenario: &Scenario, seed: u64) -> Scenario {
    changed(scenario, |_, fault| {
        if seed > 0 {
            fault.random = seed::derive(fault.random, &format!("pauses/{seed}"));
        }
    })
}
