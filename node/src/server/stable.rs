//! Stable storage, as the driver uses it. Usually a thread of its own executes the writes, but in some cases the driver
//! waits for the disk itself.
//!
//! The thread collects the waiting writes, and makes them all durable with one `fdatasync` (group commit). Meanwhile
//! the driver can communicate with peers and clients. But waking a thread and being woken by it takes about a third of
//! the time of a sync on a good disk. So a follower executes a write itself if it is small, no other write is in
//! progress, and the last write was quick: the leader waits only for this answer, and the messages that arrive during
//! the write share the next sync. If the disk becomes slow, the follower is blocked for one write only. The next writes
//! go to the thread until they are quick again.
//!
//! A leader must serve clients and send heartbeats, and can commit an entry without its own disk. So it executes a
//! write itself only while it seems to have a single client, which waits for this write.

use super::{lock, mistakes::write_lazily};
use crate::{
    crash_point::{CrashPoint, reach},
    raft::{Bugs, Entry, EntryId, Write},
    storage::{self, StorageError, Wal},
};
use std::{
    io,
    sync::{
        Arc, Mutex,
        mpsc::{Receiver, Sender, channel},
    },
    time::{Duration, Instant},
};
use tokio::sync::mpsc::UnboundedSender;

/// A report about the writes to the log.
#[derive(Debug)]
pub enum Report {
    /// Every write up to this number is durable.
    Durable(u64),
    /// The log now begins after this snapshot, and this is durable.
    BeginsAfter(EntryId),
    /// The disk is full. The waiting writes stay in memory, and are tried again. [`Report::Durable`] reports their
    /// success.
    Full(StorageError),
    /// Storage has failed, and no further write will be durable.
    Failed(StorageError),
}

/// The maximum duration of a quick write.
const QUICK: Duration = Duration::from_millis(1);
/// The maximum size of the entries in a small write. A larger write indicates that there are many clients, which the
/// driver should serve during the write.
const SMALL_BYTES: usize = 4096;
/// The number of consecutive writes that indicates a single client. Each of them has at most one entry, and comes after
/// the previous write is durable. With many clients, such a series is very rare.
const LONE_ROW: u32 = 16;
/// The pause before a write to a full disk is tried again.
const FULL_RETRY: Duration = Duration::from_millis(100);

/// The log, and the thread that writes to it. See the [module](self).
pub struct Stable {
    wal: Arc<Mutex<Wal>>,
    thread: Sender<Write>,
    /// Whether the driver may write to the log. Otherwise the thread has locked it permanently.
    is_shared: bool,
    /// The number of the last write that was sent to the thread, and the time at which it was sent.
    sent: (u64, Instant),
    /// The number of the last write that the thread has reported as durable.
    stored: u64,
    /// Whether the last completed write was quick.
    is_quick: bool,
    /// The number of consecutive writes so far that indicate a single client (see [`LONE_ROW`]).
    lone: u32,
}

impl Stable {
    /// Starts the thread. It ends when this is dropped, or at the first failure: after a failed write or sync, the
    /// content of the disk is unknown, and a second attempt may report success for data that was lost.
    pub fn start(wal: Wal, reports: UnboundedSender<Report>, bugs: Bugs) -> io::Result<Stable> {
        let wal = Arc::new(Mutex::new(wal));
        let (thread, writes) = channel();
        let is_lazy = bugs.may_write_lazily();
        let shared = wal.clone();
        std::thread::Builder::new().name("disk".to_owned()).spawn(move || {
            let ended = if is_lazy {
                write_lazily(&mut lock(&shared), &writes, &reports)
            } else {
                write_all(&shared, &writes, &reports)
            };
            if let Err(error) = ended {
                // If there is no receiver, the node is stopping anyway.
                let _ = reports.send(Report::Failed(error));
            }
        })?;
        Ok(Stable { wal, thread, is_shared: !is_lazy, sent: (0, Instant::now()), stored: 0, is_quick: false, lone: 0 })
    }

    /// Makes a write durable. Returns the report if this is done already. Otherwise the thread will send it.
    pub fn store(&mut self, write: Write, is_leader: bool) -> Option<Report> {
        let is_idle = self.stored >= self.sent.0;
        let is_small = write.entries.iter().map(Entry::bytes).sum::<usize>() <= SMALL_BYTES;
        let is_lone = is_idle && write.entries.len() <= 1;
        self.lone = if is_lone { self.lone.saturating_add(1) } else { 0 };
        if is_leader && self.lone < LONE_ROW
            || !self.is_shared
            || !self.is_quick
            || !is_idle
            || !is_small
            || write.snapshot.is_some()
        {
            self.send(write);
            return None;
        }
        let began = Instant::now();
        let mut batch = Batch::default();
        let stored = {
            let mut wal = lock(&self.wal);
            batch.add(&mut wal, write).and_then(|()| batch.store(&mut wal))
        };
        self.is_quick = began.elapsed() <= QUICK;
        match stored {
            Ok(()) => Some(Report::Durable(batch.number)),
            // The log keeps the data in memory, and the thread tries again.
            Err(StorageError::Full { .. }) => {
                self.send(nothing(batch.number));
                None
            }
            Err(error) => Some(Report::Failed(error)),
        }
    }

