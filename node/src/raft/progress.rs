//! The state that a leader keeps for each follower (Figure 2, nextIndex and matchIndex).

use super::{
    config::{BURST_ENTRIES, Ticks},
    message::Statement,
    types::{EntryId, LogIndex},
};
use std::collections::VecDeque;

/// The replication state of a follower, as its leader knows it. Invariant: `matched < next`.
#[derive(Clone, Debug)]
pub struct Progress {
    /// The last position up to which the follower's log is known to match the leader's, and to be durable.
    pub matched: LogIndex,
    /// The next position to send.
    pub next: LogIndex,
    /// How much the leader may send without a response.
    pub pace: Pace,
    /// The number of entries that were sent to a follower that replicates since the last tick. Filling the whole window
    /// at once would delay heartbeats.
    pub burst: usize,
    /// When the follower last answered in this term. Initially the time at which the leader began to send to it.
    pub heard: Ticks,
    /// The last round of read confirmation that was sent to the follower.
    pub round_sent: u64,
    /// The last round that the follower answered. It accepted this node as the leader after that round began.
    pub round_answered: u64,
    /// The highest commit index that was sent to the follower.
    pub commit_sent: LogIndex,
    /// The follower's last statement about itself in this term.
    pub statement: Statement,
}

/// Determines the smallest append for a follower that replicates: the number of its entries in flight, divided by this
/// number. Many entries in flight mean a long round trip, and then a few new entries may wait for others to share an
/// append. They wait for at most this fraction of the round trip. So a distant follower causes a small, steady number
/// of messages and disk writes, instead of one for each batch of the nearer followers.
const SHARES_IN_FLIGHT: u64 = 256;

/// The limit for the appends in flight to a follower that replicates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Window {
    /// The maximum number of appends.
    pub appends: usize,
    /// The approximate maximum size of their entries, in bytes.
    pub bytes: usize,
}

/// The mode in which a leader sends entries to a follower.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Pace {
    /// The leader does not know where the logs diverge. It sends one append at a time, and the next one after a
    /// response. If that is lost, the response to a heartbeat takes its place.
    Probe {
        /// Whether an append with entries is in flight.
        waiting: bool,
    },
    /// The logs match. The leader sends appends one after another, without waiting for responses.
    Replicate {
        /// The appends that are not answered yet.
        in_flight: InFlight,
    },
    /// The follower lacks entries that are no longer in the leader's log. It receives a snapshot, one chunk at a time
    /// (section 7).
    Snapshot {
        /// The last entry that the snapshot includes.
        last: EntryId,
        /// The offset of the chunk that is next or in flight, in bytes.
        offset: u64,
        /// When that chunk was last requested, or `None` if it was not.
        asked: Option<Ticks>,
    },
}

/// The appends in flight to a follower. A response removes all appends that it covers, even if the responses to some of
/// them were lost. A plain counter would never recover from a lost response.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InFlight {
    /// The last position and the size in bytes of each append.
    appends: VecDeque<(LogIndex, usize)>,
    /// The sum of the sizes.
    bytes: usize,
}

impl InFlight {
    fn fits(&self, window: Window) -> bool {
        self.appends.len() < window.appends && self.bytes < window.bytes
    }

    fn push(&mut self, last: LogIndex, bytes: usize) {
        self.appends.push_back((last, bytes));
        self.bytes += bytes;
    }

    fn answered(&mut self, matched: LogIndex) {
        while let Some(&(_, bytes)) = self.appends.front().filter(|(last, _)| *last <= matched) {
            self.appends.pop_front();
            self.bytes -= bytes;
        }
    }
}

impl Progress {
    /// Creates the state of a follower whose log is unknown. At the beginning of a term, `next` is the position after
    /// the leader's last entry.
    pub fn new(next: LogIndex, now: Ticks) -> Progress {
        let pace = Pace::Probe { waiting: false };
        Progress {
            matched: LogIndex(0),
            next,
            pace,
            burst: 0,
            heard: now,
            round_sent: 0,
            round_answered: 0,
            commit_sent: LogIndex(0),
            statement: Statement::default(),
        }
    }

    /// Returns whether an append with entries may be sent now. `last` is the end of the leader's log.
    pub fn is_ready(&self, window: Window, last: LogIndex) -> bool {
        let waiting_entries = (last.0 + 1).saturating_sub(self.next.0);
        match &self.pace {
            Pace::Probe { waiting } => !waiting && waiting_entries > 0,
            Pace::Replicate { in_flight } => {
                let entries_in_flight = self.next.0 - self.matched.0 - 1;
                let worth_an_append = (entries_in_flight / SHARES_IN_FLIGHT).max(1);
                in_flight.fits(window) && self.burst < BURST_ENTRIES && waiting_entries >= worth_an_append
            }
            Pace::Snapshot { .. } => false,
        }
    }

