//! Reduces a history that has no order to a few operations that have no order either.
//!
//! If an operation is left out of a history, this must not create a new contradiction: without the write of 5, every
//! read of 5 looks wrong. So an operation that is left out is not ignored but *excused*. An excused pure operation is
//! removed, because it had no effect. Any other excused operation may have taken effect between its call and its
//! return, or not at all. Every order of the whole history is an order of the remaining operations together with the
//! excused ones. Therefore, if those have no order, the whole history has none. In addition, the resulting set is
//! closed: for every value that an operation saw, it contains a writer of that value, if any operation wrote it in
//! time.

use super::relevant::relevant;
use super::search::{Found, search};
use crate::{
    Budget,
    objects::{Entry, Model, NEVER, OpKind},
};
use rustc_hash::FxHashMap;
use std::collections::BTreeSet;
use std::hash::Hash;

/// A set of operations that have no order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Core {
    /// The positions of the operations in the entries, ascending.
    pub members: Vec<usize>,
    /// Whether the operations have no order by themselves, but have one as soon as any one of them is left out (with
    /// those that saw a value which then no operation writes). `false` if this is not so, or if the budget was not
    /// sufficient to show it.
    pub minimal: bool,
    /// The number of search steps that were needed.
    pub steps: u64,
    /// The elements to which the operations are restricted, or `None` if they are not restricted.
    pub elements: Option<Vec<u32>>,
}

/// The maximum number of operations that are tried one at a time from the start.
const FEW: usize = 8;

/// Reduces the operations `among`, which are positions in `entries` in ascending order. Every order of these operations
/// fails at the return at position `at`. If `among` does not contain all entries, it must contain a writer of every
/// value that its operations saw, and no other entry may write that value.
pub fn shrink<M: Model>(model: &M, entries: &[Entry<M::Op>], among: &[usize], at: u64, budget: Budget) -> Core {
    let mut shrinker = Shrinker::new(model, entries, among, at, budget);
    shrinker.cut(at);
    let kept = shrinker.latest(usize::MAX).unwrap_or_else(|| shrinker.base.iter().copied().collect());
    shrunk(shrinker, kept)
}

/// The maximum number of operations before a return among which [`nearby`] looks for a violation.
const NEARBY_MAX: usize = 256;

/// Looks for a violation among the operations shortly before the return at position `at`. Unlike [`shrink`], it does not
/// assume that there is one. Also returns the number of search steps.
pub fn nearby<M: Model>(model: &M, entries: &[Entry<M::Op>], at: u64, budget: Budget) -> (Option<Core>, u64) {
    let all: Vec<usize> = (0..entries.len()).collect();
    let mut shrinker = Shrinker::new(model, entries, &all, at, budget);
    shrinker.cut(at);
    let Some(kept) = shrinker.latest(NEARBY_MAX) else { return (None, shrinker.steps) };
    let core = shrunk(shrinker, kept);
    let steps = core.steps;
    (Some(core), steps)
}

/// Reduces the operations `kept`, which have no order even if the others are excused.
fn shrunk<M: Model>(mut shrinker: Shrinker<M>, mut kept: BTreeSet<usize>) -> Core {
    let (entries, at) = (shrinker.entries, shrinker.at);
    let mut minimal = shrinker.is_minimal(&kept);
    if !minimal {
        kept = shrinker.reduce(kept);
        minimal = shrinker.is_minimal(&kept);
    }
    // Some operations of the core may have returned only after the failing return. Their answers may show another
    // contradiction, which may be smaller.
    let later = kept.iter().map(|&i| entries[i].ret).filter(|&ret| ret != NEVER).max().unwrap_or(at);
    if !minimal && later > at {
        shrinker.cut(later);
        kept = shrinker.reduce(kept);
        minimal = shrinker.is_minimal(&kept);
    }
    Core { members: kept.into_iter().collect(), minimal, steps: shrinker.steps, elements: None }
}

/// Returns whether `op` saw or set another state than `state`.
fn objects<M: Model>(model: &M, op: &M::Op, state: M::State) -> bool {
    model.step(state, op) != Some(state) && model.makes(op) != Some(state)
}

