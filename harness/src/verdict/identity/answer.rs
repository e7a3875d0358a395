//! The class of the wrong answer that a violation shows.

use crate::checker::{
    IMPOSSIBLE_VALUE, Violation,
    objects::WrongAnswer::{self, Aborted, Diverged, Duplicated, Invented, Lost, Missed, Reordered, Unisolated},
};

/// Returns the class that the checker has marked, or else the one that follows from the name of the property.
pub(super) fn class(checker: &str, violation: &Violation) -> Option<WrongAnswer> {
    if let Some(class) = WrongAnswer::marked_in(violation) {
        return Some(class);
    }
    Some(match violation.property.as_str() {
        "Linearizability" if checker == "mutual-exclusion" => Duplicated,
        "Lost Commit" | "Lost Write" | "Lost Element" | "Lost Addition" | "Lost Message" | "Lost Job" => Lost,
        "Linearizability" | "Sequential Consistency" | "Monotonic Reads" | "Read Your Writes" => Missed,
        "Undelivered Element" | "Skipped Message" | "Committed Offset" | "Held until Released" => Missed,
        IMPOSSIBLE_VALUE | "Unexpected Element" | "Echo" | "garbage-read" | "future-read" => Invented,
        "G1a" | "dirty-update" => Aborted,
        "Extra Transfer" | "Duplicated Element" | "Duplicated Message" | "Unique Ids" | "duplicate-elements" => {
            Duplicated
        }
        "First In First Out" | "Order of Offsets" | "Monotonic Writes" | "Writes Follow Reads" => Reordered,
        "Fencing Tokens Grow" | "Fenced Writes" | "reordered-appends" => Reordered,
        "Convergence" | "Inconsistent Offset" | "incompatible-order" => Diverged,
        "Total" | "No Overdraft" | "Long Fork" | "internal" | "lost-update" | "cyclic-versions" => Unisolated,
        "G0" | "G1b" | "G1c" | "G-single" | "G-nonadjacent" | "G2-item" | "fractured-read" | "no-order" => Unisolated,
        // Without the order in time, such a cycle would be allowed: a transaction did not see an earlier one.
        cycle if cycle.ends_with("-realtime") || cycle.ends_with("-process") => Missed,
        _ => return None,
    })
}
