//! Lets tests that begin alike share that beginning.
//!
//! [`Checkpoints`] is a pool of supervisors that outlive their first run. Each has one [`simulator::branch::Tree`], and runs
//! one test at a time. A test can begin at a checkpoint if its start is the same, and so are its cues up to that checkpoint.
//!
//! | module | job |
//! | --- | --- |
//! | `course` | divides the inputs of a test into its start and its cues |
//! | `pool` | chooses a tree for a test, and keeps all trees within the limits |
//! | `tree` | chooses the checkpoints of one tree to restore, to save and to discard |
//! | `process` | starts and ends a supervisor, and talks to it |
//! | `server` | the supervisor's side |

mod course;
mod pool;
mod process;
mod server;
#[cfg(test)]
mod tests;
mod tree;

pub(super) use course::Course;
pub(super) use pool::ENDED;
pub(super) use server::Report;
pub use server::serve;

use super::{Message, Start, cpu::CpuMeter};
use crate::{lock, memory::free_bytes, parallel::threads, store::RunDir};
use pool::{Assignment, Pool, TreeId};
use process::Supervisor;
use server::{Order, Request};
use simulator::branch::{Processor, Tree, Unsupported};
use std::{
    collections::BTreeMap,
    io,
    path::Path,
    sync::{Arc, LazyLock, Mutex},
};

/// The default limit is one part in so many of the free memory, up to [`DEFAULT_BYTES_MAX`].
const DEFAULT_SHARE: u64 = 4;
const DEFAULT_BYTES_MAX: u64 = 4 << 30;
/// The number of trees in addition to two for each processor.
const SPARE_TREES: usize = 8;

static MACHINE: LazyLock<Result<(), Unsupported>> = LazyLock::new(Tree::check_machine);

/// A handle to a pool. Dropping the last one ends all its processes.
#[derive(Clone)]
pub struct Checkpoints(Arc<Mutex<Shared>>);

struct Shared {
    pool: Pool,
    /// The supervisor of a busy tree is in its [`Lease`].
    idle: BTreeMap<TreeId, Supervisor>,
    why_off: Option<String>,
}

impl Checkpoints {
    /// Creates a pool whose checkpoints hold at most this memory, or by default a part of the free one. 0 turns them off.
    pub fn new(bytes_max: Option<u64>) -> Checkpoints {
        let bytes_max = bytes_max.unwrap_or_else(|| DEFAULT_BYTES_MAX.min(free_bytes() / DEFAULT_SHARE));
        let pool = Pool::new(bytes_max, 2 * threads() + SPARE_TREES);
        Checkpoints(Arc::new(Mutex::new(Shared { pool, idle: BTreeMap::new(), why_off: None })))
    }

    /// Returns whether tests may try to use checkpoints. The answer does not depend on the machine.
    pub fn are_on(&self) -> bool {
        self.bytes_max() > 0 && self.why_off().is_none()
    }

    /// Makes all later tests start cold.
    pub fn turn_off(&self, reason: &str) {
        let mut shared = lock(&self.0);
        shared.why_off.get_or_insert_with(|| reason.to_owned());
        shared.idle.clear();
    }

    /// Returns the reason of the first call of [`Checkpoints::turn_off`].
    pub fn why_off(&self) -> Option<String> {
        lock(&self.0).why_off.clone()
    }

    pub fn bytes_max(&self) -> u64 {
        lock(&self.0).pool.bytes_max
    }

    /// Returns the most memory that the checkpoints could have held at one time.
    pub fn peak_bytes(&self) -> u64 {
        lock(&self.0).pool.peak_bytes
    }

    /// Reserves a tree for a test. Returns `None` if a tree would be of no use.
    ///
    /// # Errors
    /// If the test has to start cold for another reason.
    pub(super) fn lease(&self, course: Course, save_at_ns: &[u64]) -> Result<Option<Lease>, Unsupported> {
        let Shared { pool, idle, why_off } = &mut *lock(&self.0);
        if let Some(reason) = why_off {
            return Err(Unsupported(reason.clone()));
        }
        MACHINE.clone()?;
        let discard = |tree, checkpoint| idle.get_mut(&tree)?.discard(checkpoint);
        let assigned = pool.assign(&course, save_at_ns, free_bytes(), discard);
        idle.retain(|tree, _| pool.has(*tree));
        Ok(assigned?.map(|assignment| Lease {
            checkpoints: self.clone(),
            supervisor: idle.remove(&assignment.tree),
            course,
            assignment,
            meter: CpuMeter::default(),
            processor: None,
            is_returned: false,
        }))
    }
}

/// The use of a tree by one test. Dropping it ends the tree, unless that was [given back](Lease::give_back).
pub(super) struct Lease {
    checkpoints: Checkpoints,
    course: Course,
    assignment: Assignment,
    /// A new tree has none until its run begins.
    supervisor: Option<Supervisor>,
    meter: CpuMeter,
    processor: Option<Processor>,
    is_returned: bool,
}

impl Lease {
    pub fn start(&self) -> Start {
        match self.assignment.from {
            Some(saved) => Start::Branch { from_ns: saved.time.cast_unsigned(), calls: saved.calls },
            None => Start::Saving,
        }
    }

    /// Begins the run that is prepared in this folder.
    pub fn begin(&mut self, program: &Path, run: &RunDir, meter: &CpuMeter) -> io::Result<()> {
        let supervisor = match &mut self.supervisor {
            Some(supervisor) => supervisor,
            missing => missing.insert(Supervisor::start(program, run)?),
        };
        self.meter = meter.clone();
        self.meter.start(supervisor.pid());
        supervisor.is_busy = true;
        supervisor.send(&Request::Run(Order {
            folder: run.path().canonicalize()?.into(),
            from: self.assignment.from.map(|saved| saved.id),
            save_at: self.assignment.save_at.clone(),
            bytes_max: self.assignment.bytes_max,
            processor: self.processor.insert(Processor::claim()?).number,
        }))
    }

    pub fn pid(&self) -> Option<u32> {
        self.supervisor.as_ref().map(Supervisor::pid)
    }

    /// Returns `None` if the supervisor has ended.
    pub async fn next_message(&mut self) -> Option<serde_json::Result<Message>> {
        self.supervisor.as_mut()?.messages.recv().await
    }

    /// Ends the use after a run that has come to its end. The tree of an interrupted run ends, too: its new checkpoints
    /// may have seen the signal, or the signal may still be on its way.
    pub fn give_back(&mut self, report: &Report, is_interrupted: bool) {
        self.meter.stop();
        let Some(mut supervisor) = self.supervisor.take() else { return };
        supervisor.is_busy = false;
        let mut shared = lock(&self.checkpoints.0);
        if is_interrupted || shared.why_off.is_some() {
            return;
        }
        self.is_returned = true;
        shared.pool.note_run(&self.course, &self.assignment, report);
        if shared.pool.has(self.assignment.tree) {
            shared.idle.insert(self.assignment.tree, supervisor);
        }
    }

    /// Ends the tree, unless that was given back.
    pub fn end(&mut self) {
        self.meter.stop();
        self.supervisor = None;
        self.processor = None;
        if !self.is_returned {
            lock(&self.checkpoints.0).pool.remove(self.assignment.tree);
        }
    }

    /// Makes later tests with this start run cold.
    pub fn give_up(self, reason: &str) {
        let Shared { pool, idle, .. } = &mut *lock(&self.checkpoints.0);
        pool.give_up(self.course.start, reason);
        idle.retain(|tree, _| pool.has(*tree));
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.end();
    }
}
