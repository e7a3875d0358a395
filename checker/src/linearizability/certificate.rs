//! Verifies the results of the engines. An order is replayed. An accusation needs a certificate: a proof that the
//! accused operations have no order, whatever the other operations did. The proof tries every order. It shares only the
//! model with the engines that find violations, so that it exposes an error in an engine.
//!
//! **Other operations.** Another operation that was called after the last return of the accused operations comes after
//! all of them, so it is ignored. (Only accused operations that certainly took effect count here.) Other pure
//! operations are ignored, because they have no effect. Any remaining operation may have taken effect between its call
//! and its return, or not at all. If the accused operations have no order together with these, the whole history has
//! none.
//!
//! **Irrelevant operations.** If the model [can be divided by element](Model::founders), operations on elements that no
//! accused operation names are ignored: an order of all operations remains an order without them. If all operations are
//! of the first three sorts of [`OpKind`], those that [`relevant_from`] removes are ignored.
//!
//! **Start state.** One accused operation may have returned before any other of them was called, and may show what the
//! object held after it: the value that it wrote or read. Every order of the whole history continues from that state
//! after this operation, without the operations that had returned before it was called. If the other accused operations
//! have no order from there, the whole history has none. If they have one, this proves nothing, and the orders are
//! tried from the initial state.

use super::{minimal::Core, relevant::relevant_from};
use crate::objects::{Entry, Model, NEVER, OpKind};
use rustc_hash::{FxBuildHasher, FxHashSet};

/// The maximum number of configurations that are visited for one certificate: about one second of work.
const CONFIGURATIONS_MAX: usize = 1_000_000;

/// The initial capacity of the sets of configurations. Most certificates never need more.
const CONFIGURATIONS_FEW: usize = 64;

/// Verifies an order: every step is possible, the order respects real time, and no required operation is missing.
pub fn certify<M: Model>(model: &M, entries: &[Entry<M::Op>], order: &[u32]) -> bool {
    let mut placed = vec![false; entries.len()];
    let (mut called, mut in_time) = (0, true);
    let ops = order.iter().map_while(|&id| {
        let entry = &entries[id as usize];
        called = called.max(entry.call);
        // An operation must not come after one that was called after its return.
        in_time = entry.ret >= called && !std::mem::replace(&mut placed[id as usize], true);
        in_time.then_some(entry.op)
    });
    let is_possible = model.replays(ops);
    is_possible && in_time && (0..).zip(placed).all(|(i, placed): (usize, bool)| placed || !entries[i].required)
}

/// The result of the check of an accusation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Proof {
    /// The accused operations have no order.
    Holds,
    /// The accusation is wrong: there is an order.
    Fails,
    /// There are too many orders to try all of them.
    TooMany,
}

/// Checks that the operations of `core` have no order, whatever the other `entries` did.
pub fn prove<M: Model>(model: &M, entries: &[Entry<M::Op>], core: &Core) -> Proof {
    if let Some(start) = Start::behind_first(model, entries, core)
        && prove_from(&start, model, entries, core) == Proof::Holds
    {
        return Proof::Holds;
    }
    prove_from(&Start { state: model.initial(), after: None }, model, entries, core)
}

fn prove_from<M: Model>(start: &Start<M::State>, model: &M, entries: &[Entry<M::Op>], core: &Core) -> Proof {
    let present = present(start, model, entries, core);
    match is_orderable(model, &relevant_from(start.state, model, &present), start.state) {
        Some(true) => Proof::Fails,
        Some(false) => Proof::Holds,
        None => Proof::TooMany,
    }
}

/// The point in the history from which orders are tried.
struct Start<S> {
    state: S,
    /// The position in the entries of the operation that left this state, and its call. `None` at the start of the
    /// history.
    after: Option<(usize, u64)>,
}

impl<S: Copy> Start<S> {
    /// Returns the point after the first accused operation. Returns `None` unless that operation returned before all
    /// others were called, and shows what the object held then.
    fn behind_first<M: Model<State = S>>(model: &M, entries: &[Entry<M::Op>], core: &Core) -> Option<Start<S>> {
        let required = || core.members.iter().copied().filter(|&i| entries[i].required);
        let first = required().min_by_key(|&i| entries[i].ret)?;
        let Entry { op, call, ret, .. } = &entries[first];
        let mut others = required().filter(|&i| i != first).peekable();
        if model.founders().is_some() || others.peek().is_none() || others.any(|i| entries[i].call < *ret) {
            return None;
        }
        let seen = || model.needs(op).filter(|_| model.kind(op) == OpKind::Pure);
        let state = model.makes(op).or_else(seen)?;
        Some(Start { state, after: Some((first, *call)) })
    }

    /// Returns whether an operation may come after this point, given its position in the entries and its return.
    fn is_before(&self, i: usize, ret: u64) -> bool {
        self.after.is_none_or(|(first, call)| i != first && ret > call)
    }
}

