//! Client sessions, which ensure that a command that is sent twice is executed only once.
//!
//! A client that did not receive the reply to a command cannot know whether the command was executed, and sending it
//! again might execute it twice. So the client opens a session and numbers its commands. The state machine keeps the
//! latest replies of each session. If it receives a number again, it returns the earlier reply and executes nothing
//! (section 6.3 of the dissertation).
//!
//! Sessions are part of the replicated state, and only the log determines when one expires. The number of sessions and
//! the total size of their replies are limited. The session that was not used for the longest part of the log expires
//! first. A command in an expired session is rejected and never executed, because it may have been executed before.

use super::{chunked_map::ChunkedMap, reply::Reply};
use std::{collections::BTreeMap, sync::Arc};

/// The maximum number of sessions. All three limits affect the results of commands, so they must be the same on every
/// replica.
const SESSIONS_MAX: usize = 10_000;
/// The number of replies that a session keeps: those with the greatest sequence numbers. This is also the number of
/// commands that a client may have in progress at once.
pub const REPLIES_MAX: usize = 16;
/// The maximum total size of the replies of all sessions, in bytes.
const REPLY_BYTES_MAX: usize = 64 << 20;
/// The replies of a session are copied or freed within a millisecond if none is larger than this.
const LARGE_REPLY_BYTES: usize = 16 << 10;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sessions {
    sessions: ChunkedMap<u64, Session>,
    /// The sessions, by the number of the command that last used each of them.
    by_use: ChunkedMap<u64, u64>,
    kept: Kept,
}

/// Totals of the replies of all sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Kept {
    bytes: usize,
    /// The number of replies of more than [`LARGE_REPLY_BYTES`].
    large: usize,
}

impl Kept {
    fn add(&mut self, reply: &Reply) {
        let bytes = reply.bytes();
        self.bytes += bytes;
        self.large += usize::from(bytes > LARGE_REPLY_BYTES);
    }

    fn remove(&mut self, reply: &Reply) {
        let bytes = reply.bytes();
        self.bytes -= bytes;
        self.large -= usize::from(bytes > LARGE_REPLY_BYTES);
    }
}

/// A client's session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Session {
    /// The number of the command that last used the session.
    pub used: u64,
    /// The greatest sequence number whose reply was removed. Up to this number, no replies are kept.
    pub forgotten: u64,
    /// The replies by sequence number.
    pub replies: Arc<BTreeMap<u64, Reply>>,
}

impl Sessions {
    /// Opens a session. `now` is the number of the current command, and becomes the ID of the session.
    pub fn open(&mut self, now: u64) {
        self.restore(now, Session { used: now, forgotten: 0, replies: Arc::default() });
        while self.sessions.len() > SESSIONS_MAX {
            self.expire_one();
        }
    }

    /// Inserts a session with its earlier state. Returns `false` if another session was last used by the same command,
    /// which is impossible in a valid state.
    pub fn restore(&mut self, id: u64, session: Session) -> bool {
        if self.by_use.insert(session.used, id).is_some() {
            return false;
        }
        session.replies.values().for_each(|reply| self.kept.add(reply));
        self.sessions.insert(id, session);
        true
    }

    /// Returns the reply to a command that must not be executed, or `None` if it must be executed. Marks the session as
    /// used by the command `now`.
    pub fn answer(&mut self, id: u64, sequence: u64, now: u64) -> Option<Reply> {
        let Some(session) = self.sessions.get_mut(&id) else {
            return Some(Reply::Error(format!(
                "SESSIONEXPIRED session {id} is unknown or has expired; not executed now"
            )));
        };
        self.by_use.remove(&session.used);
        self.by_use.insert(now, id);
        session.used = now;
        match session.replies.get(&sequence) {
            Some(reply) => Some(reply.clone()),
            None if sequence > session.forgotten => None,
            None => Some(Reply::Error(format!(
                "SEQUENCEEXPIRED number {sequence} of session {id} is too old for its reply to be kept; not executed now"
            ))),
        }
    }

    /// Stores the reply to a command that was executed.
    pub fn keep(&mut self, id: u64, sequence: u64, reply: Reply) {
        let Some(session) = self.sessions.get_mut(&id) else { return };
        self.kept.add(&reply);
        let replies = Arc::make_mut(&mut session.replies);
        replies.insert(sequence, reply);
        while replies.len() > REPLIES_MAX
            && let Some((forgotten, reply)) = replies.pop_first()
        {
            session.forgotten = forgotten;
            self.kept.remove(&reply);
        }
        // The current session was used last, so it would be the last one to expire.
        while self.kept.bytes > REPLY_BYTES_MAX && self.sessions.len() > 1 {
            self.expire_one();
        }
    }

