//! Items that only earlier releases documented. See docs/compatibility.md.

use std::{io::Write, path::Path};
use whitewater_model::checker::Results;

#[deprecated(note = "print the text of `summary`")]
pub fn print_summary(results: &Results, directory: &Path) {
    let _ = anstream::stdout().write_all(crate::summary(results, directory).as_bytes());
}
