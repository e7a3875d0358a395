//! Runs programs as the nodes of a cluster on this machine, with networks, disks and clocks that can fail.
//!
//! This crate knows no test, system or workload. It is internal to Whitewater: use its types through the crate `harness`.
//!
//! | module | job |
//! | --- | --- |
//! | [`world`] | the nodes of a [`world::Site`] as processes, behind proxies or in a sandbox, on the real kernel or in a simulation |
//! | [`net`] | applies faults to messages and packets |
//! | [`disk`], [`clock`] | disks that lose what was not synced, and clocks that show a wrong time |
//! | [`mounts`], [`view`] | show files at other paths, and keep the mount namespaces of nodes |
//! | [`launch`], [`output`], [`threads`] | start programs, keep their output, and find their threads |
//! | [`machine`], [`own_failure`], [`warnings`] | limits of this machine, and failures of Whitewater's own parts |

pub mod clock;
pub mod copy;
pub mod disk;
pub mod future;
pub mod launch;
mod lock;
pub mod machine;
pub mod mounts;
pub mod net;
pub mod output;
pub mod output_times;
pub mod own_failure;
pub mod pattern;
mod power;
pub mod program;
pub mod threads;
mod users;
pub mod view;
#[doc(hidden)]
pub mod warnings;
pub mod world;

pub use lock::lock;
use whitewater_checker::{history, seed};
