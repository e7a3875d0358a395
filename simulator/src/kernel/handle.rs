//! A file of the real kernel within the state of a simulation.

use std::{
    fs::File,
    ops::{Deref, DerefMut},
    os::fd::{AsRawFd, RawFd},
};

/// A clone is closed, so that a checkpoint keeps no pipe open and no lock held. A restore replaces it.
pub enum Handle {
    Open(File),
    /// The descriptor of the original.
    Saved(RawFd),
}

impl Handle {
    pub fn number(&self) -> RawFd {
        match self {
            Handle::Open(file) => file.as_raw_fd(),
            Handle::Saved(number) => *number,
        }
    }
}

impl Clone for Handle {
    fn clone(&self) -> Handle {
        Handle::Saved(self.number())
    }
}

impl Deref for Handle {
    type Target = File;

    #[inline]
    fn deref(&self) -> &File {
        let Handle::Open(file) = self else { unreachable!("a restore opens each handle") };
        file
    }
}

impl DerefMut for Handle {
    #[inline]
    fn deref_mut(&mut self) -> &mut File {
        let Handle::Open(file) = self else { unreachable!("a restore opens each handle") };
        file
    }
}
