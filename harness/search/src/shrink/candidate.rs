//! A scenario that is tried, and the symptoms that its trials have shown.

use super::{Scenario, Symptom, Trial};
use crate::statistics::{Rate, Sequential};
use std::{cmp::Reverse, collections::BTreeMap};

/// The factor between the rates that a test must distinguish. A candidate that shows the symptom less often than the
/// start by this factor is rejected.
pub const WORSE: f64 = 4.0;

pub struct Candidate {
    pub change: String,
    pub scenario: Scenario,
    /// Counts the trials with any wanted symptom.
    pub test: Sequential,
    /// The first time of a symptom in each trial that showed it, in ns, if it is known.
    pub seen: BTreeMap<Symptom, Vec<Option<u64>>>,
}

impl Candidate {
    /// Creates a candidate that should show the symptom at this rate, or only once if trials repeat exactly.
    pub fn new(change: impl Into<String>, scenario: Scenario, rate: f64, is_exact: bool) -> Candidate {
        // Against a rate of almost 0, the first trial with the symptom decides.
        let low = if is_exact { f64::EPSILON } else { rate / WORSE };
        Candidate { change: change.into(), scenario, test: Sequential::new(low, rate), seen: BTreeMap::new() }
    }

    pub fn add(&mut self, trials: Vec<Trial>, wanted: &[Symptom]) {
        for Trial { mut shown } in trials {
            shown.retain(|symptom, _| wanted.contains(symptom));
            self.test.add(!shown.is_empty());
            shown.into_iter().for_each(|(symptom, time)| self.seen.entry(symptom).or_default().push(time));
        }
    }

    /// Returns the symptom that was seen most often, and the results for it. If several are equally frequent, the first one
    /// in `wanted` is returned, which lists the most informative symptoms first.
    pub fn most(&self, wanted: &[Symptom]) -> Option<(Symptom, Accepted)> {
        let order = |symptom: &Symptom| wanted.iter().position(|wanted| wanted == symptom).unwrap_or(0);
        let (symptom, times) =
            self.seen.iter().max_by_key(|(symptom, times)| (times.len(), Reverse(order(symptom))))?;
        let rate = Rate { shown: times.len() as u32, ..self.test.rate() };
        let within = times.iter().map(|time| time.filter(|time| *time < self.scenario.time_limit_ns));
        let seen_ns = within.collect::<Option<_>>().unwrap_or_default();
        Some((symptom.clone(), Accepted { scenario: self.scenario.clone(), rate, seen_ns }))
    }
}

/// A scenario that shows the symptom, with the results of its trials.
pub struct Accepted {
    pub scenario: Scenario,
    pub rate: Rate,
    /// The first time of the symptom in each trial that showed it, in ns. It is empty if one of these times is unknown
    /// or after the end of the workload.
    pub seen_ns: Vec<u64>,
}

impl Accepted {
    /// Returns the mean workload time until the symptom shows, in ns. It may be longer than one run.
    pub fn until_shown_ns(&self) -> f64 {
        let Rate { shown, trials } = self.rate;
        // A trial that showed the symptom counts up to that moment, or in full if the time is not known.
        let full = (trials as usize - self.seen_ns.len()) as f64 * self.scenario.time_limit_ns as f64;
        (full + self.seen_ns.iter().sum::<u64>() as f64).max(1.0) / f64::from(shown)
    }

    /// Returns the rate at which a run of this length must show the symptom to be as productive per time as this
    /// scenario. A long run has many opportunities for the symptom, while a short one may have only one.
    pub fn rate_within(&self, time_limit_ns: u64) -> f64 {
        1.0 - (-(time_limit_ns as f64) / self.until_shown_ns()).exp()
    }
}
