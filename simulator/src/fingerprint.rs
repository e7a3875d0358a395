//! The hashes by which two runs are compared.

use crate::START_NS;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The first distance between checkpoints, in ns. It doubles whenever there are too many.
const STEP_NS: i64 = 10_000_000;
const CHECKPOINTS_MAX: usize = 4096;

/// The name in [`Fingerprint::failed_after`] for a process that cannot work without io_uring.
#[doc(hidden)]
pub const IO_URING: &str = "io_uring";
/// The beginning of the hash of an input whose content is not covered.
pub const TIME_ONLY: &str = "time:";
pub(crate) const INTERRUPTED: &str = "it was interrupted";

/// A summary of all that happened in a simulation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint {
    /// The hash of the time, thread, number and error of each call, and of the bytes in the output of the simulation and
    /// in the files to which programs can only append.
    pub hash: String,
    pub calls: u64,
    /// The length of the run in virtual time.
    pub length_ns: i64,
    /// The hash so far, after each `step_ns` of virtual time.
    pub checkpoints: Vec<u32>,
    pub step_ns: i64,
    /// The programs and other files of the machine that were opened, each with a hash of its content. For a file that
    /// not all users may read, the hash is that of its time, after [`TIME_ONLY`].
    pub inputs: BTreeMap<String, String>,
    /// The calls that have failed as on a kernel without them.
    pub missing_calls: BTreeSet<String>,
    /// The files of `/proc` and `/sys` that programs have missed, each with whether a child of the first process failed
    /// right after that.
    #[serde(default)]
    pub missing_files: BTreeMap<String, bool>,
    /// Those of the missing files without which each process has ended successfully.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unneeded_files: BTreeSet<String>,
    /// The children of the first process that failed right after they had missed a file or a call, each with its name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub failed_after: BTreeMap<u32, String>,
    /// Whether the processor lets the simulator answer `cpuid`, and so hide `rdrand` from programs.
    pub hides_rdrand: bool,
    /// The reason why the run cannot be repeated, if the simulator knows one.
    pub inexact: Option<String>,
    /// The first thread that the simulator has slowed down notably, with the reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slowed: Option<String>,
    /// The first thread whose sleeps the simulator has stretched so much that a program may have missed a time limit.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stretched_sleeper: Option<String>,
}

impl Fingerprint {
    /// Returns whether the run was exact until a signal from outside asked it to end. It may have been past its last check
    /// for that signal.
    #[doc(hidden)]
    pub fn is_interrupted(&self) -> bool {
        self.inexact.as_ref().is_some_and(|reason| reason.starts_with(INTERRUPTED))
    }

    /// Returns the period, since the start, in which two runs first differ.
    pub fn divergence(&self, other: &Fingerprint) -> Option<[Duration; 2]> {
        let step_ns = self.step_ns.max(other.step_ns).max(1);
        let [ours, theirs] = [self, other].map(|run| {
            let every = (step_ns / run.step_ns.max(1)) as usize;
            run.checkpoints.iter().skip(every - 1).step_by(every)
        });
        let equal = ours.zip(theirs).take_while(|(ours, theirs)| ours == theirs).count() as u64;
        let time = |steps: u64| Duration::from_nanos(steps.saturating_mul(step_ns as u64));
        (self.hash != other.hash).then(|| [equal, equal + 1].map(time))
    }
}

/// A fingerprint while its simulation runs.
pub(crate) struct Recorder {
    hash: u64,
    pub so_far: Fingerprint,
}

impl Recorder {
    pub fn new() -> Recorder {
        Recorder { hash: 0, so_far: Fingerprint { step_ns: STEP_NS, ..Fingerprint::default() } }
    }

    pub fn add(&mut self, now: i64, words: &[u64]) {
        let Fingerprint { checkpoints, step_ns, length_ns, .. } = &mut self.so_far;
        *length_ns = now - START_NS;
        while *length_ns / *step_ns > checkpoints.len() as i64 {
            checkpoints.push(self.hash as u32);
            if checkpoints.len() == CHECKPOINTS_MAX {
                *checkpoints = checkpoints.iter().copied().skip(1).step_by(2).collect();
                *step_ns *= 2;
            }
        }
        self.hash = words.iter().copied().fold(mix(self.hash, now as u64), mix);
    }

    pub fn fingerprint(&self) -> Fingerprint {
        Fingerprint { hash: format!("{:016x}", self.hash), ..self.so_far.clone() }
    }
}

/// Each step can be reversed, so a single changed word always changes the result.
pub(crate) fn mix(hash: u64, word: u64) -> u64 {
    let product = (hash ^ word).wrapping_add(1).wrapping_mul(0xd134_2543_de82_ef95);
    product ^ product >> 32
}

/// Returns a hash of bytes. Runs store it, so it must never change. It does not resist an attacker.
pub fn digest(bytes: &[u8]) -> u64 {
    let (words, rest) = bytes.as_chunks();
    let hash = words.iter().fold(bytes.len() as u64, |hash, word| mix(hash, u64::from_le_bytes(*word)));
    rest.iter().fold(hash, |hash, byte| mix(hash, (*byte).into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the fingerprint of a call in each millisecond, of which one has another result.
    fn run(length_ms: i64, odd_ms: i64) -> Fingerprint {
        let mut recorder = Recorder::new();
        (0..length_ms).for_each(|ms| recorder.add(START_NS + ms * 1_000_000, &[u64::from(ms == odd_ms)]));
        recorder.fingerprint()
    }

    #[test]
    fn the_first_difference_is_found_between_runs_of_any_length() {
        let period = |ends: [u64; 2]| Some(ends.map(Duration::from_millis));
        assert_eq!(run(1000, 5).divergence(&run(1000, 5)), None);
        assert_eq!(run(1000, 125).divergence(&run(1000, 700)), period([120, 130]));
        assert_eq!(run(1000, 125).divergence(&run(100_000, 700)), period([120, 160]));
        assert_eq!(run(1000, -1).divergence(&run(505, -1)), period([500, 510]));
    }
}
