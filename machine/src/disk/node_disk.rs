//! The disk of a node, mounted at its data directory.

use super::{
    DiskAction, DiskError, DiskStep, FileCall, FileEvent, FileRecord, FileSystem, Follower, Hold, Loss, Refusal,
    SavedDisk, Space, Unsynced,
    call::{self, Call},
    lock,
    mirror::Mirror,
    server,
    volume::{Metadata, Volume},
};
use crate::{
    own_failure::{OwnFailure, Part},
    power::Supply,
    threads::kill_together,
};
use fuser::BackgroundSession;
use nix::{
    errno::Errno,
    libc,
    sys::stat::{major, minor},
    unistd::{getgid, getuid},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};
use tokio::sync::oneshot;

/// How long the sync takes in which the power fails. A program that does not wait for it has time to show that.
const LAST_SYNC: Duration = Duration::from_millis(20);
/// How often to check whether the processes are gone that have lost their power.
const STEP: Duration = Duration::from_millis(1);

/// The disk of a node. When it is dropped, the data moves to the data directory itself.
pub struct NodeDisk {
    parts: Arc<Parts>,
    /// Carries out the power failures.
    supply: Option<JoinHandle<()>>,
    is_abandoned: AtomicBool,
}

/// Returns the processes of the node.
type Processes = Box<dyn Fn() -> Vec<u32> + Send + Sync>;
/// Passes a change of the power, with the number of the boot, on to the rest of the node's machine.
type PowerListener = Box<dyn Fn(Supply, u64) -> io::Result<()> + Send + Sync>;

struct Parts {
    volume: Arc<Volume>,
    /// The data directory.
    path: PathBuf,
    processes: Processes,
    /// The mounted file system. It is locked during a power failure, which unmounts it: what only the kernel's cache has
    /// would survive otherwise.
    mount: Mutex<Option<Mount>>,
    /// The losses of the last power failure, until the node is started again.
    unsynced: Mutex<Option<Result<Unsynced, String>>>,
    /// Why the calls of `sync` and `syncfs` cannot be seen.
    blindness: OnceLock<String>,
    power_listener: OnceLock<PowerListener>,
    keeps_all: AtomicBool,
}

enum Mount {
    Fuse(BackgroundSession),
    Mirror(Mirror),
}

impl Mount {
    fn begin(volume: &Arc<Volume>, path: &Path) -> io::Result<Mount> {
        if volume.is_mirrored {
            Mirror::mount(volume, path).map(Mount::Mirror)
        } else {
            server::mount(volume, path).map(Mount::Fuse)
        }
    }

    fn end(self) -> io::Result<()> {
        match self {
            Mount::Fuse(session) => session.umount_and_join(),
            Mount::Mirror(mirror) => mirror.unmount(),
        }
    }
}

impl NodeDisk {
    /// Creates an empty disk for this data directory. `processes` returns the processes of the node, which a power failure
    /// ends.
    ///
    /// # Errors
    /// Returns an error if a folder or a thread cannot be created.
    pub fn create(path: &Path, processes: impl Fn() -> Vec<u32> + Send + Sync + 'static) -> io::Result<NodeDisk> {
        NodeDisk::create_with(FileSystem::default(), path, processes)
    }

    /// Creates a disk as [`NodeDisk::create`] does, with the losses of this file system.
    ///
    /// # Errors
    /// As for [`NodeDisk::create`].
    pub fn create_with(
        file_system: FileSystem,
        path: &Path,
        processes: impl Fn() -> Vec<u32> + Send + Sync + 'static,
    ) -> io::Result<NodeDisk> {
        NodeDisk::with_volume(NodeDisk::create_volume(file_system, path)?, path, Box::new(processes))
    }

