//! Removes the bytes of a failed write from the kernel's cache.
//!
//! The kernel copies a write into its cache before it passes the write on, and newer kernels leave it there if it fails. A
//! program would then read bytes that the disk never got, and that no sync can store.

use super::volume::Volume;
use fuser::{BackgroundSession, INodeNo, Notifier};
use std::{
    ops::Range,
    sync::{Arc, OnceLock, mpsc},
    time::Duration,
};

/// The longest delay of a write's answer. The kernel locks a page that it has not read until that answer comes, so the removal
/// cannot always end first. No program can read the write from such a page.
const WAIT_MAX: Duration = Duration::from_millis(10);

#[derive(Clone, Default)]
pub(super) struct KernelCache {
    notifier: Arc<OnceLock<Notifier>>,
}

impl KernelCache {
    pub fn connect(&self, session: &BackgroundSession) {
        let is_first = self.notifier.set(session.notifier()).is_ok();
        assert!(is_first, "each mount has its own cache");
    }

    /// Makes the kernel read these bytes from the disk again. Must precede the answer to their write.
    pub fn forget(&self, volume: &Volume, file: u64, refused: Range<u64>) {
        // No read gets the bytes behind the end of the file.
        let is_readable = !refused.is_empty() && volume.metadata(file).is_ok_and(|it| refused.start < it.length);
        if !is_readable {
            return;
        }
        let Some(notifier) = self.notifier.get().cloned() else { return };
        let (done, removal) = mpsc::channel::<()>();
        volume.in_background(move || {
            let (offset, count) = (refused.start.cast_signed(), (refused.end - refused.start).cast_signed());
            let _unmounted = notifier.inval_inode(INodeNo(file), offset, count);
            drop(done);
        });
        let _ended_or_blocked = removal.recv_timeout(WAIT_MAX);
    }
}
