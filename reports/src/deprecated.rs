//! Items that only earlier releases documented. See docs/reference/compatibility.md.

use harness::shrink::{Shrinking, Shrunk};
use std::{io::Write, path::Path};
use whitewater_model::{checker::Results, store::RunDir, test::Test};

#[deprecated(note = "print the text of `summary`")]
pub fn print_summary(results: &Results, directory: &Path) {
    let _ = anstream::stdout().write_all(crate::summary(results, directory).as_bytes());
}

impl crate::shrink::ShrinkResult {
    pub fn new(
        shrinking: &Shrinking,
        shrunk: Shrunk,
        place: (&Path, Option<&RunDir>),
        reproduce: fn(&Test, &str) -> String,
    ) -> Self {
        Self::of(&shrinking.inner(), shrunk, place, |test, faults| reproduce(test, faults))
    }
}