    /// Creates a disk as [`NodeDisk::create_with`] does, in a simulation.
    pub(crate) fn mirrored(
        file_system: FileSystem,
        path: &Path,
        processes: impl Fn() -> Vec<u32> + Send + Sync + 'static,
    ) -> io::Result<NodeDisk> {
        let mut volume = NodeDisk::create_volume(file_system, path)?;
        volume.is_mirrored = true;
        NodeDisk::with_volume(volume, path, Box::new(processes))
    }

    /// Returns the folder that has the bytes of a data directory until its disk is dropped.
    #[doc(hidden)]
    pub fn backing_folder(path: &Path) -> PathBuf {
        path.with_extension("disk")
    }

    fn create_volume(file_system: FileSystem, path: &Path) -> io::Result<Volume> {
        fs::create_dir_all(path)?;
        let root = Metadata::new(libc::S_IFDIR | 0o700, getuid().as_raw(), getgid().as_raw());
        Volume::create(NodeDisk::backing_folder(path), root, file_system)
    }

    fn with_volume(volume: Volume, path: &Path, processes: Processes) -> io::Result<NodeDisk> {
        let parts = Arc::new(Parts {
            volume: Arc::new(volume),
            path: path.to_owned(),
            processes,
            mount: Mutex::default(),
            unsynced: Mutex::default(),
            blindness: OnceLock::new(),
            power_listener: OnceLock::new(),
            keeps_all: AtomicBool::new(false),
        });
        let supplied = Arc::clone(&parts);
        let supply = thread::Builder::new().name("power supply".to_owned()).spawn(move || {
            while let Some(loss) = supplied.volume.faults.await_power_failure() {
                supplied.lose_power(loss);
            }
        })?;
        Ok(NodeDisk { parts, supply: Some(supply), is_abandoned: AtomicBool::new(false) })
    }

    /// Reports each power failure and each boot to a function. A start after a failed sync is a boot, too.
    pub(crate) fn report_power(&self, listener: PowerListener) {
        self.parts.power_listener.get_or_init(|| listener);
    }

    /// Prepares the disk for a start of its node: ends all faults, and mounts the file system if it is not mounted. If a sync
    /// has failed since the last start, the node finds only what was synced. The rest was in the kernel's cache at most, and a
    /// node that read it there would rightly take it for stored.
    ///
    /// # Errors
    /// Returns an error if the file system cannot be mounted, or was damaged by an error of the disk below.
    pub fn start(&self) -> io::Result<()> {
        self.mount().inspect_err(|error| self.parts.volume.error.note(error))
    }

    /// Returns the first failure of this disk that no fault has caused.
    #[doc(hidden)]
    pub fn own_failure(&self, node: &str) -> Option<OwnFailure> {
        self.parts.volume.error.failure(Part::Disk, Some(node))
    }

    fn mount(&self) -> io::Result<()> {
        let mut mount = lock(&self.parts.mount);
        if let Some(Err(error)) = lock(&self.parts.unsynced).take() {
            return Err(io::Error::other(error));
        }
        if self.parts.volume.faults.has_failed_sync() {
            self.parts.remove_unsynced(&mut mount, Loss::Whole)?;
        }
        if mount.is_none() {
            self.parts.report(Supply::On);
            *mount = Some(Mount::begin(&self.parts.volume, &self.parts.path)?);
        }
        self.parts.volume.faults.reset();
        self.parts.keeps_all.store(false, Relaxed);
        self.parts.volume.usage().note_start();
        self.parts.volume.recorder().save_around_now();
        Ok(())
    }

    /// Returns a function for the thread that starts the processes of the node. It makes their `sync` and `syncfs` count.
    pub(crate) fn interceptor(&self) -> impl FnOnce() + Send + use<> {
        let (parts, weak) = (Arc::clone(&self.parts), Arc::downgrade(&self.parts));
        move || {
            if parts.volume.file_system.has_sync_of_all()
                && !parts.volume.is_mirrored
                && let Err(error) = call::intercept(move |call| weak.upgrade()?.answer(call))
            {
                parts.blindness.get_or_init(|| error.to_string());
            }
        }
    }

