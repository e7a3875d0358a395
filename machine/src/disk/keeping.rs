//! Makes a replay keep changes that a power failure has lost in the original run.
//!
//! Each disk of a simulation reads the time in [`Keeping::FILE`] when it loses data, and reads the rest only once that time
//! has come. So the replay is the same as the original run until then.

use super::ChangeId;
use crate::machine::monotonic_ns;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, Read},
};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Keeping {
    /// The time of a [`DataLoss`](super::DataLoss). Earlier ones stay as they are, and later ones on any disk keep everything.
    pub time: u64,
    /// The changes that it still loses.
    pub lost: BTreeSet<ChangeId>,
    /// The seed with which the simulator goes on from there, if it changes.
    pub seed: Option<u64>,
}

impl Keeping {
    pub const FILE: &str = "/tmp/.whitewater/keeping";

    /// Returns the content of [`Keeping::FILE`].
    ///
    /// # Errors
    /// If the value cannot be serialized.
    pub fn encode(keeping: Option<&Keeping>) -> io::Result<Vec<u8>> {
        let time = keeping.map_or(u64::MAX, |keeping| keeping.time);
        Ok([&time.to_le_bytes()[..], &serde_json::to_vec(&keeping)?].concat())
    }
}

/// The moment at which a disk loses data.
pub(super) struct LossMoment {
    pub time: u64,
    /// The only changes that may be lost, if a replay keeps the others.
    pub only: Option<BTreeSet<ChangeId>>,
}

impl LossMoment {
    pub fn real() -> LossMoment {
        LossMoment { time: monotonic_ns(), only: None }
    }

    pub fn simulated() -> io::Result<LossMoment> {
        let mut file = match File::open(Keeping::FILE) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(LossMoment::real()),
            file => file?,
        };
        let mut due = [0; size_of::<u64>()];
        file.read_exact(&mut due)?;
        // Each call takes virtual time, so no two disks get the same time here.
        let time = monotonic_ns();
        if time < u64::from_le_bytes(due) {
            return Ok(LossMoment { time, only: None });
        }
        let keeping: Keeping = serde_json::from_reader(io::BufReader::new(file))?;
        if time > keeping.time {
            return Ok(LossMoment { time, only: Some(BTreeSet::new()) });
        }
        keeping.seed.map(simulator::guest::change_seed).transpose()?;
        Ok(LossMoment { time, only: Some(keeping.lost) })
    }
}
