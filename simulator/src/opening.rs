//! Tells from the writes of a program whether it keeps lines in a buffer, which its kill would lose.

use crate::Runtime;
use std::fs::File;

/// A younger opening says nothing: each program needs a moment between opening a file and writing to it.
const AGE_MIN_NS: i64 = 100_000_000;
/// The least that libraries write when their buffer is full: if they keep lines whole, and if they do not.
const WHOLE_BLOCK_BYTES_MIN: usize = 4000;
const CUT_BLOCK_BYTES_MIN: usize = 1000;

/// What a program has left behind that was killed, or still runs, with a file open. The greatest of several counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Unflushed {
    /// It has written line by line.
    #[default]
    Nothing,
    /// It has written nothing, and may have had nothing to write.
    Unused,
    /// It has written nothing, although an SDK would have begun with a line.
    Silent,
    /// Its last write was a full buffer.
    AfterBlock,
}

impl Unflushed {
    pub(crate) const ALL: [Unflushed; 4] =
        [Unflushed::Nothing, Unflushed::Unused, Unflushed::Silent, Unflushed::AfterBlock];
}

/// A file of lines, as one program has opened it for writing. Times are in ns, on any one clock.
#[derive(Clone, Copy, Debug)]
pub struct Opening {
    time: i64,
    state: Unflushed,
}

impl Opening {
    /// `flags` are those of open(2).
    pub fn new(thread: u32, flags: i32, time: i64) -> Opening {
        let runtime = || Runtime::of_file(File::open(format!("/proc/{thread}/exe")).ok()?);
        // Both write each line at once, and the SDK for JavaScript has no first line.
        let is_unbuffered = || matches!(runtime(), Some(Runtime::JavaScript | Runtime::Shell));
        // Older SDKs for Go have no buffer, and write their first line only with the first assertion. They use this mode.
        let is_readable = flags & nix::libc::O_ACCMODE == nix::libc::O_RDWR;
        let may_be_silent = is_readable || is_unbuffered();
        Opening { time, state: if may_be_silent { Unflushed::Unused } else { Unflushed::Silent } }
    }

    pub fn note_write(&mut self, bytes: &[u8]) {
        let least = if bytes.ends_with(b"\n") { WHOLE_BLOCK_BYTES_MIN } else { CUT_BLOCK_BYTES_MIN };
        let is_block = bytes.len() >= least && bytes.trim_ascii().contains(&b'\n');
        self.state = if is_block { Unflushed::AfterBlock } else { Unflushed::Nothing };
    }

    /// Returns what the program leaves behind if it is killed at this time.
    pub fn unflushed(&self, time: i64) -> Unflushed {
        match self.state {
            state if time - self.time >= AGE_MIN_NS => state,
            Unflushed::Silent | Unflushed::Unused => Unflushed::Unused,
            Unflushed::Nothing | Unflushed::AfterBlock => Unflushed::Nothing,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use nix::libc::{O_RDWR, O_WRONLY};

    fn after(flags: i32, writes: &[&str]) -> Unflushed {
        let mut opening = Opening::new(std::process::id(), flags, 0);
        writes.iter().for_each(|text| opening.note_write(text.as_bytes()));
        opening.unflushed(AGE_MIN_NS)
    }

    #[test]
    fn only_silence_and_full_buffers_are_suspect() {
        let block = "a line\n".repeat(1000);
        let long_line = "x".repeat(9000) + "\n";
        assert_eq!(after(O_WRONLY, &[]), Unflushed::Silent);
        assert_eq!(after(O_RDWR, &[]), Unflushed::Unused);
        assert_eq!(after(O_WRONLY, &["first\n", &block]), Unflushed::AfterBlock);
        assert_eq!(after(O_WRONLY, &[&block[..1024]]), Unflushed::AfterBlock);
        assert_eq!(after(O_WRONLY, &[&block, "last\n"]), Unflushed::Nothing);
        assert_eq!(after(O_WRONLY, &[&long_line]), Unflushed::Nothing);
    }
}