    /// Records the thread's report that all writes up to this one are durable.
    pub fn stored(&mut self, number: u64) {
        self.stored = number;
        if number == self.sent.0 {
            self.is_quick = self.sent.1.elapsed() <= QUICK;
        }
    }

    /// Leaves a write to the thread.
    pub fn send(&mut self, write: Write) {
        self.sent = (write.number, Instant::now());
        // If the thread has ended, it has reported the reason, which the driver will process next.
        let _ = self.thread.send(write);
    }
}

/// Returns a write without data, which is durable as soon as all earlier writes are.
fn nothing(number: u64) -> Write {
    Write { number, hard_state: None, truncate_from: None, snapshot: None, entries: Vec::new() }
}

fn write_all(
    wal: &Mutex<Wal>,
    writes: &Receiver<Write>,
    reports: &UnboundedSender<Report>,
) -> Result<(), StorageError> {
    while let Ok(write) = writes.recv() {
        let wal = &mut lock(wal);
        let mut batch = Batch::default();
        batch.add(wal, write)?;
        loop {
            while batch.cut.is_none()
                && let Ok(write) = writes.try_recv()
            {
                batch.add(wal, write)?;
            }
            match batch.store(wal) {
                Ok(()) => break,
                // Try again until there is space. Writes that arrive in the meantime are stored with this batch.
                Err(full @ StorageError::Full { .. }) => {
                    if reports.send(Report::Full(full)).is_err() {
                        return Ok(());
                    }
                }
                Err(error) => return Err(error),
            }
            std::thread::sleep(FULL_RETRY);
        }
        if !batch.report(reports) {
            break;
        }
    }
    Ok(())
}

/// Writes that are made durable together. A snapshot ends a batch, because the following writes need a log that begins
/// after it.
#[derive(Default)]
pub(super) struct Batch {
    /// The number of the last write in the batch.
    number: u64,
    /// The snapshot after which the log must begin, and the entries that follow it.
    pub cut: Option<(EntryId, Vec<Entry>)>,
    /// The snapshot after which the log begins now.
    begins_after: Option<EntryId>,
    /// Whether the batch contains a new term or vote, the removal of a suffix, or an entry, in this order.
    has: [bool; 3],
}

/// The crash points before and after the sync, for each element of [`Batch::has`].
const CRASH_POINTS: [[CrashPoint; 2]; 3] = [
    [CrashPoint::BeforeVoteSync, CrashPoint::AfterVoteSync],
    [CrashPoint::BeforeTruncateSync, CrashPoint::AfterTruncateSync],
    [CrashPoint::BeforeAppendSync, CrashPoint::AfterAppendSync],
];

impl Batch {
    /// Adds a write. If it has a snapshot, its entries are appended only after the log has been changed to begin there.
    pub fn add(&mut self, wal: &mut Wal, write: Write) -> Result<(), StorageError> {
        let Write { number, hard_state, truncate_from, snapshot, mut entries } = write;
        self.number = number;
        for (has, is_new) in
            self.has.iter_mut().zip([hard_state.is_some(), truncate_from.is_some(), !entries.is_empty()])
        {
            *has |= is_new;
        }
        self.cut = snapshot.map(|last| (last, std::mem::take(&mut entries)));
        append(wal, storage::Write { hard_state, truncate_from, entries })
    }

    /// Makes the batch durable. A batch without data needs no sync, but is still reported in order.
    pub fn store(&mut self, wal: &mut Wal) -> Result<(), StorageError> {
        self.reach(0);
        if let Some((last, _)) = &self.cut {
            wal.start_after(*last)?;
        }
        if let Some((last, entries)) = self.cut.take() {
            self.begins_after = Some(last);
            append(wal, storage::Write { entries, ..storage::Write::default() })?;
        }
        wal.sync()?;
        self.reach(1);
        Ok(())
    }

    /// Reaches the crash points for the content of the batch, before (0) or after (1) it is stored.
    fn reach(&self, when: usize) {
        let present = CRASH_POINTS.iter().zip(self.has).filter(|(_, has)| *has);
        present.for_each(|(points, _)| reach(points[when]));
    }

