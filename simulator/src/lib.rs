//! Runs unchanged Linux programs so that a seed always gives the same run.
//!
//! A [`Simulation`] starts one program, and traces it and all that it starts. Only one thread runs at a time, until its
//! next system call. No call waits in the real kernel: the simulator leaves the thread stopped, and the seed chooses
//! another one. If all threads wait, the virtual time jumps to the next timer.
//!
//! | module | job |
//! | --- | --- |
//! | `kernel` | the threads, processes, files and timers of a simulation, and the loop that runs them |
//! | `calls` | serves system calls, a family in each file |
//! | `net`, `tcp` | sockets and their protocols, as pure functions of calls, packets and time |
//! | `linux` | ptrace, seccomp and the other interfaces of the real kernel |
//! | `cpu` | all that depends on the processor; only this module and `linux` have `unsafe` code |
//! | [`guest`] | lets a program inside connect hosts, change their clocks, watch their disks, and hold or preempt their threads |

#![cfg_attr(not(any(target_arch = "x86_64", target_arch = "aarch64")), allow(dead_code))]

#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod calls;
mod change;
mod clock;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod cpu;
mod fingerprint;
pub mod guest;
mod input;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod kernel;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod linux;
#[doc(hidden)]
pub mod message;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod net;
mod opening;
mod probes;
mod refusal;
mod runtime;
mod simulation;
mod stacks;
#[doc(hidden)]
pub mod tcp;
#[doc(hidden)]
pub mod timeline;

pub use change::{Change, Moment, Name, Notice, Report, Subject};
pub use clock::{Clock, DEFAULT_START_S, RIGHT_RATE, Relation, START_NS};
pub use fingerprint::{Fingerprint, IO_URING, TIME_ONLY, digest};
pub use input::UsedFiles;
pub use opening::{Opening, Unflushed};
pub use probes::{
    Activity, ActivityKind, CodeReader, Debugging, Functions, Growth, Observations, Pause, Probed, Probes,
};
#[doc(hidden)]
pub use refusal::Refusal;
pub use runtime::Runtime;
pub use simulation::{Cue, End, FILE_BYTES_MAX, MEMORY_BYTES_MAX, Outcome, PRIVATE_FOLDERS, Simulation};
pub use stacks::{CodeFile, CodePlace, Stacks};
