//! Sentences on the use of checkpoints, in the stored search of an earlier version.

use crate::text::{count, plural};
use whitewater_search::search::State;

/// Says how many trials have branched, and why others have not. The short form names only a reason that is a failure.
pub(super) fn lines(state: &State, is_verbose: bool) -> Vec<String> {
    let account = &state.branching;
    let mut lines = Vec::new();
    if account.branched > 0 {
        let simulations = plural(state.deterministic_trials, "simulation", "simulations");
        lines.push(format!("{} of {simulations} went on from a checkpoint", count(account.branched)));
    }
    if is_verbose && account.confirmed > 0 {
        lines.push(format!("{} had the same fingerprint", plural(account.confirmed, "cold replay", "cold replays")));
    }
    for (reason, trials) in &account.cold_because {
        if is_verbose || account.refusal.as_ref() == Some(reason) {
            lines.push(format!("{} started cold: {reason}", plural(*trials, "trial", "trials")));
        }
    }
    if let Some(difference) = account.difference.as_ref().filter(|_| is_verbose) {
        lines.push(format!("a cold replay had another fingerprint: {}", difference.sentence));
    }
    lines
}
