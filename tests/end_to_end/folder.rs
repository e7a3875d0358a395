//! Temporary folders for runs.

use std::{ops::Deref, path::Path, thread};
use tempfile::TempDir;

/// A folder that is kept if its test fails, so that the run can be examined.
pub struct Folder(TempDir);

pub fn folder() -> Folder {
    Folder(TempDir::with_prefix("whitewater-test-").expect("a temporary folder"))
}

impl Deref for Folder {
    type Target = TempDir;

    fn deref(&self) -> &TempDir {
        &self.0
    }
}

impl AsRef<Path> for Folder {
    fn as_ref(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if thread::panicking() {
            self.0.disable_cleanup(true);
            eprintln!("the files of this test are kept in {}", self.0.path().display());
        }
    }
}
