//! Runs one branch after another, and keeps their checkpoints.

use super::{Checkpoint, Family, FileSystems, Ids, Result, ids::LAST_ID};
use crate::{
    End, Probes, Simulation,
    branch::{Branch, Branched, CheckpointId, Saved, Step, Unsupported},
    clock::MILLISECOND,
    cpu,
    kernel::{Kernel, cue::Break, machine},
    linux::{Event, process},
};
use nix::libc::{SIGKILL, WNOHANG};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{self, BufWriter, Write},
    path::Path,
    time::Duration,
};

/// The virtual times between the attempts to save a checkpoint, in ms. Most states that prevent it last only for a moment.
const RETRIES_MS: [i64; 5] = [1, 4, 20, 100, 500];
/// The first three attempts come before the time that was asked for.
const LEAD: i64 = 8 * MILLISECOND;

/// A simulation with its checkpoints.
pub struct Tree {
    /// The kernel before the first run.
    unstarted: Option<Kernel>,
    ids: Ids,
    checkpoints: BTreeMap<CheckpointId, Checkpoint>,
    saved_count: u64,
    files: FileSystems,
}

impl Tree {
    /// # Errors
    /// If this machine can have no checkpoints.
    pub fn check_machine() -> Result<()> {
        if cpu::registers::EXTENDED_SET.is_none() {
            return Err(Unsupported("checkpoints need an x86-64 CPU".to_owned()));
        }
        if !Path::new(LAST_ID).exists() {
            return Err(Unsupported("checkpoints need a kernel with CONFIG_CHECKPOINT_RESTORE".to_owned()));
        }
        Ok(())
    }

    /// Returns in a child process, as [`Simulation::run`] does. Each [`Branch`] has its own cues and log.
    ///
    /// # Errors
    /// As for [`Simulation::run`], and if the simulation is to be stopped or to have a timeline.
    pub fn new(simulation: &Simulation, probes: &Probes) -> io::Result<Tree> {
        Tree::check_machine().map_err(io::Error::other)?;
        if simulation.stop_at_ns.is_some() || probes.timeline.is_some() || probes.debugging.is_some() {
            return Err(io::Error::other("a run with a timeline or a debugger has no checkpoints"));
        }
        process::ensure_single_thread()?;
        machine::enter(simulation)?;
        // The programs stay in this session, so it must have no terminal.
        nix::unistd::setsid()?;
        let ids = Ids::open()?;
        let mut kernel = Kernel::new(simulation, probes)?;
        kernel.family = Some(Family::new(&ids));
        kernel.printed = Some(Vec::new());
        let files = FileSystems::new()?;
        kernel.start(simulation)?;
        Ok(Tree { unstarted: Some(kernel), ids, checkpoints: BTreeMap::new(), saved_count: 0, files })
    }

    /// Runs a branch, which first prints the output from before its checkpoint again. Afterwards, the private folders have
    /// its files.
    ///
    /// # Errors
    /// If the checkpoint cannot be restored, or if a program does something that needs a cold run.
    pub fn run(&mut self, branch: &Branch) -> Result<Branched> {
        // A signal for the last branch must not interrupt this one.
        process::is_asked_to_end();
        cpu::share_traps(true);
        let branched = self.begin(branch).and_then(|kernel| self.follow(kernel, branch));
        let ended = self.end_processes(branch.from);
        cpu::share_traps(false);
        ended.and(branched)
    }

    pub fn discard(&mut self, id: CheckpointId) {
        self.checkpoints.remove(&id);
    }

    /// Returns the most memory that all checkpoints together can come to hold.
    pub fn bytes(&self) -> u64 {
        self.files.bytes() + self.checkpoints.values().map(Checkpoint::bytes).sum::<u64>()
    }

