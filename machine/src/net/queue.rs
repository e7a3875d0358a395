//! The queue for messages that have arrived and are not due yet: those of one connection through a proxy, or all packets
//! of a link through a switch.

use super::{
    counter::Counters,
    fate::{Fate, Flip},
    frame::FRAME_LENGTH_BYTES,
    rule::ActiveRule,
    table::LinkState,
};
use std::{collections::BTreeMap, time::Duration};
use tokio::time::Instant;

/// When this many bytes wait, a proxy stops reading until some of them were forwarded, which blocks the sender. A switch
/// drops further packets.
pub(super) const WAITING_BYTES_MAX: usize = 16 << 20;

/// Messages that are forwarded together.
#[derive(Default)]
pub(super) struct Batch {
    pub bytes: Vec<u8>,
    /// The end of each message, as an offset in `bytes`.
    pub ends: Vec<usize>,
    /// The number of messages that were overtaken by later ones.
    pub reordered: usize,
    /// The number of messages that had to wait because of the link's rate limit.
    pub throttled: usize,
    /// Whether the last message is corrupted. The others never are.
    pub ends_corrupted: bool,
}

/// A message that is due.
pub(super) struct DueMessage {
    pub bytes: Vec<u8>,
    /// The bit to flip, if the message is to be corrupted.
    pub flip: Option<Flip>,
    /// Whether a later message was taken out before.
    pub is_reordered: bool,
    /// Whether the message had to wait because of the link's rate limit.
    pub is_throttled: bool,
}

struct Message {
    bytes: Vec<u8>,
    arrived: Instant,
    fate: Fate,
}

/// The waiting messages, in the order in which they are due.
#[derive(Default)]
pub(super) struct Queue {
    /// Each key consists of the time when the message is due, and its number in order of arrival.
    messages: BTreeMap<(Instant, u64), Message>,
    bytes: usize,
    /// The number of messages that were ever added.
    pushed: u64,
    /// The highest number of a message that was taken out.
    taken: u64,
    /// When the last message is due that the next one must not overtake.
    last_due: Option<Instant>,
    /// The counts of the link when [`follow`](Queue::follow) was last called.
    cuts_made: u64,
    rules_removed: u64,
}

impl Queue {
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub fn len(&self) -> usize {
        self.messages.len()
    }

    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn has_room(&self) -> bool {
        self.bytes < WAITING_BYTES_MAX
    }

    /// Returns when the first message is due and the link is free to carry it.
    pub fn next(&self, rules: &[ActiveRule]) -> Option<Instant> {
        let due = self.messages.first_key_value().map(|((due, _), _)| *due);
        due.max(busy_until(rules))
    }

    /// Decides what the rules do to a message that arrived after all others, and adds its remaining copies. Returns whether
    /// there are any.
    pub fn admit(&mut self, message: &[u8], arrived: Instant, rules: &[ActiveRule], counters: &Counters) -> bool {
        let (copies, pushed) = (rules.iter().map(ActiveRule::copies).sum(), self.pushed);
        counters.lock().messages_duplicated += copies as u64;
        for _ in 0..=copies {
            let mut fate = Fate::default();
            rules.iter().for_each(|rule| rule.decide(&mut fate));
            if fate.is_lost {
                counters.lock().messages_lost += 1;
                continue;
            }
            let is_delayed = fate.holds.iter().any(|hold| !hold.is_overtaken && !hold.time.is_zero());
            counters.lock().messages_delayed += u64::from(is_delayed);
            self.push(message.to_vec(), arrived, fate);
        }
        self.pushed > pushed
    }

    /// Adds a message that arrived after all others.
    fn push(&mut self, bytes: Vec<u8>, arrived: Instant, fate: Fate) {
        self.bytes += bytes.len();
        self.pushed += 1;
        self.place(self.pushed, Message { bytes, arrived, fate });
    }

    fn place(&mut self, number: u64, message: Message) {
        let time = |is_overtaken| {
            let holds = message.fate.holds.iter().filter(|hold| hold.is_overtaken == is_overtaken);
            holds.fold(Duration::ZERO, |sum, hold| sum.saturating_add(hold.time))
        };
        let in_order = message.arrived + time(false);
        let in_order = self.last_due.map_or(in_order, |last| last.max(in_order));
        self.last_due = Some(in_order);
        self.messages.insert((in_order + time(true), number), message);
    }

