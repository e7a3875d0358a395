//! The parameters and the evidence of faults that pause threads inside of their code, for the modules that draw and reduce them.

use super::{FAMILIES, FaultKind};
use crate::history::Fault;

pub const PLACES: &str = "places";
pub const SORTS: [&str; 3] = ["functions", "atomics", "blocks"];
pub const EVERY: &str = "every";
pub const LONGEST: &str = "longest";
pub const PLACE: &str = "place";
pub const PART: &str = "part";
pub const PART_MAX: u64 = 1 << 20;
pub const SKIP: &str = "skip";
pub const MOST: &str = "most";
/// The value of [`MOST`] that means no limit.
pub const UNLIMITED: u64 = 1_000_000_000;
/// The name of the number of pauses in the evidence.
pub const PAUSES: &str = "pauses";
/// The same for the number of times that another thread has run own code during a pause.
pub const OVERLAPS: &str = "overlaps";

/// Returns the kind of these faults.
pub fn kind() -> &'static FaultKind {
    let mut kinds = FAMILIES.iter().flat_map(|family| family.kinds);
    kinds.find(|kind| kind.traits.is_inside_code).expect("one kind of faults is inside of the code")
}

/// Returns the number of pauses that a fault has made.
pub fn count(fault: &Fault) -> u64 {
    fault.evidence.numbers.get(PAUSES).copied().unwrap_or_default()
}

/// Returns whether a fault has made pauses, and only at one place.
pub fn has_place(fault: &Fault) -> bool {
    count(fault) > 0 && fault.parameters.contains_key(PLACE)
}
