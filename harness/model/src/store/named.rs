//! Finds the run that a user has named, and reads its files.

use serde::de::DeserializeOwned;
use std::{
    fs::{self, File},
    io::{Read, Seek, SeekFrom},
    path::{Path, PathBuf},
};

/// Returns the folder of the run that the user named. `latest` means the link `runs/latest`, unless the working
/// directory contains a file with this name.
pub fn folder_of(named: &Path) -> PathBuf {
    let latest = Path::new("runs/latest");
    if named == Path::new("latest") && !named.exists() && latest.exists() { latest.into() } else { named.into() }
}

/// Returns the error message for a folder that does not exist.
pub fn missing(named: &Path) -> String {
    match named == Path::new("latest") {
        true => "there is no run yet: runs/latest does not exist".to_owned(),
        false => format!("{} does not exist; name the folder of a run, such as runs/NAME, or latest", named.display()),
    }
}

/// Reads a JSON file of a run.
///
/// # Errors
/// If the file is missing or broken. The error names it.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, String> {
    let name = path.file_name().unwrap_or_default().display();
    let bytes = fs::read(path).map_err(|error| format!("{name}: {error}"))?;
    serde_json::from_slice(&bytes).map_err(|error| format!("{name}: {error}"))
}

/// Returns up to `length` bytes of a node's output from an offset on. A missing file is empty.
#[doc(hidden)]
pub fn read_output(path: &Path, offset: u64, length: u64) -> String {
    let mut bytes = Vec::new();
    let _missing = File::open(path).and_then(|mut file| {
        file.seek(SeekFrom::Start(offset))?;
        file.take(length).read_to_end(&mut bytes)
    });
    String::from_utf8_lossy(&bytes).into_owned()
}
