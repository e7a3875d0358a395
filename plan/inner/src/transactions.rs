//! Reads the folder of `--transactions`.

use crate::system_file::absolute;
use std::{collections::BTreeMap, fs, io, path::Path};
use toml::Table;
use whitewater_model::{store::read_text, test::Transactions};

/// Each pair of scripts is tried, and the schema runs again for each order.
const FILES_MAX: usize = 50;
const FILE_BYTES_MAX: u64 = 1 << 20;

/// Returns the defaults of such a test. Its short load only shows that the server serves.
pub(crate) fn defaults() -> Table {
    "nemesis = 'none'\nfeatures = 'none'\ntime_limit = '1s'\nrate = 20\nconcurrency = 1".parse().expect("it is TOML")
}

/// Returns the files of a folder whose names end with `.sql`.
///
/// # Errors
/// If one cannot be read, or they exceed a limit.
pub fn read(folder: &Path) -> Result<Transactions, String> {
    let files = files(folder).map_err(|error| format!("--transactions {}: {error}", folder.display()))?;
    Ok(Transactions { folder: absolute(folder), files })
}

fn files(folder: &Path) -> io::Result<BTreeMap<String, String>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
        if !name.ends_with(".sql") || name.starts_with('.') {
            continue;
        }
        let refuse = |text: &str| io::Error::other(format!("{name} {text}"));
        if files.len() == FILES_MAX {
            return Err(io::Error::other(format!("it has more than the limit of {FILES_MAX} files")));
        }
        if fs::metadata(&path)?.len() > FILE_BYTES_MAX {
            return Err(refuse("is larger than the limit of 1 MiB"));
        }
        let text = read_text(&path).map_err(|error| refuse(&format!("cannot be read: {error}")))?;
        if files.insert(name.clone(), text).is_some() {
            return Err(refuse("is there twice, with other capitals"));
        }
    }
    Ok(files)
}
