//! The settings and the outcome of a simulation.

use crate::{Fingerprint, Probed, Probes, Stacks, UsedFiles};
use std::{collections::BTreeMap, ffi::OsString, io, path::PathBuf};

/// The folders that are empty at the start of a simulation. Their files are in memory, and end with it.
pub const PRIVATE_FOLDERS: [&str; 4] = ["/tmp", "/var/tmp", "/dev/shm", "/run"];
/// The size of each private folder.
pub const FILE_BYTES_MAX: u64 = 4 << 30;
/// The private memory of all processes together.
pub const MEMORY_BYTES_MAX: u64 = 8 << 30;

/// A program, and all inputs of its run besides the files of the machine.
#[derive(Clone, Debug, Default)]
pub struct Simulation {
    pub seed: u64,
    /// The wall time at the start, in seconds since 1970; `None` for [`DEFAULT_START_S`](crate::DEFAULT_START_S).
    pub start_s: Option<u64>,
    /// The program and its arguments. It gets the standard output and the standard error of this process.
    pub command: Vec<OsString>,
    pub environment: BTreeMap<OsString, OsString>,
    /// The folder in which the program starts. It is created if it is missing.
    pub folder: PathBuf,
    /// Files and folders of the machine, each with its path in a private folder. Those that cannot be reached are left out.
    pub mounts: Vec<(PathBuf, PathBuf)>,
    /// Folders that exist in the private folders at the start.
    pub folders: Vec<PathBuf>,
    /// Files that exist in the private folders at the start.
    pub files: Vec<(PathBuf, Vec<u8>)>,
    /// Says for a path whether programs find no file there when they open it for reading.
    pub is_hidden: Option<fn(&[u8]) -> bool>,
    /// Whether the first process never waits for another thread without a call, so that it may compute for any time.
    pub first_never_spins: bool,
    /// The end of the names of files that programs can only append to. An attempt to shorten or remove one has no effect.
    pub appended: Option<&'static str>,
    /// The time of the monotonic clock at which the simulation [stops](End::Stopped), in ns.
    pub stop_at_ns: Option<i64>,
    /// The moments at which [`guest::open_cues`](crate::guest::open_cues) wakes the first process, in their order.
    pub cues: Vec<Cue>,
    /// A file that gets a line for each system call.
    pub log: Option<PathBuf>,
}

/// A moment of which no program knows beforehand. So two runs are the same until their cues first differ.
#[derive(Clone, Copy, Debug)]
pub struct Cue {
    /// The time since the epoch that the first process names, in ns.
    pub time: i64,
    /// The seed from then on, if it changes.
    pub seed: Option<u64>,
}

#[derive(Debug)]
pub struct Outcome {
    pub end: End,
    pub fingerprint: Fingerprint,
}

#[derive(Debug, PartialEq, Eq)]
pub enum End {
    /// The first process has ended, with this exit code or with 128 plus its signal. All others were killed.
    Exited(i32),
    /// The time has come. All processes are stopped and no longer traced, so that a debugger can attach to them.
    Stopped,
    /// The simulator cannot go on, for this reason. All processes were killed.
    Failed(String),
}

impl Simulation {
    /// Runs the simulation, and returns in a child process that still sees the private folders. The calling process must
    /// have a single thread. It passes SIGTERM on to the first process, and ends with the exit code of that child. If it is
    /// killed, all processes of the simulation end.
    ///
    /// The caller needs the right to create namespaces, which it has in a user namespace of its own.
    ///
    /// # Errors
    /// If this machine cannot run simulations, or if this process has several threads.
    pub fn run(&self) -> io::Result<Outcome> {
        self.run_noting(None)
    }

    /// As [`run`](Simulation::run), and fills in the files that the programs have used. That does not change the run.
    ///
    /// # Errors
    /// If this machine cannot run simulations, or if this process has several threads.
    pub fn run_noting(&self, used: Option<&mut UsedFiles>) -> io::Result<Outcome> {
        self.run_with_stacks(used).map(|(outcome, _)| outcome)
    }

    /// As [`run_noting`](Simulation::run_noting), and also returns the stacks that watchers have asked for.
    #[doc(hidden)]
    pub fn run_with_stacks(&self, used: Option<&mut UsedFiles>) -> io::Result<(Outcome, Stacks)> {
        self.run_with_probes(used, &Probes::default()).map(|probed| (probed.outcome, probed.stacks))
    }

    /// As [`run_with_stacks`](Simulation::run_with_stacks), and can look into the code of the programs.
    #[doc(hidden)]
    #[cfg_attr(not(any(target_arch = "x86_64", target_arch = "aarch64")), allow(unused_variables))]
    pub fn run_with_probes(&self, used: Option<&mut UsedFiles>, probes: &Probes) -> io::Result<Probed> {
        #[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
        return crate::kernel::run(self, used, probes);
        #[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
        Err(io::Error::other("the simulator needs an x86-64 or aarch64 CPU"))
    }
}
