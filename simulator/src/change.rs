//! The notices with which the simulator reports the use of a watched file system. Files are known by their inode numbers.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::{ffi::OsStr, ops::Range, os::unix::ffi::OsStrExt};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Notice {
    /// The thread, or the number of an asynchronous request. The answer has to name it.
    pub thread: u32,
    pub moment: Moment,
    pub change: Change,
}

/// A [`Notice`] with all that the simulator knows.
#[doc(hidden)]
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Report {
    /// The number that the answer has to name. A thread may have several asynchronous requests, each with its own.
    pub ticket: u32,
    pub thread: u32,
    pub moment: Moment,
    pub subject: Subject,
    /// A hash of the stack of the call, after [`Watch::ask_for_stacks`](crate::guest::Watch::ask_for_stacks). It is the same
    /// in each run and process with the same programs and libraries. It is 0 if it is not known, as for each write through
    /// a map and each [`Change::Close`].
    pub stack: u64,
}

#[doc(hidden)]
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Subject {
    Change(Change),
    /// An extended attribute is set, or without a value removed.
    Attribute {
        file: u64,
        name: Bytes,
        value: Option<Bytes>,
    },
    /// A sync begins, which covers only earlier changes. Its [`Change::Sync`] follows with the same ticket.
    SyncBegins {
        file: Option<u64>,
        is_data_only: bool,
        /// The bytes that it covers, if not all.
        range: Option<Range<u64>>,
    },
}

impl From<Change> for Subject {
    fn from(change: Change) -> Subject {
        Subject::Change(change)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Moment {
    /// The thread waits for an answer. If that is an error, its call fails without an effect.
    Before,
    /// The change has happened, and the thread waits for an answer.
    After,
    /// The change has happened, and the thread goes on.
    Past,
    /// The change was allowed, but its call has failed. The thread goes on.
    Never,
}

/// A name in a directory.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Name(pub u64, pub(crate) Bytes);

impl Name {
    pub fn text(&self) -> &OsStr {
        OsStr::from_bytes(&self.1)
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Change {
    /// A new file of any type. `file` and `mode` are known only afterwards. A temporary file has an empty name, and only
    /// a symbolic link has a target.
    Make {
        name: Name,
        file: u64,
        mode: u32,
        target: Bytes,
    },
    Link {
        name: Name,
        file: u64,
    },
    Remove(Name),
    Rename {
        from: Name,
        to: Name,
        is_exchange: bool,
    },
    /// A write through a call or a memory map.
    Write {
        file: u64,
        offset: u64,
        bytes: Bytes,
    },
    SetLength {
        file: u64,
        length: u64,
    },
    /// The mode is that of fallocate(2).
    Allocate {
        file: u64,
        offset: u64,
        length: u64,
        mode: i32,
    },
    /// A descriptor is closed, through which the file may have been written.
    Close(u64),
    /// A sync of a file or of all files. It is reported only before it happens.
    Sync {
        file: Option<u64>,
        is_data_only: bool,
    },
    /// A question for the free space. An error means that there is none.
    Space,
}
