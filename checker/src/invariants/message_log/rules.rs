//! The rules for one log. Each violation is shown by at most three operations.

use super::log::{COMMIT, LIST, Log, POLL, Poll, SEND};
use crate::{
    Violation, WitnessOperation,
    history::{Invocation, Operation, Outcome},
    invariants::patience::LastProgress,
    promise::Ending,
    property::Property,
    remark::Survivor,
};
use rustc_hash::FxHashMap;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The number of characters of a result that a proof quotes.
const QUOTED_MAX: usize = 80;

type Judged<T = ()> = Result<T, Box<Violation>>;
/// The message at each offset, with an operation that shows it there.
type Entries<'a> = BTreeMap<i64, (&'a Value, &'a Operation)>;

/// Returns the operations whose answers the verdict on this log still needs, or its first violation.
pub fn judge(log: &Log<'_>, ending: Ending, progress: LastProgress) -> Judged<Vec<Invocation>> {
    log.check_origins()?;
    let entries = log.entries()?;
    log.polls.iter().try_for_each(|poll| log.check_poll(poll, &entries))?;
    log.check_senders()?;
    log.check_lists(&entries)?;
    let mut needed = log.check_last_polls(&entries, ending, progress)?;
    needed.extend(log.check_last_lists(ending)?);
    Ok(needed)
}

impl<'a> Log<'a> {
    fn check_origins(&self) -> Judged {
        let sent: FxHashMap<&Value, u64> = self.sends.iter().map(|(send, _)| (&send.input[1], send.call)).collect();
        for Poll { operation, messages, .. } in &self.polls {
            let is_invented = |message| sent.get(message).is_none_or(|call| Some(*call) > operation.ret);
            if let Some((_, message)) = messages.iter().find(|(_, message)| is_invented(*message)) {
                let what = format!("a poll shows {message}, but no client had begun to send that, or its send failed");
                return self.accuse(Property::ImpossibleValue, &what, &[operation]);
            }
        }
        Ok(())
    }

