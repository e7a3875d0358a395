//! A supervisor that has a tree. It reads a request from each line of its standard input.

use crate::{
    machine::Mend,
    mounts,
    simulation::{
        Message, Record,
        inputs::later_inputs,
        supervisor::{call_log, check_end, copy_run, prepare, probes_of, save_outcome},
    },
    store::RunDir,
    world::sandbox::Obstacle,
};
use serde::{Deserialize, Serialize};
use simulator::branch::{Branch, Branched, CheckpointId, Saved, Tree, Unsupported};
use std::{error::Error, ffi::OsString, fs::File, io, path::Path};

#[derive(Serialize, Deserialize)]
pub enum Request {
    /// The last message of the answer is [`Message::BranchEnded`] or [`Message::TreeFailed`].
    Run(Order),
    /// The answer is [`Message::Discarded`].
    Discard(CheckpointId),
    End,
}

/// The parts of a [`Branch`] that the record of its run lacks.
#[derive(Serialize, Deserialize)]
pub struct Order {
    /// The canonical path of the prepared run.
    pub folder: OsString,
    pub from: Option<CheckpointId>,
    pub save_at: Vec<i64>,
    pub bytes_max: u64,
    pub processor: usize,
}

/// The state of a tree after a run.
#[derive(Default, Serialize, Deserialize)]
pub struct Report {
    pub saved: Vec<Saved>,
    /// The reason why a checkpoint was not saved.
    pub unsaved: Option<String>,
    /// Whether that reason is the limit of memory.
    pub lacks_room: bool,
    /// The memory of all checkpoints of the tree.
    pub bytes: u64,
    /// The system calls and the virtual time of the whole run.
    pub calls: u64,
    pub length_ns: i64,
}

/// Serves tests with the start of the run that is prepared in this folder. This process must have a single thread.
pub fn serve(first: &RunDir) {
    if let Err(error) = serve_requests(first) {
        Message::TreeFailed(error.to_string()).send();
    }
}

fn serve_requests(first: &RunDir) -> Result<(), Box<dyn Error>> {
    // The simulation hides paths. This descriptor still leads to the mounts of the caller.
    let root = File::open("/")?;
    let record = Record::read(first)?;
    let probes = probes_of(&record, first)?;
    let simulation = prepare(&record)?;
    let mut tree = Tree::new(&simulation, &probes).map_err(|error| Obstacle::of_simulation(error).to_string())?;
    for line in io::stdin().lines() {
        match serde_json::from_str(&line?)? {
            Request::Run(order) => {
                let run = RunDir::new(mounts::path_of(&root).join(Path::new(&order.folder).strip_prefix("/")?));
                Message::BranchEnded(run_branch(&mut tree, order, &run)?).send();
            }
            Request::Discard(checkpoint) => {
                tree.discard(checkpoint);
                Message::Discarded(tree.bytes()).send();
            }
            Request::End => break,
        }
    }
    Ok(())
}

fn run_branch(tree: &mut Tree, order: Order, run: &RunDir) -> Result<Report, Box<dyn Error>> {
    let Order { from, save_at, bytes_max, processor, .. } = order;
    let mut record = Record::read(run)?;
    let (cues, files) = later_inputs(&record)?;
    let coverage = probes_of(&record, run)?.coverage;
    let Branched { probed, saved, unsaved } =
        tree.run(&Branch { from, cues, files, save_at, bytes_max, processor, coverage, log: call_log(run) })?;
    let lacks_room = unsaved == Some(Unsupported::no_room());
    record.no_checkpoint = unsaved.map(|reason| reason.0);
    save_outcome(&mut record, &probed, run)
        .and_then(|()| copy_run(&probed.logs, run))
        .map_err(|error| format!("a branch cannot be saved: {}", Mend(&error)))?;
    if let Err(text) = check_end(&probed.outcome.end) {
        Message::SimulatorFailed(text).send();
    }
    let whole = probed.outcome.fingerprint;
    Ok(Report {
        saved,
        unsaved: record.no_checkpoint,
        lacks_room,
        bytes: tree.bytes(),
        calls: whole.calls,
        length_ns: whole.length_ns,
    })
}
