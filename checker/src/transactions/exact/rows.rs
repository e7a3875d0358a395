//! The rules that an order must keep for those steps on rows whose answers have several explanations.

use super::rules::{Fact, Keys};
use super::{Reads, demands};
use crate::ordering::{CHOICES_MAX, Choice, Steps, Way};
use crate::transactions::Model;
use crate::transactions::graph::reason;
use crate::transactions::history::History;
use crate::transactions::history::rows::{Answer, Function};
use crate::transactions::list_append::{Doubt, Lists};

/// Returns whether a model forbids some explanation of an answer.
fn is_binding(doubt: &Doubt, model: Model) -> bool {
    match model {
        Model::ReadUncommitted => false,
        _ if doubt.step.answer == Answer::Present || doubt.own > 0 => true,
        Model::ReadCommitted => false,
        Model::RepeatableRead => doubt.step.function == Function::Read,
        _ => true,
    }
}

/// Returns whether the graph leaves open if the steps on rows keep the model.
pub fn are_open(lists: &Lists<'_>, model: Model, has_cycles: bool) -> bool {
    let time_suffices = !has_cycles || demands(model).1 & reason::REALTIME != 0;
    lists.doubts.iter().any(|doubt| is_binding(doubt, model) && !(doubt.is_settled_by_time && time_suffices))
}

pub struct RowRules<'a> {
    lists: &'a Lists<'a>,
    /// The binding doubts of each key.
    doubts: Vec<Vec<Doubt>>,
    /// For each key whose deleter is not known, the readers that must come before the deletion.
    finders: Vec<Vec<u32>>,
}

/// A step that did not find a row, although the order has enough appends before it.
struct Miss {
    doubt: Doubt,
    /// The step may be right without a deletion if it comes before one of these.
    appenders: Vec<u32>,
}

impl<'a> RowRules<'a> {
    /// Returns `None` if the history has no steps on rows, or if these rules cannot express the model.
    pub fn new(history: &History, lists: &'a Lists<'a>, model: Model) -> Option<RowRules<'a>> {
        if !history.has_rows() || demands(model).0 == Reads::Consistent {
            return None;
        }
        let (mut doubts, mut finders) = (vec![Vec::new(); history.keys()], vec![Vec::new(); history.keys()]);
        for doubt in lists.doubts.iter().filter(|doubt| is_binding(doubt, model)) {
            doubts[doubt.step.key as usize].push(*doubt);
        }
        let keeps_predicates = demands(model).1 & reason::PREDICATE != 0;
        for id in history.ids() {
            let read = history.ops(id).iter().filter(|op| op.is_read()).map(|op| op.key());
            let found = history.rows(id).iter().filter(|step| keeps_predicates && step.answer == Answer::Present);
            for key in read.chain(found.map(|step| step.key)) {
                let row = lists.row(key);
                if row.deleter.is_none() && !row.possible_deleters.is_empty() {
                    finders[key as usize].push(id);
                }
            }
        }
        Some(RowRules { lists, doubts, finders })
    }

    /// Finds answers about a row that the order does not explain.
    pub fn broken(&self, keys: &Keys<'_>, key: usize, place: &[u32], steps: &mut Steps) -> Vec<Choice<Fact<'a>>> {
        let (row, doubts) = (self.lists.row(key as u32), &self.doubts[key]);
        if doubts.is_empty() {
            return Vec::new();
        }
        let mut appenders = row.appenders.clone();
        crate::sort::by_number(&mut appenders, |&(id, _)| u64::from(place[keys.commit(id) as usize]));
        steps.spend(2 * appenders.len());
        let (mut choices, mut misses) = (Vec::new(), Vec::new());
        for &doubt in doubts {
            steps.spend(appenders.len().min(doubt.step.length as usize) + self.finders[key].len());
            let start = keys.start(doubt.reader);
            let others = || appenders.iter().copied().filter(|&(id, _)| id != doubt.reader);
            let mut earlier = others().take_while(|&(id, _)| place[keys.commit(id) as usize] < place[start as usize]);
            if doubt.step.answer == Answer::Absent {
                misses.extend(self.miss(doubt, earlier));
            } else if earlier.next().is_none() {
                let ways = others().map(|(id, _)| Way::Before(keys.commit(id), start)).collect();
                choices.push(Choice { fact: Fact::Found(doubt), ways });
            }
        }
        // Of several possible deleters, the same one has to explain all misses.
        let together = if row.possible_deleters.len() > 1 { misses.len().max(1) } else { 1 };
        choices.extend(misses.chunks(together).filter_map(|misses| self.without_deletion(keys, misses, place)));
        choices.truncate(CHOICES_MAX);
        choices
    }

    /// Returns a miss if the `earlier` appenders make the row long enough.
    fn miss(&self, doubt: Doubt, earlier: impl Iterator<Item = (u32, u32)>) -> Option<Miss> {
        let (mut length, mut appenders) = (doubt.own, Vec::new());
        for (id, count) in earlier {
            length += count;
            if length >= doubt.step.length {
                appenders.push(id);
                return Some(Miss { doubt, appenders });
            }
            // An append that was read precedes the later ones in each order, so it adds no way.
            if self.lists.row(doubt.step.key).unread.binary_search(&id).is_ok() {
                appenders.push(id);
            }
        }
        None
    }

    /// Returns the ways to change the order, unless one deletion explains all misses.
    fn without_deletion(&self, keys: &Keys<'_>, misses: &[Miss], place: &[u32]) -> Option<Choice<Fact<'a>>> {
        let key = misses[0].doubt.step.key;
        let row = self.lists.row(key);
        let is_reversed = |&(first, second): &(u32, u32)| place[second as usize] < place[first as usize];
        let (mut links, mut blamed, mut holders) = (Vec::new(), Vec::new(), Vec::new());
        for &deleter in &row.possible_deleters {
            let link = |miss: &Miss| (keys.commit(deleter), keys.start(miss.doubt.reader));
            if let Some(at) = misses.iter().position(|miss| !self.lists.may_see(miss.doubt.reader, deleter)) {
                blamed.push(at);
            } else if let Some(at) = misses.iter().position(|miss| is_reversed(&link(miss))) {
                blamed.push(at);
                links.push(link(&misses[at]));
            } else if row.deleter.is_some() {
                // The graph has the links that lead to a known deleter.
                return None;
            } else {
                let finders = self.finders[key as usize].iter().map(|&id| (keys.start(id), keys.commit(deleter)));
                let appenders = row.appenders.iter().map(|&(id, _)| (keys.commit(id), keys.start(deleter)));
                let link = finders.chain(appenders).find(is_reversed)?;
                links.push(link);
                holders.push(keys.id(link.0));
            }
        }
        if blamed.is_empty() {
            blamed.push(0);
        }
        blamed.sort_unstable();
        blamed.dedup();
        for Miss { doubt, appenders } in blamed.iter().map(|&at| &misses[at]) {
            links.extend(appenders.iter().map(|&id| (keys.start(doubt.reader), keys.commit(id))));
        }
        holders.dedup();
        let doubts = blamed.iter().map(|&at| misses[at].doubt).collect();
        let fact = Fact::NotFound { doubts, deleters: row.possible_deleters.clone(), holders };
        Some(Choice { fact, ways: links.into_iter().map(|(first, second)| Way::Before(first, second)).collect() })
    }
}
