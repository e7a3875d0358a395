//! The phases of a run: plan → start the cluster → workload under faults → heal → wait for recovery → final reads →
//! check the harness's own record → checkers → save the verdict → stop the nodes. Reports are created afterwards, by
//! other modules.
//!
//! The verdict is saved before the cluster is stopped, so that an error during the stop cannot lose it.

mod actors;
mod assertions;
mod client_actors;
mod clients;
mod clock;
mod comeback;
mod commands;
mod crashes;
mod disks;
mod early;
mod error;
mod event;
mod exit;
mod facts;
mod fail_over;
mod final_reads;
mod folder;
mod gaps;
mod judging;
mod laggards;
mod logs;
mod long_values;
mod messages;
mod network;
mod offered;
mod overload;
mod preparation;
mod raft_messages;
mod record;
mod recovery;
mod replicas;
mod roles;
mod salvage;
mod setup;
mod shown;
mod sightings;
mod slow_setup;
mod summary;
mod teardown;
mod test_run;
mod traces;
mod traffic;
mod troubles;
mod warnings;
mod watch;

pub use clients::{Clients, Counts};
#[doc(hidden)]
pub use clock::Clock;
#[doc(hidden)]
pub use commands::{check_commands, remarks_on_commands};
#[doc(hidden)]
pub use crashes::PROCESS_LIVENESS;
pub use error::RunError;
pub use event::{Observer, Phase, Progress, RunEvent, SetupProgress};
pub use exit::{Findings, exit_code};
#[doc(hidden)]
pub use gaps::NOTHING_TO_JUDGE;
#[doc(hidden)]
pub use long_values::{start_of_long_value, with_long_values};
#[doc(hidden)]
pub use messages::MessageLine;
#[doc(hidden)]
pub use network::is_irrelevant;
#[doc(hidden)]
pub use offered::offered;
#[doc(hidden)]
pub use record::record_of;
#[doc(hidden)]
pub use recovery::wait_for_service;
pub(crate) use salvage::salvage;
#[doc(hidden)]
pub use setup::{NotUp, await_cluster};
#[doc(hidden)]
pub use shown::{never_succeeded, untested_operations};
#[doc(hidden)]
pub use summary::{OR_MORE, summary};
pub use test_run::run;
#[doc(hidden)]
pub(crate) use watch::role_interval;