    /// Returns whether a session keeps a large reply. A command of any other session may make it expire.
    pub fn has_large_reply(&self) -> bool {
        self.kept.large > 0
    }

    pub fn count(&self) -> usize {
        self.sessions.len()
    }

    /// Returns the greatest session ID.
    pub fn last_id(&self) -> Option<u64> {
        self.sessions.last().map(|(id, _)| *id)
    }

    /// Returns all sessions with their IDs, ordered by ID.
    pub fn iter(&self) -> impl Iterator<Item = (u64, &Session)> {
        self.sessions.iter().map(|(id, session)| (*id, session))
    }

    /// Closes a session. Returns whether it existed.
    pub fn close(&mut self, id: u64) -> bool {
        let Some(session) = self.sessions.remove(&id) else { return false };
        self.by_use.remove(&session.used);
        session.replies.values().for_each(|reply| self.kept.remove(reply));
        true
    }

    /// Removes the replies of all sessions, for the seeded bug `snapshot-without-replies`.
    pub fn forget_replies(&mut self) {
        let ids: Vec<u64> = self.iter().map(|(id, _)| id).collect();
        for session in ids {
            self.sessions.get_mut(&session).into_iter().for_each(|session| session.replies = Arc::default());
        }
        self.kept = Kept::default();
    }

