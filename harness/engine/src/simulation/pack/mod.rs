//! Packs the files that a simulation has read, so that it replays on a machine without them.
//!
//! A run has a [`Manifest`], with each path that its programs have asked for. The contents are in a folder [`STORE`], in
//! the run's folder or in one above it. Their names are their hashes, so the findings of a search share them.

mod collect;
mod unpack;

pub(super) use collect::collect;
pub(super) use unpack::enter;

use crate::store::{RunDir, read_json};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fmt::Write,
    fs, io,
    path::{Path, PathBuf},
};

const MANIFEST: &str = "packed.json";
/// The list of the packed files for people.
pub const LIST: &str = "packed.txt";
const STORE: &str = "packed";

/// The content of `packed.json`.
#[derive(Serialize, Deserialize)]
pub struct Manifest {
    /// The version of this format: 1.
    version: u32,
    /// The entries by their paths in the simulation. No such path leads through a symbolic link.
    entries: BTreeMap<PathBuf, Entry>,
    /// The paths of the test in the simulation, in the order of [`change_paths`](crate::test::Test::change_paths).
    pub(super) paths: Vec<PathBuf>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
enum Entry {
    Folder {
        mode: u32,
    },
    Link {
        target: PathBuf,
    },
    File {
        mode: u32,
        length: u64,
        /// The time of the last change, in ns since 1970. Python compares it with the one in a compiled file.
        modified_ns: u64,
        /// The name in the store; `None` if no program has opened the file.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        content: Option<String>,
        /// Earlier versions ignore this, and make a regular file.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        special: Option<Special>,
    },
}

/// The types of files without content that a user can create.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Special {
    Fifo,
    Socket,
}

impl Manifest {
    pub fn exists(run: &RunDir) -> bool {
        run.path().join(MANIFEST).exists()
    }

    /// # Errors
    /// If the run has no packed files, or its list is damaged.
    pub fn read(run: &RunDir) -> Result<Manifest, String> {
        if !Manifest::exists(run) {
            return Err(
                "this run has no packed files; `replay --pack` adds them, on the machine that made it".to_owned()
            );
        }
        let manifest: Manifest = read_json(&run.path().join(MANIFEST))?;
        match manifest.version {
            1 => Ok(manifest),
            later => Err(format!("{MANIFEST} has version {later} of its format, which needs a later Whitewater")),
        }
    }

    /// Returns the path and the length of each file whose content is packed.
    pub fn contents(&self) -> impl Iterator<Item = (&Path, u64)> {
        self.entries.iter().filter_map(|(path, entry)| match entry {
            Entry::File { length, content: Some(_), .. } => Some((path.as_path(), *length)),
            _ => None,
        })
    }

    fn list(&self) -> String {
        let mut text = format!(
            "The contents of these files are packed. Each has its length in bytes, and its path in the simulation.\n\
             {MANIFEST} also has the names of the other files in the folders that programs have listed.\n\n"
        );
        for (path, length) in self.contents() {
            let _infallible = writeln!(text, "{length:>12} {}", path.to_string_lossy().escape_debug());
        }
        text
    }
}

/// Gives a run the packed files of its replay. The contents go into a store in `holder`, which is the run's folder or one
/// above it.
///
/// # Errors
/// If a file cannot be moved. All folders have to be on one file system.
pub fn hand_over(replay: &RunDir, run: &RunDir, holder: &Path) -> io::Result<()> {
    add_contents(replay.path(), holder, |from, to| fs::rename(from, to))?;
    [LIST, MANIFEST].iter().try_for_each(|name| fs::rename(replay.path().join(name), run.path().join(name)))
}

/// Copies the contents that one folder holds, if there are any, to the store of another one.
pub fn copy_store(from: &Path, to: &Path) -> io::Result<()> {
    if from.join(STORE).exists() { add_contents(from, to, crate::copy::copy_file) } else { Ok(()) }
}

fn add_contents(from: &Path, to: &Path, place: fn(&Path, &Path) -> io::Result<()>) -> io::Result<()> {
    fs::create_dir_all(to.join(STORE))?;
    for content in fs::read_dir(from.join(STORE))? {
        let content = content?;
        let target = to.join(STORE).join(content.file_name());
        if !target.exists() {
            place(&content.path(), &target)?;
        }
    }
    Ok(())
}
