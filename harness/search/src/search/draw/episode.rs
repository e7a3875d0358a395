//! Turns patterns into episodes: a few faults that overlap, and then time to recover.

use super::{
    Chance, Timeline, between,
    pattern::{Length, Phase, Step, is_possible},
    patterns::{BACKGROUND, BURSTS, LONG, QUIET, USUAL},
};
use crate::nemesis::{Event, Need, PlannedFault, Purpose, Variation, Wait};
use rand::{RngExt, seq::IndexedRandom};
use std::{collections::BTreeMap, time::Duration};

/// The times of one episode.
struct Times {
    /// The start of the main fault, and its length.
    start: Duration,
    length: Duration,
    /// The time of a failover.
    unit: Duration,
}

impl Times {
    fn of(&self, phase: Phase) -> [Duration; 2] {
        let origin = self.start + if phase.counts_from_heal() { self.length } else { Duration::ZERO };
        let unit = if phase == Phase::BeforeHeal { self.unit.min(self.length) } else { self.unit };
        phase.limits().map(|times| match unit.mul_f64(times.abs()) {
            distance if times < 0.0 => origin.saturating_sub(distance),
            distance => origin + distance,
        })
    }
}

impl Timeline {
    /// Adds episodes of random patterns that begin between these times, and then the last faults. Returns their end.
    ///
    /// As in swarm testing, the trial has a random subset of the features. One feature can keep another from showing its bug,
    /// and those that are left come more often.
    pub fn fill(&mut self, mut now: Duration, last_start: Duration) -> Duration {
        if let Some(elections_max) = self.trial.test.elections_max {
            return self.fill_quietly(now, last_start, elections_max);
        }
        let all_kinds = self.kinds.clone();
        if self.rng.half() {
            self.drop_nemeses();
        }
        self.has_bursts = self.rng.half();
        let (is_slow, has_long_faults) = (self.rng.often(), self.tests_availability && self.rng.half());
        loop {
            now = match has_long_faults && self.rng.half() {
                true => {
                    self.pattern(LONG).map_or(now, |steps| self.episode(steps, now, self.fail_over, self.judged_time()))
                }
                false => self.usual_episode(now, is_slow),
            };
            now += self.time(0.5, 1.0);
            if now >= last_start {
                break;
            }
        }
        self.kinds = all_kinds;
        self.last_faults(now)
    }

    /// Each episode can cause an election, and the trial has to be able to exceed their limit.
    fn fill_quietly(&mut self, mut now: Duration, last_start: Duration, elections_max: u64) -> Duration {
        let Some(steps) = self.pattern(QUIET) else { return last_start };
        let mut episodes = 0;
        while now < last_start || episodes < 2 * elections_max + 2 {
            let length = self.long_time();
            now = self.episode(steps, now, self.fail_over, length) + self.fail_over;
            episodes += 1;
        }
        now
    }

    fn drop_nemeses(&mut self) {
        let mut is_kept = BTreeMap::new();
        let mut kinds = self.kinds.clone();
        kinds.retain(|kind| *is_kept.entry(kind.family().name).or_insert_with(|| self.rng.half()));
        if !kinds.is_empty() {
            self.kinds = kinds;
        }
    }

    /// Draws one of the patterns that the trial can have.
    pub fn pattern(&mut self, all: &[&'static [Step]]) -> Option<&'static [Step]> {
        Vec::from_iter(all.iter().copied().filter(|steps| is_possible(steps, &self.kinds)))
            .choose(&mut self.rng)
            .copied()
    }

    fn usual_episode(&mut self, begin: Duration, is_slow: bool) -> Duration {
        let Some(steps) = self.pattern(USUAL) else { return begin };
        self.begin_episode();
        let mut slow = Vec::new();
        if is_slow {
            // A power failure has much to take only from a slow disk.
            let loss = steps.iter().find(|step| step.purpose == Purpose::PowerLoss);
            let disks = |loss: &Step| Step::main(Purpose::Slowing, loss.groups).only(|kind| kind.needs == Need::Disk);
            slow.extend(self.draw(&loss.map_or(BACKGROUND, disks)));
            if self.rng.seldom() {
                slow.extend(self.draw(&BACKGROUND));
            }
            slow.dedup_by_key(|fault| fault.kind.name);
        }
        // An election has a few rounds of messages and syncs. With longer delays, it hardly ever ends.
        let delay: Duration = slow.iter().filter_map(delay).sum();
        let unit = self.fail_over + 2 * delay.min(self.fail_over);
        let length = self.length(steps[0].purpose, unit);
        let end = self.steps(steps, begin + 2 * delay, unit, length) + unit / 2;
        for fault in slow {
            self.add(fault, begin, end - begin);
        }
        end
    }

    /// Draws the length of a fault: shorter than a failover, or longer. A restart or an error has its effect at once.
    fn length(&mut self, purpose: Purpose, unit: Duration) -> Duration {
        let is_brief = match purpose {
            Purpose::Restart | Purpose::PowerLoss | Purpose::DiskError => self.rng.half(),
            Purpose::Any | Purpose::Removal => self.rng.seldom(),
            _ => false,
        };
        if is_brief { self.brief_time() } else { between(&mut self.rng, unit, 3 * unit) }
    }

    /// Adds an episode whose main fault has this length, and returns its end. `unit` is the time of a failover.
    pub fn episode(&mut self, steps: &[Step], begin: Duration, unit: Duration, length: Duration) -> Duration {
        self.begin_episode();
        self.steps(steps, begin, unit, length)
    }

    /// As [`Timeline::episode`], but the nodes keep the roles of the last episode.
    pub fn steps(&mut self, steps: &[Step], begin: Duration, unit: Duration, length: Duration) -> Duration {
        let mut steps = steps.to_vec();
        steps.retain(|step| !step.is_optional || self.rng.half());
        steps.extend(BURSTS.iter().filter(|_| self.has_bursts && self.rng.seldom()));
        let has_lead = steps.iter().any(|step| step.phases.contains(&Phase::Before));
        let times = Times { start: if has_lead { begin + unit } else { begin }, length, unit };
        let mut numbers = Vec::new();
        let mut end = times.start;
        for (position, step) in steps.iter().enumerate() {
            let Some(mut fault) = self.draw(step) else { continue };
            if position == 0 {
                self.main_group = self.last_group;
            }
            let (mut start, length) = self.period(step, &times);
            end = end.max(start + length + self.comeback(&fault));
            if let (Some(message), [first, others @ ..]) = (step.message, &numbers[..]) {
                fault.when =
                    vec![Wait::Begun(*first), Wait::Event { node: None, event: Event::Message(message), times: 1 }];
                fault.when.extend(others.last().copied().map(Wait::Begun));
                self.follow_event(&mut fault);
                start = Duration::ZERO;
                end += unit;
            }
            numbers.push(self.add(fault, start, length));
        }
        end
    }

    /// Draws the start and the length of a step.
    fn period(&mut self, step: &Step, times: &Times) -> (Duration, Duration) {
        let [from, to] = times.of(*step.phases.choose(&mut self.rng).expect("a step has a phase"));
        let start = self.rng.random_range(from..=to);
        match step.length {
            Length::Drawn => (start, self.length(step.purpose, times.unit)),
            Length::Instant => (start, self.instant()),
            Length::Until(phase) => (from, times.of(phase)[1].saturating_sub(from)),
        }
    }
}

/// Returns the time that a fault adds to each message or sync.
fn delay(fault: &PlannedFault) -> Option<Duration> {
    let (name, variation) = fault.kind.traits.varies?;
    (variation == Variation::Delay).then(|| fault.parameters.time(name))
}