    /// Returns why `sync` and `syncfs` do not count on this machine, if they do not.
    #[doc(hidden)]
    pub fn blindness(&self) -> Option<&String> {
        self.parts.blindness.get()
    }

    /// Stores all that is written before this file exists, and does not count it as the node's own work.
    #[doc(hidden)]
    pub fn set_up_until(&self, mark: PathBuf) {
        self.parts.volume.set_up_until(mark);
    }

    /// Stores what would be stored if the node had been started long ago. POSIX promises nothing for age.
    #[doc(hidden)]
    pub fn settle(&self) {
        if self.parts.volume.file_system != FileSystem::Posix {
            self.sync_all();
        }
    }

    /// Notes that the node has completed its start.
    #[doc(hidden)]
    pub fn note_ready(&self) {
        // A server that the setup has left running does not look for the mark.
        self.parts.volume.is_in_setup();
        self.parts.volume.usage().note_ready();
    }

    /// Returns whether the node has ever synced a write, or has changed anything after a start was complete.
    #[doc(hidden)]
    pub fn has_data(&self) -> bool {
        self.parts.volume.usage().has_data
    }

    /// Returns whether the disk has stored changes of names without a sync, to free the space of deleted files.
    #[doc(hidden)]
    pub fn has_stored_early(&self) -> bool {
        self.parts.volume.usage().has_stored_early
    }

    /// Returns the last error that a fault has given to the node since it was started.
    #[doc(hidden)]
    pub fn last_error(&self) -> Option<DiskError> {
        self.parts.volume.usage().error
    }

    /// Returns the calls that this disk has refused although real ones serve them.
    #[doc(hidden)]
    pub fn refusals(&self) -> Vec<Refusal> {
        self.parts.volume.usage().refusals.clone()
    }

    /// Removes the refusals of a program, and returns the first one.
    #[doc(hidden)]
    pub fn take_refusal(&self, program: u32) -> Option<Refusal> {
        let refusals = &mut self.parts.volume.usage().refusals;
        Vec::from_iter(refusals.extract_if(.., |refusal| refusal.program == Some(program))).first().copied()
    }

    /// Lets the disk stay mounted, with its files in their places, when it is dropped. The end of a simulation frees both.
    #[doc(hidden)]
    pub fn abandon(&self) {
        self.is_abandoned.store(true, Relaxed);
    }

    /// Makes everything durable.
    pub fn sync_all(&self) {
        self.parts.volume.sync_all();
    }

    /// Lets a power failure keep all data, until the next start. A sync is not enough, because the node writes until it
    /// is killed.
    #[doc(hidden)]
    pub fn keep_all(&self) {
        self.parts.keeps_all.store(true, Relaxed);
    }

    /// Makes each sync take longer by this time.
    pub fn delay_syncs(&self, delay: Duration) {
        self.parts.volume.faults.delay_syncs(delay);
    }

    /// Makes the next syncs fail. What they should have stored is never stored, unless it is written again.
    pub fn fail_syncs(&self, count: u64) {
        self.parts.volume.faults.fail_syncs(count);
    }

    pub fn set_space(&self, space: Space) {
        self.ask_before_writes();
        self.parts.volume.faults.set_space(space);
    }

    /// Makes the power of the node fail in the sync with this number, counted from 1, or immediately. That ends its
    /// processes. Does nothing if the power has failed already.
    pub fn fail_power(&self, loss: Loss, at_sync: Option<u64>) {
        self.parts.volume.faults.fail_power(loss, at_sync);
    }

    /// Returns whether a power failure waits for a sync.
    #[doc(hidden)]
    pub fn is_power_due(&self) -> bool {
        self.parts.volume.faults.is_power_due()
    }

    #[doc(hidden)]
    pub fn last_failure(&self) -> Option<Instant> {
        self.parts.volume.faults.last_failure()
    }

    /// Kills the processes of the node at this step. Nothing is lost, as after any other kill.
    pub fn kill_at(&self, step: DiskStep) {
        self.parts.volume.faults.kill_at(step);
    }

