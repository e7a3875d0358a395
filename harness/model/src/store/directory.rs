//! Creates the directory of a run, and writes its files atomically, so that no reader sees an incomplete file.

use super::RunDir;
use crate::{
    copy::{copy_file, copy_folder_without},
    disk::NodeDisk,
    test::Test,
};
use serde::Serialize;
use std::{
    fs::{self, File, TryLockError},
    io::{self, Write},
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    time::{SystemTime, UNIX_EPOCH},
};

/// A folder with this name marks a run whose data is not copied.
const DISCARDED: &str = "data-is-discarded";

/// The maximum length of the part of a directory's name that lists the nemeses. The length of file names is limited,
/// but that of the list is not.
const NEMESIS_BYTES_MAX: usize = 80;

impl RunDir {
    /// Creates the directory of a new run: `<out>/<UTC time>-<system>-<workload>-<nemesis>-<seed>`. If the name is
    /// taken, a number is appended.
    ///
    /// # Errors
    /// If the directory cannot be created.
    pub fn create(test: &Test, now: SystemTime) -> io::Result<RunDir> {
        // The nodes run in their own directories, so the path must be absolute.
        fs::canonicalize(new_folder(&test.out, &run_name(test, now))?).map(RunDir::new)
    }

    /// Creates or replaces the symbolic link `latest`, which is next to this directory and refers to it.
    ///
    /// # Errors
    /// If the link cannot be created, for instance because a directory has that name.
    pub fn link_latest(&self) -> io::Result<()> {
        let name = self.path().file_name().ok_or(io::ErrorKind::InvalidInput)?;
        // Create a link with another name and rename it, so that `latest` exists at every moment.
        let mut temporary = name.to_os_string();
        temporary.push(".latest");
        let temporary = self.path().with_file_name(temporary);
        symlink(name, &temporary)?;
        fs::rename(&temporary, self.path().with_file_name("latest")).inspect_err(|_| {
            let _ = fs::remove_file(&temporary);
        })
    }

    /// Marks the run as in progress until the returned file is closed, or this process has ended.
    ///
    /// # Errors
    /// If the test has not been saved, or if the file system has no locks.
    pub fn mark_in_progress(&self) -> io::Result<File> {
        let file = File::open(self.test())?;
        file.lock()?;
        Ok(file)
    }

    /// Returns whether a process has marked the run as in progress.
    pub fn is_in_progress(&self) -> bool {
        File::open(self.test()).is_ok_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
    }

    /// Deletes the data directories of all nodes. Their output and their traces remain.
    ///
    /// # Errors
    /// If a file cannot be deleted.
    pub fn delete_data(&self, test: &Test) -> io::Result<()> {
        let folders = test.all_node_names().into_iter().map(|node| self.node_data(&node));
        folders.filter(|folder| folder.exists()).try_for_each(fs::remove_dir_all)
    }

    /// Makes [`RunDir::copy_to`] leave out the data of the nodes. In a simulation, that costs far less than to delete it.
    #[doc(hidden)]
    pub fn discard_data(&self) -> io::Result<()> {
        fs::create_dir(self.path().join(DISCARDED))
    }

    #[doc(hidden)]
    pub fn copy_to(&self, copy: &RunDir) -> io::Result<()> {
        let mark = self.path().join(DISCARDED);
        let mut skipped = Vec::new();
        if mark.exists() && self.nodes().exists() {
            for node in fs::read_dir(self.nodes())? {
                let data = self.node_data(&node?.file_name().to_string_lossy());
                skipped.extend([NodeDisk::backing_folder(&data), data]);
            }
        }
        skipped.push(mark);
        copy_folder_without(self.path(), copy.path(), &copy_file, &|folder| skipped.iter().any(|it| it == folder))
    }

    /// Deletes the history, and all that the nodes left. The plan, the schedule and the results remain.
    ///
    /// # Errors
    /// If a file cannot be deleted.
    pub fn keep_results(&self) -> io::Result<()> {
        let kept = [self.test(), self.system_file(), self.schedule(), self.simulation(), self.results()];
        empty_folder(self.path(), &kept)
    }
}

/// Deletes all files and folders in a folder, except those that are `kept`.
pub fn empty_folder(folder: &Path, kept: &[PathBuf]) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        match (kept.contains(&entry.path()), entry.file_type()?.is_dir()) {
            (true, _) => {}
            (false, true) => fs::remove_dir_all(entry.path())?,
            (false, false) => fs::remove_file(entry.path())?,
        }
    }
    Ok(())
}

/// Creates a folder with this name, or with `-2`, `-3`, ... after it if the name is taken.
///
/// # Errors
/// If the folder or its parent cannot be created.
pub fn new_folder(parent: &Path, name: &str) -> io::Result<PathBuf> {
    fs::create_dir_all(parent)?;
    for number in 1.. {
        let path = parent.join(if number == 1 { name.to_owned() } else { format!("{name}-{number}") });
        match fs::create_dir(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            made => return made.map(|()| path),
        }
    }
    unreachable!("one of the numbers is free")
}

/// Replaces a file atomically by a value as JSON. A reader finds either the old or the new value, also after a crash of
/// the harness.
///
/// # Errors
/// If the file cannot be written.
pub fn replace_json(path: &Path, value: &impl Serialize) -> io::Result<()> {
    write_json(path, value, false)
}

/// Reserves space for a file that [`save_json`] will write, so that it can be written even if the disk is full by then.
///
/// # Errors
/// If there is not enough space.
pub fn reserve(path: &Path, bytes: usize) -> io::Result<()> {
    let mut file = File::create(temporary(path))?;
    // Write zeros instead of creating a sparse file, so that blocks are allocated. Overwriting them needs no new
    // blocks.
    file.write_all(&vec![0; bytes])?;
    file.sync_all()
}