    fn begin(&mut self, branch: &Branch) -> Result<Kernel> {
        let bind = |pid| machine::bind(pid, branch.processor).to("choose a CPU");
        bind(0)?;
        let mut kernel = match (self.unstarted.take(), branch.from.and_then(|id| self.checkpoints.get(&id))) {
            (Some(kernel), _) => bind(kernel.first).map(|()| kernel)?,
            (None, Some(checkpoint)) => {
                checkpoint.templates().values().try_for_each(|template| bind(template.tid))?;
                checkpoint.restore(branch, &self.ids, &mut self.files)?
            }
            (None, None) => return Err(Unsupported("the checkpoint no longer exists".to_owned())),
        };
        kernel.cues.replace(&branch.cues);
        kernel.change_coverage(branch.coverage.clone());
        kernel.log = branch.log.as_ref().map(File::create).transpose().to("create its log")?.map(BufWriter::new);
        let mut output = io::stdout();
        let _no_reader = output.write_all(kernel.printed.as_deref().unwrap_or_default()).and(output.flush());
        Ok(kernel)
    }

    fn follow(&mut self, mut kernel: Kernel, branch: &Branch) -> Result<Branched> {
        let mut saved = Vec::new();
        let mut unsaved = None;
        let mut wanted = BTreeSet::from_iter(branch.save_at.iter().copied());
        let mut retries = RETRIES_MS.iter();
        let mut has_checkpoint = branch.from.is_some();
        let end: End = loop {
            if has_checkpoint {
                // The last checkpoint serves these times as well as a new one would.
                wanted.retain(|time| time - LEAD > kernel.first_open_time());
            }
            if kernel.cues.next_break.is_none() {
                let before = |time| if time > LEAD { Break::At(time - LEAD) } else { Break::BeforeCues };
                kernel.cues.next_break = wanted.pop_first().map(before);
                retries = RETRIES_MS.iter();
            }
            if let Some(end) = kernel.simulate() {
                break end;
            }
            let attempt = Checkpoint::save(&mut kernel, &self.ids, &mut self.files);
            if attempt.is_err()
                && let Some(pause) = retries.next()
            {
                kernel.cues.next_break = Some(Break::At(kernel.first_open_time() + pause * MILLISECOND));
                has_checkpoint = false;
                continue;
            }
            let kept = attempt.and_then(|checkpoint| self.keep(checkpoint, branch.bytes_max));
            has_checkpoint = kept.is_ok();
            match kept {
                Ok(checkpoint) => saved.push(checkpoint),
                Err(reason) => unsaved = Some(reason),
            }
        };
        if let Some(reason) = kernel.family.take().and_then(|family| family.departure) {
            return Err(reason);
        }
        Ok(Branched { probed: kernel.conclude(end), saved, unsaved })
    }

    fn keep(&mut self, checkpoint: Checkpoint, bytes_max: u64) -> Result<Saved> {
        let kernel = &checkpoint.kernel;
        if let Some(reason) = &kernel.recorder.so_far.inexact {
            return Err(Unsupported(format!("the run cannot be repeated exactly: {reason}")));
        }
        if self.bytes() + checkpoint.bytes() > bytes_max {
            return Err(Unsupported::no_room());
        }
        self.saved_count += 1;
        let saved = Saved {
            id: CheckpointId(self.saved_count),
            time: kernel.first_open_time(),
            calls: kernel.recorder.so_far.calls,
            bytes: checkpoint.bytes() + checkpoint.files.bytes(),
        };
        self.checkpoints.insert(saved.id, checkpoint);
        Ok(saved)
    }

    /// Ends the processes of a branch, and waits until their IDs are free.
    fn end_processes(&self, from: Option<CheckpointId>) -> Result<()> {
        let templates = from.and_then(|id| self.checkpoints.get(&id)).map(Checkpoint::templates).unwrap_or_default();
        loop {
            let left = self.ids.of_run()?;
            if left.is_empty() {
                return Ok(());
            }
            left.into_iter().for_each(|pid| _ = process::send(pid, SIGKILL));
            std::thread::sleep(Duration::from_millis(1));
            while Event::next(-1, WNOHANG).is_ok_and(|(tid, _)| tid > 0) {}
            for template in templates.values() {
                while template.reap(-1) {}
            }
        }
    }
}
