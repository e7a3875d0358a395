//! Removes the bytes of a failed write from the kernel's cache.
//!
//! The kernel copies a write into its cache before it passes the write on, and newer kernels leave it there if it fails. A
//! program would then read bytes that the disk never got, and that no sync can store.

use super::volume::Volume;
use fuser::{BackgroundSession, INodeNo, Notifier};
use nix::libc;
use std::{
    io,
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
    pub fn forget(&self, volume: &Arc<Volume>, file: u64, refused: Range<u64>) {
        let Some(notifier) = self.notifier.get().cloned() else { return };
        if refused.is_empty() {
            return;
        }
        // No read gets the bytes behind the end of the file until a later write extends it, so that answer need not wait.
        let is_readable = volume.metadata(file).is_ok_and(|it| refused.start < it.length);
        let (done, removal) = mpsc::channel::<()>();
        let owner = Arc::downgrade(volume);
        volume.in_background(move || {
            let (offset, count) = (refused.start.cast_signed(), (refused.end - refused.start).cast_signed());
            if let Err(error) = notifier.inval_inode(INodeNo(file), offset, count)
                && !is_unmounted(&error)
                && let Some(volume) = owner.upgrade()
            {
                volume.error.note(&error);
            }
            drop(done);
        });
        if is_readable {
            let _ended_or_blocked = removal.recv_timeout(WAIT_MAX);
        }
    }
}

/// Returns whether a notification has failed because the file system is gone, and its cache with it. Kernels differ
/// in the code for that.
fn is_unmounted(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(libc::EINVAL | libc::ENODEV | libc::ECONNABORTED | libc::ENOTCONN))
}
