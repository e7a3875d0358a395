//! Searches for the smallest scenario that shows a symptom, beginning with a start scenario that shows it.

use super::{
    Batch, Scenario, Step, Symptom, Tempo, Trial, TrialRunner,
    candidate::{Accepted, Candidate},
    cut::{Cut, FEW_FAULTS},
    reducer::Reducer,
};
use crate::statistics::Rate;
use std::{collections::BTreeSet, time::Duration};

/// The maximum number of trials of a start scenario.
const START_TRIALS: u32 = 8;
/// The number of trials with the symptom after which no more trials of the start are made.
const START_SHOWN: usize = 3;
/// If a start shows the symptom at least at this rate, no other starts are tried.
const START_SHARE: f64 = 0.5;
/// The share of the budget up to which the last faults before the recorded violation are tried, before anything else.
const FIRST_BUDGET: f64 = 0.5;
/// The share of the budget up to which a start scenario is searched for.
const START_BUDGET: f64 = 0.7;
/// The share of the budget up to which the last faults before the violations that a start showed are tried.
const SUSPECTS_BUDGET: f64 = 0.8;
/// The limits for the estimated rate of the start. An estimate from few trials is too inaccurate to justify a value
/// outside them.
const RATE_MIN: f64 = 0.1;
pub(super) const RATE_MAX: f64 = 0.9;
/// The minimum rate that is expected of a scenario that is much shorter than the start. Such a scenario may show the
/// symptom less often.
pub(super) const SELDOM: f64 = 0.2;
/// The minimum share of the time that a cut must save to be worth its trials, if it removes no fault.
const SAVING_MIN: f64 = 0.1;
/// The minimum number of remaining faults for a second pass of removing them.
const SECOND_PASS_MIN: usize = 3;
/// The number of trials of the result that have no influence on choosing it.
const FRESH_TRIALS: u32 = 10;
/// The maximum share of the budget that is reserved for these trials.
const FRESH_BUDGET: f64 = 0.3;
/// The assumed cost of a trial in addition to its workload, until it has been measured.
const OVERHEAD: Duration = Duration::from_secs(2);

/// The budget of a search and the information that is known before it.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// The maximum duration of the whole search.
    pub budget: Duration,
    /// The number of trials that run at the same time.
    pub side_by_side: usize,
    /// The time at which the original run first showed the symptom, in ns since the start of its workload, if it is
    /// known.
    pub seen_ns: Option<u64>,
}

/// The result of a search.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// The symptom that the search was for.
    pub symptom: Symptom,
    /// The start scenario.
    pub start: Scenario,
    /// How often the start showed the symptom. It has no trials if a few of its faults showed the symptom first.
    pub start_rate: Rate,
    /// The smallest scenario found.
    pub scenario: Scenario,
    /// How often the smallest scenario shows the symptom.
    pub rate: Rate,
    /// Whether `rate` comes from trials that had no influence on choosing the scenario. Otherwise the true rate is
    /// probably lower.
    pub is_fresh: bool,
    /// The reason why the search ended.
    pub ending: Ending,
    /// The total number of trials.
    pub trials: u32,
    /// The total duration of the trials.
    pub spent: Duration,
}

/// The reason why a search ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// No further reduction is possible.
    Minimal,
    /// The budget is spent.
    Budget,
    /// The user interrupted the search.
    Interrupted,
}

/// Searches for the smallest scenario that shows one of the wanted symptoms. If a start shows several, the most
/// frequent one is chosen. The first start that shows one in half of its trials is taken, or else the one that shows it
/// most often. Returns `None` if neither a start nor a part of one showed any.
///
/// The last faults before the recorded violation are tried before any start, because these trials are short and often
/// sufficient.
///
/// # Panics
/// If `starts` is empty.
///
/// # Errors
/// If a trial cannot be run.
pub fn shrink<R: TrialRunner>(
    starts: &[Scenario],
    wanted: &[Symptom],
    settings: Settings,
    runner: &mut R,
) -> Result<Option<Shrunk>, R::Error> {
    let mut search = Search {
        tempo: runner.tempo(),
        is_exact: runner.is_exact(),
        runner,
        settings,
        wanted: wanted.to_vec(),
        start: (starts[0].clone(), Rate::default()),
        moments: settings.seen_ns.map(|seen_ns| (starts[0].clone(), seen_ns)).into_iter().collect(),
        suspects: Vec::new(),
        accepted: Vec::new(),
        high: RATE_MAX,
        spent: Duration::ZERO,
        workload: Duration::ZERO,
        batches: 0,
        trials: 0,
        ending: None,
    };
    if !search.try_suspects(FIRST_BUDGET)? {
        search.begin(starts)?;
        if !search.take_known_suspect() && search.has_several_causes() {
            // A run that rarely shows a violation may show another symptom each time, so accept all wanted symptoms.
            let chosen = std::mem::replace(&mut search.wanted, wanted.to_vec());
            if !search.try_suspects(SUSPECTS_BUDGET)? {
                search.wanted = chosen;
            }
        }
    }
    if search.accepted.is_empty() {
        return Ok(None);
    }
    search.make_smaller()?;
    search.confirm().map(Some)
}

