//! The faults of a trial at a crash point. The later faults make the cluster depend on the crashed node, because a healthy
//! majority would hide its lost data.

use super::sequel::Sequel;
use crate::{
    disk::FileCall,
    nemesis::{Aim, AtCall, AwaitedCall, EPISODE, FaultKind, PlannedFault, Purpose, Round, Target, Wait},
    points::Passing,
    search::{
        Trial,
        draw::{Chance, Draw, Place, Rng, Timeline, kind_for},
        state::Way,
    },
};
use rand::RngExt;
use simulator::message::Fate;
use std::time::Duration;

/// The time by which a counted call may come later than in the trial that has saved crash states, and the time for the commands after its fault.
pub(in crate::search) const MARGIN: Duration = Duration::from_millis(300);
pub(in crate::search) const AFTERWARDS: Duration = Duration::from_secs(1);

/// An error of a write does harm only at some moments of a command. The start and the checks of a trial cost more than its
/// drivers, so it has this many further errors, each at one of the first writes in a period of its own.
const FURTHER_ERRORS: u32 = 3;
const PERIOD_OF_ERROR: Duration = Duration::from_millis(450);
const FIRST_WRITES: u64 = 8;

/// Returns the kind of fault for the trial with this number in a way.
pub(super) fn kind_of(kinds: &[&'static FaultKind], way: Way, turn: u64) -> Option<&'static FaultKind> {
    let [whole, partial] = [AtCall::WholeLoss, AtCall::PartialLoss].map(|purpose| kind_for(kinds, purpose));
    match way {
        Way::Kill => kind_for(kinds, AtCall::Kill),
        Way::Power if turn.is_multiple_of(3) => whole.or(partial),
        Way::Power => partial.or(whole),
        Way::Error => kind_for(kinds, AtCall::Error),
        Way::Pause => kinds.iter().copied().find(|kind| Purpose::Pause.weight(kind) > 0.0),
        Way::Hold => kinds.iter().copied().find(|kind| kind.traits.message_fate == Some(Fate::Held)),
        Way::Break => kinds.iter().copied().find(|kind| kind.traits.message_fate == Some(Fate::Broken)),
    }
}

/// A fault at a point.
pub(super) struct Aimed {
    pub kind: &'static FaultKind,
    pub way: Way,
    /// The number of earlier trials in this way.
    pub turn: u64,
    pub prefix: Trial,
    pub passing: Passing,
    /// See [`Space::has_late_checks`](crate::search::Space::has_late_checks).
    pub has_late_checks: bool,
}

impl Aimed {
    /// Returns the trial, and the random number of its fault at the point.
    pub fn trial(&self, draw: &mut Draw<'_>) -> Option<(Trial, u64)> {
        let position = self.prefix.faults.len();
        if !draw.space.profile.has_server {
            let round = on_one_machine(self, &draw.kinds, &mut draw.rng);
            let random = round.faults[position].random;
            return Some((self.prefix.clone().with(round), random));
        }
        let mut timeline = draw.timeline(self.prefix.clone());
        timeline.begin_episode();
        let end = timeline.strike_point(self)?;
        let random = timeline.trial.faults[position].random;
        Some((timeline.finish(end), random))
    }
}

/// Returns the faults of a trial without a server. Each later command opens the store anew, so only a failed sync needs another
/// fault: its loss shows when the cache is gone.
fn on_one_machine(aimed: &Aimed, kinds: &[&'static FaultKind], rng: &mut Rng) -> Round {
    let Aimed { prefix: Trial { test, faults, .. }, passing, turn, way, kind, .. } = aimed;
    let mut faults = faults.clone();
    // Saving crash states has taken time, so only its calls are the same.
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

impl Timeline {
    /// Adds the fault at a point and those that follow it, and returns their end.
    fn strike_point(&mut self, aimed: &Aimed) -> Option<Duration> {
        let Aimed { kind, passing, way, turn, .. } = aimed;
        let first_nodes = self.trial.test.first_nodes();
        let is_at_start = self.trial.test.faults_at_start;
        // A fault that waits for any node also hits with other seeds, and with fewer faults before it.
        let is_for_any = *way != Way::Error
            && !is_at_start
            && passing.point.call.action().is_some()
            && passing.number_since == 1
            && first_nodes.contains(&passing.node);
        let node = if is_for_any { &first_nodes[0] } else { &passing.node };
        let episode = is_for_any.then(|| format!("point {}", self.trial.faults.len()));
        let placed = |mut fault: PlannedFault| {
            fault.parameters.remove(EPISODE.name);
            episode.iter().for_each(|name| fault.parameters.set_name(EPISODE.name, name));
            fault
        };
        // If the power of all nodes fails, none can repair another.
        let is_of_all = *way == Way::Power && passing.point.call.action().is_some() && self.rng.half();
        let hit = if is_of_all { Place::Chosen(Aim::Nodes(Target::All)) } else { Place::Nodes(vec![node.clone()]) };
        let mut fault = placed(self.fault(kind, hit)?);
        // A first start makes the same calls with each seed, but at other times.
        let call = if is_at_start { passing.counted() } else { passing.exact((!is_for_any).then_some(node)) };
        fault.await_call(&call, *turn);
        if aimed.stops_drivers() {
            fault.stop_drivers();
        }
        let until_call = Duration::from_nanos(passing.time).saturating_sub(call.from);
        // A node that is back at once is still a part of the step in which it was hit.
        let length = if *way == Way::Error { until_call + self.time(0.5, 1.0) } else { self.brief_time() };
        let number = self.add(fault, Duration::ZERO, length);
        if let Some((kind, next)) = aimed.crash_after(&call, &self.kinds) {
            let mut crash = placed(self.fault(kind, Place::Nodes(vec![node.clone()]))?);
            crash.await_call(&next, 0);
            let length = self.instant();
            self.add(crash, Duration::ZERO, length);
        }
        let mut lasting = length + self.start;
        if !is_of_all && self.rng.seldom() {
            lasting = self.remove_leader(number, length).unwrap_or(lasting);
        } else if self.rng.half() {
            // The node gets requests while it catches up over slow links, and may be killed again meanwhile.
            lasting += self.fail_over;
            let again = kind_for(&self.kinds, AtCall::Kill).filter(|_| self.rng.half());
            if let Some(again) = again.and_then(|kind| self.fault(kind, Place::Nodes(vec![node.clone()]))) {
                let (start, length) = (self.time(0.5, 1.0), self.instant());
                self.add(PlannedFault { when: vec![Wait::Healed(number)], ..placed(again) }, start, length);
                lasting += start + self.start;
            }
            let lag = self.lag(node).map(placed);
            let burst = self.draw_burst();
            for fault in lag.into_iter().chain(burst.map(placed)) {
                self.add(PlannedFault { when: vec![Wait::Begun(number)], ..fault }, Duration::ZERO, lasting);
            }
        }
        if is_at_start {
            // The first election may be still to come.
            lasting += self.start + self.fail_over;
        }
        let end = Duration::from_millis(passing.time / 1_000_000) + lasting + self.fail_over;
        // After an error, a node has not read its files yet.
        let is_restarting = *way == Way::Error || self.rng.seldom();
        Some(if is_restarting { self.restart_all(end) } else { end })
    }
}