    /// Takes out the messages that are due, as far as the link's rate limit allows. If `may_corrupt` is true, a message
    /// that is to be corrupted is the last of them.
    pub fn take_due(&mut self, now: Instant, rules: &[ActiveRule], may_corrupt: bool) -> Batch {
        let mut batch = Batch::default();
        while let Some(mut message) = self.take_next(now, rules) {
            batch.throttled += usize::from(message.is_throttled);
            batch.reordered += usize::from(message.is_reordered);
            if let Some(flip) = message.flip.filter(|_| may_corrupt) {
                flip.apply(&mut message.bytes[FRAME_LENGTH_BYTES..]);
                batch.ends_corrupted = true;
            }
            batch.bytes.extend_from_slice(&message.bytes);
            batch.ends.push(batch.bytes.len());
            if batch.ends_corrupted {
                break;
            }
        }
        batch
    }

    /// Takes out the next message, if it is due and the link is free to carry it.
    pub fn take_next(&mut self, now: Instant, rules: &[ActiveRule]) -> Option<DueMessage> {
        let busy_until = busy_until(rules);
        let first = self.messages.first_entry().filter(|first| first.key().0 <= now && busy_until <= Some(now))?;
        let ((due, number), Message { bytes, fate, .. }) = first.remove_entry();
        self.bytes -= bytes.len();
        rules.iter().for_each(|rule| rule.carry(bytes.len(), now));
        let is_reordered = number < self.taken;
        self.taken = self.taken.max(number);
        Some(DueMessage { bytes, flip: fate.flip, is_reordered, is_throttled: busy_until > Some(due) })
    }

    /// Applies the changes of the link since the last call. A cut drops all waiting messages, even if the link was
    /// restored in the meantime. A rule that was removed releases the messages that it held back. Returns the numbers
    /// of dropped messages and bytes.
    pub fn follow(&mut self, link: &LinkState) -> (usize, usize) {
        let mut dropped = (0, 0);
        if self.cuts_made != link.cuts_made {
            self.cuts_made = link.cuts_made;
            dropped = (self.len(), self.bytes);
            self.messages.clear();
            (self.bytes, self.last_due) = (0, None);
        }
        if self.rules_removed != link.rules_removed {
            self.rules_removed = link.rules_removed;
            self.last_due = None;
            let mut messages: Vec<_> = std::mem::take(&mut self.messages).into_iter().collect();
            messages.sort_by_key(|((_, number), _)| *number);
            for ((_, number), mut message) in messages {
                let is_in_force = |id| link.rules.iter().any(|rule| rule.id == id);
                message.fate.holds.retain(|hold| is_in_force(hold.rule));
                message.fate.flip = message.fate.flip.filter(|flip| is_in_force(flip.rule));
                self.place(number, message);
            }
        }
        dropped
    }
}

