//! The file with the standard error of all client programs of a run.

use std::{fs::OpenOptions, io::Write, path::PathBuf};

/// The size from which on the file takes no more lines.
const BYTES_MAX: u64 = 16 << 20;

/// The path of the file. It is created with the first line.
#[derive(Clone, Debug)]
pub struct ClientLog(pub PathBuf);

impl ClientLog {
    /// Appends lines, each with the name of its program before it. A full disk must not stop a client, so errors are ignored.
    pub(super) fn append(&self, client: &str, lines: &[u8]) {
        let Ok(mut file) = OpenOptions::new().create(true).append(true).open(&self.0) else { return };
        let Some(room) = file.metadata().ok().and_then(|file| BYTES_MAX.checked_sub(file.len() + 1)) else { return };
        let mut text = String::new();
        String::from_utf8_lossy(lines).lines().for_each(|line| text.extend([client, ": ", line, "\n"]));
        if text.len() as u64 > room {
            text += "(the log is full; later lines are left out)\n";
        }
        // One write, so that the lines of several clients do not mix.
        let _ = file.write_all(text.as_bytes());
    }
}
