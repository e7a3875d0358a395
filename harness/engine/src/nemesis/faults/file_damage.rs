//! Damage to the files of any system, while a node is down. The harness does not know which parts of a file have a checksum,
//! so a node may take the damaged data for good, and return wrong values from then on. These faults are therefore injected
//! only if the user names them. Everything else is as in `at_rest.rs`.

use super::{
    at_rest::{ANY_DAMAGE, BIT_FLIP, TRUNCATE},
    *,
};

pub(super) const FAMILY: Family = Family {
    name: "file-damage",
    summary: "damage a file of nodes while they are down; they may not notice it",
    kinds: &[&FLIP, &CUT],
};

const FLIP: FaultKind = FaultKind {
    name: "flip-file",
    needs: Need::UnknownFiles,
    parameters: &[Parameter::new(
        "file",
        "the files from which one is chosen: a name, or with a `/` a path from the data directory; `*` stands for any letters",
        Domain::Files,
    )],
    // A node usually goes on with such damage, and may notice it later.
    processes: Processes::MayEnd,
    purposes: &[(Any, 1.0)],
    traits: ANY_DAMAGE,
    ..BIT_FLIP
};

const CUT: FaultKind = FaultKind { name: "cut-file", summary: TRUNCATE.summary, inject: TRUNCATE.inject, ..FLIP };
