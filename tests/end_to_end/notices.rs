//! Lines that say that a test has repeated a run, or has left something out.

use std::{
    io::{self, Write},
    thread,
};

pub fn retried(reason: &str) {
    print("RETRIED", reason);
}

pub fn skipped(reason: &str) {
    print("SKIPPED", reason);
}

/// libtest hides what `eprintln!` prints in a test that passes, and may be in the middle of a line of its own.
fn print(label: &str, reason: &str) {
    let line = format!("\n{label} {}: {reason}\n", thread::current().name().unwrap_or_default());
    io::stderr().write_all(line.as_bytes()).expect("the standard error is open");
}
