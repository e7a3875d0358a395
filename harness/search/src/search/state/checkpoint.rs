//! The state from which `--resume` continues the same sequence of trials. It has no results, so a search that cannot read it,
//! or has other settings, begins with new sources.

use crate::{
    search::{cost::Costs, scheduler::Scheduler, triage::FailedState},
    store::read_json,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fs, io, path::Path};

const FILE: &str = "checkpoint.json";

#[derive(Default, Serialize, Deserialize)]
pub(in crate::search) struct Checkpoint {
    /// By the [ID](crate::search::Space::id) of their variant.
    pub schedulers: BTreeMap<u64, Scheduler>,
    pub costs: Costs,
    /// The crash states that no run has confirmed or refuted yet.
    #[serde(default)]
    pub failed_states: Vec<FailedState>,
}

impl Checkpoint {
    pub fn read(folder: &Path) -> Checkpoint {
        read_json(&folder.join(FILE)).unwrap_or_default()
    }

    pub fn save(&self, folder: &Path) -> io::Result<()> {
        let new = folder.join(FILE).with_extension("new");
        fs::write(&new, serde_json::to_vec(self)?)?;
        fs::rename(new, folder.join(FILE))
    }
}
