//! Items that only earlier releases documented, and that need private parts of the search. See docs/reference/compatibility.md.
#![allow(deprecated)]

use super::{
    Coverage, Measurements, Moments, Observed, Signature, Space, State, Trial,
    draw::{Chance, Draw, PARTS_MIN, Timeline, between, pattern::Group},
    state,
};
use crate::{
    checker::Results,
    history::Fault,
    nemesis::{FaultKind, PlannedFault, Sighting, Wait},
    seed,
    series::Proposal,
    symptom::Symptom,
    test::{RunSpec, Test},
};
use rand::RngExt;
use std::time::Duration;

pub use crate::shrink::{
    cut::episode_at,
    reduction::{Attempt, Reduction},
};

#[deprecated(note = "use `rand::rngs::Xoshiro256PlusPlus`")]
pub type Rng = super::draw::Rng;

/// Draws a multiple of a time, in whole milliseconds. Each order of magnitude is equally likely.
#[deprecated]
pub fn multiple(rng: &mut Rng, time: Duration, least: f64, most: f64) -> Duration {
    between(rng, time.mul_f64(least), time.mul_f64(most))
}

/// The first violation of a property in a trial.
#[deprecated(note = "use `Observed`")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suspect {
    pub signature: Signature,
    pub symptom: Symptom,
    pub summary: String,
    /// In ns since the start of the workload.
    pub time: Option<u64>,
}

impl Suspect {
    /// Missed limits count only if nothing else is violated.
    pub fn all(results: &Results) -> Vec<Suspect> {
        let mut suspects = Vec::<Suspect>::new();
        for Observed { signature, earlier_kind, symptom, summary, time, .. } in Observed::all(results, None) {
            if suspects.iter().all(|known| known.symptom != symptom) {
                let signature = Signature { kind: earlier_kind, ..signature };
                suspects.push(Suspect { signature, symptom, summary, time });
            }
        }
        if suspects.iter().any(|suspect| suspect.symptom.is_safety()) {
            suspects.retain(|suspect| suspect.symptom.is_safety());
        }
        suspects
    }
}

#[deprecated(note = "a `Search` draws its own loads")]
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Load {
    pub clients: usize,
    /// Operations per second; 0 for no limit.
    pub rate: f64,
    /// How long a client waits for an answer; `None` for the default.
    pub patience: Option<Duration>,
}

impl Load {
    /// Clients that are programs cost too much to have many, or to be replaced after short timeouts.
    pub fn draw(rng: &mut Rng, usual: Load, greatest_rate: f64, fail_over: Duration, has_programs: bool) -> Load {
        let busy = greatest_rate.min(usual.rate).max(1.0);
        let (factor_max, patience_min) = if has_programs { (1, 0.5) } else { (6, 0.06) };
        Load {
            clients: usual.clients * rng.random_range(1..=factor_max),
            rate: rng.log_uniform(busy / 40.0, busy).ceil(),
            patience: rng.often().then(|| multiple(rng, fail_over, patience_min, 15.0)),
        }
    }

    /// Returns whether a correct system has to be available under this load.
    pub fn is_bearable(&self, usual_patience: Duration) -> bool {
        self.rate > 0.0 && self.patience.is_none_or(|patience| patience >= usual_patience)
    }
}

/// The inputs from which the faults of a trial are drawn. No episode begins after the time limit of the test.
#[deprecated(note = "a `Search` draws its own faults")]
pub struct Episodes<'a> {
    pub test: &'a Test,
    pub kinds: &'a [&'static FaultKind],
    pub fail_over: Duration,
    pub start: Duration,
    pub tests_availability: bool,
    pub slice: usize,
    pub age: Duration,
    pub names_leader: bool,
    pub has_trace: bool,
}

impl Episodes<'_> {
    /// Returns the faults, and the time at which the cluster should have recovered from the last one. Only a search
    /// aims faults at the events that it has seen, so `slice`, `age` and the moments have no effect.
    pub fn draw(&self, rng: &mut Rng, _: &mut Moments) -> (Vec<PlannedFault>, Duration) {
        let mut timeline = Timeline {
            trial: Trial::new(RunSpec::new(self.test.clone()), Vec::new()),
            rng: seed::rng(rng.random(), "timeline"),
            kinds: self.kinds.to_vec(),
            fail_over: self.fail_over,
            start: self.start,
            names_leader: self.names_leader,
            has_bursts: false,
            tests_availability: self.tests_availability,
            has_trace: self.has_trace,
            nodes: self.test.first_nodes(),
            dependencies: Vec::new(),
            exemptions: Default::default(),
            load: 1.0,
            last_group: Group::Leader,
            main_group: Group::Leader,
            routine: Vec::new(),
            chosen_length: None,
            episode: 0,
        };
        let begin = timeline.time(0.5, 1.0);
        let end = timeline.fill(begin, Duration::from_millis(self.test.time_limit_ms));
        (timeline.finish(end).faults, end)
    }
}

#[deprecated]
pub struct Seen<'a> {
    pub plan: &'a [PlannedFault],
    pub faults: &'a [Fault],
    pub nodes: usize,
    pub recovery: Duration,
}

impl Moments {
    /// Adds the events of a trial that has ended at `now_s`, and counts its faults that have waited for an event.
    #[deprecated]
    pub fn add(&mut self, sightings: &[Sighting], trial: &Seen<'_>, now_s: f64) {
        let seen = state::Seen { plan: trial.plan, faults: trial.faults, recovery: trial.recovery };
        for sighting in sightings {
            self.add_sighting(sighting, &seen, now_s);
        }
        for (planned, fault) in seen.pairs() {
            if let Some(event) = planned.when.iter().find_map(Wait::event) {
                self.count_try(event, fault.started.is_some());
            }
        }
    }
}

impl Coverage {
    #[deprecated]
    pub fn add(&mut self, (workload, has_served): (&str, bool), plan: &[PlannedFault], results: &Results, now_s: f64) {
        self.workloads.entry(workload.to_owned()).or_default().add(has_served);
        self.add_trial(plan, results, now_s);
    }
}

impl Space {
    /// Also returns whether the system has to stay available in the trial.
    #[deprecated(note = "a `Search` draws its own trials")]
    pub fn draw(
        &self,
        (seed, _slice, _age): (u64, usize, Duration),
        longest: Duration,
        profile: &Measurements,
        avoided: &[String],
        _: &mut Moments,
    ) -> Result<(Proposal, bool), String> {
        let state = State::default();
        let mut draw = Draw::new(self, &state, profile, seed, avoided.to_vec());
        // The first limits a real trial, and the second a deterministic one.
        draw.left = longest.saturating_mul(PARTS_MIN);
        draw.effort.length = longest.div_duration_f64(self.length(profile)).min(1.0);
        let trial = draw.any()?;
        let is_bearable = trial.is_bearable;
        Ok((trial.proposal(), is_bearable))
    }
}