    /// Records that an append with entries up to `last` was sent.
    pub fn sent(&mut self, last: LogIndex, bytes: usize) {
        match &mut self.pace {
            Pace::Probe { waiting } => *waiting = true,
            Pace::Replicate { in_flight } => {
                in_flight.push(last, bytes);
                self.burst += (last.0 + 1 - self.next.0) as usize;
                self.next = last.next();
            }
            Pace::Snapshot { .. } => debug_assert!(false, "whoever gets a snapshot gets no entries"),
        }
        debug_assert!(self.is_sound(), "{self:?}");
    }

    /// Records that the follower's log matches up to `matched`. Responses may arrive late or twice, so the known match
    /// never shrinks. `base` is the last position that the leader's own log no longer contains.
    pub fn accepted(&mut self, matched: LogIndex, base: LogIndex) {
        self.matched = self.matched.max(matched);
        self.next = self.next.max(self.matched.next());
        match &mut self.pace {
            Pace::Probe { .. } => {
                self.next = self.matched.next();
                self.pace = Pace::Replicate { in_flight: InFlight::default() };
            }
            Pace::Replicate { in_flight } => in_flight.answered(self.matched),
            // The follower has reached the beginning of the leader's log, or has the whole snapshot, so it can continue
            // with entries. If the leader has meanwhile compacted its log beyond this snapshot, the next entry is
            // missing, and the leader starts to send the newer snapshot.
            Pace::Snapshot { last, .. } if self.matched >= base.min(last.index) => {
                self.next = self.matched.next();
                self.pace = Pace::Replicate { in_flight: InFlight::default() };
            }
            // This is the response to a heartbeat.
            Pace::Snapshot { .. } => {}
        }
        debug_assert!(self.is_sound(), "{self:?}");
    }

    /// Returns whether the appends in flight are in order, begin after `matched` and end directly before `next`.
    fn is_sound(&self) -> bool {
        let Pace::Replicate { in_flight } = &self.pace else { return self.matched < self.next };
        let mut before = self.matched;
        let InFlight { appends, bytes } = in_flight;
        let is_ordered = appends.iter().all(|&(last, _)| std::mem::replace(&mut before, last) < last);
        is_ordered
            && before < self.next
            && appends.back().is_none_or(|&(last, _)| last.next() == self.next)
            && appends.iter().map(|(_, bytes)| bytes).sum::<usize>() == *bytes
    }

    /// Starts to send the snapshot that ends with `last`, from its first chunk on.
    pub fn begin_snapshot(&mut self, last: EntryId) {
        self.pace = Pace::Snapshot { last, offset: 0, asked: None };
    }

    /// Records that the follower has processed the chunk at `answered` and needs the one at `next`. That is usually the
    /// following chunk, or the first one if the follower has restarted. Ignores late responses, which do not name the
    /// current chunk.
    pub fn chunk_taken(&mut self, of: EntryId, answered: u64, next: u64) {
        if let Pace::Snapshot { last, offset, asked } = &mut self.pace
            && *last == of
            && *offset == answered
        {
            (*offset, *asked) = (next, None);
        }
    }

    /// Returns the chunk to send now, if any: the last entry of its snapshot and its offset. A chunk that was not
    /// answered within `patience` ticks is sent again.
    pub fn take_chunk(&mut self, now: Ticks, patience: u64) -> Option<(EntryId, u64)> {
        let Pace::Snapshot { last, offset, asked } = &mut self.pace else { return None };
        if asked.is_some_and(|asked| now < asked + patience) {
            return None;
        }
        *asked = Some(now);
        Some((*last, *offset))
    }

    /// Replaces the snapshot `of`, which can no longer be read, by the `newest` one. The first chunk follows after the
    /// usual wait.
    pub fn restart_snapshot(&mut self, of: EntryId, newest: EntryId) {
        if let Pace::Snapshot { last, offset, .. } = &mut self.pace
            && *last == of
        {
            (*last, *offset) = (newest, 0);
        }
    }

