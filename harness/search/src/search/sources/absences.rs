//! Trials in which a node is away without a restart, under workloads for which it keeps state in its memory. That state is out of
//! date when the node is back, and replication does not repair it. Each workload meets each kind of absence of a leader and of a
//! follower in turn, because few random trials have a given one of these combinations.

use super::Source;
use crate::{
    history::Processes,
    nemesis::{Need, Purpose, Value},
    search::{
        Settings, Trial,
        corpus::Corpus,
        draw::{Draw, PLAIN_RATE, Place, STATEFUL_WORKLOADS, pattern::Step},
    },
};
use rand::{RngExt, seq::SliceRandom};
use serde::{Deserialize, Serialize};
use std::time::Duration;

const ABSENCE: Step = Step::main(Purpose::Absence, &[]).only(|kind| kind.processes != Processes::Killed);
/// A disk that hangs stops only the threads that use it, so the timers of its node go on.
const HANGING_DISK: Step = Step::main(Purpose::Slowing, &[]).only(|kind| kind.needs == Need::Disk);
/// The longest timer that a workload sets.
const TIMER: Duration = Duration::from_secs(3);
const HANG_S_MAX: u64 = 60;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Absences {
    trials: usize,
}

impl Source for Absences {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let space = draw.space;
        let workloads = Vec::from_iter(space.workloads.iter().filter(|it| STATEFUL_WORKLOADS.contains(&it.as_str())));
        if workloads.is_empty() || !draw.allows(&[ABSENCE]) {
            return Ok(None);
        }
        let workload = Some(workloads[self.trials % workloads.len()].clone());
        self.trials += 1;
        let rate = Some(space.rate_up_to(PLAIN_RATE / 2.0));
        let mut trial = space.trial(Settings { workload, rate, ..space.plain_settings(draw.seed) })?;
        let nodes = trial.test.first_nodes();
        let disks = HANGING_DISK.kinds(&draw.kinds);
        // Few systems promise to replace a leader whose disk hangs.
        trial.is_bearable &= disks.is_empty();
        let mut timeline = draw.timeline(trial);
        let kinds = ABSENCE.kinds(&draw.kinds).into_iter().chain(disks);
        let mut turns = Vec::from_iter(kinds.flat_map(|kind| [(kind, 0), (kind, 1)]));
        turns.shuffle(&mut draw.rng);

        let unit = timeline.fail_over;
        let mut now = TIMER / 2;
        for (kind, position) in turns {
            timeline.begin_episode();
            let Some(mut fault) = timeline.fault(kind, Place::Nodes(vec![nodes[position].clone()])) else { continue };
            let length = draw.rng.random_range(unit..=2 * (unit + TIMER));
            if let Some((delay, _)) = kind.traits.varies.filter(|_| (HANGING_DISK.fits)(kind)) {
                fault.parameters.set(delay, Value::Time(Duration::from_secs(length.as_secs().clamp(1, HANG_S_MAX))));
            }
            timeline.add(fault, now, length);
            // The kernel of a paused node goes on receiving, so only a cut makes it miss all of this work.
            for action in draw.actions(true).iter().filter(|_| kind.processes == Processes::Untouched) {
                timeline.act(action, now + length / 2);
            }
            now += length + unit + TIMER / 2;
        }
        Ok(Some(timeline.finish(now)))
    }
}