/// As [`replace_json`], but returns only when the value is on stable storage.
///
/// # Errors
/// If the file cannot be written.
pub fn save_json(path: &Path, value: &impl Serialize) -> io::Result<()> {
    write_json(path, value, true)
}

fn write_json(path: &Path, value: &impl Serialize, durably: bool) -> io::Result<()> {
    let mut bytes = serde_json::to_vec_pretty(value)?;
    bytes.push(b'\n');
    let temporary = temporary(path);
    // Do not truncate an existing file: it may be reserved space.
    let mut file = File::options().create(true).write(true).truncate(false).open(&temporary)?;
    file.write_all(&bytes)?;
    file.set_len(bytes.len() as u64)?;
    if durably {
        file.sync_all()?;
    }
    fs::rename(&temporary, path)?;
    if durably {
        let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        File::open(directory)?.sync_all()?;
    }
    Ok(())
}

fn temporary(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_os_string();
    name.push(".new");
    PathBuf::from(name)
}

fn run_name(test: &Test, now: SystemTime) -> String {
    let mut nemesis = if test.nemesis.is_empty() { "none".to_string() } else { test.nemesis.join("+") };
    nemesis.retain(|c| c.is_ascii());
    nemesis.truncate(NEMESIS_BYTES_MAX);
    let name = format!("{}-{}-{}-{}-{}", utc(now), test.system, test.workload, nemesis, test.seed);
    let fit = |c: char| c.is_ascii_alphanumeric() || "-+._".contains(c);
    name.chars().map(|c| if fit(c) { c } else { '_' }).collect()
}

/// Returns the time as `20260131T235959Z`. This form can be sorted, and needs no quoting in a shell.
fn utc(now: SystemTime) -> String {
    humantime::format_rfc3339_seconds(now.max(UNIX_EPOCH)).to_string().replace(['-', ':'], "")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    fn test(out: &Path, nemesis: &[&str]) -> Test {
        let nemesis = nemesis.iter().map(ToString::to_string).collect();
        Test { out: out.to_path_buf(), nemesis, ..Test::example() }
    }

    fn at(seconds: u64) -> SystemTime {
        UNIX_EPOCH + Duration::from_secs(seconds)
    }

    #[test]
    fn time_is_written_in_utc() {
        let table = [
            (0, "19700101T000000Z"),
            (951_782_399, "20000228T235959Z"),
            (951_782_400, "20000229T000000Z"),
            (1_709_251_199, "20240229T235959Z"),
            (1_709_251_200, "20240301T000000Z"),
            (1_767_225_599, "20251231T235959Z"),
            (4_107_542_400, "21000301T000000Z"),
        ];
        for (seconds, text) in table {
            assert_eq!(utc(at(seconds)), text);
        }
    }

    #[test]
    fn a_directory_is_named_after_its_test() {
        let test = test(Path::new("runs"), &["partition", "kill"]);
        assert_eq!(run_name(&test, at(0)), "19700101T000000Z-raft-register-partition+kill-7");
    }

    #[test]
    fn a_directory_name_is_always_one_name_and_never_too_long() {
        let test = Test { workload: "../x y".to_string(), ..test(Path::new("runs"), &["é"; 200]) };
        let name = run_name(&test, at(0));
        assert!(!name.contains(['/', ' ']) && name.len() < 200, "{name}");
    }

    #[test]
    fn two_runs_of_one_second_have_two_directories_and_latest_is_the_newer() {
        let out = tempfile::tempdir().expect("a directory");
        let test = test(out.path(), &[]);
        let (first, second) = (RunDir::create(&test, at(0)), RunDir::create(&test, at(0)));
        let (first, second) = (first.expect("made"), second.expect("made"));
        assert_ne!(first.path(), second.path());
        for run in [&first, &second] {
            run.link_latest().expect("linked");
            assert_eq!(fs::canonicalize(out.path().join("latest")).expect("a link"), run.path());
        }
        assert_eq!(fs::read_dir(out.path()).expect("a directory").count(), 3, "nothing temporary is left");
    }

    #[test]
    fn a_run_is_in_progress_until_its_mark_is_dropped() {
        let folder = tempfile::tempdir().expect("a directory");
        let run = RunDir::new(folder.path());
        assert!(run.mark_in_progress().is_err() && !run.is_in_progress(), "there is no test yet");
        save_json(&run.test(), &Test::example()).expect("written");
        assert!(!run.is_in_progress());
        let mark = run.mark_in_progress().expect("marked");
        assert!(run.is_in_progress());
        drop(mark);
        assert!(!run.is_in_progress());
    }

    #[test]
    fn what_was_reserved_becomes_the_file() {
        use std::os::unix::fs::MetadataExt;
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("results.json");
        reserve(&path, 100_000).expect("space");
        let reserved = fs::metadata(temporary(&path)).expect("a file");
        assert!(reserved.blocks() * 512 >= 100_000, "the space is really taken");
        save_json(&path, &["the verdict"]).expect("it is written");
        assert_eq!(fs::metadata(&path).expect("a file").ino(), reserved.ino());
        assert_eq!(fs::read_to_string(&path).expect("text"), "[\n  \"the verdict\"\n]\n");
        assert!(!temporary(&path).exists());
    }

    #[test]
    fn json_is_replaced_as_a_whole() {
        let out = tempfile::tempdir().expect("a directory");
        let path = out.path().join("value.json");
        replace_json(&path, &[1, 2, 3]).expect("written");
        save_json(&path, &[4]).expect("written");
        assert_eq!(fs::read_to_string(&path).expect("text"), "[\n  4\n]\n");
        assert_eq!(fs::read_dir(out.path()).expect("a directory").count(), 1, "nothing temporary is left");
    }
}