/// The maximum number of earlier operations that are searched for one that contradicts an operation.
const LOOKED_BACK_MAX: usize = 64;

/// Finds the most common violation without a search: an operation `A` saw a state that had certainly been replaced. All
/// operations that could have set this state had returned before another operation `B` was called. `B` set or saw a
/// different state, and returned before `A` was called. Returns these two operations. Returns `None` if there are
/// general operations, because it is not known which states they set.
pub fn outdated<M: Model>(model: &M, entries: &[Entry<M::Op>]) -> Option<Core> {
    if entries.iter().any(|entry| model.kind(&entry.op) == OpKind::General) {
        return None;
    }
    let mut made_until: FxHashMap<M::State, u64> = FxHashMap::default();
    for (i, entry) in entries.iter().enumerate() {
        if let Some(seen) = model.needs(&entry.op).filter(|_| entry.required) {
            let is_source = |other: &Entry<M::Op>| model.makes(&other.op) == Some(seen);
            let until = made_until.get(&seen).copied().unwrap_or(0);
            let contradicts = |&j: &usize| {
                let Entry { op, ret, required, .. } = &entries[j];
                *required && *ret < entry.call && objects(model, op, seen)
            };
            let mut later = (0..i).rev().take(LOOKED_BACK_MAX).take_while(|&j| entries[j].call >= until);
            if let Some(other) = later.find(contradicts)
                && !entries[i + 1..].iter().take_while(|later| later.call < entry.ret).any(is_source)
            {
                return Some(Core { members: vec![other, i], ..Core::default() });
            }
        }
        if let Some(state) = model.makes(&entry.op) {
            let until = made_until.entry(state).or_default();
            *until = entry.ret.max(*until);
        }
    }
    None
}

/// Returns these entries as a core without reducing them, and determines whether the core is minimal.
pub fn as_core<M: Model>(model: &M, entries: &[Entry<M::Op>], members: &[usize], budget: Budget) -> Core {
    let mut shrinker = Shrinker::new(model, entries, members, NEVER, budget);
    shrinker.base = members.to_vec();
    let minimal = shrinker.is_minimal(&members.iter().copied().collect());
    Core { members: members.to_vec(), minimal, steps: shrinker.steps, elements: None }
}

/// Returns the position of the first call of an operation that sets each state, or adds each element: `of` says which.
fn first_calls<'e, Op: 'e, K: Eq + Hash>(
    entries: impl IntoIterator<Item = &'e Entry<Op>>,
    of: impl Fn(&Op) -> Option<K>,
) -> FxHashMap<K, u64> {
    let mut first: FxHashMap<K, u64> = FxHashMap::default();
    for entry in entries {
        if let Some(key) = of(&entry.op) {
            let call = first.entry(key).or_insert(entry.call);
            *call = entry.call.min(*call);
        }
    }
    first
}

struct Shrinker<'a, M: Model> {
    model: &'a M,
    entries: &'a [Entry<M::Op>],
    among: &'a [usize],
    /// The operations of `among` that can have contributed to the failure.
    base: Vec<usize>,
    /// The first call for each state, over all entries. `first_brought` has the same for elements.
    first_call: FxHashMap<M::State, u64>,
    first_brought: FxHashMap<u32, u64>,
    at: u64,
    budget: Budget,
    steps: u64,
}

impl<'a, M: Model> Shrinker<'a, M> {
    fn new(model: &'a M, entries: &'a [Entry<M::Op>], among: &'a [usize], at: u64, budget: Budget) -> Self {
        let first_call = first_calls(entries, |op| model.makes(op));
        let first_brought = first_calls(entries, |op| model.brings(op));
        Shrinker { model, entries, among, base: Vec::new(), first_call, first_brought, at, budget, steps: 0 }
    }

    /// Considers only what happened up to this position. Linearizability is closed under prefixes: an operation that
    /// was called later did not contribute to a failure here, and one that returned later contributed at most by its
    /// effect.
    fn cut(&mut self, at: u64) {
        let had_part =
            |entry: &Entry<M::Op>| entry.call < at && (entry.ret <= at || self.model.kind(&entry.op) != OpKind::Pure);
        self.base = self.among.iter().copied().filter(|&i| had_part(&self.entries[i])).collect();
        self.at = at;
    }

