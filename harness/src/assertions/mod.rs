//! Collects the assertions of nodes and commands. Their files are in the run's folder, which no fault touches.
//!
//! Some SDKs empty their file when they start, and then write at an offset of their own. So each start of a program gets
//! a new file. Its child processes share that one, so a file system or the simulator lets them only append.

mod appending;
mod reader;

pub use crate::checker::assertions::{Assertions, Source};
pub use reader::Followed;

use crate::{lock, store::RunDir};
use reader::Reader;
use std::{
    fs,
    io::{self, Read},
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
    sync::{
        Arc, MutexGuard,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

/// The name of the file for programs without an SDK, and the end of the name of each other file.
pub const SUFFIX: &str = "sdk.jsonl";
/// The blank line with which the file for programs without an SDK begins. If it is gone, a program has emptied the file.
const MARK: &[u8; 3] = b" \t\n";
/// The folder through which files can only be appended to. It exists only while it is mounted.
const MOUNT: &str = "appended";
/// The name that stands for a node if a program runs beside the nodes.
const BESIDE: &str = "beside";
/// The part of any other output file that is searched for assertions.
const SCANNED_BYTES: u64 = 16 << 20;

/// The two places to which a program may write.
#[derive(Clone)]
pub struct Outlet {
    folder: PathBuf,
    node: String,
    file: String,
}

impl Outlet {
    /// Returns the outlet of the commands in a system file that concern a node, but are not its processes.
    pub fn of_errands(run: &RunDir, node: &str) -> Outlet {
        Outlet { folder: run.assertions(), node: node.to_owned(), file: format!("{node}.{SUFFIX}") }
    }

    pub fn direct(&self, command: &mut Command) {
        let mount = Some(self.folder.join(MOUNT)).filter(|mount| mount.exists());
        command.env("ANTITHESIS_SDK_LOCAL_OUTPUT", mount.as_ref().unwrap_or(&self.folder).join(&self.file));
        command.env("ANTITHESIS_OUTPUT_DIR", self.folder.join(&self.node));
    }
}

/// The assertions of a cluster. Dropping it removes the folders to which nothing was written.
pub struct Collector {
    folder: PathBuf,
    reader: Arc<Reader>,
    starts: AtomicU64,
    mount: Option<fuser::BackgroundSession>,
}

impl Collector {
    /// `may_mount` says that this process has a mount namespace of its own, on the real kernel.
    pub fn open(run: &RunDir, nodes: &[String], may_mount: bool) -> io::Result<Collector> {
        let (folder, reader) = (run.assertions(), Reader::start()?);
        fs::create_dir_all(&folder)?;
        let mount = may_mount.then(|| appending::mount(&folder, &folder.join(MOUNT)).ok()).flatten();
        for node in nodes.iter().map(Some).chain([None]) {
            let place = node.map_or(BESIDE, String::as_str);
            fs::create_dir_all(folder.join(place))?;
            let (by_hand, served) = (folder.join(place).join(SUFFIX), format!("{place}-0.{SUFFIX}"));
            let is_served = mount.is_some() && symlink(Path::new("..").join(MOUNT).join(&served), &by_hand).is_ok();
            let real = if is_served { folder.join(served) } else { by_hand.clone() };
            fs::write(&real, MARK)?;
            let source = |name| Source { node: node.cloned(), name };
            let name = node.cloned().unwrap_or_else(|| "a command".to_owned());
            reader.follow(by_hand, Some(fs::File::open(real)?), source(name));
            if let Some(node) = node {
                reader.follow(
                    folder.join(Outlet::of_errands(run, node).file),
                    None,
                    source(format!("a command for {node}")),
                );
            }
        }
        Ok(Collector { folder, reader, starts: AtomicU64::new(1), mount })
    }

    /// Gives a program a new file.
    pub fn direct(&self, command: &mut Command, source: Source) -> Arc<Followed> {
        let node = source.node.as_deref().unwrap_or(BESIDE).to_owned();
        let file = format!("{node}-{}.{SUFFIX}", self.starts.fetch_add(1, Relaxed));
        let followed = self.reader.follow(self.folder.join(&file), None, source);
        Outlet { folder: self.folder.clone(), node, file }.direct(command);
        followed
    }

    /// Returns whether a process can overwrite the lines of another one.
    pub fn may_lose_lines(&self) -> bool {
        let has_sdk = || entries(&self.folder).any(|path| path.is_file());
        self.mount.is_none() && !simulator::guest::is_inside() && has_sdk()
    }

    /// Returns what was read until a moment ago.
    pub fn so_far(&self) -> MutexGuard<'_, Assertions> {
        lock(&self.reader.assertions)
    }

    /// Reads all that is written by now. If `is_last`, a line without a line break counts, too.
    pub async fn catch_up(&self, is_last: bool) {
        let reader = Arc::clone(&self.reader);
        if let Err(error) = tokio::task::spawn_blocking(move || reader.read(is_last)).await {
            self.so_far().doubt(format!("they were not read: {error}"));
        }
        if let Some(file) = is_last.then(|| self.misplaced()).flatten() {
            let file = file.strip_prefix(&self.folder).unwrap_or(&file).display();
            self.so_far().doubt(format!(
                "the assertions in {file} were not read; append them to $ANTITHESIS_OUTPUT_DIR/{SUFFIX}"
            ));
        }
    }

    /// Returns a file with assertions that a program has made beside the one that is read.
    fn misplaced(&self) -> Option<PathBuf> {
        let places = entries(&self.folder).filter(|place| !place.ends_with(MOUNT));
        places.flat_map(|place| entries(&place)).filter(|path| !path.ends_with(SUFFIX)).find_map(with_assertions)
    }
}

/// Returns this file, or one in this folder, if its beginning has an assertion.
fn with_assertions(path: PathBuf) -> Option<PathBuf> {
    let (kind, mut start) = (path.symlink_metadata().ok()?, Vec::new());
    if kind.is_dir() {
        return entries(&path).find_map(with_assertions);
    }
    kind.is_file().then(|| fs::File::open(&path)?.take(SCANNED_BYTES).read_to_end(&mut start))?.ok()?;
    String::from_utf8_lossy(&start).contains("\"antithesis_assert\"").then_some(path)
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}

/// Returns whether a program has written to this file of assertions, or to one in this folder.
pub fn has_content(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|it| it.is_file() && it.len() > MARK.len() as u64)
        || entries(path).any(|entry| has_content(&entry))
}

impl Drop for Collector {
    fn drop(&mut self) {
        self.mount = None;
        let files = entries(&self.folder).map(|path| if path.is_dir() { path.join(SUFFIX) } else { path });
        files.filter(|file| !has_content(file)).for_each(|file| _ = fs::remove_file(file));
        entries(&self.folder).chain([self.folder.clone()]).for_each(|folder| _ = fs::remove_dir(folder));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::Verdict;

    #[tokio::test]
    async fn without_a_mount_an_overwritten_file_is_never_valid() {
        for (holds, verdict) in [(true, Verdict::Unknown), (false, Verdict::Invalid)] {
            let folder = tempfile::tempdir().expect("a folder");
            let run = RunDir::new(folder.path());
            let collector = Collector::open(&run, &[], false).expect("files");
            collector.catch_up(false).await;
            assert!(!has_content(&run.assertions()));
            let line = serde_json::json!({"antithesis_assert": {"message": "m", "condition": holds}});
            fs::write(run.assertions().join(BESIDE).join(SUFFIX), format!("{line}\n")).expect("a line");
            collector.catch_up(true).await;
            assert_eq!(collector.so_far().judge(&[], 0).map(|result| result.verdict), Some(verdict));
        }
    }
}
