//! Trials with a fault at a crash point. Each repeats an earlier trial up to the point, strikes there, and then makes the node
//! matter: a healthy majority would otherwise hide what the node has lost.

use super::{
    Episodes, Measurements, Rng, Search, Space,
    aim::Aimed,
    branches::{Origin, beginning},
    first_start,
    points::Way,
    saved,
    sequel::Sequel,
    time_shares::Progress,
    timeline::{Hit, Timeline},
    trials::Task,
};
use crate::{
    disk::FileCall,
    history::Effect,
    nemesis::{Aim, AtCall, AwaitedCall, EPISODE, FaultKind, PlannedFault, Purpose, Round, Target, Wait},
    points::{Passing, Recording},
    seed,
    series::{Outcome, Proposal},
    shrink::cut::beginning_before,
    test::CommandKind,
};
use rand::RngExt;
use std::time::Duration;

/// The share of the power failures that hit all nodes, so that none can repair another.
const OF_ALL: f64 = 0.4;
/// The shares of the trials in which the leader is away afterwards, and in which the node gets requests while it catches up over
/// slow links.
const LEADER_AWAY: f64 = 0.3;
const LAGGING: f64 = 0.4;
/// The share of these in which the node is killed again before it has caught up.
const CRASHING_AGAIN: f64 = 0.6;
/// The share of the trials that end with a restart of all nodes. After an error, a node has not read its files yet.
const RESTARTING: f64 = 0.1;
const RESTARTING_AFTER_ERROR: f64 = 0.5;
/// The time by which a counted call may come later than in its walk, and the time for the commands after its fault.
pub(super) const MARGIN: Duration = Duration::from_millis(300);
pub(super) const AFTERWARDS: Duration = Duration::from_secs(1);

/// An error of a write does harm only at some moments of a command. The start and the checks of a trial cost more than its
/// drivers, so it has this many further errors, each at one of the first writes in a period of its own.
const FURTHER_ERRORS: u32 = 3;
const PERIOD_OF_ERROR: Duration = Duration::from_millis(450);
const FIRST_WRITES: u64 = 8;

const RULED_OUT: &str =
    "the given settings ruled out crash points and scenarios, whose trials need their own length and faults";
const TOO_MANY: &str = "there were too many crash points to note them all, so some were not tried";

impl Passing {
    /// Returns the call for a trial that is exactly the same up to it.
    pub(super) fn exact<'a>(&'a self, node: Option<&'a str>) -> AwaitedCall<'a> {
        let from = Duration::from_nanos(self.since);
        AwaitedCall { node, call: self.point.call, file: &self.point.file, from, passing: self.number_since }
    }

    /// Returns the call for a trial with the same calls, but other times.
    pub(super) fn counted(&self) -> AwaitedCall<'_> {
        AwaitedCall { from: Duration::ZERO, passing: self.number, ..self.exact(Some(&self.node)) }
    }
}

