//! Cues: the runner of a deterministic trial learns of each fault, and of the end, only when its time has come. So two trials
//! with one seed are the same until their faults first differ, and a fault can hit a moment of an earlier trial exactly.

use super::{PlannedFault, Wait, schedule::ScheduledFault};
use crate::{cluster::Cluster, seed, test::RunSpec};
use serde::{Deserialize, Serialize};
use std::{
    fs::File,
    io::{self, Read},
};
use tokio::{io::AsyncReadExt, net::unix::pipe::Receiver};

#[derive(Serialize, Deserialize)]
pub enum Cue {
    /// A fault, with its number.
    Fault(u64, Box<ScheduledFault>),
    /// The simulator goes on with another seed.
    Seed(u64),
    /// The same at the start of the workload, but faults still begin.
    BranchSeed(u64),
    End,
}

impl Cue {
    /// The file in a simulation that has all cues, each after its length.
    pub const FILE: &str = "/tmp/.whitewater/cues";

    /// Returns the time at which the runner has to know each fault, in ns.
    pub fn times(plan: &[PlannedFault]) -> Vec<u64> {
        let mut times = Vec::new();
        for fault in plan {
            times.push(match fault.when.first() {
                None => fault.start_ns,
                Some(Wait::Time(time)) => time.as_nanos() as u64,
                Some(wait) => wait.fault().map_or(0, |other| times[other as usize]),
            });
        }
        times
    }

    /// Returns the cues of a test for the simulator, each with its bytes in their file.
    pub fn all(test: &RunSpec, plan: &[PlannedFault]) -> io::Result<Vec<(simulator::Cue, Vec<u8>)>> {
        let faults = plan.iter().map(|fault| Cue::Fault(fault.id, Box::new(ScheduledFault::of(fault))));
        // A replay with another seed has to differ after its start, too.
        let branch_seed = test.branch_seed.map(|branch| seed::derive(test.seed, &format!("branch/{branch}")));
        let mut all = Vec::from_iter(branch_seed.map(|seed| (0, Cue::BranchSeed(seed))));
        all.extend(Cue::times(plan).into_iter().zip(faults));
        all.extend(test.later_seed.map(|(time, seed)| (time, Cue::Seed(seed))));
        all.push((test.time_limit_ms * 1_000_000, Cue::End));
        all.sort_by_key(|(time, _)| *time);
        let mut cues = Vec::new();
        for (time, cue) in all {
            let text = serde_json::to_vec(&cue)?;
            let seed = if let Cue::Seed(seed) | Cue::BranchSeed(seed) = cue { Some(seed) } else { None };
            let bytes = text.len().to_le_bytes().into_iter().chain(text).collect();
            cues.push((simulator::Cue { time: time.cast_signed(), seed }, bytes));
        }
        Ok(cues)
    }

    /// Passes each fault to a function when its cue comes, and returns at the end of the workload.
    /// `counter` is from [`simulator::guest::open_cues`].
    pub async fn follow(cluster: &Cluster, counter: File, mut each: impl FnMut(PlannedFault)) -> io::Result<()> {
        let (mut counter, mut file) = (Receiver::from_file_unchecked(counter)?, File::open(Cue::FILE)?);
        loop {
            counter.read_u64().await?;
            // A buffer would let later cues change the run.
            let mut length = [0; size_of::<usize>()];
            file.read_exact(&mut length)?;
            let mut text = vec![0; usize::from_le_bytes(length)];
            file.read_exact(&mut text)?;
            match serde_json::from_slice(&text)? {
                Cue::Fault(id, fault) => each(fault.unchecked(cluster.test(), id + 1).map_err(io::Error::other)?),
                Cue::Seed(seed) => _ = cluster.activity.later_seed.set(seed),
                Cue::BranchSeed(seed) => _ = cluster.activity.branch_seed.set(seed),
                Cue::End => return Ok(()),
            }
        }
    }
}