    /// Closes the session that was not used for the longest time.
    fn expire_one(&mut self) {
        if let Some((_, id)) = self.by_use.first() {
            self.close(*id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::{Change, Command, Query, Store, Work};
    use proptest::prelude::*;

    fn increment(session: u64, sequence: u64) -> Command {
        let work = Work::Change(Change::IncrBy { key: "n".into(), by: 1 });
        Command::InSession { session, sequence, work }
    }

    fn open(store: &mut Store) -> u64 {
        match store.apply(&<Command>::OpenSession) {
            Reply::Integer(id) => id.unsigned_abs(),
            reply => panic!("{reply:?}"),
        }
    }

    fn is_refused(reply: &Reply, word: &str) -> bool {
        matches!(reply, Reply::Error(line) if line.split(' ').next() == Some(word))
    }

    fn get(store: &Store) -> Reply {
        store.query(&Query::Get { key: "n".into() })
    }

    #[test]
    fn command_that_is_sent_again_gets_its_reply_and_is_not_executed() {
        let mut store = Store::new();
        let (one, other) = (open(&mut store), open(&mut store));
        assert_ne!(one, other);
        assert_eq!(store.apply(&increment(one, 1)), Reply::Integer(1));
        assert_eq!(store.apply(&increment(other, 1)), Reply::Integer(2));
        assert_eq!(store.apply(&increment(one, 1)), Reply::Integer(1));
        assert_eq!(store.apply(&increment(one, 2)), Reply::Integer(3));
        assert_eq!(get(&store), Reply::Bulk("3".into()));
    }

    #[test]
    fn closed_session_is_gone_with_its_replies_and_no_other_is() {
        let mut store = Store::new();
        let (one, other) = (open(&mut store), open(&mut store));
        assert_eq!(store.apply(&increment(one, 1)), Reply::Integer(1));
        assert_eq!(store.apply(&increment(other, 1)), Reply::Integer(2));
        let close = |id| Command::<bytes::Bytes>::CloseSession { session: id };
        assert_eq!(store.apply(&close(one)), Reply::Integer(1));
        // The client may repeat the command after a lost reply, or use a wrong session number.
        assert_eq!(store.apply(&close(one)), Reply::Integer(0));
        assert_eq!(store.apply(&close(other + 9)), Reply::Integer(0));
        assert_eq!(store.size().sessions, 1);
        assert!(is_refused(&store.apply(&increment(one, 1)), "SESSIONEXPIRED"));
        assert!(is_refused(&store.apply(&increment(one, 2)), "SESSIONEXPIRED"));
        assert_eq!(store.apply(&increment(other, 1)), Reply::Integer(2));
        assert_eq!(get(&store), Reply::Bulk("2".into()));
        // Closing a session also removes its last use and the size of its replies, so the result equals an empty state.
        assert_eq!(store.apply(&close(other)), Reply::Integer(1));
        assert_eq!(store.sessions, Sessions::default());
    }

    #[test]
    fn number_whose_reply_is_gone_is_refused() {
        let mut store = Store::new();
        let id = open(&mut store);
        let last = 2 * REPLIES_MAX as u64;
        (1..=last).filter(|sequence| *sequence != 3).for_each(|sequence| drop(store.apply(&increment(id, sequence))));
        let before = get(&store);
        for sequence in 1..=last - REPLIES_MAX as u64 {
            assert!(is_refused(&store.apply(&increment(id, sequence)), "SEQUENCEEXPIRED"), "{sequence}");
        }
        assert_eq!(
            store.apply(&increment(id, last - REPLIES_MAX as u64 + 1)),
            Reply::Integer((last - REPLIES_MAX as u64) as i64)
        );
        assert_eq!(get(&store), before);
    }

    #[test]
    fn commands_may_arrive_out_of_order_within_the_window() {
        let mut store = Store::new();
        let id = open(&mut store);
        assert_eq!(store.apply(&increment(id, 5)), Reply::Integer(1));
        assert_eq!(store.apply(&increment(id, 2)), Reply::Integer(2));
        assert_eq!(store.apply(&increment(id, 5)), Reply::Integer(1));
        assert_eq!(store.apply(&increment(id, 2)), Reply::Integer(2));
    }

    #[test]
    fn session_that_was_not_used_for_the_longest_expires() {
        let mut store = Store::new();
        let ids: Vec<u64> = (0..SESSIONS_MAX).map(|_| open(&mut store)).collect();
        assert_eq!(store.apply(&increment(ids[0], 1)), Reply::Integer(1));
        let newest = open(&mut store);
        assert!(is_refused(&store.apply(&increment(ids[1], 1)), "SESSIONEXPIRED"));
        assert!(is_refused(&store.apply(&increment(newest + 1, 1)), "SESSIONEXPIRED"));
        assert_eq!(get(&store), Reply::Bulk("1".into()), "what is refused is not executed");
        // A command that is answered with an earlier reply also counts as a use.
        assert_eq!(store.apply(&increment(ids[0], 1)), Reply::Integer(1));
        for _ in 1..SESSIONS_MAX {
            open(&mut store);
        }
        assert_eq!(store.apply(&increment(ids[0], 1)), Reply::Integer(1));
        assert!(is_refused(&store.apply(&increment(newest, 1)), "SESSIONEXPIRED"));
    }

    #[test]
    fn long_replies_end_the_sessions_that_were_not_used() {
        let mut store = Store::new();
        let value = bytes::Bytes::from(vec![0; 1 << 20]);
        let change = Change::Set { key: "k".into(), value, condition: crate::kv::Condition::Always, get: true };
        store.apply(&change.clone().into());
        let set = |session, sequence| Command::InSession { session, sequence, work: Work::Change(change.clone()) };
        let ids: Vec<u64> = (0..65).map(|_| open(&mut store)).collect();
        for id in &ids[..64] {
            assert!(matches!(store.apply(&set(*id, 1)), Reply::Bulk(_)));
        }
        // The last of these replies exceeded the limit. The session that was never used after it was opened expired
        // first, although it had no replies.
        assert!(is_refused(&store.apply(&set(ids[64], 1)), "SESSIONEXPIRED"));
        assert!(is_refused(&store.apply(&set(ids[0], 1)), "SESSIONEXPIRED"));
        assert!(matches!(store.apply(&set(ids[1], 1)), Reply::Bulk(_)));
        assert!(matches!(store.apply(&set(ids[1], 2)), Reply::Bulk(_)));
        assert!(is_refused(&store.apply(&set(ids[2], 2)), "SESSIONEXPIRED"));
        for sequence in 3..100 {
            assert!(matches!(store.apply(&set(ids[1], sequence)), Reply::Bulk(_)));
        }
    }

    proptest! {
        #[test]
        fn each_number_is_executed_once(steps in prop::collection::vec((0..4usize, 1..8u64), 0..100)) {
            let mut store = Store::new();
            let ids: Vec<u64> = (0..4).map(|_| open(&mut store)).collect();
            let mut replies = BTreeMap::new();
            for (session, sequence) in steps {
                let reply = store.apply(&increment(ids[session], sequence));
                let executed = replies.len() as i64;
                let first = replies.entry((session, sequence)).or_insert(Reply::Integer(executed + 1));
                prop_assert_eq!(&reply, first);
            }
        }
    }
}
