//! Checkers of single invariants. Each finds its violations without searching for an order of all operations.

mod bank;
mod broadcast;
mod change_stream;
mod drain;
mod fifo_queue;
mod jobs;
mod kafka;
mod leases;
mod long_fork;
mod message_log;
mod patience;
mod record_check;
pub mod replicas;
mod session_guarantees;
mod set_full;
mod total_queue;
mod unique_ids;
pub mod versions;
mod write_cycles;

pub use bank::{Bank, BankTotal};
pub use broadcast::Broadcast;
pub use change_stream::ChangeStream;
pub use fifo_queue::FifoQueue;
pub use jobs::Jobs;
pub use kafka::Kafka;
pub use leases::Leases;
pub use long_fork::LongFork;
pub use message_log::MessageLog;
pub use patience::Patience;
pub use record_check::RecordCheck;
pub use session_guarantees::{SessionGuarantees, Sessions};
pub use set_full::SetFull;
pub use total_queue::{AtLeastOnce, TotalQueue};
pub use unique_ids::UniqueIds;
pub use write_cycles::WriteCycles;