    /// Records that the follower does not have the entry at `prev`. `retry` is the last position at which both logs may
    /// match.
    ///
    /// Returns `false` if the response is outdated. It is then ignored.
    pub fn rejected(&mut self, prev: LogIndex, retry: LogIndex) -> bool {
        let stale = match self.pace {
            Pace::Replicate { .. } => prev <= self.matched,
            Pace::Probe { .. } => prev != self.next.previous(),
            Pace::Snapshot { .. } => true,
        };
        if stale {
            return false;
        }
        // In a pipeline, the follower may miss one message and reject all later ones. Start again from the last known
        // match.
        let known = if matches!(self.pace, Pace::Replicate { .. }) { self.matched } else { retry };
        self.next = known.min(prev.previous()).max(self.matched).next();
        self.pace = Pace::Probe { waiting: false };
        debug_assert!(self.is_sound(), "{self:?}");
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replicating(matched: u64, sent: &[u64]) -> Progress {
        let mut progress = Progress::new(LogIndex(matched + 1), Ticks(0));
        progress.accepted(LogIndex(matched), LogIndex(0));
        sent.iter().for_each(|&last| progress.sent(LogIndex(last), 100));
        progress
    }

    #[test]
    fn one_answer_frees_every_append_that_it_covers() {
        let mut progress = replicating(3, &[5, 7, 9]);
        let last = progress.next;
        assert!(!progress.is_ready(Window { appends: 3, bytes: 1000 }, last));
        assert!(!progress.is_ready(Window { appends: 4, bytes: 300 }, last));
        assert!(progress.is_ready(Window { appends: 4, bytes: 301 }, last));
        assert!(!progress.is_ready(Window { appends: 4, bytes: 301 }, last.previous()), "there is nothing to send");
        progress.accepted(LogIndex(7), LogIndex(0)); // the answer to 5 was lost
        assert_eq!(
            progress.pace,
            Pace::Replicate { in_flight: InFlight { appends: VecDeque::from([(LogIndex(9), 100)]), bytes: 100 } }
        );
        assert_eq!(progress.next, LogIndex(10));
    }

    #[test]
    fn who_is_far_away_gets_fewer_appends_and_larger_ones() {
        let window = Window { appends: 1000, bytes: 1 << 20 };
        let mut progress = replicating(1, &[2 * SHARES_IN_FLIGHT, 2 * SHARES_IN_FLIGHT + 2]);
        let next = progress.next;
        assert!(!progress.is_ready(window, next), "one entry, while two for each share are under way");
        assert!(progress.is_ready(window, next.next()), "two");
        progress.accepted(LogIndex(2 * SHARES_IN_FLIGHT), LogIndex(0));
        assert!(progress.is_ready(window, next), "one, as soon as little is under way");
    }

    #[test]
    fn a_late_answer_takes_nothing_back() {
        let mut progress = replicating(3, &[5, 7]);
        progress.accepted(LogIndex(7), LogIndex(0));
        progress.accepted(LogIndex(5), LogIndex(0));
        assert_eq!((progress.matched, progress.next), (LogIndex(7), LogIndex(8)));
        assert!(!progress.rejected(LogIndex(5), LogIndex(0)), "5 is known to match");
    }

    #[test]
    fn a_lost_append_sends_the_pipeline_back_to_where_it_agreed() {
        let mut progress = replicating(3, &[5, 7]);
        assert!(progress.rejected(LogIndex(5), LogIndex(3)));
        assert_eq!((progress.next, progress.pace.clone()), (LogIndex(4), Pace::Probe { waiting: false }));
        assert!(!progress.rejected(LogIndex(7), LogIndex(3)), "the second refusal says nothing new");
    }

    #[test]
    fn a_probe_goes_back_at_least_one_position_and_never_behind_the_match() {
        let mut progress = Progress::new(LogIndex(9), Ticks(0));
        assert!(progress.rejected(LogIndex(8), LogIndex(8)));
        assert_eq!(progress.next, LogIndex(8));
        assert!(progress.rejected(LogIndex(7), LogIndex(2)));
        assert_eq!(progress.next, LogIndex(3));
        assert!(!progress.rejected(LogIndex(7), LogIndex(1)), "repeated");
    }

    #[test]
    fn chunks_follow_their_answers_and_late_answers_mean_nothing() {
        let id = |index, term| EntryId { index: LogIndex(index), term: crate::raft::Term(term) };
        let mut progress = Progress::new(LogIndex(9), Ticks(0));
        progress.begin_snapshot(id(20, 2));
        assert_eq!(progress.take_chunk(Ticks(0), 300), Some((id(20, 2), 0)));
        assert_eq!(progress.take_chunk(Ticks(299), 300), None);
        progress.chunk_taken(id(20, 2), 0, 100);
        assert_eq!(progress.take_chunk(Ticks(299), 300), Some((id(20, 2), 100)));
        progress.chunk_taken(id(20, 2), 0, 100); // repeated
        progress.chunk_taken(id(19, 2), 100, 200); // of another snapshot
        assert_eq!(progress.take_chunk(Ticks(598), 300), None);
        assert_eq!(progress.take_chunk(Ticks(599), 300), Some((id(20, 2), 100)), "it was lost");
        progress.chunk_taken(id(20, 2), 100, 0); // it restarted
        assert_eq!(progress.take_chunk(Ticks(600), 300), Some((id(20, 2), 0)));
        progress.accepted(LogIndex(0), LogIndex(15));
        assert!(matches!(progress.pace, Pace::Snapshot { .. }), "a heartbeat was answered");
        progress.accepted(LogIndex(15), LogIndex(15));
        assert_eq!((progress.next, progress.pace), (LogIndex(16), Pace::Replicate { in_flight: InFlight::default() }));
    }

    #[test]
    fn a_snapshot_that_arrived_is_not_sent_again_although_the_log_begins_later_by_now() {
        let last = EntryId { index: LogIndex(20), term: crate::raft::Term(2) };
        let mut progress = Progress::new(LogIndex(9), Ticks(0));
        progress.begin_snapshot(last);
        progress.take_chunk(Ticks(0), 300);
        progress.accepted(LogIndex(20), LogIndex(25));
        assert_eq!((progress.next, progress.pace), (LogIndex(21), Pace::Replicate { in_flight: InFlight::default() }));
    }
}
