//! Reduces the faults of a finding, and then measures how often the rest shows it.
//!
//! The candidates are those of [`crate::shrink`], which tries each many times. A search has too few trials for that, but runs
//! several at once. So it tries each candidate once, beside its other trials, and takes any that shows the finding: a violation is a
//! proof. Rounds make up for a candidate that shows it only sometimes. The nemeses make the signature, so the candidates
//! that leave some of them out get a second and longer try.

use super::signature::acts_as;
use crate::{
    nemesis::{PlannedFault, Round, earliest},
    shrink::cut::{Cut, cause_of, causes, cuts, episodes, only, retained, without_one},
    statistics::Rate,
};
use std::{collections::BTreeSet, time::Duration};

/// The greatest number of candidates for a finding, and of those that run at a time.
const CANDIDATES_MAX: usize = 24;
const RUNNING_MAX: u32 = 5;
const REPLAYS: u32 = 5;
/// The greatest number of rounds in a candidate.
const ROUNDS_MAX: u32 = 4;
/// The length of the second try of a candidate. A longer one would leave a search no time for its replays.
const RETRY: Duration = Duration::from_secs(40);
/// The chance at which a saved test may miss its finding, unless it would take longer than [`SAVED_MAX`].
const MISS: f64 = 0.05;
const SAVED_MAX: Duration = Duration::from_secs(300);

/// A trial of a reduction.
#[derive(Clone, Debug, PartialEq)]
pub struct Attempt {
    pub round: Round,
    pub rounds: u32,
    pub is_replay: bool,
}

pub struct Reduction {
    /// The smallest attempt that has shown the finding.
    pub best: Attempt,
    /// How often the best one has shown it again.
    pub replays: Rate,
    /// The first trial. The rounds of a candidate fill its length.
    trial: Round,
    /// The candidates so far, each as the random numbers of its faults: all, those that have ended, and those with a
    /// second try.
    tried: BTreeSet<Vec<u64>>,
    ended: BTreeSet<Vec<u64>>,
    retried: BTreeSet<Vec<u64>>,
    running: u32,
    replays_begun: u32,
    /// Whether the trials are deterministic. One replay is then enough, and says nothing about other seeds.
    pub(super) is_exact: bool,
    /// The attempt whose run shows the finding, with the faults after its violation.
    shown_by: Attempt,
}

impl Reduction {
    /// Begins with the faults of a trial that has shown a violation, at this time if it is known.
    pub fn new(trial: &Round, seen_ns: Option<u64>) -> Reduction {
        let starts = earliest(&trial.faults);
        let round = keeping(trial, |position| seen_ns.is_none_or(|seen| starts[position] <= seen));
        let (tried, ended, retried, replays) = Default::default();
        let best = Attempt { round, rounds: 1, is_replay: false };
        let shown_by = Attempt { round: trial.clone(), ..best };
        Reduction {
            is_exact: false,
            shown_by,
            best,
            replays,
            trial: trial.clone(),
            tried,
            ended,
            retried,
            running: 0,
            replays_begun: 0,
        }
    }

    /// Returns the next attempt, or `None` if there is none at present. With `is_late`, no more candidates are tried.
    pub fn next(&self, is_late: bool) -> Option<Attempt> {
        let first = self.candidate().filter(|_| self.tried.len() < CANDIDATES_MAX).or_else(|| self.missing());
        let first = first.map(|round| Attempt { rounds: self.first_rounds(&round), round, is_replay: false });
        match first.or_else(|| self.retry()).filter(|_| !is_late && self.replays_begun == 0) {
            Some(attempt) if self.running < RUNNING_MAX => Some(attempt),
            None if self.is_exact => {
                (self.replays_begun + self.running == 0).then(|| Attempt { is_replay: true, ..self.shown_by.clone() })
            }
            None if self.replays_begun < REPLAYS && self.running == self.replays_begun - self.replays.trials => {
                Some(Attempt { is_replay: true, ..self.best.clone() })
            }
            _ => None,
        }
    }

    /// Returns the number of attempts so far.
    pub fn begun(&self) -> usize {
        self.tried.len() + self.retried.len() + self.replays_begun as usize
    }

    pub fn begin(&mut self, attempt: &Attempt) {
        self.running += 1;
        self.replays_begun += u32::from(attempt.is_replay);
        if !attempt.is_replay && !self.tried.insert(key(&attempt.round)) {
            self.retried.insert(key(&attempt.round));
        }
    }

    /// Notes the end of an attempt. Returns whether it is the best one now.
    pub fn end(&mut self, attempt: Attempt, has_shown: bool) -> bool {
        self.running -= 1;
        if attempt.is_replay {
            self.replays = Rate { shown: self.replays.shown + u32::from(has_shown), trials: self.replays.trials + 1 };
            return false;
        }
        self.ended.insert(key(&attempt.round));
        let size = |round: &Round| (causes(&round.faults).len(), round.faults.len());
        let is_part = causes(&attempt.round.faults).is_subset(&causes(&self.best.round.faults));
        let is_better = has_shown && is_part && size(&attempt.round) < size(&self.best.round);
        if is_better {
            (self.shown_by, self.best) = (attempt.clone(), attempt);
        }
        is_better
    }

