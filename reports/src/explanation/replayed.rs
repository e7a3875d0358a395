//! The results of replays that `explain` has saved in the folder of a run.

use super::Paths;
use crate::run::Run;
use whitewater_explain::cause::{Conclusion, Investigation, Suspect};
use whitewater_model::{checker::Violation, store::read_json, verdict::Accusation};
use whitewater_search::shrink::NeededFaults;

/// Each is `None` until its replays have been made for this violation.
pub struct Replayed {
    pub timeline: Option<Paths>,
    pub faults: Option<NeededFaults>,
    pub losses: Option<Investigation>,
}

impl Replayed {
    pub fn read(run: &Run, violation: &Violation, accusation: Option<&Accusation>) -> Replayed {
        let faults = read_json::<NeededFaults>(&run.dir.needed_faults()).ok();
        let losses = read_json::<Investigation>(&run.dir.cause()).ok();
        Replayed {
            timeline: Paths::read(run, Some(violation)),
            faults: faults.filter(|faults| Some(&faults.subject) == accusation),
            losses: losses.filter(|losses| Some(&losses.subject) == accusation),
        }
    }

    /// Returns the lost changes with which a replay has had a violation of this kind, and without which one has not.
    pub fn suspect(&self) -> Option<&Suspect> {
        match &self.losses.as_ref()?.conclusion {
            Conclusion::Suspect(suspect) if suspect.shown > 0 && suspect.shown == suspect.pairs => Some(suspect),
            _ => None,
        }
    }

    pub fn needs_no_loss(&self) -> bool {
        self.losses.as_ref().is_some_and(|losses| losses.conclusion == Conclusion::NotTheLoss)
    }
}
