//! The subcommands, each in a file of its own.

pub mod baseline;
pub mod bench;
pub mod bugs;
pub mod carry_out;
pub mod check;
pub mod compare;
pub mod completions;
pub mod doctor;
pub mod explain;
pub mod export;
pub mod findings;
pub mod generate_history;
pub mod init;
pub mod inject;
pub mod list;
pub mod maelstrom;
pub mod merge;
pub mod node;
pub mod plan;
pub mod replay;
pub mod report;
mod runs;
pub mod search;
pub mod serve;
pub mod shrink;
pub mod simulate;
pub mod test;
pub mod test_all;
pub mod up;

use crate::{Failure, cli::Format};
use serde::Serialize;
use std::{
    io::{self, Write as _},
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

/// Whether a result could not be written.
static IS_UNPRINTED: AtomicBool = AtomicBool::new(false);

/// Writes a result to standard output. If this fails, the program continues, but its exit code shows the failure. A
/// pipe that the reader has closed is no error.
pub fn print(text: &str) {
    let mut out = io::stdout().lock();
    let end = if text.ends_with('\n') { "" } else { "\n" };
    printed(write!(out, "{text}{end}").and_then(|()| out.flush()));
}

impl Format {
    /// Prints a result as JSON, or as this text.
    fn print(self, result: &(impl Serialize + ?Sized), text: impl FnOnce() -> String) -> Result<(), Failure> {
        print(&if self == Format::Json { serde_json::to_string(result).map_err(Failure::trouble)? } else { text() });
        Ok(())
    }
}

/// Records whether a result could be written, and prints the first error.
pub fn printed(written: io::Result<()>) {
    if let Err(error) = written
        && error.kind() != io::ErrorKind::BrokenPipe
        && !IS_UNPRINTED.swap(true, Relaxed)
    {
        eprintln!("error: the result cannot be written to standard output: {error}");
    }
}

/// Returns whether all results were written. Results that the reader of a pipe did not wait for do not count as
/// failures.
pub fn is_all_printed() -> bool {
    !IS_UNPRINTED.load(Relaxed)
}
