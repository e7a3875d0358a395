//! The phases of a run: plan → start the cluster → workload under faults → heal → wait for recovery → final reads →
//! check the harness's own record → checkers → save the verdict → stop the nodes. Reports are created afterwards, by
//! other modules.
//!
//! The verdict is saved before the cluster is stopped, so that an error during the stop cannot lose it.

mod assertions;
mod clients;
mod clock;
mod comeback;
mod commands;
mod disks;
mod early;
mod event;
mod exit;
mod fail_over;
mod final_reads;
mod folder;
mod judging;
mod laggards;
mod logs;
mod long_values;
mod messages;
mod offered;
mod overload;
mod raft_messages;
mod record;
mod recovery;
mod roles;
mod setup;
mod shown;
mod sightings;
mod test_run;
mod traces;
mod traffic;
mod warnings;
mod watch;

pub use clients::{Clients, Counts};
pub use clock::Clock;
pub use event::{Observer, Phase, Progress, RunEvent};
pub use exit::{Findings, NOTHING_TO_JUDGE, exit_code};
pub use judging::PROCESS_LIVENESS;
pub use long_values::with_long_values;
pub use messages::MessageLine;
pub use offered::offered;
pub use record::record_of;
pub use recovery::wait_for_service;
pub use setup::{NotUp, await_cluster};
pub use shown::{never_succeeded, untested_operations};
pub use test_run::{OR_MORE, RunError, run, summary};
