//! Reduces the thousands of pauses in a run with preemptions to the few that cause its violation.
//!
//! Leaving out a pause changes all that follows, so delta debugging does not work. But a run stays the same up to its last
//! pause, and pauses at the right place show a race with almost any seed. So there are three steps:
//! 1. Bisect for the pause after which the violation needs no further one.
//! 2. Let threads pause only at its place, or at that of a pause right before it, and bisect again. If the cause lies further
//!    back, halve the places until one is left. The right half has its pauses twice as often, so each step needs fewer runs.
//! 3. Leave out all but a few of these pauses, with other seeds if necessary.

use super::Scenario;
use crate::{
    nemesis::{
        PlannedFault, Value,
        pauses::{LONGEST, MOST, PART, PART_MAX, PLACE, SKIP, UNLIMITED},
    },
    seed,
};
use std::time::Duration;

/// The aim for the number of pauses.
const FEW: u64 = 3;
/// The number of seeds that are tried for the start, for each place, for each half of the places, and for a few pauses.
const START_SEEDS: u64 = 4;
const PLACE_SEEDS: u64 = 2;
const PART_SEEDS: u64 = 8;
const FEW_SEEDS: u64 = 40;
const PLACES_MAX: usize = 3;
/// More threads come by during a long pause. This is the greatest length that a fault draws.
const LONGEST_OF_FEW: Duration = Duration::from_millis(32);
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

pub(super) fn without_pauses(scenario: &Scenario) -> Scenario {
    scenario.keeping(|position| !scenario.faults[position].kind.traits.is_inside_code)
}

/// Returns the run with the fewest pauses that was found, or `None` if no run has shown the violation.
pub(super) fn reduce<R: Replayer>(start: &Scenario, replayer: &mut R) -> Result<Option<Shown>, R::Error> {
    let starts = (0..START_SEEDS).map(|seed| ("with all pauses".to_owned(), reseeded(start, seed)));
    let Some(whole) = first_shown(starts, replayer)? else { return Ok(None) };
    let decided = bisect(whole, replayer)?;
    if decided.total() <= FEW {
        return Ok(Some(decided));
    }

    let Some(unlimited) = at_one_place(start, &decided, replayer)? else { return Ok(Some(decided)) };
    let placed = bisect(unlimited.clone(), replayer)?;
    // If the time was too short for a limit, the last pauses of that run are after the violation.
    if placed.scenario == unlimited.scenario && !replayer.has_time() {
        return Ok(Some(decided));
    }
    if placed.total() <= FEW {
        return Ok(Some(placed));
    }

    // Without the earlier pauses, the same numbers come at other times, so most tries begin anywhere.
    let few = (0..FEW_SEEDS).map(|seed| match seed {
        0 => placed.with_last_pauses(),
        _ => unlimited.with_any_pauses(seed),
    });
    let few = few.map(|scenario| (format!("with {FEW} pauses"), scenario));
    match first_shown(few, replayer)? {
        Some(few) => bisect(few, replayer).map(Some),
        None => Ok(Some(placed)),
    }
}

/// Returns a run whose pauses are all at one place.
fn at_one_place<R: Replayer>(start: &Scenario, decided: &Shown, replayer: &mut R) -> Result<Option<Shown>, R::Error> {
    if let placed @ Some(_) = at_last_places(start, decided, replayer)? {
        return Ok(placed);
    }
    let mut part = 1;
    let mut smallest = None;
    while 2 * part < PART_MAX {
        let halves = (0..PART_SEEDS).flat_map(|seed| [(seed, 2 * part), (seed, 2 * part + 1)]).map(|(seed, half)| {
            let scenario = changed(&reseeded(start, seed), |_, fault| {
                fault.parameters.set(PART, Value::Count(half));
                fault.parameters.set(MOST, Value::Count(UNLIMITED));
            });
            (format!("only at 1 in {} places", 1 << half.ilog2()), scenario)
        });
        let Some(shown) = first_shown(halves, replayer)? else { break };
        let mut faults = shown.scenario.faults.iter().filter(|fault| fault.kind.traits.is_inside_code);
        part = faults.next().map_or(PART_MAX, |fault| fault.parameters.count(PART));
        if shown.last_places().len() == 1
            && let placed @ Some(_) = at_last_places(start, &shown, replayer)?
        {
            return Ok(placed);
        }
        smallest = Some(shown);
    }
    // A race may need pauses in both halves, or be rare. The last pause that it needs is now among fewer others.
    let Some(smallest) = smallest else { return Ok(None) };
    at_last_places(start, &bisect(smallest, replayer)?, replayer)
}

fn at_last_places<R: Replayer>(start: &Scenario, shown: &Shown, replayer: &mut R) -> Result<Option<Shown>, R::Error> {
    let places = shown.last_places();
    let tries = (0..PLACE_SEEDS).flat_map(|seed| places.iter().map(move |place| (seed, place)));
    let scenarios = tries.map(|(seed, place)| {
        let scenario = changed(&reseeded(start, seed), |_, fault| {
            fault.parameters.set_name(PLACE, place);
            fault.parameters.set(MOST, Value::Count(UNLIMITED));
        });
        (format!("only at {place}"), scenario)
    });
    first_shown(scenarios, replayer)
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

    /// Returns the different places of the last pauses.
    fn last_places(&self) -> Vec<&String> {
        let mut places = Vec::new();
        for place in &self.places {
            if places.len() < PLACES_MAX && !places.contains(&place) {
                places.push(place);
            }
        }
        places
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

    fn with_last_pauses(&self) -> Scenario {
        self.with_few_after(&self.scenario, self.total().saturating_sub(FEW))
    }

    fn with_any_pauses(&self, seed: u64) -> Scenario {
        let skipped = seed::derive(seed, "skipped pauses") % (self.total().saturating_sub(FEW) + 1);
        let longer = changed(&reseeded(&self.scenario, seed), |_, fault| {
            fault.parameters.set(LONGEST, Value::Time(fault.parameters.time(LONGEST).max(LONGEST_OF_FEW)));
        });
        self.with_few_after(&longer, skipped)
    }

    /// Leaves out so many pauses of this run, and all but a few of the others.
    fn with_few_after(&self, scenario: &Scenario, skipped: u64) -> Scenario {
        let mut left = Some(skipped);
        changed(scenario, |position, fault| {
            let own = left.take_if(|left| *left < self.counts[position]);
            left = left.map(|left| left - self.counts[position]);
            let skipped = fault.parameters.count(SKIP) + own.unwrap_or(0);
            fault.parameters.set(SKIP, Value::Count(skipped.min(UNLIMITED)));
            fault.parameters.set(MOST, Value::Count(if own.is_some() { FEW } else { 0 }));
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