pub(super) struct Search<'a, R> {
    runner: &'a mut R,
    settings: Settings,
    pub(super) tempo: Tempo,
    pub(super) is_exact: bool,
    /// The wanted symptoms; only one after it has been chosen.
    pub(super) wanted: Vec<Symptom>,
    /// The start scenario and how often it showed the symptom.
    start: (Scenario, Rate),
    /// The times at which a symptom was seen, with their scenarios. Those from trials come first, because the violation
    /// in the original run may have been a rare case.
    pub(super) moments: Vec<(Scenario, u64)>,
    pub(super) suspects: Vec<Candidate>,
    /// The accepted scenarios, from the start, if it showed the symptom, to the smallest one so far.
    pub(super) accepted: Vec<Accepted>,
    /// The rate at which the symptom is expected to show.
    high: f64,
    spent: Duration,
    /// The part of `spent` in which workloads ran.
    workload: Duration,
    batches: u32,
    trials: u32,
    ending: Option<Ending>,
}

impl<R: TrialRunner> Search<'_, R> {
    /// Determines how often the starts show a symptom, and chooses a start and a symptom.
    fn begin(&mut self, starts: &[Scenario]) -> Result<(), R::Error> {
        let mut best: Option<(Accepted, Symptom)> = None;
        for start in starts {
            // A longer start would show the symptom more often only because it has more opportunities.
            if best.as_ref().is_some_and(|(best, _)| {
                best.rate.share() >= SELDOM && best.scenario.time_limit_ns < start.time_limit_ns
            }) {
                break;
            }
            let mut tried = Candidate::new("the start", start.clone(), self.high, self.is_exact);
            let enough = if self.is_exact { 1 } else { START_SHOWN };
            while tried.test.rate().trials < START_TRIALS && tried.seen.values().all(|times| times.len() < enough) {
                // The first trial is always made, even if it exceeds the budget, because the search cannot do without
                // it.
                if self.trials > 0 && !self.affords(start, START_BUDGET) {
                    break;
                }
                tried.add(self.try_out(start)?, &self.wanted);
                if self.ending.is_some() {
                    break;
                }
            }
            let most = tried.most(&self.wanted);
            let rate = most.as_ref().map_or(tried.test.rate(), |(_, shown)| shown.rate);
            if rate.trials > 0 {
                self.tell(&tried.change, start, rate, rate.shown > 0);
                if self.start.1.trials == 0 {
                    self.start = (start.clone(), rate);
                }
            }
            if let Some((symptom, shown)) = most {
                // A symptom seen in a trial is more likely to recur than the one of the original run, which may have
                // been a rare case.
                self.moments.splice(0..0, shown.seen_ns.iter().map(|seen_ns| (start.clone(), *seen_ns)));
                if best.as_ref().is_none_or(|(best, _)| best.rate.share() < rate.share()) {
                    best = Some((shown, symptom));
                }
            }
            if rate.share() >= START_SHARE || self.ending.is_some() {
                break;
            }
        }
        let Some((start, symptom)) = best else { return Ok(()) };
        self.high = cautious(start.rate);
        self.wanted = vec![symptom];
        self.start = (start.scenario.clone(), start.rate);
        self.accepted.push(start);
        Ok(())
    }

    /// Returns whether the start shows the symptom rarely, or after different faults in different trials. Then each of
    /// several faults probably causes it sometimes, and leaving out faults hardly reveals which ones.
    fn has_several_causes(&self) -> bool {
        let Some(start) = self.accepted.last() else { return true };
        let before = |seen_ns: &u64| start.scenario.faults.iter().filter(|fault| fault.start_ns <= *seen_ns).count();
        let last: BTreeSet<usize> = start.seen_ns.iter().map(before).collect();
        start.scenario.faults.len() > FEW_FAULTS && (start.rate.share() < START_SHARE || last.len() > 1)
    }

    fn make_smaller(&mut self) -> Result<(), R::Error> {
        // The trials of a cut may show the violation even sooner.
        while self.cut_after_the_violation()? {}
        self.remove_faults(false)?;
        if self.current().faults.len() >= SECOND_PASS_MIN {
            self.remove_faults(true)?;
        }
        self.save_time()?;
        for nodes in [3, 5, 7] {
            if let Some(fewer) = self.current().with_nodes(nodes).filter(|_| self.runner.are_nodes_alike())
                && self.attempt(&format!("with {nodes} nodes"), fewer)?
            {
                break;
            }
        }
        while let Some(fewer) = self.current().with_fewer_clients()
            && self.attempt(&format!("with {} clients", fewer.clients), fewer)?
        {}
        while let Some(fewer) = self.current().with_lower_rate()
            && self.attempt(&format!("with {} operations a second", fewer.rate.unwrap_or_default()), fewer)?
        {}
        Ok(())
    }

    /// Tries the scenario without the part after the violation, which cannot have caused it.
    fn cut_after_the_violation(&mut self) -> Result<bool, R::Error> {
        match self.accepted.last().and_then(|accepted| accepted.seen_ns.iter().max()) {
            Some(seen_ns) => {
                let current = self.current();
                let cut = self.tempo.until_seen(current, *seen_ns);
                let saved = 1.0 - cut.time_limit_ns as f64 / current.time_limit_ns as f64;
                let is_worth_it = cut.faults.len() < current.faults.len() || saved >= SAVING_MIN;
                if is_worth_it { self.attempt("until the violation", cut) } else { Ok(false) }
            }
            None => Ok(false),
        }
    }

    /// Removes as many faults as possible.
    ///
    /// In the first pass, the idle time that a removed fault leaves behind is removed too. A fault may then seem
    /// necessary only because of the time that it takes. So in a second pass, all other faults keep their times.
    fn remove_faults(&mut self, keeps_times: bool) -> Result<(), R::Error> {
        let whole = self.current().clone();
        let mut reducer = Reducer::new(whole.faults.clone(), (0..whole.faults.len()).collect());
        while let Some(Cut { change, kept }) = reducer.next().filter(|_| !self.is_over()) {
            reducer.begin(&kept);
            let part = Scenario { faults: reducer.faults(&kept), ..whole.clone() };
            let is_accepted = self.attempt(&change, if keeps_times { part } else { self.tempo.tightened(&part) })?;
            reducer.end(kept, is_accepted);
        }
        Ok(())
    }

    fn save_time(&mut self) -> Result<(), R::Error> {
        self.attempt("without idle time", self.tempo.tightened(self.current()))?;
        self.cut_after_the_violation()?;
        while let Some(shorter) = self.current().halved(None)
            && self.attempt("with faults half as long", shorter)?
        {}
        // A single fault has just been halved.
        let places = self.current().faults.len();
        for place in (0..places).filter(|_| places > 1) {
            while let Some(shorter) = self.current().halved(Some(place))
                && self.attempt(&format!("with fault {} half as long", place + 1), shorter)?
            {}
        }
        self.attempt("without idle time", self.tempo.tightened(self.current()))?;
        while let Some(shorter) = self.current().with_shorter_tail()
            && self.attempt("ending sooner", shorter)?
        {}
        Ok(())
    }

    /// Returns the smallest accepted scenario.
    fn current(&self) -> &Scenario {
        &self.accepted.last().expect("there is a start").scenario
    }

    /// Tries a candidate until it is decided whether it shows the symptom about as often as the start. If it does, it
    /// becomes the smallest accepted scenario. Returns whether it was accepted.
    fn attempt(&mut self, change: &str, candidate: Scenario) -> Result<bool, R::Error> {
        if candidate == *self.current() {
            return Ok(false);
        }
        let mut candidate = Candidate::new(change, candidate, self.high, self.is_exact);
        let is_accepted = loop {
            if let Some(decision) = candidate.test.decision() {
                break decision;
            }
            // Do not begin a test that cannot be decided in the remaining time.
            let left = self.settings.budget.saturating_sub(self.spent + self.reserve());
            let batches = left.as_secs_f64() / self.expected(&candidate.scenario).as_secs_f64().max(f64::MIN_POSITIVE);
            if !candidate.test.can_accept(batches as u32 * self.settings.side_by_side.max(1) as u32) {
                self.ending.get_or_insert(Ending::Budget);
            }
            if self.ending.is_some() {
                return Ok(false);
            }
            candidate.add(self.try_out(&candidate.scenario)?, &self.wanted);
        };
        self.tell(change, &candidate.scenario, candidate.test.rate(), is_accepted);
        self.accepted.extend(candidate.most(&self.wanted).filter(|_| is_accepted).map(|(_, shown)| shown));
        Ok(is_accepted)
    }

    /// Continues the search from this scenario. It shows the symptom as soon as the previous one, but not as often, so
    /// the expected rate is lowered.
    pub(super) fn go_on_from(&mut self, accepted: Accepted) {
        self.high = cautious(accepted.rate).min(self.high);
        self.accepted.push(accepted);
    }

    /// Tries the smallest scenario again. If it does not show the symptom any more, does the same with its predecessor.
    fn confirm(mut self) -> Result<Shrunk, R::Error> {
        let ending = self.ending.take().unwrap_or(Ending::Minimal);
        loop {
            let Accepted { scenario, rate: known, .. } = self.accepted.pop().expect("the first is never dropped");
            let mut rate = Rate::default();
            while rate.trials < self.fresh_trials()
                && ending != Ending::Interrupted
                && self.ending.is_none()
                && self.spent + self.expected(&scenario) <= self.settings.budget
            {
                for trial in self.try_out(&scenario)? {
                    rate.add(trial.shown.contains_key(&self.wanted[0]));
                }
            }
            let is_fresh = rate.shown > 0;
            // The earlier trials may have been lucky. Drop the scenario if its rate is now certainly less than half of
            // the expected one.
            let holds = rate.interval().1 >= self.high / 2.0;
            if rate.trials > 0 {
                self.tell("once more", &scenario, rate, holds);
            }
            if holds || self.accepted.is_empty() {
                let known = Rate { shown: known.shown + rate.shown, trials: known.trials + rate.trials };
                let rate = if is_fresh { rate } else { known };
                return Ok(Shrunk {
                    symptom: self.wanted.remove(0),
                    start: self.start.0,
                    start_rate: self.start.1,
                    scenario,
                    rate,
                    is_fresh,
                    ending: self.ending.unwrap_or(ending),
                    trials: self.trials,
                    spent: self.spent,
                });
            }
        }
    }

    pub(super) fn try_out(&mut self, scenario: &Scenario) -> Result<Vec<Trial>, R::Error> {
        let Batch { trials, cost } = self.runner.try_out(scenario, self.settings.side_by_side.max(1))?;
        self.spent += cost;
        if trials.is_empty() {
            self.ending = Some(Ending::Interrupted);
        } else {
            self.batches += 1;
            self.workload += Duration::from_nanos(scenario.time_limit_ns);
            self.trials += trials.len() as u32;
        }
        Ok(trials)
    }

    /// Returns whether another batch of trials stays within this share of the budget.
    pub(super) fn affords(&self, scenario: &Scenario, share: f64) -> bool {
        self.spent + self.expected(scenario) <= self.settings.budget.mul_f64(share)
    }

    /// Returns the expected cost of another batch of trials.
    fn expected(&self, scenario: &Scenario) -> Duration {
        // Virtual time may pass faster or more slowly than real time.
        if self.is_exact && !self.workload.is_zero() {
            return self.spent.mul_f64(scenario.time_limit_ns as f64 / self.workload.as_nanos() as f64);
        }
        let overhead = match self.batches {
            0 => OVERHEAD,
            batches => self.spent.saturating_sub(self.workload) / batches,
        };
        Duration::from_nanos(scenario.time_limit_ns) + overhead
    }

    fn fresh_trials(&self) -> u32 {
        if self.is_exact { 0 } else { FRESH_TRIALS }
    }

    /// Returns the part of the budget that is reserved for the final trials.
    fn reserve(&self) -> Duration {
        let batches = self.fresh_trials().div_ceil(self.settings.side_by_side.max(1) as u32);
        (self.expected(self.current()) * batches).min(self.settings.budget.mul_f64(FRESH_BUDGET))
    }

    pub(super) fn tell(&mut self, change: &str, scenario: &Scenario, rate: Rate, is_accepted: bool) {
        let (change, scenario) = (change.to_owned(), scenario.clone());
        self.runner.tell(&Step { change, scenario, rate, is_accepted, spent: self.spent });
    }

    /// Returns whether the search must end, even if more reductions are possible.
    pub(super) fn is_over(&self) -> bool {
        self.ending.is_some()
    }
}

/// Returns a cautious estimate of the true rate. It adds half a trial with the symptom and half a trial without it,
/// because three successes in three trials do not prove that every trial succeeds.
fn cautious(rate: Rate) -> f64 {
    let estimate = (f64::from(rate.shown) + 0.5) / (f64::from(rate.trials) + 1.0);
    estimate.clamp(RATE_MIN, RATE_MAX)
}
