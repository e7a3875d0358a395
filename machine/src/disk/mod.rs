//! A disk for the data of any program, which loses what was not synced when its power fails.
//!
//! The harness serves the file system of such a disk itself (FUSE), so it sees all writes, syncs and changes of names. What
//! a power failure leaves depends on the [`FileSystem`] (`volume/durability.rs`). A simulation has no FUSE, and
//! reports the calls instead (`mirror.rs`).
//!
//! The bytes of files are on the disk below, where they always have their newest version. Memory holds only what they have
//! replaced since the last sync. So stores can be larger than the memory, a restarted node finds its data, and the run's
//! folder has it in the end. The disk below is never synced: it has to survive the end of a node, but not of the machine.

mod backing;
mod call;
mod content;
mod demand;
mod faults;
mod file_system;
mod follow;
mod journal;
mod keeping;
mod kernel_cache;
mod loss;
mod metadata;
mod mirror;
mod names;
mod node_disk;
mod record;
mod recorder;
mod server;
mod step;
#[cfg(test)]
mod tests;
mod unsynced;
mod usage;
mod volume;
mod watch;
mod wound;

pub use faults::Space;
pub use file_system::FileSystem;
#[doc(hidden)]
pub use follow::{Follower, SeenCall};
#[doc(hidden)]
pub use keeping::Keeping;
pub use loss::Loss;
pub use node_disk::NodeDisk;
#[doc(hidden)]
pub use record::{CallResult, ChangeId, DataLoss, Extent, FileOperation, FileRecord, LostChange, RecordedCall};
pub use server::DEVICE;
#[doc(hidden)]
pub use server::serve;
#[doc(hidden)]
pub use step::FileCall;
pub use step::{DiskAction, DiskStep, is_meant};
pub use unsynced::Unsynced;
#[doc(hidden)]
pub use usage::{DiskError, Refusal, refusal};
#[doc(hidden)]
pub use volume::saved::SavedDisk;
#[doc(hidden)]
pub use watch::pattern_of;
pub use watch::{FileEvent, Hold};
#[doc(hidden)]
pub use wound::Wound;

use crate::lock;

/// The nemeses for which earlier versions served disks. Now a nemesis says itself whether it needs them.
pub const NEMESES: [&str; 3] = ["power", "disk", "file-crash"];