/// Returns the accused operations, and as optional ones the other operations that may have taken effect after `start`.
fn present<M: Model>(start: &Start<M::State>, model: &M, entries: &[Entry<M::Op>], core: &Core) -> Vec<Entry<M::Op>> {
    let accused = || core.members.iter().map(|&i| &entries[i]);
    let names = |op: &M::Op| model.brings(op).into_iter().chain(model.sees(op)).collect::<Vec<u32>>();
    let elements: Option<FxHashSet<u32>> = model.founders().map(|founders| match &core.elements {
        Some(elements) => elements.iter().copied().collect(),
        None => founders.into_iter().chain(accused().flat_map(|entry| names(&entry.op))).collect(),
    });
    let concerns = |op: &M::Op| {
        let (named, elements) = (names(op), elements.as_ref());
        model.kind(op) == OpKind::Pure
            || named.is_empty()
            || elements.is_none_or(|elements| named.iter().any(|element| elements.contains(element)))
    };
    let last = accused().filter(|entry| entry.required).map(|entry| entry.ret).max().unwrap_or(0);
    let mut is_accused = vec![false; entries.len()];
    core.members.iter().for_each(|&i| is_accused[i] = true);
    let part = |(i, entry): (usize, &Entry<M::Op>)| match (is_accused[i], &core.elements) {
        (true, Some(elements)) => Some(Entry { op: model.project(&entry.op, elements), ..*entry }),
        (true, None) => Some(*entry),
        (false, _) => {
            let had_part = entry.call < last && model.kind(&entry.op) != OpKind::Pure;
            had_part.then_some(Entry { required: false, ..*entry })
        }
    };
    let in_time = entries.iter().enumerate().filter(|(i, entry)| start.is_before(*i, entry.ret));
    in_time.filter_map(part).filter(|entry| concerns(&entry.op)).collect()
}

/// The open operations that are already placed, as the bits of their seats, and the state after them.
type Configuration<S> = (u128, S);

/// The open operations. Each has a seat, which is a bit in a [`Configuration`]. When it returns, the seat becomes free.
struct OpenOperations {
    seats: Vec<Option<u32>>,
    /// The operations that have not been called yet, each with the position of its call, in descending order.
    calls: Vec<(u64, u32)>,
}

impl OpenOperations {
    /// Assigns seats to the operations that were called before `now`. Returns `None` if there are more seats than bits.
    fn fill(&mut self, now: u64) -> Option<()> {
        while let Some((_, id)) = self.calls.pop_if(|(call, _)| *call < now) {
            match self.seats.iter_mut().find(|seat| seat.is_none()) {
                Some(seat) => *seat = Some(id),
                None => self.seats.push(Some(id)),
            }
        }
        (self.seats.len() <= u128::BITS as usize).then_some(())
    }

    /// Returns the open operations, each with the bit of its seat.
    fn taken(&self) -> impl Iterator<Item = (u128, u32)> + '_ {
        self.seats.iter().enumerate().filter_map(|(seat, id)| Some((1 << seat, (*id)?)))
    }
}

/// Tries every order of the required operations, combined with any of the optional ones, from the state `start`. It
/// proceeds from return to return, and keeps all configurations to which some order leads. Returns `None` if there are
/// too many.
///
/// At each return, an order is extended only until it contains the returning operation. Whatever follows that operation
/// can be placed later.
fn is_orderable<M: Model>(model: &M, entries: &[Entry<M::Op>], start: M::State) -> Option<bool> {
    let entry = |id: u32| &entries[id as usize];
    let mut calls: Vec<(u64, u32)> = entries.iter().map(|entry| entry.call).zip(0..).collect();
    let mut returns: Vec<(u64, u32)> = entries.iter().map(|entry| entry.ret).zip(0..).collect();
    returns.retain(|(ret, _)| *ret != NEVER);
    returns.sort_unstable();
    calls.sort_unstable();
    calls.reverse();
    let mut seats = OpenOperations { seats: Vec::new(), calls };
    let mut looked_at = 0;
    let mut todo: Vec<Configuration<M::State>> = vec![(0, start)];
    let room = || FxHashSet::with_capacity_and_hasher(CONFIGURATIONS_FEW, FxBuildHasher);
    let (mut seen, mut after) = (room(), room());
    // Operations that never return are due at the end, which `None` stands for.
    for due in returns.into_iter().map(|(_, id)| Some(id)).chain([None]) {
        seats.fill(due.map_or(NEVER, |id| entry(id).ret))?;
        let is_due = |id: u32| due.map_or(entry(id).required, |due| id == due);
        let all_due = seats.taken().filter(|(_, id)| is_due(*id)).fold(0, |all, (seat, _)| all | seat);
        seen.clear();
        seen.extend(todo.iter().copied());
        // An optional operation may also be omitted.
        if due.is_some_and(|id| !entry(id).required) {
            after.extend(todo.iter().copied().filter(|(placed, _)| placed & all_due == 0));
        }
        while let Some((placed, state)) = todo.pop() {
            looked_at += 1;
            if looked_at > CONFIGURATIONS_MAX {
                return None;
            }
            if placed & all_due == all_due {
                after.insert((placed & !all_due, state));
                continue;
            }
            let others = seats.taken().filter(|(seat, _)| placed & seat == 0);
            let next = others.filter_map(|(seat, id)| Some((placed | seat, model.step(state, &entry(id).op)?)));
            todo.extend(next.filter(|configuration| seen.insert(*configuration)));
        }
        if after.is_empty() {
            return Some(false);
        }
        seats.seats.iter_mut().filter(|seat| **seat == due).for_each(|seat| *seat = None);
        todo.extend(after.drain());
    }
    Some(true)
}
