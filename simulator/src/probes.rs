//! The ways to look into the code of programs, and their results.

use crate::{Fingerprint, Stacks};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    path::{Path, PathBuf},
    rc::Rc,
    time::Duration,
};

/// Finds the code of the system under test. The results must depend only on the path and on the content of a file.
#[doc(hidden)]
#[derive(Clone, Copy)]
pub struct CodeReader {
    /// Returns whether a file at this path can have such code. One that is a [`Runtime`](crate::Runtime) never has.
    pub is_own: fn(&Path) -> bool,
    pub functions: fn(&[u8]) -> Result<Functions, String>,
}

/// The offsets of functions in their file, in rising order. Each range begins with an instruction.
#[doc(hidden)]
pub type Functions = Vec<Range<u64>>;

/// None of these settings changes a run, except that a [`Preemption`](crate::guest::Preemption) needs `may_preempt`.
#[doc(hidden)]
#[derive(Clone, Default)]
pub struct Probes {
    pub reader: Option<CodeReader>,
    pub may_preempt: bool,
    /// Asks for the functions that run, except those with these offsets in the files with these hashes. The program of the
    /// first process is left out.
    pub coverage: Option<BTreeMap<u64, BTreeSet<u64>>>,
    pub debugging: Option<Debugging>,
    pub timeline: Option<crate::timeline::Recording>,
}

/// Lets a simulation wait for gdb at [its time to stop](crate::Simulation::stop_at_ns), and go on afterwards.
#[doc(hidden)]
#[derive(Clone)]
pub struct Debugging {
    /// It gets a socket for each process, whose name is the ID in the simulation. Only the present user is served.
    pub directory: PathBuf,
    /// Gets the fingerprint so far, once the sockets exist.
    pub on_stop: Rc<dyn Fn(Fingerprint)>,
}

impl Probes {
    pub(crate) fn need_breakpoints(&self) -> bool {
        self.may_preempt || self.coverage.is_some() || self.debugging.is_some()
    }
}

/// The results of the [`Probes`]. The numbers of files and of stacks are those of the run's [`Stacks`].
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Observations {
    /// Whether a process with own code has shared its memory with another thread or process.
    pub can_race: bool,
    /// The programs of processes without own code that have shared their memory before that.
    pub foreign_programs: BTreeSet<PathBuf>,
    /// The last pauses of each preemption, in the order of their starts.
    pub pauses: Vec<Pause>,
    /// The offsets of the functions that have run, for each file whose coverage was measured.
    pub reached: BTreeMap<usize, BTreeSet<u64>>,
    /// The real time that this measurement has taken.
    pub coverage_cost: Duration,
    /// The share of the system calls that came before the first process listened for its cues.
    pub start_percent: u32,
    /// The files that got no breakpoints, each with the reason.
    pub unreadable: BTreeMap<PathBuf, String>,
}

impl Observations {
    /// The reason why a program does not count as own code.
    pub const FOREIGN: &str = "it is an interpreter, a runtime or a shell";
}

#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pause {
    /// The [label](crate::guest::PreemptionPlan::label) of its preemption, and the name of its node.
    pub label: u64,
    pub node: String,
    pub thread: i32,
    /// The times of a right monotonic clock, in ns.
    pub start_ns: i64,
    pub end_ns: i64,
    /// The name of the file and the offset, as [`PreemptionPlan::place`](crate::guest::PreemptionPlan::place) takes them.
    pub place: String,
    pub stack: u64,
    /// The first distinct steps of the node's other threads. Only the last pauses of a preemption with a limit have them.
    pub meanwhile: Vec<Activity>,
}

#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Activity {
    pub thread: i32,
    /// Whether the thread belongs to another process than the one that pauses.
    #[serde(default)]
    pub is_of_other_process: bool,
    pub kind: ActivityKind,
    pub stack: u64,
}

#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ActivityKind {
    /// The thread has made the system call with this name.
    Call(String),
    /// It has entered a function.
    Function,
    /// It has come to the place of the pause.
    SamePlace,
}

#[doc(hidden)]
#[derive(Debug)]
pub struct Probed {
    pub outcome: crate::Outcome,
    pub stacks: Stacks,
    pub observations: Observations,
    pub logs: Vec<Growth>,
}

/// The appends to [a log](crate::guest::keep_as_log) by other processes than the first one.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct Growth {
    pub path: PathBuf,
    /// The length after each append, and its time on a right monotonic clock in ns.
    pub appends: Vec<[u64; 2]>,
}
