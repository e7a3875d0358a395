//! Collects the assertions of nodes and commands. Their files are in the run's folder, which no fault touches.
//!
//! Some SDKs empty their file when they start, and then write at an offset of their own. So each start of a program gets
//! a new file. Its child processes share that one, so a file system or the simulator lets them only append.

mod appending;
mod buffers;
mod left;
mod reader;

pub use crate::checker::assertions::{Assertions, Source};
pub(crate) use left::{left_in, violation_in};
pub use reader::Followed;

use crate::{
    lock,
    own_failure::{FirstError, OwnFailure, Part},
    store::RunDir,
    view,
};
use buffers::{Keeper, Openings};
use reader::Reader;
use std::{
    fs,
    io::{self, Read},
    os::unix::fs::{PermissionsExt, symlink},
    path::{Path, PathBuf},
    process::Command,
    sync::{
        Arc, MutexGuard,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

/// The name of the file for programs without an SDK, and the end of the name of each other file.
pub const SUFFIX: &str = "sdk.jsonl";
/// The key of each line with an assertion.
const KEY: &str = "\"antithesis_assert\"";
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
    /// Whether the program finds that folder at [`view::ASSERTIONS`].
    has_view: bool,
    node: String,
    file: String,
}

impl Outlet {
    /// Returns the outlet of the commands in a system file that concern a node, but are not its processes.
    pub fn of_errands(run: &RunDir, node: &str) -> Outlet {
        Outlet { folder: run.assertions(), has_view: false, node: node.to_owned(), file: format!("{node}.{SUFFIX}") }
    }

    pub fn in_view(self, has_view: bool) -> Outlet {
        Outlet { has_view, ..self }
    }

    pub fn direct(&self, command: &mut Command) {
        let seen = seen_folder(&self.folder, self.has_view);
        let served = if self.folder.join(MOUNT).exists() { seen.join(MOUNT) } else { seen.to_owned() };
        command.env("ANTITHESIS_SDK_LOCAL_OUTPUT", served.join(&self.file));
        command.env("ANTITHESIS_OUTPUT_DIR", seen.join(&self.node));
    }
}

fn seen_folder(folder: &Path, has_view: bool) -> &Path {
    if has_view { Path::new(view::ASSERTIONS) } else { folder }
}

/// The assertions of a cluster. Dropping it removes the folders to which nothing was written.
pub struct Collector {
    folder: PathBuf,
    has_views: bool,
    /// The files and folders that were opened to all users, each with its permissions before.
    shared: Vec<(fs::File, fs::Permissions)>,
    error: Arc<FirstError>,
    reader: Arc<Reader>,
    starts: AtomicU64,
    mount: Option<fuser::BackgroundSession>,
}

impl Collector {
    /// `may_mount` says that this process has a mount namespace of its own, on the real kernel.
    pub fn open(run: &RunDir, nodes: &[String], may_mount: bool) -> io::Result<Collector> {
        let folder = run.assertions();
        fs::create_dir_all(&folder)?;
        let openings = Arc::new(Openings::default());
        let error = Arc::default();
        let mount = || appending::mount(&folder, &folder.join(MOUNT), Arc::clone(&openings), Arc::clone(&error)).ok();
        let mount = may_mount.then(mount).flatten();
        let keeper = if mount.is_some() { Keeper::FileSystem(openings) } else { Keeper::PlainFiles };
        Collector::with(keeper, mount, error, run, nodes)
    }

    /// Opens the files in a simulation.
    pub(crate) fn simulated(run: &RunDir, nodes: &[String]) -> io::Result<Collector> {
        fs::create_dir_all(run.assertions())?;
        Collector::with(Keeper::Simulator, None, Arc::default(), run, nodes)
    }

    fn with(
        keeper: Keeper,
        mount: Option<fuser::BackgroundSession>,
        error: Arc<FirstError>,
        run: &RunDir,
        nodes: &[String],
    ) -> io::Result<Collector> {
        let folder = run.assertions();
        let reader = Reader::start(keeper)?;
        let mut written = vec![folder.clone()];
        for node in nodes.iter().map(Some).chain([None]) {
            let place = node.map_or(BESIDE, String::as_str);
            fs::create_dir_all(folder.join(place))?;
            let (by_hand, served) = (folder.join(place).join(SUFFIX), format!("{place}-0.{SUFFIX}"));
            let is_served = mount.is_some() && symlink(Path::new("..").join(MOUNT).join(&served), &by_hand).is_ok();
            let real = if is_served { folder.join(served) } else { by_hand.clone() };
            fs::write(&real, MARK)?;
            written.push(folder.join(place));
            written.extend((!is_served).then(|| real.clone()));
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
        // Only a program that root has started can become another user.
        written.retain(|_| nix::unistd::getuid().is_root());
        let shared = written.iter().map(|path| share(path, &reader.keeper)).collect::<io::Result<_>>()?;
        Ok(Collector { folder, has_views: false, shared, error, reader, starts: AtomicU64::new(1), mount })
    }

    /// Says whether all programs run in [views](crate::view).
    pub(crate) fn in_views(mut self, has_views: bool) -> Collector {
        self.has_views = has_views;
        self
    }

    pub(crate) fn own_failure(&self) -> Option<OwnFailure> {
        self.error.failure(Part::Assertions, None)
    }

    /// Returns and notes whether a program says that it may not open its file, where that can be true. Another user may
    /// not if root has created the file without FUSE, or if it has no view and a folder above that of the run is closed.
    pub(crate) fn note_refusal(&self, name: &str, output: &str) -> bool {
        let can_be_refused = !self.shared.is_empty() && (self.mount.is_none() || !self.has_views);
        let folder = seen_folder(&self.folder, self.has_views).to_string_lossy();
        let is_refusal = |line: &str| line.contains(&*folder) && line.to_lowercase().contains("permission denied");
        let is_refused = can_be_refused && output.lines().any(is_refusal);
        if is_refused {
            self.so_far().doubt(format!("the user of {name} may not write to its file for assertions in {folder}"));
        }
        is_refused
    }

    /// Gives a program a new file.
    pub fn direct(&self, command: &mut Command, source: Source) -> Arc<Followed> {
        let node = source.node.as_deref().unwrap_or(BESIDE).to_owned();
        let file = format!("{node}-{}.{SUFFIX}", self.starts.fetch_add(1, Relaxed));
        let followed = self.reader.follow(self.folder.join(&file), None, source);
        Outlet { folder: self.folder.clone(), has_view: self.has_views, node, file }.direct(command);
        followed
    }

    /// Returns whether a process can overwrite the lines of another one.
    pub fn may_lose_lines(&self) -> bool {
        let has_sdk = || entries(&self.folder).any(|path| path.is_file());
        matches!(self.reader.keeper, Keeper::PlainFiles) && has_sdk()
    }

    /// Returns what was read until a moment ago.
    pub fn so_far(&self) -> MutexGuard<'_, Assertions> {
        lock(&self.reader.assertions)
    }

    /// Reads all that is written by now. If `is_last`, a line without a line break counts, too.
    pub async fn catch_up(&self, is_last: bool) {
        let reader = Arc::clone(&self.reader);
        let served = (is_last && self.mount.is_some()).then(|| self.folder.join(MOUNT).join(SUFFIX));
        let read = move || {
            // The kernel reports the end of an opening late, but before a request that follows it.
            served.inspect(|path| _ = nix::sys::statvfs::statvfs(path));
            reader.read(is_last)
        };
        if let Err(error) = tokio::task::spawn_blocking(read).await {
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

/// Lets all users write to a file, or create files in a folder. Returns it with its permissions before.
fn share(path: &Path, keeper: &Keeper) -> io::Result<(fs::File, fs::Permissions)> {
    let file = fs::File::open(path)?;
    let status = file.metadata()?;
    let mode = match status.is_dir() {
        false => 0o666,
        // No other user of the machine sees it, and in a sticky folder the programs could not share a file.
        true if matches!(keeper, Keeper::Simulator) => 0o777,
        true => 0o1777,
    };
    file.set_permissions(fs::Permissions::from_mode(mode))?;
    Ok((file, status.permissions()))
}

/// Returns this file, or one in this folder, if its beginning has an assertion.
fn with_assertions(path: PathBuf) -> Option<PathBuf> {
    let (kind, mut start) = (path.symlink_metadata().ok()?, Vec::new());
    if kind.is_dir() {
        return entries(&path).find_map(with_assertions);
    }
    kind.is_file().then(|| fs::File::open(&path)?.take(SCANNED_BYTES).read_to_end(&mut start))?.ok()?;
    String::from_utf8_lossy(&start).contains(KEY).then_some(path)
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
        for (file, permissions) in self.shared.drain(..) {
            let _stays_shared = file.set_permissions(permissions);
        }
        let files = entries(&self.folder).map(|path| if path.is_dir() { path.join(SUFFIX) } else { path });
        for file in files {
            if !has_content(&file) {
                let _stays = fs::remove_file(&file);
            }
            if matches!(self.reader.keeper, Keeper::Simulator) && file.is_file() {
                // The simulator has opened it to all users.
                let _stays_shared = fs::set_permissions(file, fs::Permissions::from_mode(0o644));
            }
        }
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
