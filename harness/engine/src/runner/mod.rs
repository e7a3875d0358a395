//! The phases of a run: plan → start the cluster → workload under faults → heal → wait for recovery → final reads →
//! check the harness's own record → checkers → save the verdict → stop the nodes. Reports are created afterwards, by
//! other modules.
//!
//! The verdict is saved before the cluster is stopped, so that an error during the stop cannot lose it.

mod check;
mod clock;
mod error;
mod event;
mod folder;
mod recovery;
mod setup;
mod teardown;
mod test_run;
mod watch;
mod workload;

pub use check::crashes::PROCESS_LIVENESS;
pub use check::exit::{Findings, exit_code};
pub use check::gaps::NOTHING_TO_JUDGE;
pub use check::messages::MessageLine;
pub use check::network::is_irrelevant;
pub use check::record::record_of;
pub(crate) use check::salvage::salvage;
pub use check::shown::{never_succeeded, untested_operations};
pub use clock::Clock;
pub use error::RunError;
pub use event::{Observer, Phase, Progress, RunEvent, SetupProgress};
pub use recovery::service::wait_for_service;
#[doc(hidden)]
pub use recovery::service::{KEY as PROBE_KEY, PLAIN_KEY as PLAIN_PROBE_KEY};
pub use setup::kept::{SAVED_SETUPS, save_setups};
pub use setup::offered::offered;
pub use setup::readiness::{NotUp, await_cluster};
pub use setup::summary::{OR_MORE, summary};
pub use test_run::run;
pub use watch::role_interval;
pub use workload::clients::{Clients, Counts};
pub use workload::commands::{check_commands, remarks_on_commands};
pub use workload::long_values::{start_of_long_value, with_long_values};
