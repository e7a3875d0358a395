//! The output of a node since it was started.

use std::{
    fs::{self, File},
    io::{self, Read, Seek, SeekFrom},
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

/// How much of a file counts as its end.
const LAST_LINES: usize = 20;
const LAST_BYTES: u64 = 1 << 20;

/// The output of a node since its last start.
#[derive(Debug)]
pub struct Log {
    /// The files of the standard output and the standard error, and where the output since the start begins.
    files: [(PathBuf, u64); 2],
    /// Whether the text was found, so that a growing file is not searched again and again.
    is_found: AtomicBool,
}

impl Log {
    /// Returns the output from now on of the node with this data folder.
    pub fn of(data: &Path) -> Log {
        // The world writes the output beside the data.
        let files = ["stdout", "stderr"].map(|name| {
            let path = data.with_file_name(name);
            let length = fs::metadata(&path).map_or(0, |metadata| metadata.len());
            (path, length)
        });
        Log { files, is_found: AtomicBool::default() }
    }

    /// Returns whether the output contains a text, or has contained it before.
    pub fn contains(&self, text: &str) -> io::Result<bool> {
        for (path, from) in &self.files {
            if !self.is_found.load(Relaxed) {
                let (mut file, mut output) = (File::open(path)?, Vec::new());
                file.seek(SeekFrom::Start(*from))?;
                file.read_to_end(&mut output)?;
                self.is_found.store(String::from_utf8_lossy(&output).contains(text), Relaxed);
            }
        }
        Ok(self.is_found.load(Relaxed))
    }

    /// Returns the last lines of both files.
    pub fn last_lines(&self) -> String {
        let end = |(path, from): &(PathBuf, u64)| {
            let (mut file, mut output) = (File::open(path)?, Vec::new());
            file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(LAST_BYTES).max(*from)))?;
            file.read_to_end(&mut output)?;
            let output = String::from_utf8_lossy(&output);
            io::Result::Ok(output.lines().rev().take(LAST_LINES).collect::<Vec<_>>().join("\n"))
        };
        self.files.iter().filter_map(|file| end(file).ok()).collect::<Vec<_>>().join("\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_output_since_the_start_counts() {
        let folder = tempfile::tempdir().expect("a folder");
        let print = |file: &str, text: &str| {
            let path = folder.path().join(file);
            let before = fs::read_to_string(&path).unwrap_or_default();
            fs::write(path, before + text).expect("written");
        };
        print("stdout", "ready\n");
        print("stderr", "");
        let log = Log::of(&folder.path().join("data"));
        assert!(!log.contains("ready").expect("files"));
        print("stderr", "n1 is ready\n");
        assert!(log.contains("ready").expect("files"));
    }
}