    /// Leaves out ever smaller portions as long as the remaining operations have no order (delta debugging, Zeller and
    /// Hildebrandt). For a core of k among n operations, this takes of the order of k·log n searches instead of n.
    ///
    /// An operation that could not be left out once cannot be left out later, when fewer operations remain. So each
    /// operation is tried alone only once.
    fn reduce(&mut self, mut kept: BTreeSet<usize>) -> BTreeSet<usize> {
        let mut portion = if kept.len() > FEW { kept.len() } else { 1 };
        loop {
            // Pure operations come first, because they can be left out alone. The operation that failed comes last,
            // because the violation is about it.
            let rank = |&i: &usize| {
                let entry = &self.entries[i];
                (entry.ret == self.at, self.model.kind(&entry.op) != OpKind::Pure, entry.call)
            };
            let mut order: Vec<usize> = kept.iter().copied().collect();
            crate::sort::by_key(&mut order, rank);
            portion = portion.div_ceil(2).max(1);
            for chunk in order.chunks(portion) {
                let mut rest = kept.clone();
                rest.retain(|i| !chunk.contains(i) || self.must_stay(*i));
                self.close(&mut rest);
                // If the operations have an order by themselves, they also have one with the excused operations. This
                // is faster to find out, so it is tried first.
                let has_none = |excuse| self.is_impossible(&rest, excuse) == Some(true);
                if rest.len() < kept.len() && !rest.is_empty() && [false, true].into_iter().all(has_none) {
                    kept = rest;
                }
            }
            if portion == 1 {
                return kept;
            }
        }
    }

    /// Returns the first guess that has no order, of those with up to `count_max` earlier operations.
    fn latest(&mut self, count_max: usize) -> Option<BTreeSet<usize>> {
        let all: BTreeSet<usize> = self.base.iter().copied().collect();
        let mut count = 1;
        while count <= count_max {
            let some = self.guess(&all, count)?;
            if some.len() < all.len() && self.is_impossible(&some, true) == Some(true) {
                return Some(some);
            }
            count *= 2;
        }
        None
    }

    /// Guesses a small set of operations that has no order. In most violations, an operation that ended before the
    /// accused one began shows another state. The set contains the accused operation, and the last operation that shows
    /// another state, or the last `count` operations of any kind if `count` is more than 1. It also contains the
    /// operations that set the states which all these needed. Returns `None` if `count` is more than half of all
    /// operations.
    fn guess(&self, all: &BTreeSet<usize>, count: usize) -> Option<BTreeSet<usize>> {
        if 2 * count > all.len() {
            return None;
        }
        let accused = all.iter().copied().find(|&i| self.entries[i].ret == self.at)?;
        let needed = self.model.needs(&self.entries[accused].op);
        let objects = |&i: &usize| needed.is_none_or(|state| objects(self.model, &self.entries[i].op, state));
        let mut some: BTreeSet<usize> = crate::sort::tree(all.iter().copied().filter(|&i| self.must_stay(i)));
        some.insert(accused);
        let was_over = |&i: &usize| self.entries[i].ret < self.entries[accused].call;
        let mut others = all.iter().rev().copied().filter(was_over);
        if count == 1 {
            some.extend(others.find(objects));
        } else {
            some.extend(others.take(count));
        }
        if self.model.avoids(&self.entries[accused].op).is_some() {
            some.extend(self.alibis(all));
        }
        self.open(&mut some, all);
        self.close(&mut some);
        Some(some)
    }

    /// Returns the first operation that saw the state of each overwrite that never returns. Without it, the overwrite
    /// could come at any later time, and excuse an operation that avoids a state.
    fn alibis(&self, all: &BTreeSet<usize>) -> Vec<usize> {
        let is_adrift = |entry: &&Entry<M::Op>| entry.ret == NEVER && self.model.kind(&entry.op) == OpKind::Overwrite;
        let mut unseen =
            first_calls(all.iter().map(|&i| &self.entries[i]).filter(is_adrift), |op| self.model.makes(op));
        let mut is_first = |entry: &Entry<M::Op>| {
            entry.ret <= self.at && self.model.needs(&entry.op).is_some_and(|state| unseen.remove(&state).is_some())
        };
        all.iter().copied().filter(|&i| is_first(&self.entries[i])).collect()
    }

