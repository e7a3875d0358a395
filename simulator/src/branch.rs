//! Runs that share a beginning. One of them saves a checkpoint, and the others go on from there with other cues.
//!
//! A branch has the fingerprint of a [`Simulation`](crate::Simulation) with the same cues and files, unless a program
//! depends on state of the real kernel that checkpoints miss. So compare the two before you rely on a branch.

#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
mod other_cpu;

use crate::{Cue, Probed};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt, io,
    path::PathBuf,
};

#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
pub use crate::kernel::{checkpoint::Tree, machine::Processor};
#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
pub use other_cpu::{Processor, Tree};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub struct CheckpointId(pub(crate) u64);

/// One run of a [`Tree`].
#[derive(Clone, Debug, Default)]
pub struct Branch {
    /// `None` for the first run of a tree, and only for that one.
    pub from: Option<CheckpointId>,
    /// All cues of the run. Those before [`Saved::time`] must be the ones that the checkpoint has had.
    pub cues: Vec<Cue>,
    /// New contents for some of [`Simulation::files`](crate::Simulation::files). The bytes that programs have read before
    /// the checkpoint must stay the same.
    pub files: Vec<(PathBuf, Vec<u8>)>,
    /// Asks for a checkpoint shortly before each of these times, which count like those of cues.
    pub save_at: Vec<i64>,
    /// No checkpoint is kept with which [`Tree::bytes`] would exceed this.
    pub bytes_max: u64,
    /// The number of the CPU for this run. The caller claims it as a [`Processor`], outside of the tree's namespaces.
    pub processor: usize,
    /// Replaces [`Probes::coverage`](crate::Probes::coverage) for the code that programs load from now on. It has no effect
    /// in a tree whose probes need no breakpoints.
    pub coverage: Option<BTreeMap<u64, BTreeSet<u64>>>,
    /// A file that gets a line for each system call after the checkpoint.
    pub log: Option<PathBuf>,
}

/// A checkpoint that a run has saved.
#[derive(Clone, Copy, Debug, serde::Serialize, serde::Deserialize)]
pub struct Saved {
    pub id: CheckpointId,
    /// The cues before this time have come, and no other cue has had an effect. It is up to 8 ms earlier than the time
    /// that was asked for, or later if the state could not be saved by then.
    pub time: i64,
    /// The number of system calls since the start of the simulation, which a branch saves.
    pub calls: u64,
    /// The most memory that it can come to hold.
    pub bytes: u64,
}

#[derive(Debug)]
pub struct Branched {
    /// It covers the whole run, with the part before the checkpoint.
    pub probed: Probed,
    pub saved: Vec<Saved>,
    /// The reason why a checkpoint was not saved, if one was not.
    pub unsaved: Option<Unsupported>,
}

/// The reason why a checkpoint cannot be saved or restored, for the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unsupported(pub String);

impl Unsupported {
    /// The only reason that a greater [`Branch::bytes_max`] removes.
    pub fn no_room() -> Unsupported {
        Unsupported("the checkpoints would exceed their limit of memory".to_owned())
    }
}

impl fmt::Display for Unsupported {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl std::error::Error for Unsupported {}

/// Names the step of a checkpoint that has failed.
pub(crate) trait Step<T> {
    /// `action` continues "the simulator cannot".
    fn to(self, action: &str) -> Result<T, Unsupported>;
}

impl<T, E: Into<io::Error>> Step<T> for Result<T, E> {
    fn to(self, action: &str) -> Result<T, Unsupported> {
        self.map_err(|error| Unsupported(format!("the simulator cannot {action}: {}", error.into())))
    }
}