    /// Reports that the batch is durable. Returns false if there is no receiver.
    pub fn report(&self, reports: &UnboundedSender<Report>) -> bool {
        let begins_after = self.begins_after.map(Report::BeginsAfter);
        let mut all = std::iter::once(Report::Durable(self.number)).chain(begins_after);
        all.all(|report| reports.send(report).is_ok())
    }
}

fn append(wal: &mut Wal, write: storage::Write) -> Result<(), StorageError> {
    if write == storage::Write::default() { Ok(()) } else { wal.append(&write) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        raft::{HardState, LogIndex, Payload, Term},
        storage::SimDisk,
    };
    use std::path::Path;
    use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

    fn write(number: u64) -> Write {
        Write { hard_state: Some(HardState { term: Term(number), vote: None }), ..nothing(number) }
    }

    fn id(index: u64) -> EntryId {
        EntryId { index: LogIndex(index), term: Term(1) }
    }

    fn entry(index: u64) -> Entry {
        Entry { id: id(index), payload: Payload::Noop }
    }

    /// Stores a write as a leader, so that the thread executes it.
    fn send(stable: &mut Stable, write: Write) {
        assert!(stable.store(write, true).is_none());
    }

    /// Waits until the write with this number is durable, and returns the snapshots after which the log began until
    /// then.
    fn reported_until(number: u64, reported: &mut UnboundedReceiver<Report>) -> Vec<EntryId> {
        let mut begins = Vec::new();
        loop {
            match reported.blocking_recv() {
                Some(Report::Durable(durable)) if durable == number => return begins,
                Some(Report::BeginsAfter(last)) => begins.push(last),
                Some(Report::Durable(_) | Report::Full(_)) => {}
                other => panic!("{other:?}"),
            }
        }
    }

    #[test]
    fn a_full_disk_is_reported_and_tried_until_there_is_space() {
        let disk = SimDisk::new();
        let (wal, _) = Wal::open(Box::new(disk.clone()), Path::new("data")).unwrap();
        let (reports, mut reported) = unbounded_channel();
        let mut stable = Stable::start(wal, reports, Bugs::default()).unwrap();
        disk.set_full(true);
        send(&mut stable, write(1));
        assert!(matches!(reported.blocking_recv(), Some(Report::Full(_))));
        send(&mut stable, write(2));
        disk.set_full(false);
        // The number of attempts in between is arbitrary, but in the end both writes are durable.
        let durable = std::iter::from_fn(|| reported.blocking_recv()).find_map(|report| match report {
            Report::Durable(number @ 2..) => Some(number),
            Report::Durable(_) | Report::BeginsAfter(_) | Report::Full(_) => None,
            Report::Failed(error) => panic!("{error}"),
        });
        assert_eq!(durable, Some(2));
        let (_, recovered) = Wal::open(Box::new(disk.kill()), Path::new("data")).unwrap();
        assert_eq!(recovered.hard_state.term, Term(2));
    }

    #[test]
    fn a_failed_sync_ends_the_thread() {
        let disk = SimDisk::new();
        let (wal, _) = Wal::open(Box::new(disk.clone()), Path::new("data")).unwrap();
        let (reports, mut reported) = unbounded_channel();
        let mut stable = Stable::start(wal, reports, Bugs::default()).unwrap();
        disk.fail_at(disk.operations());
        send(&mut stable, write(1));
        assert!(matches!(reported.blocking_recv(), Some(Report::Failed(_))));
        assert!(reported.blocking_recv().is_none(), "nothing is durable any more");
    }

    #[test]
    fn a_follower_stores_by_itself_what_can_be_expected_to_be_quick() {
        let disk = SimDisk::new();
        let (wal, _) = Wal::open(Box::new(disk.clone()), Path::new("data")).unwrap();
        let (reports, mut reported) = unbounded_channel();
        let mut stable = Stable::start(wal, reports, Bugs::default()).unwrap();
        assert!(stable.store(write(1), false).is_none(), "nothing is known about this disk yet");
        reported_until(1, &mut reported);
        stable.stored(1);
        stable.is_quick = true;
        assert!(matches!(stable.store(write(2), false), Some(Report::Durable(2))));
        // While the thread has a write, all further writes go to the thread, so that they stay in order.
        stable.is_quick = true;
        send(&mut stable, write(3));
        assert!(stable.store(write(4), false).is_none());
        reported_until(4, &mut reported);
        stable.stored(4);
        stable.is_quick = false;
        assert!(stable.store(write(5), false).is_none());
        reported_until(5, &mut reported);
        stable.stored(5);
        stable.is_quick = true;
        let large = Payload::Command(vec![0; SMALL_BYTES + 1].into());
        let entries = vec![Entry { id: id(1), payload: large }];
        assert!(stable.store(Write { entries, ..write(6) }, false).is_none());
        reported_until(6, &mut reported);
        let (_, recovered) = Wal::open(Box::new(disk.kill()), Path::new("data")).unwrap();
        assert_eq!(recovered.hard_state.term, Term(6));
    }

    #[test]
    fn leader_stores_by_itself_only_for_a_lone_client() {
        let disk = SimDisk::new();
        let (wal, _) = Wal::open(Box::new(disk), Path::new("data")).unwrap();
        let (reports, mut reported) = unbounded_channel();
        let mut stable = Stable::start(wal, reports, Bugs::default()).unwrap();
        let mut last = 0;
        // Returns how many writes go to the thread before the leader executes one itself.
        let mut row = |stable: &mut Stable, entries: u64| {
            for sent in 0..=u64::from(LONE_ROW) {
                stable.is_quick = true;
                let entries = (last + 1..=last + entries).map(entry).collect::<Vec<_>>();
                last += entries.len() as u64;
                match stable.store(Write { entries, ..write(last) }, true) {
                    None => reported_until(last, &mut reported),
                    Some(Report::Durable(number)) if number == last => return Some(sent),
                    Some(other) => panic!("{other:?}"),
                };
                stable.stored(last);
            }
            None
        };
        assert_eq!(row(&mut stable, 2), None, "entries that come together are of several clients");
        assert_eq!(row(&mut stable, 1), Some(u64::from(LONE_ROW) - 1));
        assert_eq!(row(&mut stable, 1), Some(0));
        assert_eq!(row(&mut stable, 2), None, "another client has come");
        assert_eq!(row(&mut stable, 1), Some(u64::from(LONE_ROW) - 1), "and has gone");
    }

    #[test]
    fn what_finds_the_disk_full_is_left_to_the_thread_and_a_failure_is_told() {
        let disk = SimDisk::new();
        let (wal, _) = Wal::open(Box::new(disk.clone()), Path::new("data")).unwrap();
        let (reports, mut reported) = unbounded_channel();
        let mut stable = Stable::start(wal, reports, Bugs::default()).unwrap();
        stable.is_quick = true;
        disk.set_full(true);
        assert!(stable.store(write(1), false).is_none());
        assert!(matches!(reported.blocking_recv(), Some(Report::Full(_))));
        disk.set_full(false);
        reported_until(1, &mut reported);
        stable.stored(1);
        stable.is_quick = true;
        disk.fail_at(disk.operations());
        assert!(matches!(stable.store(write(2), false), Some(Report::Failed(_))));
        let (_, recovered) = Wal::open(Box::new(disk.kill()), Path::new("data")).unwrap();
        assert_eq!(recovered.hard_state.term, Term(1));
    }

    #[test]
    fn log_begins_after_a_snapshot_in_the_order_of_the_writes() {
        let disk = SimDisk::new();
        let (wal, _) = Wal::open(Box::new(disk.clone()), Path::new("data")).unwrap();
        let (reports, mut reported) = unbounded_channel();
        let mut stable = Stable::start(wal, reports, Bugs::default()).unwrap();
        // The log does not contain the last entry of the second snapshot. The entries after it follow that snapshot.
        disk.set_full(true);
        send(&mut stable, Write { entries: (1..=5).map(entry).collect(), ..write(1) });
        send(&mut stable, Write { snapshot: Some(id(3)), ..write(2) });
        send(&mut stable, Write { entries: vec![entry(6)], ..write(3) });
        send(&mut stable, Write { snapshot: Some(id(9)), entries: vec![entry(10)], ..write(4) });
        send(&mut stable, Write { entries: vec![entry(11)], ..write(5) });
        assert!(matches!(reported.blocking_recv(), Some(Report::Full(_))));
        disk.set_full(false);
        assert_eq!(reported_until(5, &mut reported), [id(3), id(9)]);
        let (_, recovered) = Wal::open(Box::new(disk.kill()), Path::new("data")).unwrap();
        assert_eq!((recovered.snapshot, recovered.entries), (Some(id(9)), vec![entry(10), entry(11)]));
    }

    #[test]
    fn log_that_cannot_begin_after_a_snapshot_ends_the_thread() {
        let disk = SimDisk::new();
        let (wal, _) = Wal::open(Box::new(disk.clone()), Path::new("data")).unwrap();
        let (reports, mut reported) = unbounded_channel();
        let mut stable = Stable::start(wal, reports, Bugs::default()).unwrap();
        send(&mut stable, Write { entries: (1..=5).map(entry).collect(), ..write(1) });
        assert_eq!(reported_until(1, &mut reported), []);
        disk.fail_at(disk.operations());
        send(&mut stable, Write { snapshot: Some(id(3)), ..write(2) });
        assert!(matches!(reported.blocking_recv(), Some(Report::Failed(_))));
        assert!(reported.blocking_recv().is_none());
    }
}
