//! Searches for the cause of a violation among the last faults before it, with short runs.
//!
//! A long run has many opportunities for a violation that each of them causes only sometimes. So the run shows it
//! nearly always, but no part of it does. The cause is probably among the last faults before the violation, and a run
//! with only these takes one or two seconds.
//!
//! The candidates are the last faults before each known moment of the violation, and the very last one also with a
//! longer duration. The candidate that has shown the violation most often so far is tried next. This continues until a
//! candidate shows it about as soon as the long run does, or until the time for this step is over.

use super::{
    Scenario, Symptom, TrialRunner,
    candidate::{Accepted, Candidate, WORSE},
    search::{RATE_MAX, SELDOM, Search},
};
use crate::statistics::Rate;

/// The numbers of faults before a moment that are tried.
const COUNTS: [usize; 2] = [1, 3];
/// The maximum number of moments that are considered. Further moments rarely lead to new candidates.
const MOMENTS_MAX: usize = 4;
/// The rate at which a candidate must show the violation, as long as the rate of the start is not known.
const OFTEN: f64 = 0.3;

impl Candidate {
    /// Returns an estimate of how often the candidate shows the symptom. Without any trials, it is one quarter.
    fn promise(&self) -> f64 {
        let Rate { shown, trials } = self.test.rate();
        (f64::from(shown) + 0.5) / (f64::from(trials) + 2.0)
    }
}

impl<R: TrialRunner> Search<'_, R> {
    /// Tries the last faults before each moment at which a symptom was seen. If a candidate shows it about as soon as
    /// the start does, the search continues from there. Returns whether there was one.
    pub(super) fn try_suspects(&mut self, budget: f64) -> Result<bool, R::Error> {
        self.suspect();
        loop {
            let open = (0..self.suspects.len()).filter(|place| self.suspects[*place].test.decision().is_none());
            // If several are equally promising, take the first one.
            let promise = |place: &usize| self.suspects[*place].promise();
            let Some(place) = open.rev().max_by(|a, b| promise(a).total_cmp(&promise(b))) else { return Ok(false) };
            let suspect = &self.suspects[place];
            if !self.affords(&suspect.scenario, budget) {
                return Ok(false);
            }
            let trials = self.try_out(&suspect.scenario.clone())?;
            if self.is_over() {
                return Ok(false);
            }
            let suspect = &mut self.suspects[place];
            suspect.add(trials, &self.wanted);
            let Some(is_accepted) = suspect.test.decision() else { continue };
            let (change, scenario, rate) = (suspect.change.clone(), suspect.scenario.clone(), suspect.test.rate());
            self.tell(&change, &scenario, rate, is_accepted);
            if is_accepted {
                self.go_on_from_suspect(place);
                return Ok(true);
            }
        }
    }

    /// Continues from a candidate that was rejected or is undecided, if it has fewer faults than the smallest accepted
    /// scenario and takes about as long to show the symptom. Returns whether there is one.
    pub(super) fn take_known_suspect(&mut self) -> bool {
        let last = self.accepted.last();
        let (limit_ns, faults) = last
            .map_or((f64::INFINITY, usize::MAX), |last| (last.until_shown_ns() * WORSE, last.scenario.faults.len()));
        let until_shown_ns = |place: &usize| {
            let shown = self.shown_by(*place).filter(|(_, shown)| shown.scenario.faults.len() < faults);
            shown.map_or(f64::INFINITY, |(_, shown)| shown.until_shown_ns())
        };
        let soonest = (0..self.suspects.len()).min_by(|a, b| until_shown_ns(a).total_cmp(&until_shown_ns(b)));
        let soonest = soonest.filter(|place| until_shown_ns(place) < limit_ns);
        soonest.inspect(|place| self.go_on_from_suspect(*place)).is_some()
    }

    fn go_on_from_suspect(&mut self, place: usize) {
        let (symptom, shown) = self.shown_by(place).expect("it was shown");
        self.wanted = vec![symptom];
        self.go_on_from(shown);
    }

    /// Returns the symptom that a candidate showed most often, if it did so more than once or can repeat that.
    fn shown_by(&self, place: usize) -> Option<(Symptom, Accepted)> {
        self.suspects[place].most(&self.wanted).filter(|(_, shown)| shown.rate.shown > 1 || self.is_exact)
    }

    /// Creates the candidates, those with the fewest faults first, without duplicates.
    fn suspect(&mut self) {
        let moments = self.moments[..self.moments.len().min(MOMENTS_MAX)].to_vec();
        let before = |(scenario, seen_ns): &(Scenario, u64)| {
            scenario.faults.iter().filter(|fault| fault.start_ns <= *seen_ns).count()
        };
        for moment @ (scenario, seen_ns) in &moments {
            if let Some(longer) = self.tempo.prolonged(scenario, *seen_ns) {
                self.add(format!("with fault {} alone, but longer", before(moment)), longer);
            }
        }
        for count in COUNTS {
            for moment @ (scenario, seen_ns) in &moments {
                let before = before(moment);
                let change = match count {
                    1 => format!("with fault {before} alone"),
                    _ => format!("with faults {} to {before} alone", before + 1 - count.min(before)),
                };
                if before >= count && count < scenario.faults.len() {
                    self.add(change, self.tempo.before(scenario, *seen_ns, count));
                }
            }
        }
    }

    fn add(&mut self, change: String, scenario: Scenario) {
        if self.suspects.iter().all(|suspect| suspect.scenario != scenario) {
            let rate = self.accepted.last().map_or(OFTEN, |start| start.rate_within(scenario.time_limit_ns));
            self.suspects.push(Candidate::new(change, scenario, rate.clamp(SELDOM, RATE_MAX), self.is_exact));
        }
    }
}
