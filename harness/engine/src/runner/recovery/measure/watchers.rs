//! Turns the operations of each client that only watches into a series. A watch may succeed and bring nothing, so a try is
//! judged by the changes that it brings.

use super::{
    Calm,
    series::{Answer, Failure, Series, Try},
};
use crate::{
    history::{Operation, Outcome},
    test::Ability,
    verdict::{Retry, RetryOutcome},
};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// A watcher that has only just subscribed may rightly get nothing a few times.
const EMPTY_ANSWERS_MIN: usize = 20;
/// A watcher with so many errors in a row may ask a follower. The series of the function `watch` judges errors.
const ERRORS_MAX: usize = 10;

/// Returns the series, and the watchers that cannot be measured. A process and its successors are one of `concurrency` clients.
pub(crate) fn series(operations: &[&Operation], concurrency: u64, calm: &Calm) -> (Vec<Series>, Vec<Retry>) {
    let mut clients = BTreeMap::<_, Vec<&Operation>>::new();
    for operation in operations {
        clients.entry(operation.process % concurrency).or_default().push(operation);
    }
    let writes = Writes::of(operations);
    let (mut all, mut unmeasured) = (Vec::new(), Vec::new());
    for watches in clients.values() {
        let is_watcher = watches.iter().all(|operation| operation.f == "watch");
        let last_answer = watches.iter().rev().take(ERRORS_MAX).find(|watch| watch.outcome == Outcome::Ok);
        if let (true, Some(last_answer)) = (is_watcher, last_answer) {
            let ability = Ability::Watcher { node: last_answer.node.as_deref().map(str::to_owned) };
            let mut watcher =
                Watcher { writes: &writes, calm, got: BTreeSet::new(), checked: 0, empty_answers: 0, last_news: 0 };
            let answered = watches.iter().filter(|watch| watch.outcome == Outcome::Ok);
            let tries = Vec::from_iter(answered.filter_map(|watch| watcher.judge(watch)));
            // A stream may deliver only to clients that wait for longer than those of the workload do.
            if !watcher.got.is_empty() {
                all.push(Series { is_awaited: true, ..Series::new(ability, tries, calm) });
            } else if watcher.empty_answers >= EMPTY_ANSWERS_MIN && !writes.all.is_empty() {
                unmeasured.push(Retry::new(ability, RetryOutcome::NeverWorked, "it got no change"));
            }
        }
    }
    (all, unmeasured)
}

/// The acknowledged writes, in the order of their ends. The workload writes each value once.
struct Writes<'a> {
    all: Vec<&'a Operation>,
    by_value: BTreeMap<u64, usize>,
}

impl<'a> Writes<'a> {
    fn of(operations: &[&'a Operation]) -> Writes<'a> {
        let mut all = operations.to_vec();
        all.retain(|operation| operation.f == "write" && operation.outcome == Outcome::Ok);
        all.sort_by_key(|write| write.last_time());
        let by_value =
            all.iter().enumerate().filter_map(|(index, write)| Some((write.input[1].as_u64()?, index))).collect();
        Writes { all, by_value }
    }

    /// An item is `[position, key, value]`.
    fn index_of(&self, item: &Value) -> Option<usize> {
        let index = *self.by_value.get(&item[2].as_u64()?)?;
        if self.all[index].input[0] == item[1] { Some(index) } else { None }
    }

    fn count_before(&self, time: u64) -> usize {
        self.all.partition_point(|write| write.last_time() < time)
    }
}

struct Watcher<'a> {
    writes: &'a Writes<'a>,
    calm: &'a Calm,
    /// The indices of the writes that it has got.
    got: BTreeSet<usize>,
    /// The writes before this index have come, or have counted as missed.
    checked: usize,
    empty_answers: usize,
    /// The end of the last answer that brought a change, in ns.
    last_news: u64,
}

impl Watcher<'_> {
    /// Returns the try that an answer amounts to, if it shows anything.
    fn judge(&mut self, watch: &Operation) -> Option<Try> {
        let after = watch.input["after"].as_u64();
        let items = Vec::from_iter(watch.output.as_array()?.iter().filter(|item| item[0].as_u64() > after));
        let answer = if items.is_empty() { self.judge_empty(watch)? } else { self.judge_news(watch, &items)? };
        Some(Try { begun: watch.call_time, ended: watch.last_time(), answer })
    }

    fn judge_empty(&mut self, watch: &Operation) -> Option<Answer> {
        self.empty_answers += 1;
        let heal = self.calm.heal_before(watch.call_time, watch.last_time())?;
        let due = self.writes.all.get(self.writes.count_before(self.last_news))?.last_time();
        // After an outage, the next attempt of a retry with backoff may take as long again.
        let backoff = heal.saturating_sub(due);
        let waited = self.calm.load_between(heal.max(due), watch.call_time);
        // A write that has ended after the last answer may have been in that answer.
        let is_behind = (self.writes.count_before(self.last_news)..self.writes.count_before(watch.call_time))
            .any(|index| !self.got.contains(&index));
        if is_behind
            && self.empty_answers >= EMPTY_ANSWERS_MIN
            && waited > self.calm.recovery + backoff.min(self.calm.recovery)
        {
            return Some(Answer::Failure(Failure::Stall, "it gets no more changes".into()));
        }
        None
    }

    fn judge_news(&mut self, watch: &Operation, items: &[&Value]) -> Option<Answer> {
        self.empty_answers = 0;
        self.last_news = watch.last_time();
        if items.iter().any(|item| item[1].is_null()) {
            // The system has announced that changes are missing, and the history does not say which.
            let begun = self.writes.all.iter().enumerate().filter(|(_, write)| write.call_time < watch.last_time());
            self.got.extend(begun.map(|(index, _)| index));
        }
        let indices = Vec::from_iter(items.iter().filter_map(|item| self.writes.index_of(item)));
        self.got.extend(&indices);
        let newest = indices.iter().map(|index| self.writes.all[*index].call_time).max()?;
        // The stream is in order, so it has had each write that ended before that one began.
        let earlier = self.writes.count_before(newest).max(self.checked);
        let missed = (self.checked..earlier).find(|index| !self.got.contains(index));
        self.checked = earlier;
        match missed {
            Some(_) => Some(Answer::Failure(Failure::Forbidden, "it misses changes".into())),
            // It may have had older changes in a buffer.
            None if watch.call_time >= self.calm.last_heal() && newest < self.calm.last_heal() => None,
            None => Some(Answer::Success),
        }
    }
}