pub(super) fn kind_for(kinds: &[&'static FaultKind], purpose: AtCall) -> Option<&'static FaultKind> {
    kinds.iter().copied().find(|kind| kind.traits.at_call == Some(purpose))
}

/// Returns the kind of fault for the trial with this number in a way.
fn kind_of(kinds: &[&'static FaultKind], way: Way, turn: u64) -> Option<&'static FaultKind> {
    let [whole, partial] = [AtCall::WholeLoss, AtCall::PartialLoss].map(|purpose| kind_for(kinds, purpose));
    match way {
        Way::Kill => kind_for(kinds, AtCall::Kill),
        Way::Power if turn.is_multiple_of(3) => whole.or(partial),
        Way::Power => partial.or(whole),
        Way::Error => kind_for(kinds, AtCall::Error),
    }
}

impl Search<'_> {
    /// Draws a trial at a point, if it is the turn of one.
    pub(super) fn draw_at_point(&self, space: &Space, seed: u64) -> Option<(Proposal, Task)> {
        let rng = &mut seed::rng(seed, "point");
        let profile = self.state.profile.as_ref().filter(|_| space.can_branch())?;
        let kinds = space.kinds_without(&self.avoided(seed));
        let mut ways = vec![Way::Kill, Way::Power, Way::Error];
        ways.retain(|way| {
            kind_of(&kinds, *way, 0).is_some() && (*way == Way::Error || !self.walks.cover_crashes(space))
        });
        let mut aimed = self.aims.choose(&space.usual.variant, &self.state.coverage.points, &ways, rng)?;
        let progress = match aimed.turn {
            0 if aimed.is_first => Progress::NewPoints,
            0 => Progress::NewWays,
            _ => Progress::Repeating,
        };
        if !self.has_time_for_points(progress) {
            return None;
        }
        let kind = kind_of(&kinds, aimed.way, aimed.turn)?;
        aimed.is_repair_excluded = aimed.crash_after(&aimed.passing.counted(), &kinds).is_some();
        let (Proposal { test, faults, .. }, _) = &*aimed.origin;
        let round = match space.profile.has_server {
            true => space.at_point(&aimed, kind, &kinds, profile, rng)?,
            false => on_one_machine(&aimed, kind, &kinds, rng),
        };
        let is_new = |fault: &&PlannedFault| fault.kind == kind && faults.iter().all(|it| it.random != fault.random);
        let fault = round.faults.iter().filter(is_new).find(|fault| fault.awaits_node())?.id;
        Some((saved::trial(test, &round, 1), Task::AtPoint(Box::new(aimed), fault)))
    }

    /// Adds the points of a trial to the table, and counts its fault at one. Later trials may repeat an `origin`.
    pub(super) fn note_points(
        &mut self,
        task: &Task,
        (proposal, outcome): (&Proposal, &Outcome),
        recording: &Recording,
        origin: Option<&Origin>,
    ) {
        if task.is_drawn() && proposal.test.deterministic && !self.space_of(&proposal.test.variant).can_branch() {
            *self.state.unchecked.entry(RULED_OUT.to_owned()).or_default() += 1;
        }
        if task.is_drawn() && !recording.passings.is_empty() {
            self.note_spared_start(&proposal.test);
        }
        let passings = match self.is_about_start(&proposal.test) {
            true => first_start::passings(task, outcome, recording),
            false => recording.passings.clone(),
        };
        let (now_s, table) = (self.now_s(), &mut self.state.coverage.points);
        let rng = &mut seed::rng(self.state.trials, "origins");
        let mut known_until = None;
        if let Task::AtPoint(aimed, number) = task {
            let mut faults = outcome.results.iter().flat_map(|results| &results.faults);
            let has_hit = faults.any(|fault| fault.id == *number && fault.evidence.effect == Effect::Installed);
            if has_hit && (aimed.way != Way::Error || is_checked_in_time(aimed, proposal, outcome)) {
                table.count(&aimed.key, aimed.way);
            }
            known_until = Some(aimed.passing.time);
        }
        let mut is_complete = !recording.lacks_passings;
        for passing in passings.iter().filter(|passing| Some(passing.time) > known_until) {
            let key = table.add(&proposal.test.variant, &passing.point, now_s);
            is_complete &= key.is_some();
            if let Some((key, origin)) = key.zip(origin) {
                self.aims.add(key, origin, passing, rng);
            }
        }
        if !is_complete {
            *self.state.unchecked.entry(TOO_MANY.to_owned()).or_default() += 1;
        }
    }
}

/// Returns whether a check has followed an error before later work could repair its damage.
fn is_checked_in_time(aimed: &Aimed, proposal: &Proposal, outcome: &Outcome) -> bool {
    let Some(results) = outcome.results.as_ref().filter(|it| it.aftermath.is_some() && !it.obstacles.interrupted)
    else {
        return false;
    };
    let checks = proposal.test.commands.as_ref().map(|all| all.of(CommandKind::CHECKS)).unwrap_or_default();
    let has_ended = |name: &&str| {
        results.stats.operations.get(*name).is_some_and(|ends| ends.contains_key("ok") || ends.contains_key("fail"))
    };
    aimed.is_repair_excluded && (checks.is_empty() || checks.iter().any(has_ended))
}

/// Returns the faults of a trial without a server. Each later command opens the store anew, so only a failed sync needs another
/// fault: its loss shows when the cache is gone.
fn on_one_machine(aimed: &Aimed, kind: &'static FaultKind, kinds: &[&'static FaultKind], rng: &mut Rng) -> Round {
    let Aimed { origin, passing, turn, way, .. } = aimed;
    let (Proposal { test, faults, .. }, _) = &**origin;
    let mut faults = beginning(faults, passing.time);
    // A walk has taken time to save the disk, so only its calls are the same.
    let call = if test.walk.is_some() { passing.counted() } else { passing.exact(Some(&passing.node)) };
    let latest = Duration::from_millis(passing.time / 1_000_000) + MARGIN;
    let mut fault = PlannedFault::at_once(kind, &passing.node, rng.random(), test);
    fault.await_call(&call, *turn);
    if aimed.stops_drivers() {
        fault.stop_drivers();
    }
    // An error has to last until its call, while a crash begins there.
    let duration = if kind.traits.at_call == Some(AtCall::Error) { latest - call.from } else { MARGIN / 10 };
    fault.end_ns = duration.as_millis() as u64 * 1_000_000;
    fault.id = faults.len() as u64;
    faults.push(fault);
    let length = latest + AFTERWARDS;
    let has_failed_sync = *way == Way::Error && passing.point.call == FileCall::Sync;
    if let Some((kind, next)) = aimed.crash_after(&call, kinds) {
        let mut crash = PlannedFault::at_once(kind, &passing.node, rng.random(), test);
        crash.await_call(&next, 0);
        crash.end_ns = (MARGIN / 20).as_nanos() as u64;
        crash.id = faults.len() as u64;
        faults.push(crash);
    }
    if *way == Way::Error && passing.point.call == FileCall::Write && aimed.sequel() == Sequel::Work {
        for number in 0..FURTHER_ERRORS + u32::from(aimed.can_stop_drivers()) {
            let mut error = PlannedFault::at_once(kind, &passing.node, rng.random(), test);
            let from = latest + PERIOD_OF_ERROR * number;
            let mut further = AwaitedCall { from, passing: rng.random_range(1..=FIRST_WRITES), ..call };
            if number == FURTHER_ERRORS {
                // The checks follow one last error directly.
                further.passing = 1;
                error.stop_drivers();
            }
            error.await_call(&further, turn + 1 + u64::from(number));
            error.end_ns = (PERIOD_OF_ERROR - MARGIN / 10).as_nanos() as u64;
            error.id = faults.len() as u64;
            faults.push(error);
        }
        return Round { faults, length: latest + PERIOD_OF_ERROR * (FURTHER_ERRORS + 1) };
    }
    if let Some(power) = kind_for(kinds, AtCall::WholeLoss).filter(|_| has_failed_sync) {
        let mut power = PlannedFault::at_once(power, &passing.node, rng.random(), test);
        // The program either goes on for long, or ends after its error, and leaves the next sync to another one.
        match turn.is_multiple_of(2) || aimed.sequel() != Sequel::Work {
            true => power.start_ns = (length - MARGIN / 10).as_nanos() as u64,
            false => power.await_call(&AwaitedCall { passing: call.passing + 1, ..call }, 0),
        }
        power.end_ns = power.start_ns + (MARGIN / 20).as_nanos() as u64;
        power.id = faults.len() as u64;
        faults.push(power);
    }
    Round { faults, length }
}

impl Space {
    fn at_point(
        &self,
        aimed: &Aimed,
        kind: &'static FaultKind,
        kinds: &[&'static FaultKind],
        profile: &Measurements,
        rng: &mut Rng,
    ) -> Option<Round> {
        let (Proposal { test, faults, .. }, _) = &*aimed.origin;
        let mut kinds = kinds.to_vec();
        // Other equipment would make another run.
        kinds.retain(|kind| kind.needs.equipment().is_none_or(|needed| test.has(needed)));
        let episodes: Episodes<'_> = self.episodes(test, &kinds, profile, false);
        let mut timeline = Timeline::new(&episodes, rng).after(beginning(faults, aimed.passing.time));
        timeline.begin_episode();
        let end = timeline.strike_point(aimed, kind)?;
        Some(Round { faults: beginning_before(&PlannedFault::sorted(timeline.faults), end), length: end })
    }
}

impl Timeline<'_> {
    /// Adds the fault at a point and those that follow it, and returns their end.
    fn strike_point(&mut self, aimed: &Aimed, kind: &'static FaultKind) -> Option<Duration> {
        let Aimed { passing, way, turn, .. } = aimed;
        let first_nodes = self.inputs.test.first_nodes();
        let is_at_start = self.inputs.test.faults_at_start;
        // A fault that waits for any node also hits with other seeds, and with fewer faults before it.
        let is_for_any = *way != Way::Error
            && !is_at_start
            && passing.point.call.action().is_some()
            && passing.number_since == 1
            && first_nodes.contains(&passing.node);
        let node = if is_for_any { &first_nodes[0] } else { &passing.node };
        let episode = is_for_any.then(|| format!("point {}", self.faults.len()));
        let placed = |mut fault: PlannedFault| {
            fault.parameters.remove(EPISODE.name);
            episode.iter().for_each(|name| fault.parameters.set_name(EPISODE.name, name));
            fault
        };
        let is_of_all = *way == Way::Power && passing.point.call.action().is_some() && self.rng.random_bool(OF_ALL);
        let hit = if is_of_all { Hit::Chosen(Aim::Nodes(Target::All)) } else { Hit::Nodes(vec![node.clone()]) };
        let mut fault = placed(self.fault(kind, hit)?);
        // A first start makes the same calls with each seed, but at other times.
        let call = if is_at_start { passing.counted() } else { passing.exact((!is_for_any).then_some(node)) };
        fault.await_call(&call, *turn);
        if aimed.stops_drivers() {
            fault.stop_drivers();
        }
        let until_call = Duration::from_nanos(passing.time).saturating_sub(call.from);
        // A node that is back at once is still a part of the step in which it was hit.
        let length = if *way == Way::Error { until_call + self.time(0.3, 1.0) } else { self.time(0.01, 0.5) };
        let number = self.add(fault, Duration::ZERO, length);
        if let Some((kind, next)) = aimed.crash_after(&call, self.inputs.kinds) {
            let mut crash = placed(self.fault(kind, Hit::Nodes(vec![node.clone()]))?);
            crash.await_call(&next, 0);
            let length = self.time(0.01, 0.05);
            self.add(crash, Duration::ZERO, length);
        }
        let mut lasting = length + self.inputs.start;
        let choice: f64 = self.rng.random();
        if choice < LEADER_AWAY && !is_of_all {
            lasting = self.remove_leader(number, length).unwrap_or(lasting);
        } else if choice < LEADER_AWAY + LAGGING {
            lasting += self.time(0.6, 1.5);
            let again = kind_for(self.inputs.kinds, AtCall::Kill).filter(|_| self.rng.random_bool(CRASHING_AGAIN));
            if let Some(again) = again.and_then(|kind| self.fault(kind, Hit::Nodes(vec![node.clone()]))) {
                let (start, length) = (self.time(0.3, 1.0), self.time(0.01, 0.05));
                self.add(PlannedFault { when: vec![Wait::Healed(number)], ..placed(again) }, start, length);
                lasting += start + self.inputs.start;
            }
            let lag = self.lag(node).map(placed);
            let burst =
                self.best(Purpose::Load, |_| true).and_then(|it| self.fault(it, Hit::Chosen(Aim::Nodes(Target::All))));
            for fault in lag.into_iter().chain(burst.map(placed)) {
                self.add(PlannedFault { when: vec![Wait::Begun(number)], ..fault }, Duration::ZERO, lasting);
            }
        }
        if is_at_start {
            // The first election may be still to come.
            lasting += self.inputs.start + self.inputs.fail_over;
        }
        let end = Duration::from_millis(passing.time / 1_000_000) + lasting + self.time(0.5, 1.2);
        let is_restarting = self.rng.random_bool(if *way == Way::Error { RESTARTING_AFTER_ERROR } else { RESTARTING });
        Some(if is_restarting || aimed.sequel() != Sequel::Work { self.restart_all(end) } else { end })
    }
}
