//! Clocks that show a wrong time to any program.
//!
//! Programs read the time through the vDSO: code that the kernel maps into every process, so that they need no system call.
//! The harness replaces this code in all processes of a node (`vdso.rs`), also in those that start later.
//!
//! The kernel keeps the true time. A program that tells it until when to wait would wait too long or not at all, so a
//! tracer (`tracer.rs`) translates such deadlines (`deadline.rs`). Waits for a length of time keep their true length.
//!
//! In a simulation, the simulator has the clocks, and all waits follow them.

mod deadline;
mod halted;
mod node_clock;
mod probe;
mod readers;
mod timed_call;
mod times;
mod tracer;
mod vdso;

pub use node_clock::NodeClock;

use nix::time::{ClockId, clock_gettime};
use simulator::{RIGHT_RATE, Relation};
use whitewater_linux::{forked, tracee};

/// Whether the harness can change clocks on this processor.
pub const IS_SUPPORTED: bool = cfg!(any(target_arch = "x86_64", target_arch = "aarch64"));

/// Returns the time of the wall clock, in ns.
pub fn wall_ns() -> i64 {
    read_ns(ClockId::CLOCK_REALTIME)
}

fn read_ns(clock: ClockId) -> i64 {
    // Every Linux has these clocks, so this does not fail.
    clock_gettime(clock).map_or(0, |time| time.tv_sec() * 1_000_000_000 + time.tv_nsec())
}

/// Returns by how many ns a clock is ahead, or behind if the number is negative. The clock was read between two readings of
/// the true time, so the real deviation may be greater by the time between these.
pub fn deviation_ns(before_ns: i64, shown_ns: i64, after_ns: i64) -> i64 {
    (shown_ns - after_ns).max(0) - (before_ns - shown_ns).max(0)
}
