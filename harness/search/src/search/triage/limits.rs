//! How a missed limit becomes a finding. A busy machine can cause one, so it has to come back: once beside other trials,
//! and then alone. Until then it is a doubt, and its run is kept.

use crate::{
    checker::{AvailabilityRule, Checker, Results},
    exit::Failure,
    nemesis::Round,
    search::{
        Observed, Search, Tally, TestRules,
        budget::TRIAL_PARTS,
        episode_at,
        state::{Doubt, Shown, Undecided},
        triage::{
            SourcedRun,
            saved::{self, trial},
        },
    },
    series::Proposal,
    span::TIME_LIMIT_MAX,
    statistics::Rate,
    store::{RunDir, read_json},
    test::RunSpec,
    verdict::{Evidence, RetryOutcome},
};
use std::{fs, path::Path, time::Duration};

/// The number of replays in which a missed limit has to come back, each with no other trial beside it.
const ALONE: u32 = 2;
/// The factor by which replays wait longer for the cluster to recover.
const MORE_RECOVERY: u64 = 3;
/// The greatest number of doubts in a search that has failed already. Further missed limits are only counted.
const DOUBTS_MAX: usize = 4;

/// An outage of so many times the limit is no bad luck in an election.
pub(super) const LONG_FAIL_OVERS: u32 = 2;
/// Nor is a limit that at least so many trials have missed, if they are at least one of `OFTEN_PARTS`.
const OFTEN: u64 = 3;
const OFTEN_PARTS: u64 = 10;

/// The replays of a doubt.
pub(in crate::search) struct Replays {
    test: RunSpec,
    /// The faults to try, the next ones last: those of the whole trial, those around the outage, and none.
    rounds: Vec<Round>,
    /// How often the last of them has missed the limit.
    shown: u32,
    /// The number of replays that proved nothing. After a few, the doubt stays without further ones.
    vain: u64,
    is_running: bool,
    /// Whether they keep the seed of their simulation. A second replay of the same faults would then show nothing new.
    is_exact: bool,
}

/// The next replay of a doubt.
pub(in crate::search) struct Replay {
    pub number: u32,
    pub trial: Proposal,
    pub is_alone: bool,
}

/// Returns the length of the longest outage that broke the limit. If that is the last one, its time after the load counts, too.
fn longest_outage(results: &Results) -> Option<Duration> {
    let counts = &results.checkers.get(AvailabilityRule.name())?.counts;
    let (longest, last) = (*counts.get(AvailabilityRule::LONGEST)?, *counts.get(AvailabilityRule::LAST_WAIT)?);
    let after_load = results.aftermath.as_ref().and_then(|it| it.served_after_ms).filter(|_| last >= longest);
    Some(Duration::from_millis(longest + after_load.unwrap_or(0)))
}

/// Returns whether a request was still failing when a violation ended a run. That violation may be accepted.
fn has_withheld_load(run: &Path) -> bool {
    let evidence = read_json::<Evidence>(&RunDir::new(run).evidence());
    evidence.is_ok_and(|evidence| evidence.retries.iter().any(|retry| retry.outcome == RetryOutcome::Withheld))
}