    /// Adds the operations that set the states which these operations needed or avoided: for each, the last one that was
    /// called in time.
    fn open(&self, some: &mut BTreeSet<usize>, all: &BTreeSet<usize>) {
        let mut fresh: Vec<usize> = some.iter().copied().collect();
        while let Some(i) = fresh.pop() {
            let op = &self.entries[i].op;
            let Some(needed) = self.model.needs(op).or_else(|| self.model.avoids(op)) else { continue };
            let made = |&j: &usize| j != i && self.model.makes(&self.entries[j].op) == Some(needed);
            let in_time = |&j: &usize| self.entries[j].call < self.entries[i].ret;
            fresh.extend(all.iter().rev().copied().filter(in_time).find(made).filter(|&j| some.insert(j)));
        }
    }

    fn must_stay(&self, i: usize) -> bool {
        self.model.needs_all_changes() && self.model.kind(&self.entries[i].op) != OpKind::Pure
    }

    /// Repeatedly removes the operations that saw a value of which every writer has been left out.
    fn close(&self, kept: &mut BTreeSet<usize>) {
        loop {
            let here = first_calls(kept.iter().map(|&i| &self.entries[i]), |op| self.model.makes(op));
            let brought_here = first_calls(kept.iter().map(|&i| &self.entries[i]), |op| self.model.brings(op));
            let before = kept.len();
            kept.retain(|&i| {
                let entry = &self.entries[i];
                let fits = |state: M::State| self.model.step(state, &entry.op).is_some();
                let begun = |first: &FxHashMap<M::State, u64>| match self.model.needs(&entry.op) {
                    Some(state) => first.get(&state).is_some_and(|&call| call < entry.ret),
                    None => first.iter().any(|(&state, &call)| fits(state) && call < entry.ret),
                };
                // An operation that saw a value which no operation had begun to write stays, because it is the
                // violation.
                let is_fair = fits(self.model.initial()) || begun(&here) || !begun(&self.first_call);
                let brought = |first: &FxHashMap<u32, u64>, element| first.get(element).is_some_and(|&c| c < entry.ret);
                is_fair
                    && self
                        .model
                        .sees(&entry.op)
                        .iter()
                        .all(|element| brought(&brought_here, element) || !brought(&self.first_brought, element))
            });
            if kept.len() == before {
                return;
            }
        }
    }

    /// Returns whether these operations have no order. The others are excused if `excuse` is true, and absent
    /// otherwise. Returns `None` if the budget is not sufficient to decide.
    fn is_impossible(&mut self, kept: &BTreeSet<usize>, excuse: bool) -> Option<bool> {
        let excused = |i: usize| -> Option<Entry<M::Op>> {
            let entry = self.entries[i];
            if excuse && entry.ret > self.at {
                return Some(Entry { required: false, ret: NEVER, ..entry });
            }
            if kept.contains(&i) {
                return Some(entry);
            }
            let goes = !excuse || self.model.kind(&entry.op) == OpKind::Pure;
            (!goes).then_some(Entry { required: false, ..entry })
        };
        let entries: Vec<_> = self.base.iter().filter_map(|&i| excused(i)).collect();
        let budget = Budget { steps: self.budget.steps.saturating_sub(self.steps), ..self.budget };
        let (found, steps) = search(self.model, &relevant(self.model, &entries), budget);
        self.steps += steps;
        match found {
            Found::Order(_) => Some(false),
            Found::Nothing { .. } => Some(true),
            Found::GaveUp { .. } => None,
        }
    }

    fn is_minimal(&mut self, kept: &BTreeSet<usize>) -> bool {
        // It is already known that the operations have no order by themselves, because they have none even if the
        // others are excused.
        kept.iter().all(|i| {
            let mut rest = kept.clone();
            rest.remove(i);
            self.close(&mut rest);
            self.is_impossible(&rest, false) == Some(false)
        })
    }
}
