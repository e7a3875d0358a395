//! The rule by which a search lets the [`Reducer`] try parts, and then measures how often the rest shows its finding.
//!
//! A search has too few trials for a sequential test, but runs several at once. So it tries each part once, and takes any that
//! shows the finding: a violation is a proof. Rounds make up for a part that shows it only sometimes. The nemeses make the
//! signature, so the parts that leave some of them out get a second and longer try.

use super::{
    cut::{Cut, cause_of, causes, keeping, only, retained, without_one},
    reducer::Reducer,
};
use crate::{
    nemesis::{Round, earliest},
    statistics::Rate,
};
use std::time::Duration;

/// The greatest number of candidates for a finding, and of those that run at a time.
const CANDIDATES_MAX: usize = 24;
const RUNNING_MAX: usize = 5;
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
    /// The first trial. The rounds of a part fill its length.
    trial: Round,
    reducer: Reducer,
    /// The attempts so far that were no replays, and those of them that still run, each with its part.
    tried: Vec<Attempt>,
    running: Vec<(Attempt, Vec<usize>)>,
    replays_begun: u32,
    /// The parts whose attempts have given no verdict, and so have ruled out nothing.
    undecided: Vec<Vec<usize>>,
    /// Whether the trials are deterministic. One replay is then enough, and says nothing about other seeds.
    pub(crate) is_exact: bool,
    /// The attempt whose run shows the finding, with the faults after its violation.
    shown_by: Attempt,
    /// The parts to which the record of the first trial points. They come before all others.
    suspects: Vec<Vec<usize>>,
}

impl Reduction {
    /// Begins with the faults of a trial that has shown a violation, at this time if it is known.
    pub fn new(trial: &Round, seen_ns: Option<u64>) -> Reduction {
        let starts = earliest(&trial.faults);
        let before = Vec::from_iter((0..starts.len()).filter(|it| seen_ns.is_none_or(|seen| starts[*it] <= seen)));
        let best = Attempt { round: keeping(trial, |it| before.contains(&it)), rounds: 1, is_replay: false };
        Reduction {
            shown_by: Attempt { round: trial.clone(), ..best },
            best,
            replays: Rate::default(),
            trial: trial.clone(),
            reducer: Reducer::new(trial.faults.clone(), before),
            tried: Vec::new(),
            running: Vec::new(),
            replays_begun: 0,
            undecided: Vec::new(),
            is_exact: false,
            suspects: Vec::new(),
        }
    }

    /// As [`Reduction::new`], without the faults at these positions. They never began, so no trial has to rule them out.
    /// Each of the suspects is a list of positions, too.
    pub(crate) fn without(
        trial: &Round,
        seen_ns: Option<u64>,
        never_begun: &[usize],
        suspects: &[Vec<usize>],
    ) -> Reduction {
        let begun = Round { faults: retained(&trial.faults, |it| !never_begun.contains(&it)), length: trial.length };
        let shown_by = Attempt { round: trial.clone(), rounds: 1, is_replay: false };
        let among_begun = |position: &usize| position - never_begun.iter().filter(|it| *it < position).count();
        let suspects = suspects.iter().map(|part| part.iter().map(among_begun).collect()).collect();
        Reduction { shown_by, suspects, ..Reduction::new(&begun, seen_ns) }
    }

    /// Returns an untried suspect that would be a step forward.
    pub(crate) fn next_suspect(&self) -> Option<Vec<usize>> {
        self.suspects.iter().find(|part| self.reducer.is_smaller_part(part) && !self.reducer.has_begun(part)).cloned()
    }

    /// Returns the next attempt, or `None` if there is none at present. With `is_late`, no more parts are tried.
    pub fn next(&self, is_late: bool) -> Option<Attempt> {
        if let Some((attempt, _)) = self.next_part().filter(|_| !is_late && self.replays_begun == 0) {
            return (self.running.len() < RUNNING_MAX).then_some(attempt);
        }
        let (replayed, most) = if self.is_exact { (&self.shown_by, 1) } else { (&self.best, REPLAYS) };
        (self.running.is_empty() && self.replays_begun < most).then(|| Attempt { is_replay: true, ..replayed.clone() })
    }

    /// Returns the number of attempts so far.
    pub fn begun(&self) -> usize {
        self.tried.len() + self.replays_begun as usize
    }

    /// Notes the start of the attempt that [`Reduction::next`] has returned.
    pub fn begin(&mut self, attempt: &Attempt) {
        if attempt.is_replay {
            self.replays_begun += 1;
        } else if let Some((_, part)) = self.next_part() {
            self.reducer.begin(&part);
            self.tried.push(attempt.clone());
            self.running.push((attempt.clone(), part));
        }
    }

    /// Notes the end of an attempt. Returns whether it is the best one now.
    pub fn end(&mut self, attempt: Attempt, has_shown: bool) -> bool {
        let Some(position) = self.running.iter().position(|(running, _)| *running == attempt) else {
            self.replays.add(has_shown);
            return false;
        };
        let is_best = self.reducer.end(self.running.remove(position).1, has_shown);
        if is_best {
            self.shown_by = attempt.clone();
            self.best = attempt;
        }
        is_best
    }