    /// Revokes [`NodeDisk::kill_at`]. Returns false if the step has been reached, so that the processes are being killed.
    pub fn do_not_kill(&self) -> bool {
        self.parts.volume.faults.do_not_kill()
    }

    /// Holds the operation in which an event happens for the last of so many times, which are at least 1. If its process is
    /// killed meanwhile, an operation that has not taken effect never does. The receiver gets an error if the operation fails.
    pub fn hold_at(&self, event: FileEvent, times: u64) -> oneshot::Receiver<Hold> {
        self.parts.volume.watch.hold_at(event.action.into(), event.is_done, event.file, times)
    }

    /// Holds a call before it takes effect, as [`NodeDisk::hold_at`] does.
    #[doc(hidden)]
    pub fn hold_before(&self, call: FileCall, file: &str, times: u64) -> oneshot::Receiver<Hold> {
        self.hold_before_in(None, call, file, times)
    }

    /// As [`NodeDisk::hold_before`], but only the calls count to which the follower gives this context.
    #[doc(hidden)]
    pub fn hold_before_in(
        &self,
        context: Option<u32>,
        call: FileCall,
        file: &str,
        times: u64,
    ) -> oneshot::Receiver<Hold> {
        let held = self.parts.volume.watch.hold_in(context, (call, false, file.to_owned()), times);
        if call == FileCall::Write {
            self.ask_before_writes();
        }
        held
    }

    /// Shows each later call to a follower, if the disk is in a simulation and has none.
    #[doc(hidden)]
    pub fn follow(&self, follower: Follower) {
        let _has_one = self.parts.volume.follower.set(follower);
        if let Some(Mount::Mirror(mirror)) = &*lock(&self.parts.mount)
            && let Err(error) = mirror.serve_follower()
        {
            self.parts.volume.error.note(&error);
        }
    }

    /// Replaces all data with a copy, as a kill leaves it, or a power failure with this loss. No process may use the disk.
    /// Returns a hash of the names and bytes.
    #[doc(hidden)]
    pub fn load(&self, saved: &SavedDisk, loss: Option<Loss>) -> io::Result<u64> {
        lock(&self.parts.mount).take().map_or(Ok(()), Mount::end)?;
        self.parts.volume.faults.reset();
        self.parts.volume.load(saved, loss)?;
        self.parts.volume.fingerprint()
    }

    /// If this fails, the evidence of a fault shows that it has had no effect.
    fn ask_before_writes(&self) {
        if let Some(Mount::Mirror(mirror)) = &*lock(&self.parts.mount) {
            let _ = mirror.ask_before_writes();
        }
    }

    /// Returns the operations since the last call, with the numbers in the names of their files masked.
    #[doc(hidden)]
    pub fn take_seen(&self) -> BTreeMap<(DiskAction, String), u64> {
        self.parts.volume.watch.take_seen()
    }

    /// Returns what was not synced when the power failed, or the error that the disk below had then. Returns `None` while
    /// the power has not failed, and after the node was started again.
    pub fn unsynced(&self) -> Option<Result<Unsynced, String>> {
        lock(&self.parts.unsynced).clone()
    }

    /// Returns the file operations around each start of the node, each error and each power failure.
    #[doc(hidden)]
    pub fn record(&self) -> FileRecord {
        self.parts.volume.recorder().record()
    }

    /// Ends all faults, except for a power failure that has begun.
    pub fn mend(&self) {
        self.parts.volume.faults.mend();
    }

    /// Returns how often the faults have had an effect: `syncs_delayed`, `syncs_failed`, `writes_refused` and
    /// `times_seen_full`.
    pub fn counts(&self) -> BTreeMap<String, i64> {
        self.parts.volume.faults.counts()
    }
}

