//! Finds the faults that a violation of a deterministic run does not need, with one replay for each part of the schedule.
//!
//! Leaving out a fault changes all later timing. So a replay with the violation shows that the fault is not needed, but one
//! without it does not show the opposite.

use super::reducer::Reducer;
use crate::{nemesis::PlannedFault, verdict::Accusation};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The content of `faults.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NeededFaults {
    pub subject: Accusation,
    /// The IDs of the faults with which a replay has had the violation.
    pub enough: BTreeSet<u64>,
    pub is_cut_short: bool,
}

impl NeededFaults {
    /// `suspects` are the IDs of the faults that have begun before the violation. `replay` returns whether a schedule shows it,
    /// or `None` if there is no time left.
    ///
    /// # Errors
    /// Those of `replay`.
    pub fn find<E>(
        subject: &Accusation,
        faults: &[PlannedFault],
        suspects: &BTreeSet<u64>,
        mut replay: impl FnMut(&str, &[PlannedFault]) -> Result<Option<bool>, E>,
    ) -> Result<NeededFaults, E> {
        let positions = (0..faults.len()).filter(|position| suspects.contains(&faults[*position].id));
        let mut reducer = Reducer::new(faults.to_vec(), positions.collect());
        let mut needed = NeededFaults { subject: subject.clone(), enough: suspects.clone(), is_cut_short: false };
        while let Some(cut) = reducer.next() {
            reducer.begin(&cut.kept);
            let Some(has_shown) = replay(&cut.change, &reducer.faults(&cut.kept))? else {
                return Ok(NeededFaults { is_cut_short: true, ..needed });
            };
            if reducer.end(cut.kept.clone(), has_shown) {
                needed.enough = cut.kept.iter().map(|position| faults[*position].id).collect();
            }
        }
        Ok(needed)
    }
}
