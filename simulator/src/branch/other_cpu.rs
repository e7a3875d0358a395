//! Refuses checkpoints on a CPU for which there is no simulator.

use super::{Branch, Branched, CheckpointId, Unsupported};
use crate::{Probes, Simulation};
use std::io;

const REASON: &str = "checkpoints need an x86-64 CPU";

pub struct Processor {
    pub number: usize,
}

impl Processor {
    pub fn claim() -> io::Result<Processor> {
        Err(io::Error::other(REASON))
    }
}

pub enum Tree {}

impl Tree {
    pub fn check_machine() -> Result<(), Unsupported> {
        Err(Unsupported(REASON.to_owned()))
    }

    pub fn new(_: &Simulation, _: &Probes) -> io::Result<Tree> {
        Err(io::Error::other(REASON))
    }

    pub fn run(&mut self, _: &Branch) -> Result<Branched, Unsupported> {
        match *self {}
    }

    pub fn discard(&mut self, _: CheckpointId) {
        match *self {}
    }

    pub fn bytes(&self) -> u64 {
        match *self {}
    }
}