impl Parts {
    fn report(&self, supply: Supply) {
        let mut boots = lock(&self.volume.boots);
        let boot = if supply == Supply::On { boots.begin() } else { boots.current };
        drop(boots);
        if let Some(Err(error)) = self.power_listener.get().map(|listener| listener(supply, boot)) {
            self.volume.error.note(&error);
        }
    }

    /// Returns the result of a call, or `None` to leave it to the kernel.
    fn answer(&self, call: Call) -> Option<Result<(), Errno>> {
        // The disk cannot be unmounted while this thread uses it.
        let mount = lock(&self.mount);
        mount.as_ref()?;
        let device = fs::metadata(&self.path).ok()?.dev();
        if let Call::Syncfs(file) | Call::Unsupported(file, ..) = &call
            && fs::metadata(file).ok()?.dev() != device
        {
            return None;
        }
        if let Call::Unsupported(_, name, thread) = call {
            self.volume.usage().note_refusal(name, thread);
            return None;
        }
        self.write_maps(device);
        let sync = self.volume.begin_sync_of_all();
        drop(mount);
        let synced = self.volume.finish_sync(sync);
        // sync(2) reports no errors.
        Some(if matches!(call, Call::Sync) { Ok(()) } else { synced })
    }

    /// Makes the kernel pass on what the node has written through memory maps, which it does when their file is closed.
    fn write_maps(&self, device: u64) {
        let device = format!("{:02x}:{:02x}", major(device), minor(device));
        let file = |map: &str| match map.split(' ').collect::<Vec<_>>()[..] {
            [_, _, _, on, file, ..] if on == device => file.parse().ok(),
            _ => None,
        };
        let read = |pid| fs::read_to_string(format!("/proc/{pid}/maps")).ok();
        let maps: String = (self.processes)().into_iter().filter_map(read).collect();
        let mapped: BTreeSet<u64> = maps.lines().filter_map(file).collect();
        for (_, path) in self.volume.paths().iter().filter(|(file, _)| mapped.contains(file)) {
            drop(fs::File::open(self.path.join(path)));
        }
    }

    /// Ends the processes of the node, and removes what was not synced if there is a loss.
    fn lose_power(&self, loss: Option<Loss>) {
        let mut mount = lock(&self.mount);
        thread::sleep(LAST_SYNC);
        loss.inspect(|_| self.report(Supply::Failing));
        loop {
            let pids = kill_together(&self.processes);
            // A process can only end when its sync does.
            self.volume.faults.cut_power(loss);
            if pids.is_empty() {
                break;
            }
            thread::sleep(STEP);
        }
        loss.inspect(|_| self.report(Supply::Off));
        let unsynced = loss.map_or(Ok(Unsynced::default()), |loss| self.remove_unsynced(&mut mount, loss));
        let unsynced = unsynced.inspect_err(|error| self.volume.error.note(error));
        *lock(&self.unsynced) = Some(unsynced.map_err(|error| format!("{}: {error}", self.path.display())));
    }

    /// Removes what was not synced. No process may use the disk.
    fn remove_unsynced(&self, mount: &mut Option<Mount>, loss: Loss) -> io::Result<Unsynced> {
        // The kernel now writes what memory maps have changed, and forgets all files.
        mount.take().map_or(Ok(()), Mount::end)?;
        if self.keeps_all.load(Relaxed) {
            self.volume.sync_all();
        }
        self.volume.age(Instant::now());
        self.volume.lose_power_on_record(loss)
    }
}

impl Drop for NodeDisk {
    fn drop(&mut self) {
        if *self.is_abandoned.get_mut() {
            return;
        }
        self.parts.volume.faults.remove();
        if let Some(supply) = self.supply.take() {
            let _ = supply.join();
        }
        let unmounted = lock(&self.parts.mount).take().map_or(Ok(()), Mount::end);
        if let Err(error) = unmounted.and_then(|()| self.parts.volume.move_to(&self.parts.path)) {
            crate::warnings::warn_about(&self.parts.path, format!("the data cannot be moved here: {error}"));
        }
    }
}