    /// Returns the entries that the answers show, unless they contradict each other.
    fn entries(&self) -> Judged<Entries<'a>> {
        let sent = self.sends.iter().filter_map(|&(send, offset)| Some((offset?, &send.input[1], send)));
        let polled = (self.polls.iter())
            .flat_map(|poll| poll.messages.iter().map(|&(offset, message)| (offset, message, poll.operation)));
        let (mut entries, mut offsets) = (Entries::new(), FxHashMap::default());
        for (offset, message, operation) in sent.chain(polled) {
            let (other, first) = *entries.entry(offset).or_insert((message, operation));
            if other != message {
                let what = format!("offset {offset} has both {other} and {message}");
                self.accuse(Property::InconsistentOffset, &what, &[first, operation])?;
            }
            let (other, first) = *offsets.entry(message).or_insert((offset, operation));
            if other != offset {
                let what = format!("{message} has both offset {other} and offset {offset}");
                self.accuse(Property::DuplicatedMessage, &what, &[first, operation])?;
            }
        }
        Ok(entries)
    }

    /// A poll returns the entries from its offset on, in order and without leaving one out.
    fn check_poll(&self, Poll { operation, from, messages }: &Poll<'_>, entries: &Entries<'_>) -> Judged {
        let mut least = *from;
        for (offset, _) in messages {
            if *offset < least {
                let what = format!("a poll from {from} shows offset {offset} where {least} or more has to come");
                return self.accuse(Property::OrderOfOffsets, &what, &[operation]);
            }
            least = offset.saturating_add(1);
        }
        match messages.iter().zip(entries.range(from..)).find(|((offset, _), (due, _))| offset != *due) {
            Some(((offset, _), (due, (message, shown)))) => {
                let what =
                    format!("a poll from {from} shows offset {offset}, and leaves out {message} at offset {due}");
                self.accuse(Property::SkippedMessage, &what, &[shown, operation])
            }
            None => Ok(()),
        }
    }

    /// The offsets of one sender rise.
    fn check_senders(&self) -> Judged {
        let mut last = FxHashMap::default();
        for (send, offset) in self.sends.iter().filter_map(|&(send, offset)| Some((send, offset?))) {
            if let Some((before, higher)) = last.insert(send.process, (send, offset)).filter(|it| it.1 > offset) {
                let what = format!("process {} got offset {higher}, and then offset {offset}", send.process);
                return self.accuse(Property::OrderOfOffsets, &what, &[before, send]);
            }
        }
        Ok(())
    }

    /// A consumer that begins at a listed offset misses no message that is not committed. The offset may be old.
    fn check_lists(&self, entries: &Entries<'_>) -> Judged {
        // The highest offset of the first commits, for each number of them.
        let mut highest = vec![None];
        for &(commit, offset) in &self.commits {
            let before: Option<(&Operation, i64)> = highest[highest.len() - 1];
            highest.push(before.filter(|(_, before)| *before >= offset).or(Some((commit, offset))));
        }
        for (list, listed) in self.lists.iter().filter_map(|&(list, listed)| Some((list, listed?))) {
            let commit = highest[self.commits.partition_point(|(commit, _)| Some(commit.call) < list.ret)];
            let next = entries.range(commit.map_or(i64::MIN, |(_, offset)| offset.saturating_add(1))..).next();
            if let Some((offset, (_, shown))) = next.filter(|(offset, _)| **offset < listed) {
                let what =
                    format!("offset {listed} is listed as committed, but no client had committed offset {offset}");
                let proof = Vec::from_iter([*shown, list].into_iter().chain(commit.map(|(commit, _)| commit)));
                return self.accuse(Property::CommittedOffset, &what, &proof);
            }
        }
        Ok(())
    }

    /// Returns the time at which a final poll first showed each offset.
    pub fn finally_polled(&self, ending: Ending) -> BTreeMap<i64, u64> {
        let mut times = BTreeMap::new();
        for poll in self.polls.iter().filter(|poll| ending.is_final(poll.operation)) {
            for (offset, _) in &poll.messages {
                times.entry(*offset).or_insert(poll.operation.last_time());
            }
        }
        times
    }

    /// A final poll shows each acknowledged message. A poll may return few messages, so only one that begins after the
    /// message before it can prove its loss. A consumer does not know of gaps, so that poll is the one to ask for.
    fn check_last_polls(
        &self,
        entries: &Entries<'_>,
        ending: Ending,
        progress: LastProgress,
    ) -> Judged<Vec<Invocation>> {
        let seen = self.finally_polled(ending);
        let is_overdue = |poll| ending.is_late(poll) && progress.is_long_before(poll);
        let late = self.polls.iter().filter(|poll| is_overdue(poll.operation));
        let late: FxHashMap<i64, &Operation> = late.map(|poll| (poll.from, poll.operation)).collect();
        let mut needed = Vec::new();
        for &(send, offset) in &self.sends {
            let Some(offset) = offset.filter(|offset| !seen.contains_key(offset)) else { continue };
            let from = entries.range(..offset).next_back().map_or(offset.min(0), |(before, _)| before + 1);
            if let Some(poll) = late.get(&from).or(late.get(&offset)) {
                let what = format!("{} was acknowledged at offset {offset}, and no final poll shows it", send.input[1]);
                self.accuse(Property::LostMessage, &what, &[send, poll])?;
            }
            needed.push(Invocation::new(POLL, json!({self.key: from})));
        }
        Ok(needed)
    }

    /// In the end, some node lists one of the commits. Any of them may have overwritten the others.
    fn check_last_lists(&self, ending: Ending) -> Judged<Option<Invocation>> {
        let Some((commit, _)) = self.commits.iter().rfind(|(commit, _)| commit.outcome == Outcome::Ok) else {
            return Ok(None);
        };
        let lowest = self.commits.iter().map(|(_, offset)| *offset).min();
        let finals = || self.lists.iter().filter(|(list, _)| ending.is_final(list));
        // A server may leave out the offset 0, where consumers begin anyway.
        if finals().any(|(_, listed)| listed.or(Some(0)) >= lowest) {
            return Ok(None);
        }
        if let Some((list, _)) = finals().rfind(|(list, _)| ending.is_late(list)) {
            let what = "a commit was acknowledged, and in the end no node lists the offset of any commit";
            self.accuse(Property::CommittedOffset, what, &[commit, list])?;
        }
        Ok(Some(Invocation::new(LIST, json!([self.key]))))
    }

    /// Returns the commit of the highest offset that is listed in the end, and the last question for it, if a later commit
    /// of a higher offset was acknowledged.
    pub fn survivor(&self, ending: Ending) -> Option<(&'a Operation, Survivor<'a>)> {
        let finals = || self.lists.iter().filter(|(list, _)| ending.is_final(list));
        let listed = finals().map(|(_, listed)| listed.unwrap_or(0)).max()?;
        let covered = self.commits.iter().filter(|(_, offset)| *offset <= listed);
        let &(kept, _) = covered.max_by_key(|(commit, offset)| (*offset, commit.ret.unwrap_or(u64::MAX)))?;
        let is_later = |(commit, offset): &&(&Operation, i64)| *offset > listed && Survivor::is_outdated(kept, commit);
        let &(later, offset) = self.commits.iter().find(is_later)?;
        let (kept_value, later_value) = (format!("offset {listed}"), format!("offset {offset}"));
        let key = format!("the log `{}`", self.key);
        Some((finals().next_back()?.0, Survivor { key, kept, kept_value, later, later_value }))
    }

    /// Always returns a violation.
    fn accuse(&self, property: Property, what: &str, operations: &[&Operation]) -> Judged {
        let shown = operations.iter().map(|it| WitnessOperation::of(it, self.text(it))).collect();
        let summary = format!("in the log `{}`, {what}", self.key);
        Err(Box::new(Violation::listing(property.name(), (self.key, "[]"), summary, shown)))
    }

    /// Describes the part of an operation that concerns this log.
    fn text(&self, Operation { f, input, output, .. }: &Operation) -> String {
        let (asked, answer) = (&input[self.key], &output[self.key]);
        let mut answer = if answer.is_null() { "nothing".to_owned() } else { answer.to_string() };
        if let Some((end, _)) = answer.char_indices().nth(QUOTED_MAX) {
            answer.replace_range(end.., "…");
        }
        match f.as_str() {
            SEND => format!("send {} → offset {}", input[1], output[1][0]),
            POLL => format!("poll from {asked} → {answer}"),
            COMMIT => format!("commit offset {asked}"),
            _ => format!("list the committed offset → {answer}"),
        }
    }
}
