//! Examines a folder of the user before it is mounted.

use crate::mounts::sorted_names;
use nix::unistd::{AccessFlags, access};
use std::{
    collections::VecDeque,
    fs,
    path::{Path, PathBuf},
};

/// The file that marks a folder of runs. Nodes see such a folder empty, because each run changes it.
pub const RUNS_MARK: &str = ".whitewater-runs";
/// The limits of a folder that each run can afford to copy.
const ENTRIES_MAX: usize = 2000;
const BYTES_MAX: u64 = 32 << 20;

pub(super) struct Survey {
    pub can_be_copied: bool,
    /// The folders of runs among the entries that are nearest to the top, as relative paths.
    pub runs: Vec<PathBuf>,
}

impl Survey {
    pub fn of(top: &Path) -> Survey {
        let mut survey = Survey { can_be_copied: true, runs: Vec::new() };
        let (mut entries, mut bytes) = (0, 0);
        let mut folders = VecDeque::from([PathBuf::new()]);
        while let Some(folder) = folders.pop_front().filter(|_| entries <= ENTRIES_MAX) {
            for name in sorted_names(&top.join(&folder)).unwrap_or_default() {
                let relative = folder.join(name);
                let path = top.join(&relative);
                let Ok(status) = fs::symlink_metadata(&path) else { continue };
                entries += 1;
                survey.can_be_copied &= status.is_symlink() || access(&path, AccessFlags::R_OK).is_ok();
                if !status.is_dir() {
                    bytes += status.len();
                } else if has_runs(&path) {
                    survey.runs.push(relative);
                } else {
                    folders.push_back(relative);
                }
            }
        }
        survey.can_be_copied &= entries <= ENTRIES_MAX && bytes <= BYTES_MAX;
        survey
    }
}

pub(super) fn has_runs(folder: &Path) -> bool {
    folder.join(RUNS_MARK).exists()
}