impl Search<'_> {
    /// Notes the missed limits of a trial. `has_served` says whether its cluster came up.
    pub(in crate::search) fn doubt(
        &mut self,
        limits: Vec<Observed>,
        (is_bearable, has_served): (bool, bool),
        run: SourcedRun<'_>,
        shown: &mut Shown,
    ) -> Result<(), Failure> {
        // No load explains a cluster or a node that does not come back after it.
        let (limits, excused): (Vec<_>, Vec<_>) =
            limits.into_iter().partition(|limit| is_bearable || limit.symptom.is_of_recovery());
        // Such a failure explains the outage, too.
        let overload = excused.first().filter(|_| limits.is_empty());
        shown.limit = overload.map(|limit| (Undecided::Overloaded, limit.summary.clone())).or(shown.limit.take());
        let (known, limits): (Vec<_>, Vec<_>) = limits.into_iter().partition(|limit| self.is_known(limit));
        shown.add_findings(&known, &[], &self.accepted);
        self.note(known, run)?;
        let Some(first) = limits.first() else { return Ok(()) };
        if self.state.doubts.len() >= DOUBTS_MAX && self.state.has_open_finding() {
            shown.limit = Some((Undecided::Unconfirmed, first.summary.clone()));
            return Ok(());
        }
        self.state.last_doubt += 1;
        let (number, head) = (self.state.last_doubt, format!("{}\n{}", first.signature, first.summary));
        let is_after_load = has_served && limits.iter().any(|limit| limit.symptom.is_of_recovery());
        let doubt = Doubt {
            number,
            limits,
            is_after_load,
            trials: 0,
            source: run.source.map(str::to_owned),
            reproduce: String::new(),
        };
        let folder = doubt.folder(&self.folder);
        saved::keep_run(run.folder, &folder)?;
        let (test, round) = self.recorded(&folder)?;
        saved::write_test(self.variants.first(), &folder, &head, &test, (&round, 1), &TestRules::ONE_RUN)?;
        self.say(&format!(
            "a limit was missed, and replays with {MORE_RECOVERY} times the recovery time have to confirm that: {}",
            doubt.reason()
        ));
        self.begin_replays(&doubt)?;
        self.state.doubts.push(doubt);
        shown.doubt = Some(number);
        Ok(())
    }

    pub(in crate::search) fn begin_replays(&mut self, doubt: &Doubt) -> Result<(), Failure> {
        let (mut test, whole) = self.recorded(&doubt.folder(&self.folder))?;
        test.recovery_ms = (self.usual_recovery_ms(&test) * MORE_RECOVERY).min(TIME_LIMIT_MAX.as_millis() as u64);
        let time = doubt.limits.iter().map(|limit| limit.time).min().flatten();
        let episode = time.map(|time| episode_at(&whole, time)).filter(|it| it.faults.len() < whole.faults.len());
        let has_time = test.deterministic || self.cost_of(&test, &[]) * TRIAL_PARTS <= self.budget.left();
        let calm = (has_time && !whole.faults.is_empty()).then(|| Round { faults: Vec::new(), ..whole });
        let rounds = [whole].into_iter().chain(episode).chain(calm).collect();
        let is_exact = test.deterministic && !self.may_be_chance(doubt, &test);
        self.triage
            .replays
            .insert(doubt.number, Replays { test, rounds, shown: 0, vain: 0, is_running: false, is_exact });
        Ok(())
    }

    /// Returns whether a correct system could miss a limit in this way with one unlucky seed.
    fn may_be_chance(&self, doubt: &Doubt, test: &RunSpec) -> bool {
        let run = RunDir::new(doubt.folder(&self.folder).join(saved::RUN));
        let longest = read_json::<Results>(&run.results()).ok().and_then(|results| longest_outage(&results));
        let is_long = doubt.limits.iter().any(|limit| limit.symptom.checker == AvailabilityRule.name())
            && longest.is_some_and(|outage| outage >= test.fail_over() * LONG_FAIL_OVERS);
        let missed =
            doubt.trials.max(1) + self.state.account.kinds.get(&Undecided::NotRepeated).map_or(0, |group| group.trials);
        let is_frequent = missed >= OFTEN && missed * OFTEN_PARTS >= self.state.account.passed + missed;
        !(doubt.is_after_load || is_long || is_frequent)
    }

    pub(in crate::search) fn usual_recovery_ms(&self, test: &RunSpec) -> u64 {
        let usual = self.variants.spaces.iter().find(|space| space.usual.variant == test.variant);
        usual.map_or(test.recovery_ms, |space| space.usual.recovery_ms)
    }

    /// Returns whether a missed limit needs no replays, because it is confirmed or accepted.
    pub(in crate::search) fn is_known(&self, limit: &Observed) -> bool {
        let mut findings = self.state.findings.iter();
        self.accepted.covers(limit, &[])
            || findings.any(|it| it.first().explains(limit) && it.position(limit).is_some())
    }

    /// Returns the time that a trial may wait in vain for its cluster to recover, by the doubts so far.
    pub(in crate::search) fn vain_recovery(&self, test: &RunSpec) -> Duration {
        let is_likely = self.state.doubts.iter().any(|doubt| doubt.is_after_load);
        Duration::from_millis(if is_likely { test.recovery_ms } else { 0 })
    }

    /// Returns the next replay that fits into the rest of the budget. Without a finding, the verdict depends on the
    /// replays, so they may exceed their share.
    pub(in crate::search) fn next_replay(&self) -> Option<Replay> {
        let left = if self.state.has_open_finding() { self.share_left() } else { self.budget.left() };
        let waiting = self.triage.replays.iter().filter(|(_, replays)| !replays.is_running);
        let replays = waiting.filter_map(|(number, Replays { test, rounds, shown, is_exact, .. })| {
            let mut trial = trial(test, rounds.last()?, 1);
            if !is_exact {
                trial.test.seed = self.next_seed();
            }
            (self.cost(&trial) <= left).then_some(Replay {
                number: *number,
                trial,
                is_alone: *shown > 0 && !test.deterministic,
            })
        });
        replays.min_by_key(|replay| !replay.is_alone)
    }

    pub(in crate::search) fn begin_replay(&mut self, number: u32) {
        self.triage.replays.entry(number).and_modify(|replays| replays.is_running = true);
    }

    /// Notes the missed limits in a replay. Returns those that are no concern of its doubt.
    pub(in crate::search) fn end_replay(
        &mut self,
        number: u32,
        limits: Vec<Observed>,
        run: SourcedRun<'_>,
        shown: &mut Shown,
    ) -> Result<Vec<Observed>, Failure> {
        let position = self.state.doubts.iter().position(|doubt| doubt.number == number);
        let (Some(position), Some(mut replays)) = (position, self.triage.replays.remove(&number)) else {
            return Ok(limits);
        };
        // The doubt stays, without further replays.
        if shown.is_cut_short() {
            return Ok(limits);
        }
        let doubt = &self.state.doubts[position];
        let is_doubted = |limit: &Observed| doubt.limits.iter().any(|it| it.is_like(limit) && !self.is_known(it));
        let (again, others): (Vec<_>, Vec<_>) = limits.into_iter().partition(is_doubted);
        replays.is_running = false;
        // A replay that proves nothing, for example because no fault took effect, does not speak for the system.
        let is_vain = shown.obstacle.as_ref().is_some_and(|(kind, _)| *kind == Undecided::Nothing)
            || (doubt.is_after_load && has_withheld_load(run.folder));
        if again.is_empty() && is_vain && (replays.rounds.len() == 1 || replays.shown > 0) {
            replays.vain += 1;
            if replays.vain == Tally::TRIES {
                return Ok(others);
            }
        } else if again.is_empty() {
            // A busy moment in the replay without faults says nothing about the faults.
            if replays.rounds.pop().is_some_and(|round| round.faults.is_empty()) {
                replays.shown = 0;
            }
            if replays.rounds.is_empty() || replays.shown > 0 {
                // Other trials may have missed the limit since these replays began.
                let doubt = doubt.clone();
                if replays.test.deterministic && !replays.is_exact && !self.may_be_chance(&doubt, &replays.test) {
                    self.begin_replays(&doubt)?;
                } else {
                    self.dismiss(position)?;
                }
                return Ok(others);
            }
        } else if replays.shown < ALONE && !replays.is_exact {
            (replays.shown, shown.doubt) = (replays.shown + 1, Some(number));
        } else {
            let last = self.state.last_number;
            shown.add_findings(&again, &[], &self.accepted);
            self.note(again, run)?;
            for finding in self.state.findings.iter_mut().filter(|finding| finding.number > last) {
                finding.replays = (replays.shown == ALONE).then_some(Rate { shown: ALONE, trials: ALONE });
                finding.is_shrunk = replays.rounds.len() > 1 || finding.first().signature.nemeses.len() <= 1;
            }
            self.settle(Some(number), run.source)?;
            return Ok(others);
        }
        self.triage.replays.insert(number, replays);
        Ok(others)
    }

    /// Ends a doubt whose limits the replays have kept.
    fn dismiss(&mut self, position: usize) -> Result<(), Failure> {
        let doubt = self.state.doubts.remove(position);
        let kind = if doubt.is_after_load { Undecided::NotRecovered } else { Undecided::NotRepeated };
        let group = self.state.account.add(kind, doubt.trials, &doubt.reason());
        if group.reproduce.is_none() {
            saved::relocate(&doubt.folder(&self.folder), &kind.folder(&self.folder))?;
            group.reproduce = Some(String::new());
            group.reason = doubt.reason();
        }
        self.forget(&[doubt])
    }

    /// Ends the doubt that is confirmed, and those whose limits are known by now. Their trials have shown findings.
    pub(in crate::search) fn settle(&mut self, confirmed: Option<u32>, source: Option<&str>) -> Result<(), Failure> {
        let (settled, open): (Vec<_>, Vec<_>) = (self.state.doubts.iter().cloned())
            .partition(|it| Some(it.number) == confirmed || it.limits.iter().all(|limit| self.is_known(limit)));
        self.state.doubts = open;
        for doubt in &settled {
            self.state.account.with_finding += doubt.trials;
            let known = doubt.limits.iter().filter(|limit| self.is_known(limit));
            let folder = &doubt.folder(&self.folder).join(saved::RUN);
            self.note(known.cloned().collect(), SourcedRun { folder, source })?;
        }
        self.forget(&settled)
    }

    fn forget(&mut self, doubts: &[Doubt]) -> Result<(), Failure> {
        self.save()?;
        for doubt in doubts {
            self.triage.replays.remove(&doubt.number);
            let folder = doubt.folder(&self.folder);
            fs::remove_dir_all(&folder).map_err(Failure::trouble)?;
            let _not_empty = folder.parent().map(fs::remove_dir);
        }
        Ok(())
    }
}