    /// Notes whether a running attempt has given a verdict, before its end. Without one, its faults may have missed their moment.
    pub(crate) fn note_verdict(&mut self, attempt: &Attempt, is_judged: bool) {
        let Some((_, part)) = self.running.iter().find(|(running, _)| running == attempt) else { return };
        self.undecided.retain(|other| other != part);
        self.undecided.extend((!is_judged).then(|| part.clone()));
    }

    /// Returns whether each nemesis of the best attempt was left out once.
    pub fn is_shrunk(&self) -> bool {
        let parts = self.without_one();
        parts.len() <= 1 || parts.iter().all(|part| self.reducer.is_rejected(part) && !self.undecided.contains(part))
    }

    /// Returns the number of rounds that a test of one run needs, at the lowest rate that fits the replays so far. Only
    /// programs for earlier releases ask for it.
    pub fn rounds_to_save(&self) -> u32 {
        let chance = if self.is_exact { 0.0 } else { self.replays.interval().0 }.max(1e-3);
        let rounds = self.best.rounds * (MISS.ln() / (1.0 - chance).ln()).ceil() as u32;
        rounds.min(SAVED_MAX.div_duration_f64(self.best.round.length) as u32).max(self.best.rounds)
    }

    fn next_part(&self) -> Option<(Attempt, Vec<usize>)> {
        let chosen =
            self.next_suspect().into_iter().chain(self.other_nemeses()).chain(self.reducer.next().map(|cut| cut.kept));
        let chosen = chosen.filter(|_| self.tried.len() < CANDIDATES_MAX);
        // Without the latter, the finding does not count as shrunk.
        let first = chosen.chain(self.without_one()).find(|part| !self.reducer.has_begun(part));
        first.map(|part| (self.attempt(&part, self.trial.length, ROUNDS_MAX), part)).or_else(|| self.retry())
    }

    /// Returns the second try of a part with fewer nemeses, once all first tries have ended.
    fn retry(&self) -> Option<(Attempt, Vec<usize>)> {
        if self.without_one().len() <= 1 || !self.running.is_empty() {
            return None;
        }
        let parts = self.reducer.parts(|faults| only(faults).chain(without_one(faults)).collect());
        let mut attempts = parts.into_iter().map(|Cut { kept, .. }| {
            if self.undecided.contains(&kept) {
                // The faults keep their times, because the work before them may be needed.
                let faults = self.reducer.faults(&kept);
                (Attempt { round: Round { faults, length: self.trial.length }, rounds: 1, is_replay: false }, kept)
            } else {
                (self.attempt(&kept, RETRY, u32::MAX), kept)
            }
        });
        attempts.find(|(longer, _)| !self.tried.iter().any(|it| it.round == longer.round && it.rounds >= longer.rounds))
    }

    /// The first trial may have shown the violation for another cause than the best attempt does.
    fn other_nemeses(&self) -> Option<Vec<usize>> {
        let (known, all) = (causes(&self.best.round.faults), &self.trial.faults);
        let others = Vec::from_iter((0..all.len()).filter(|it| !known.contains(cause_of(&all[*it]))));
        (known.len() == 1 && !others.is_empty()).then_some(others)
    }

    fn without_one(&self) -> Vec<Vec<usize>> {
        self.reducer.parts(|faults| without_one(faults).collect()).into_iter().map(|cut| cut.kept).collect()
    }

    /// Returns the attempt that repeats a part for this time.
    fn attempt(&self, part: &[usize], length: Duration, rounds_max: u32) -> Attempt {
        let round = keeping(&self.trial, |position| part.contains(&position));
        let rounds = (length.div_duration_f64(round.length) as u32).clamp(1, rounds_max);
        Attempt { round, rounds, is_replay: false }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        nemesis::{PlannedFault, Schedule, Targets, Wait},
        shrink::cut::{episode_at, without},
        test::{RunSpec, Test},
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
        let test = RunSpec::new(Test { time_limit_ms: 10_000, ..Test::example() });
        Round { faults: schedule.plan(&test, Targets::Written).expect("a plan"), length: Duration::from_secs(10) }
    }

    fn described(faults: &[PlannedFault]) -> Vec<String> {
        let starts = earliest(faults).into_iter().map(|ns| ns / 1_000_000_000);
        faults.iter().zip(starts).map(|(fault, start)| format!("{} {start}", fault.kind.name)).collect()
    }

    #[test]
    fn a_suspect_is_tried_first() {
        let reduction = Reduction::without(&trial(), None, &[0], &[vec![1]]);
        assert_eq!(causes(&reduction.next(false).expect("an attempt").round.faults), ["partition"].into());
        let reduction = Reduction::without(&trial(), None, &[0], &[vec![3]]);
        assert_eq!(reduction.next(false).expect("an attempt").round.faults.len(), 1);
        assert_eq!(reduction.next_suspect(), Some(vec![2]));
    }

    #[test]
    fn an_attempt_without_a_verdict_rules_out_nothing_and_is_repeated_at_its_own_times() {
        let (mut reduction, mut last_partitions) = (Reduction::new(&trial(), None), Vec::new());
        while let Some(attempt) = reduction.next(false) {
            reduction.begin(&attempt);
            if causes(&attempt.round.faults) == ["partition"].into() {
                last_partitions = described(&attempt.round.faults);
            }
            reduction.note_verdict(&attempt, false);
            reduction.end(attempt, false);
        }
        assert!(!reduction.is_shrunk());
        assert_eq!(last_partitions, ["partition 4"]);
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