    /// Returns whether each nemesis of the best attempt was left out once.
    pub fn is_shrunk(&self) -> bool {
        let faults = &self.best.round.faults;
        causes(faults).len() <= 1 || without_one(faults).all(|cut| self.ended.contains(&key(&self.applied(&cut))))
    }

    /// Returns the number of rounds that the saved test needs, at the lowest rate that fits the replays so far.
    pub fn rounds_to_save(&self) -> u32 {
        let chance = if self.is_exact { 0.0 } else { self.replays.interval().0 }.max(1e-3);
        let rounds = self.best.rounds * (MISS.ln() / (1.0 - chance).ln()).ceil() as u32;
        rounds.min(SAVED_MAX.div_duration_f64(self.best.round.length) as u32).max(self.best.rounds)
    }

    /// Returns the second try of a candidate with fewer nemeses, once all first tries have ended.
    fn retry(&self) -> Option<Attempt> {
        let faults = &self.best.round.faults;
        let attempt =
            |round: Round| Attempt { rounds: RETRY.div_duration_f64(round.length) as u32, round, is_replay: false };
        let is_due = |Attempt { round, rounds, .. }: &Attempt| {
            *rounds > self.first_rounds(round) && !self.retried.contains(&key(round))
        };
        let may_retry = causes(faults).len() > 1 && self.ended == self.tried;
        only(faults)
            .chain(without_one(faults))
            .map(|cut| attempt(self.applied(&cut)))
            .find(is_due)
            .filter(|_| may_retry)
    }

    fn first_rounds(&self, round: &Round) -> u32 {
        (self.trial.length.div_duration_f64(round.length) as u32).clamp(1, ROUNDS_MAX)
    }

    /// Returns the first untried candidate.
    fn candidate(&self) -> Option<Round> {
        let causes = causes(&self.best.round.faults);
        // The first trial may have shown the violation for another cause than the best attempt does.
        let rest = keeping(&self.trial, |it| !causes.contains(cause_of(&self.trial.faults[it])));
        let rest = Some(rest).filter(|rest| causes.len() == 1 && !rest.faults.is_empty());
        let parts = cuts(&self.best.round.faults).into_iter().map(|cut| self.applied(&cut));
        rest.into_iter().chain(parts).find(|round| !self.tried.contains(&key(round)))
    }

    /// Returns an untried candidate without which a deterministic finding does not count as shrunk.
    fn missing(&self) -> Option<Round> {
        let mut rounds = without_one(&self.best.round.faults).map(|cut| self.applied(&cut));
        rounds.find(|round| self.is_exact && !self.tried.contains(&key(round)))
    }

    fn applied(&self, cut: &Cut) -> Round {
        keeping(&self.best.round, |position| cut.kept.contains(&position))
    }
}

/// Returns a round with only the episode in which this time lies.
pub fn episode_at(round: &Round, time_ns: u64) -> Round {
    let episodes = episodes(&round.faults);
    let last = earliest(&round.faults).into_iter().rposition(|start| start <= time_ns);
    keeping(round, |position| last.is_some_and(|last| episodes[last] == episodes[position]))
}

/// Returns a round of the same length without these nemeses, and without those that can act as their partition.
pub fn without(round: &Round, nemeses: &BTreeSet<String>) -> Round {
    let is_named = |name| nemeses.iter().any(|other| acts_as(name, other));
    Round { length: round.length, ..keeping(round, |position| !is_named(cause_of(&round.faults[position]))) }
}

fn key(round: &Round) -> Vec<u64> {
    round.faults.iter().map(|fault| fault.random).collect()
}

