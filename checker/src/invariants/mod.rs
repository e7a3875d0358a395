//! Checkers of single invariants. Each finds its violations without searching for an order of all operations.

mod bank;
mod broadcast;
mod fifo_queue;
mod long_fork;
mod message_log;
mod record_check;
mod session_guarantees;
mod set_full;
mod total_queue;
mod unique_ids;
pub mod versions;
mod write_cycles;

pub use bank::{Bank, BankTotal};
pub use broadcast::Broadcast;
pub use fifo_queue::FifoQueue;
pub use long_fork::LongFork;
pub use message_log::MessageLog;
pub use record_check::RecordCheck;
pub use session_guarantees::{SessionGuarantees, Sessions};
pub use set_full::SetFull;
pub use total_queue::{AtLeastOnce, TotalQueue};
pub use unique_ids::UniqueIds;
pub use write_cycles::WriteCycles;