/// Returns until when the link is busy, if its rate is limited.
fn busy_until(rules: &[ActiveRule]) -> Option<Instant> {
    rules.iter().filter_map(ActiveRule::busy_until).max()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::{
        fate::Hold,
        rule::{Rule, RuleId},
    };

    const FIRST: RuleId = RuleId(1);
    const SECOND: RuleId = RuleId(2);

    fn hold(rule: RuleId, millis: u64) -> Hold {
        Hold { rule, time: Duration::from_millis(millis), is_overtaken: false }
    }

    fn hold_back(rule: RuleId, millis: u64) -> Hold {
        Hold { is_overtaken: true, ..hold(rule, millis) }
    }

    fn held(holds: Vec<Hold>) -> Fate {
        Fate { holds, ..Fate::default() }
    }

    fn link(rules: &[RuleId], rules_removed: u64, cuts_made: u64) -> LinkState {
        let rule = Rule::Loss { probability: 0.0 };
        let rules = rules.iter().map(|id| ActiveRule::new(*id, rule, 0)).collect();
        LinkState { rules, rules_removed, cuts_made, ..LinkState::default() }
    }

    /// Returns the messages, each of one byte, that are due this many milliseconds after the start.
    fn due(queue: &mut Queue, start: Instant, millis: u64) -> Vec<u8> {
        let batch = queue.take_due(start + Duration::from_millis(millis), &[], true);
        assert_eq!(batch.ends, (1..=batch.bytes.len()).collect::<Vec<_>>());
        batch.bytes
    }

    #[test]
    fn messages_are_due_in_the_order_in_which_they_arrived() {
        let (start, mut queue) = (Instant::now(), Queue::default());
        queue.push(vec![1], start, held(vec![hold(FIRST, 10)]));
        queue.push(vec![2], start, held(vec![hold(FIRST, 30)]));
        queue.push(vec![3], start, held(vec![hold(FIRST, 20)]));
        queue.push(vec![4], start, Fate::default());
        assert!(due(&mut queue, start, 9).is_empty());
        assert_eq!(due(&mut queue, start, 10), [1]);
        assert!(due(&mut queue, start, 29).is_empty());
        assert_eq!(due(&mut queue, start, 30), [2, 3, 4]);
        assert!(queue.is_empty());
    }

    #[test]
    fn message_that_is_held_back_is_overtaken_and_holds_nobody_up() {
        let (start, mut queue) = (Instant::now(), Queue::default());
        queue.push(vec![1], start, held(vec![hold(FIRST, 10), hold_back(SECOND, 20)]));
        queue.push(vec![2], start, held(vec![hold(FIRST, 10)]));
        queue.push(vec![3], start, held(vec![hold(FIRST, 30)]));
        queue.push(vec![4], start, held(vec![hold(FIRST, 30), hold_back(SECOND, 20)]));
        assert_eq!(due(&mut queue, start, 10), [2]);
        let batch = queue.take_due(start + Duration::from_millis(30), &[], true);
        assert_eq!((batch.bytes, batch.reordered), (vec![1, 3], 1));
        assert!(due(&mut queue, start, 49).is_empty());
        queue.follow(&link(&[FIRST], 1, 0));
        assert_eq!(due(&mut queue, start, 30), [4]);
    }

    #[test]
    fn rule_that_is_removed_lets_go_and_the_others_do_not() {
        let (start, mut queue) = (Instant::now(), Queue::default());
        queue.push(vec![1], start, held(vec![hold(FIRST, 100)]));
        queue.push(vec![2], start, held(vec![hold(FIRST, 100), hold(SECOND, 50)]));
        queue.push(vec![3], start, held(vec![hold(FIRST, 100)]));
        assert!(due(&mut queue, start, 99).is_empty());
        assert_eq!(queue.follow(&link(&[SECOND], 1, 0)), (0, 0));
        assert_eq!(due(&mut queue, start, 49), [1]);
        assert_eq!(due(&mut queue, start, 50), [2, 3]);
    }

    #[test]
    fn cut_that_is_over_already_drops_what_waited_and_nothing_else() {
        let (start, mut queue) = (Instant::now(), Queue::default());
        queue.push(vec![1; 5], start, held(vec![hold(FIRST, 100)]));
        queue.push(vec![2; 6], start, held(vec![hold(FIRST, 100)]));
        assert_eq!(queue.follow(&link(&[FIRST], 0, 1)), (2, 11));
        queue.push(vec![3], start, held(vec![hold(FIRST, 50)]));
        assert_eq!(queue.follow(&link(&[FIRST], 0, 1)), (0, 0));
        assert_eq!(due(&mut queue, start, 50), [3]);
    }

    #[test]
    fn a_full_queue_has_room_again_when_something_was_taken() {
        let (start, mut queue) = (Instant::now(), Queue::default());
        queue.push(vec![0; WAITING_BYTES_MAX - 1], start, Fate::default());
        assert!(queue.has_room());
        queue.push(vec![0], start, held(vec![hold(FIRST, 10)]));
        assert!(!queue.has_room());
        queue.take_due(start, &[], true);
        assert!(queue.has_room());
        assert_eq!((queue.len(), queue.bytes()), (1, 1));
    }

    #[test]
    fn batch_ends_with_the_message_that_is_corrupted() {
        let corrupt = || Fate { flip: Some(Flip { rule: FIRST, random: 0 }), ..Fate::default() };
        let (start, mut queue) = (Instant::now(), Queue::default());
        queue.push(vec![0; 8], start, Fate::default());
        queue.push(vec![0; 8], start, corrupt());
        queue.push(vec![0; 8], start, corrupt());
        let batch = queue.take_due(start, &[], true);
        assert_eq!((batch.ends, batch.bytes[12], batch.ends_corrupted), (vec![8, 16], 1, true));
        let batch = queue.take_due(start, &[], false);
        assert_eq!((batch.bytes, batch.ends_corrupted), (vec![0; 8], false));

        queue.push(vec![0; 8], start, corrupt());
        queue.follow(&link(&[], 1, 0));
        assert_eq!(queue.take_due(start, &[], true).bytes, [0; 8], "the rule was taken back");
    }
}