/// Returns a round with some of the faults, and without the time of the episodes that have none left.
fn keeping(round: &Round, is_kept: impl Fn(usize) -> bool) -> Round {
    let (episodes, starts) = (episodes(&round.faults), earliest(&round.faults));
    // A fault that took the exact time of a strike would hit its event by chance, and only with this seed.
    let start_of = |episode| {
        let first = episodes.iter().position(|it| *it == episode);
        first.map_or(round.length, |first| Duration::from_millis(starts[first] / 1_000_000).min(round.length))
    };
    let is_left = |episode| (0..episodes.len()).any(|position| episodes[position] == episode && is_kept(position));
    let saved_before = |episode| -> Duration {
        (0..episode).filter(|it| !is_left(*it)).map(|it| start_of(it + 1) - start_of(it)).sum()
    };
    let kept = (0..episodes.len()).filter(|position| is_kept(*position));
    let moved = |(fault, position): (PlannedFault, usize)| {
        fault.moved(|time| time.saturating_sub(saved_before(episodes[position])))
    };
    let faults = Vec::from_iter(retained(&round.faults, &is_kept).into_iter().zip(kept).map(moved));
    let saved =
        if faults.is_empty() { Duration::ZERO } else { saved_before(episodes.last().map_or(0, |last| last + 1)) };
    Round { faults, length: round.length - saved }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        nemesis::{Schedule, Targets, Wait},
        test::Test,
    };
    use serde_json::json;

    /// Returns ten seconds with three episodes.
    fn trial() -> Round {
        let fault = |nemesis: &str, start: &str, when: &[&str]| json!({"nemesis": nemesis, "nodes": ["n2"], "start": start, "duration": "1s", "when": when});
        let faults = [
            fault("pause", "1s", &[]),
            fault("partition", "4s", &[]),
            fault("kill", "0s", &["fault 2 has begun", "n2 has started"]),
            fault("kill", "7s", &[]),
        ];
        let schedule: Schedule = serde_json::from_value(json!({"version": 1, "faults": faults})).expect("a schedule");
        let test = Test { time_limit_ms: 10_000, ..Test::example() };
        Round { faults: schedule.plan(&test, Targets::Written).expect("a plan"), length: Duration::from_secs(10) }
    }

    fn described(faults: &[PlannedFault]) -> Vec<String> {
        let starts = earliest(faults).into_iter().map(|ns| ns / 1_000_000_000);
        faults.iter().zip(starts).map(|(fault, start)| format!("{} {start}", fault.kind.name)).collect()
    }

    fn reduced(seen_s: u64, shows: impl Fn(&Attempt) -> bool) -> Reduction {
        let mut reduction = Reduction::new(&trial(), Some(seen_s * 1_000_000_000));
        while let Some(attempt) = reduction.next(false) {
            reduction.begin(&attempt);
            let has_shown = shows(&attempt);
            reduction.end(attempt, has_shown);
        }
        reduction
    }

    #[test]
    fn only_the_needed_faults_and_their_time_are_left() {
        let needs_both =
            |attempt: &Attempt| attempt.round.faults.iter().any(|fault| fault.when.first() == Some(&Wait::Begun(0)));
        let reduction = reduced(9, needs_both);
        let Attempt { round, rounds, .. } = &reduction.best;
        assert_eq!(
            (described(&round.faults), round.length.as_secs()),
            (vec!["partition 1".into(), "kill 1".into()], 4)
        );
        assert_eq!(described(&round.repeated(*rounds))[2..], ["partition 5", "kill 5"]);
        assert_eq!(round.repeated(2)[3].when[0], Wait::Begun(2));
        assert!(reduction.is_shrunk());
        assert_eq!((reduction.replays, reduction.rounds_to_save()), (Rate { shown: 5, trials: 5 }, 8));
    }

    #[test]
    fn a_finding_that_does_not_come_back_keeps_its_faults_and_gets_many_rounds() {
        let reduction = reduced(5, |_| false);
        assert_eq!(described(&reduction.best.round.faults), ["pause 1", "partition 4", "kill 4"]);
        assert_eq!(reduction.rounds_to_save(), 42, "more would take too long");
    }

    #[test]
    fn a_rare_finding_loses_its_other_nemeses_in_longer_tries() {
        let is_long = |attempt: &Attempt| attempt.round.length * attempt.rounds > Duration::from_secs(20);
        let reduction = reduced(9, |attempt| is_long(attempt) && causes(&attempt.round.faults).contains("pause"));
        assert_eq!((causes(&reduction.best.round.faults), reduction.replays.shown), (["pause"].into(), 5));
    }

    #[test]
    fn the_other_nemeses_are_tried_as_a_cause_of_their_own() {
        let tried = std::cell::RefCell::new(Vec::new());
        let reduction = reduced(9, |attempt| {
            tried.borrow_mut().push(Vec::from_iter(causes(&attempt.round.faults)).join(" "));
            !attempt.round.faults.is_empty()
        });
        assert_eq!(tried.borrow()[..2], ["kill", "partition pause"]);
        assert_eq!(causes(&reduction.best.round.faults), ["kill"].into());
    }

    #[test]
    fn a_round_keeps_its_length_without_a_nemesis() {
        let rest = without(&trial(), &["kill".to_owned(), "pause".to_owned()].into());
        assert_eq!((causes(&rest.faults), rest.length), (["partition"].into(), trial().length));
    }

    #[test]
    fn a_fault_keeps_its_time_without_the_one_that_it_waited_for() {
        assert_eq!(described(&keeping(&trial(), |position| position != 1).faults), ["pause 1", "kill 4", "kill 7"]);
        assert_eq!(described(&episode_at(&trial(), 8_000_000_000).faults), ["kill 1"]);
    }
}
