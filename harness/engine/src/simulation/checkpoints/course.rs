//! The inputs of a test, by the time from which they have an effect.

use crate::{
    disk::Keeping,
    simulation::{
        JOB, Record, Variation,
        inputs::{cues_of, may_preempt, simulation_of},
    },
    store::REACHED_BEFORE,
    test::RunSpec,
};
use simulator::Simulation;
use std::{
    hash::{DefaultHasher, Hash, Hasher},
    io,
    path::Path,
};

/// The hash of all inputs that have an effect before the workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StartId(pub u64);

/// The inputs that have an effect later: their times since the start of the workload, in order, each with a hash.
#[derive(Clone, Debug)]
pub(super) struct Cues(pub Vec<(i64, u64)>);

/// The probes that a tree has from its start. They change no run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ProbeSet {
    pub may_preempt: bool,
    /// A test does without this one rather than without a checkpoint.
    pub has_coverage: bool,
}

pub struct Course {
    pub(super) start: StartId,
    pub(super) cues: Cues,
    pub(super) probes: ProbeSet,
}

impl Course {
    /// Returns `None` for a run that a tree cannot make.
    pub fn of(test: &RunSpec, record: &Record, variation: &Variation) -> io::Result<Option<Course>> {
        if record.pack_step.is_some() {
            return Ok(None);
        }
        let mut cues = Vec::from_iter(cues_of(record)?.iter().map(|(cue, bytes)| (cue.time, hash(bytes))));
        match variation {
            Variation::None => {}
            Variation::StopAt(_) | Variation::Timeline(_) => return Ok(None),
            Variation::Keeping { keeping, .. } => {
                let Some(time) = variation.begins_at_ns() else { return Ok(None) };
                cues.push((time.cast_signed(), hash(Keeping::encode(Some(keeping))?)));
                cues.sort_by_key(|(time, _)| *time);
            }
        }
        // The other fields are constant, or follow from the job.
        let Simulation { environment, mounts, files, .. } = simulation_of(record)?;
        let job = files.iter().find(|(path, _)| path == Path::new(JOB));
        let start = StartId(hash((&test.program, environment, &record.environment.folders, mounts, job)));
        let probes =
            ProbeSet { may_preempt: may_preempt(record)?, has_coverage: test.out.join(REACHED_BEFORE).exists() };
        Ok(Some(Course { start, cues: Cues(cues), probes }))
    }
}

impl Cues {
    /// Returns the latest time before which both have the same cues.
    pub fn shared_until(&self, other: &Cues) -> i64 {
        let equal = self.0.iter().zip(&other.0).take_while(|(ours, theirs)| ours == theirs).count();
        let next = self.0.get(equal).into_iter().chain(other.0.get(equal));
        next.map(|(time, _)| *time).min().unwrap_or(i64::MAX)
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
