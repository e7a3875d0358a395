//! Requests for pauses of threads between their system calls.

use super::Request;
use serde::{Deserialize, Serialize};
use std::{io, time::Duration};

/// The instructions before which a thread may pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Places {
    /// The first one of each function.
    Functions,
    /// Atomic instructions, and those right after them.
    Atomics,
    /// The two other sorts, and the instructions after each call and on both ways of each branch.
    Blocks,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PreemptionPlan {
    /// A number by which the caller knows the [pauses](crate::Pause).
    pub label: u64,
    pub seed: u64,
    /// The name and a process of each node. Its descendants belong to the node, and so does all else on its own host.
    pub nodes: Vec<(String, u32)>,
    pub places: Places,
    /// The only place, as in `libstore.so+0x1f2e`.
    pub place: Option<String>,
    /// The part of the places. 1 has all, and 2n and 2n + 1 are the halves of n, with each seed.
    pub part: u64,
    /// The number of system calls for each pause, on average.
    pub calls_per_pause: u64,
    pub longest: Duration,
    /// The number of pauses that are left out first, and the greatest number after them.
    pub skipped: u64,
    pub most: Option<u64>,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct PreemptionTotals {
    /// The number of places in the processes that share memory, and of those that have run.
    pub places: u64,
    pub reached: u64,
    pub pauses: u64,
    pub paused: Duration,
    /// How often a thread has come to a place while another one of its node paused.
    pub overlaps: u64,
}

/// A period in which threads pause inside of their code.
pub struct Preemption(u64);

impl Preemption {
    /// Fails unless the simulation has [`Probes::may_preempt`](crate::Probes::may_preempt).
    pub fn begin(plan: PreemptionPlan) -> io::Result<Preemption> {
        Request::Preempt(plan).send().map(|number| Preemption(number.cast_unsigned()))
    }

    /// Lets all threads go on.
    pub fn end(self) -> io::Result<PreemptionTotals> {
        let mut answer = [0; 128];
        Request::EndPreemption { number: self.0 }.send_for_text(&mut answer)?;
        postcard::from_bytes(&answer).map_err(io::Error::other)
    }
}
