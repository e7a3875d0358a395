//! Finds the class of the wrong answer in a violation. The core cannot show it: only later operations tell an update that is
//! lost from one that was late.

use super::Conflict;
use crate::objects::{CasRegister, Counter, CounterOp, Entry, Model, Object, OpKind, Queue, QueueOp, WrongAnswer};
use std::collections::BTreeMap;

/// The number of operations before and after a wrong answer of a register that are examined.
const NEAR: usize = 200;
/// The number of last reads that show what a collection holds in the end. Each node may have answered one.
const LAST_READS: usize = 8;

impl<O: Object> Conflict<'_, O> {
    /// Returns an operation of the core with its whole answer.
    fn whole(&self, member: usize) -> &Entry<O::Op> {
        &self.history.entries[self.core.members[member]]
    }

    /// Returns the elements that the object held according to the core.
    fn held(&self) -> Vec<u32> {
        let model = &self.history.model;
        let named =
            self.entries.iter().flat_map(|entry| model.sees(&entry.op).into_iter().chain(model.brings(&entry.op)));
        named.chain(model.founders().into_iter().flatten()).collect()
    }

    /// Classifies a read of a set or a list. Returns `None` if it has each element of the core once.
    pub fn collection_class(&self, accused: usize) -> Option<WrongAnswer> {
        let (model, read) = (&self.history.model, self.whole(accused));
        let mut seen = model.sees(&read.op);
        seen.sort_unstable();
        if seen.windows(2).any(|pair| pair[0] == pair[1]) {
            return Some(WrongAnswer::Duplicated);
        }
        let missing = self.held().into_iter().find(|element| seen.binary_search(element).is_err())?;
        let later = self.history.entries.iter().rev().take_while(|entry| entry.call > read.call);
        let mut last = later.filter(|entry| model.kind(&entry.op) == OpKind::Pure).take(LAST_READS);
        let is_back = last.any(|entry| model.sees(&entry.op).contains(&missing));
        Some(if is_back { WrongAnswer::Stale } else { WrongAnswer::Lost })
    }
}

impl Conflict<'_, Queue> {
    pub fn queue_class(&self, accused: usize) -> WrongAnswer {
        let (op, all) = (self.whole(accused).op, &self.history.entries);
        let count = |op: QueueOp| all.iter().filter(|entry| entry.op == op).count();
        if let QueueOp::Dequeue(element) = op
            && count(op) > count(QueueOp::Enqueue(element)).max(1)
        {
            return WrongAnswer::Duplicated;
        }
        match self.held().into_iter().any(|element| count(QueueOp::Dequeue(element)) == 0) {
            true => WrongAnswer::Lost,
            false if op == QueueOp::Empty => WrongAnswer::Stale,
            false => WrongAnswer::Reordered,
        }
    }
}

impl Conflict<'_, CasRegister> {
    pub fn register_class(&self, accused: usize) -> Option<WrongAnswer> {
        let (model, all, wrong) = (&self.history.model, &self.history.entries, self.whole(accused));
        let (old, at) = (model.needs(&wrong.op)?, self.core.members[accused]);
        let near = &all[at.saturating_sub(NEAR)..all.len().min(at + NEAR)];
        let readers = || near.iter().filter(|entry| entry.required).filter_map(|it| Some((it, model.needs(&it.op)?)));
        // The call and the return of the only write of each value.
        let mut writes = BTreeMap::from([(model.initial(), Some((0, 0)))]);
        for (entry, value) in all.iter().filter_map(|entry| Some((entry, model.makes(&entry.op)?))) {
            writes.entry(value).and_modify(|write| *write = None).or_insert(Some((entry.call, entry.ret)));
        }
        let written = |value| writes.get(&value).copied().flatten();
        // A value that had replaced the one which the reader saw was seen after it.
        let is_stale = |reader: &Entry<_>, value| {
            let is_newer = |other| {
                written(value)
                    .zip(written(other))
                    .is_some_and(|((_, replaced), (call, ret))| other != value && replaced <= call && ret < reader.call)
            };
            readers().any(|(later, other)| later.call > reader.ret && is_newer(other))
        };
        let is_replaced = |reader: &Entry<_>, seen| {
            written(seen).is_some_and(|(_, replaced)| {
                let mut others = writes.iter().filter(|(value, _)| **value != seen).filter_map(|(_, write)| *write);
                others.any(|(call, ret)| replaced <= call && ret < reader.call)
            })
        };
        let again: Vec<_> = readers().filter(|(it, value)| *value == old && it.call >= wrong.call).collect();
        if again.iter().any(|(reader, _)| is_stale(reader, old)) {
            // An update that has come back may still be missing in the end.
            let last = all.iter().rfind(|it| it.required).and_then(|it| Some((it, model.needs(&it.op)?)));
            return last.is_none_or(|(last, seen)| !is_replaced(last, seen)).then_some(WrongAnswer::Stale);
        }
        // After two concurrent writes, either of two different answers may be the wrong one.
        let follows = |entry: &Entry<_>| {
            let is_later = model.needs(&entry.op) == Some(old) || written(old).is_none_or(|(_, ret)| ret <= entry.call);
            let has_happened = |made| entry.required || readers().any(|(_, seen)| seen == made);
            let is_other = entry.call != wrong.call && entry.call < wrong.ret;
            is_other && is_later && model.makes(&entry.op).is_some_and(|made| made != old && has_happened(made))
        };
        let is_built_on = again.iter().any(|(reader, _)| model.makes(&reader.op).is_some()) && all.iter().any(follows);
        let is_last = all[at..].iter().all(|entry| model.needs(&entry.op) == Some(old));
        let stays = is_replaced(wrong, old) && (again.len() > 2 || is_last);
        (is_built_on || stays && !readers().any(|(reader, value)| is_stale(reader, value))).then_some(WrongAnswer::Lost)
    }
}

impl Conflict<'_, Counter> {
    pub fn counter_class(&self, accused: usize) -> Option<WrongAnswer> {
        let (all, initial, wrong) = (&self.history.entries, self.history.model.initial(), self.whole(accused));
        let delta = |entry: &Entry<CounterOp>| i128::from(entry.op.delta());
        // The sum before an answer, and the least and the most that can have been added.
        let bounded = |entry: &Entry<CounterOp>| {
            let sum = entry.op.sum()?;
            let (mut least, mut most) = (0, 0);
            for other in all.iter().filter(|other| other.call < entry.ret && other.call != entry.call) {
                let (delta, is_over) = (delta(other), other.ret < entry.call);
                least += if is_over { delta } else { delta.min(0) };
                most += if is_over { delta } else { delta.max(0) };
            }
            Some((sum - delta(entry) - initial, least, most))
        };
        let ((sum, _, most), (last, least_last, most_last)) = (bounded(wrong)?, all.iter().rev().find_map(bounded)?);
        if all.iter().any(|entry| delta(entry) < 0) {
            // A sum that is too high may lack a subtraction.
            return (!(least_last..=most_last).contains(&last)).then_some(WrongAnswer::Lost);
        }
        match sum {
            _ if sum < 0 || sum > 2 * most => Some(WrongAnswer::Invented),
            _ if sum > most => Some(WrongAnswer::Duplicated),
            _ if last < least_last => Some(WrongAnswer::Lost),
            _ => (last == most_last).then_some(WrongAnswer::Stale),
        }
    }
}
