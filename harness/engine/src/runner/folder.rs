//! Detects whether a directory of a run was deleted or moved. The nodes and the harness would continue to write to
//! deleted files, and restarted nodes would find none of their data. Whatever is observed after that says nothing about
//! the system.

use super::RunError;
use crate::store::RunDir;
use std::{
    fs::{File, Metadata},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::time::sleep;

/// The time between two checks.
const INTERVAL: Duration = Duration::from_millis(500);

/// The directories of a run and of its nodes. They are kept open, so that their inode numbers cannot be reused for new
/// directories.
pub(super) struct Folders(Vec<(PathBuf, File)>);

impl Folders {
    /// Opens the existing directories of a run.
    pub(super) fn hold(run: &RunDir, nodes: &[String]) -> Result<Folders, RunError> {
        let paths = nodes.iter().map(|node| run.node(node)).chain([run.path().to_owned()]);
        let held = paths.map(|path| match File::open(&path) {
            Ok(folder) => Ok((path, folder)),
            Err(error) => Err(RunError::Io { path, error }),
        });
        held.collect::<Result<_, _>>().map(Folders)
    }

    /// Returns an error if one of the directories is not at its path any more.
    pub(super) fn look(&self) -> Result<(), RunError> {
        let is_there = |(path, folder): &&(PathBuf, File)| {
            let identity = |data: Metadata| (data.dev(), data.ino());
            path.metadata().is_ok_and(|now| folder.metadata().is_ok_and(|held| identity(now) == identity(held)))
        };
        match self.0.iter().find(|folder| !is_there(folder)) {
            Some((path, _)) => Err(deleted(path)),
            None => Ok(()),
        }
    }

    /// Waits until one of the directories is deleted or moved, and returns the error.
    pub(super) async fn gone(&self) -> RunError {
        loop {
            if let Err(gone) = self.look() {
                return gone;
            }
            sleep(INTERVAL).await;
        }
    }
}

pub(super) fn deleted(path: &Path) -> RunError {
    RunError::Deleted { path: path.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_folder_that_was_made_anew_is_another_one() {
        let out = tempfile::tempdir().expect("a folder");
        let run = RunDir::new(out.path().join("run"));
        let make = || fs::create_dir_all(run.node("n1")).expect("made");
        make();
        let folders = Folders::hold(&run, &["n1".to_owned()]).expect("they are there");
        assert!(folders.look().is_ok());
        fs::remove_dir_all(run.path()).expect("removed");
        assert!(folders.look().is_err());
        make();
        let gone = folders.look().expect_err("not the same").to_string();
        assert!(gone.starts_with(&run.node("n1").display().to_string()), "{gone}");
        assert!(Folders::hold(&run, &["n2".to_owned()]).is_err());
    }
}
