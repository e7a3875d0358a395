//! The search for a linearization: the algorithm of Wing and Gong with the memoization of Lowe, on an explicit stack.
//!
//! Events are identified by their positions in the history. The *frontier* is the first return of an operation that is
//! not yet placed in the order. An operation is *open* if it was called before that return. An operation that was
//! called later cannot come before the one that returns at the frontier, so the next operation in the order is always
//! an open one. A configuration consists of the frontier, the open operations that are already placed, and the state.
//! Two orders that lead to the same configuration can be continued in the same ways.
//!
//! **Cuts.** Let `u` be the state, and `Z` the operation that returns at the frontier. A *completion* is an order of
//! the operations that are still to be placed. It must contain every required operation, and may contain any of the
//! others. The cuts use only the [`OpKind`]s of the model. If there is a completion, each cut preserves one. Cuts 2 to
//! 4 apply to models without general operations. In other models, every operation that is not pure can be tried at any
//! time, and only cuts 1 and 5 apply.
//!
//! 1. *A pure operation that is open and possible is placed at once.* It changes nothing, and nothing must come before
//!    it, so it can be moved to the front of any completion.
//! 2. *Hiding.* If `Z` is an overwrite that was open when the last overwrite `P` was placed, it may be placed directly
//!    before `P`. There, no operation sees its value, and the state does not change. For this, a configuration also
//!    records the frontier at the last overwrite. Of two configurations that differ only in this, the one with the
//!    later frontier has all the possibilities of the other.
//! 3. *Another overwrite is placed only if it is useful now.* It is useful if an open operation is impossible in `u`
//!    and possible after it. It is also useful if it writes `u` again, which moves the last overwrite forward and
//!    places the operation itself.
//! 4. *An optional conditional operation is placed only if it is useful* in the first sense of cut 3.
//! 5. *Of equal operations, only the one that must finish first is tried*, and required ones before those of unknown
//!    outcome.
//! 6. *Of blank overwrites, only the first is tried.* An overwrite is blank if it is optional, never returns, and sets a
//!    state that no remaining operation needs or avoids. Such operations can be exchanged in any completion.
//! 7. *With foresight, a state that only one operation sets is not given up while a required operation needs it.* No
//!    completion does that. But orders then fail before the return that shows why, so [`search`] does not use this cut.
//!
//! *Proof of cuts 2 to 4.* Assume that no pure operation is open and possible, and take a completion. If it omits `Z`,
//! or hides it before `P`, the search tries this. Otherwise it contains `Z`, and everything before `Z` is open. Let the
//! completion begin with a run of overwrites, which may be empty, followed by `Y`.
//!
//! - (a) The run contains `Z`. Place `Z` now. The operations before it in the run are open, so they can be hidden
//!   before `Z` later, or omitted if they are optional.
//! - (b) The run is not empty and does not contain `Z`. Then `Y` exists and is open. Let `X` be the last operation of
//!   the run, and `v` the state after it. The others can be hidden before `X`. If `v = u`, the search tries `X`.
//!   Otherwise, if `Y` is impossible in `u`, `X` is useful. Otherwise, `Y` is possible in two states, so it is not
//!   conditional. It is not an overwrite either, because the run ended. So it is pure, open and possible, which was
//!   excluded.
//! - (c) The run is empty, and the first operation is `X ≠ Z`, which is conditional. If it is required, the search
//!   tries it. Otherwise, let `Y` be the operation after it, which is open. If `Y` is impossible in `u`, `X` is useful.
//!   If `Y` is an overwrite, omit `X`. Otherwise, `Y` is possible in `u` and in another state, so it is pure, which was
//!   excluded. ∎
//!
//! *Proof of cut 5.* Let `A` and `B` be equal and open, with `A` returning first, and let a completion begin with `B`.
//! If `A` is required or both are optional, there is a completion that begins with `A`. If both occur, exchange them:
//! `A` may come early, and `B`, which returns later, may come late. If `A` was hidden before `P`, hide `B` before `A`,
//! which leaves the same state. If `A` was omitted, omit `B`. An optional operation is passed over for an equal
//! required one only if the optional one never returns, so that it may come late. ∎
//!
//! If a contradiction shows only long after its cause, in a history of more than a thousand events, the search is still
//! exponential in the number of operations that are open at once. The budget limits such searches.

use super::problem::Problem;
use crate::{
    Budget,
    objects::{Entry, Model, NEVER, OpKind},
};
use rustc_hash::{FxBuildHasher, FxHashMap};

/// The initial capacity of the collections. Most searches are short, and growing the collections would take as long as
/// the search.
const FEW: usize = 32;

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found {
    /// An order, as positions in the entries. Operations that are not in it did not take effect.
    Order(Vec<u32>),
    /// There is no order: every order fails at this return or before it.
    Nothing {
        /// The position of the return in the history.
        at: u64,
    },
    /// The search reached a limit.
    GaveUp {
        /// The maximum number of returns that an order got past.
        passed: usize,
        /// The number of all returns.
        returns: usize,
        /// The number of configurations in memory at the end.
        configurations: usize,
        /// The limit that was reached: `steps`, `bytes` or `open operations`.
        limit: &'static str,
    },
}

/// Searches for an order of `entries`. Also returns the number of steps taken.
pub fn search<M: Model>(model: &M, entries: &[Entry<M::Op>], budget: Budget) -> (Found, u64) {
    solve(Problem::new(model, entries), budget, false)
}

/// As [`search`], but with cut 7. The position in [`Found::Nothing`] may be too early.
pub fn search_with_foresight<M: Model>(model: &M, entries: &[Entry<M::Op>], budget: Budget) -> (Found, u64) {
    solve(Problem::new(model, entries), budget, true)
}

fn solve<M: Model>(problem: Problem<M>, budget: Budget, has_foresight: bool) -> (Found, u64) {
    // The width of the mask is a constant of the inner loop. Nearly every history needs only a single word.
    match problem.slots {
        0..=64 => Search::<M, 1>::new(problem, budget, has_foresight).run(),
        65..=128 => Search::<M, 2>::new(problem, budget, has_foresight).run(),
        129..=512 => Search::<M, 8>::new(problem, budget, has_foresight).run(),
        513..=4096 => Search::<M, 64>::new(problem, budget, has_foresight).run(),
        _ => {
            let returns = problem.returns.len();
            (Found::GaveUp { passed: 0, returns, configurations: 0, limit: "open operations" }, 0)
        }
    }
}

/// The operations that are placed: a bit for each slot.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Mask<const W: usize>([u64; W]);

impl<const W: usize> Mask<W> {
    fn has(&self, slot: u16) -> bool {
        self.0[usize::from(slot) / 64] >> (slot % 64) & 1 == 1
    }
    fn flip(&mut self, slot: u16) {
        self.0[usize::from(slot) / 64] ^= 1 << (slot % 64);
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Configuration<S, const W: usize> {
    frontier: u32,
    state: S,
    placed: Mask<W>,
}

/// A move that is still to be tried. It leads to the configuration `to`.
struct Move<S, const W: usize> {
    to: Configuration<S, W>,
    /// The frontier at the last overwrite, plus one; 0 if there was no overwrite.
    overwritten: u32,
    /// The length of the order before the move, to which the order is cut first.
    depth: usize,
    placed: Option<Placed>,
}

/// A move without the operations that are placed already. The cuts need only this much, so they are compiled once for
/// all widths of the mask.
struct Choice<S> {
    /// Choices with lower ranks are tried first.
    rank: u8,
    placed: Option<Placed>,
    id: u32,
    /// The state after the move.
    state: S,
    overwritten: u32,
}

/// The highest [`Choice::rank`].
const RANK_MAX: u8 = 3;

/// An operation in the order.
#[derive(Clone, Copy)]
enum Placed {
    Here(u32),
    /// Hidden directly before the last overwrite that precedes this place.
    Under(u32),
}

struct Search<'a, M: Model, const W: usize> {
    problem: Problem<'a, M>,
    budget: Budget,
    has_foresight: bool,
    stack: Vec<Move<M::State, W>>,
    order: Vec<Placed>,
    /// The configurations that have been explored, each with its highest [`Move::overwritten`].
    seen: FxHashMap<Configuration<M::State, W>, u32>,
    steps: u64,
    /// The furthest frontier that an order reached.
    furthest: u32,
    /// Buffers for [`Search::expand`]. They are reused, because allocating them for each call would slow down the
    /// search.
    present: Vec<u32>,
    choices: Vec<Choice<M::State>>,
}

impl<'a, M: Model, const W: usize> Search<'a, M, W> {
    fn new(problem: Problem<'a, M>, budget: Budget, has_foresight: bool) -> Self {
        let state = problem.model.initial();
        let to = Configuration { frontier: 0, state, placed: Mask([0; W]) };
        let mut stack = Vec::with_capacity(FEW);
        stack.push(Move { to, overwritten: 0, depth: 0, placed: None });
        Search {
            stack,
            order: Vec::with_capacity(problem.entries.len()),
            seen: FxHashMap::with_capacity_and_hasher(problem.entries.len().min(8 * FEW), FxBuildHasher),
            problem,
            budget,
            has_foresight,
            steps: 0,
            furthest: 0,
            present: Vec::with_capacity(FEW),
            choices: Vec::with_capacity(FEW),
        }
    }

    fn run(mut self) -> (Found, u64) {
        let returns = self.problem.returns.len();
        while let Some(Move { mut to, overwritten, depth, placed }) = self.stack.pop() {
            self.order.truncate(depth);
            self.order.extend(placed);
            self.settle(&mut to);
            self.furthest = self.furthest.max(to.frontier);
            if to.frontier as usize == returns {
                return (Found::Order(flatten(&self.problem, &self.order)), self.steps);
            }
            match self.seen.get_mut(&to) {
                Some(best) if *best >= overwritten => continue,
                Some(best) => *best = overwritten,
                None => drop(self.seen.insert(to, overwritten)),
            }
            self.steps += 1;
            if let Some(limit) = self.over_budget() {
                let (passed, configurations) = (self.furthest as usize, self.seen.len());
                return (Found::GaveUp { passed, returns, configurations, limit }, self.steps);
            }
            self.expand(to, overwritten);
        }
        let at = self.problem.entry(self.problem.returns[self.furthest as usize]).ret;
        (Found::Nothing { at }, self.steps)
    }

    fn over_budget(&self) -> Option<&'static str> {
        // Only the collections are counted, not the memory of the process: the result must not depend on what else the
        // process does.
        let bytes = self.seen.capacity() * (size_of::<(Configuration<M::State, W>, u32)>() + 1)
            + self.stack.capacity() * size_of::<Move<M::State, W>>()
            + self.problem.model.bytes();
        match () {
            () if self.steps > self.budget.steps => Some("steps"),
            () if bytes > self.budget.bytes => Some("bytes"),
            () => None,
        }
    }

    /// Performs the steps that need no decision: moves the frontier past operations that are placed, and places pure
    /// ones (cut 1).
    fn settle(&mut self, c: &mut Configuration<M::State, W>) {
        let problem = &self.problem;
        while (c.frontier as usize) < problem.returns.len() {
            let before = c.frontier;
            for &id in problem.open(c.frontier) {
                let pure = || problem.model.kind(&problem.entry(id).op) == OpKind::Pure;
                if !c.placed.has(problem.slot[id as usize]) && pure() && problem.step(c.state, id).is_some() {
                    c.placed.flip(problem.slot[id as usize]);
                    self.order.push(Placed::Here(id));
                }
            }
            while let Some(&id) = problem.returns.get(c.frontier as usize) {
                let slot = problem.slot[id as usize];
                if !c.placed.has(slot) {
                    break;
                }
                c.placed.flip(slot); // The next owner of the bit finds it clear.
                c.frontier += 1;
            }
            if c.frontier == before {
                return;
            }
        }
    }

    /// Puts all moves from this configuration on the stack, with the most promising one on top.
    fn expand(&mut self, c: Configuration<M::State, W>, overwritten: u32) {
        let problem = &self.problem;
        let open = problem.open(c.frontier);
        let position = problem.entry(open[0]).ret;
        let unplaced = |id: &u32| !c.placed.has(problem.slot[*id as usize]);
        // Of each group of equal operations that never return, the first one that is not placed (cut 5), if it has been
        // called.
        let crashed = problem.crashed.iter().filter_map(|group| {
            let called = group.iter().take_while(|&&id| problem.entry(id).call < position);
            called.copied().find(unplaced)
        });
        let mut has_blank = false;
        let crashed = crashed
            .filter(|&id| problem.blank_after[id as usize] >= position || !std::mem::replace(&mut has_blank, true));
        self.present.clear();
        self.present.extend(open.iter().copied().filter(unplaced).chain(crashed));

        self.choices.clear();
        choose(problem, (c.frontier, c.state, overwritten), &self.present, &mut self.choices);
        if self.has_foresight {
            foresee(problem, c.state, &self.present, &mut self.choices);
        }
        self.steps += self.choices.len() as u64;
        self.stack.reserve(self.choices.len());
        for rank in (0..=RANK_MAX).rev() {
            for choice in self.choices.iter().rev().filter(|choice| choice.rank == rank) {
                let mut to = Configuration { state: choice.state, ..c };
                to.placed.flip(problem.slot[choice.id as usize]);
                let Choice { overwritten, placed, .. } = *choice;
                self.stack.push(Move { to, overwritten, depth: self.order.len(), placed });
            }
        }
    }
}

/// Finds the operations that can come next, except those that the cuts exclude. `present` are the open operations that
/// are not placed yet, beginning with the one that returns at the frontier.
fn choose<M: Model>(
    problem: &Problem<M>,
    (frontier, here, overwritten): (u32, M::State, u32),
    present: &[u32],
    choices: &mut Vec<Choice<M::State>>,
) {
    let z = present[0];
    let z_entry = problem.entry(z);
    let position = z_entry.ret;
    let present = || present.iter().copied();
    let useful = |x: u32, after: M::State| {
        present().any(|y| y != x && problem.step(here, y).is_none() && problem.step(after, y).is_some())
    };
    let over = |id: u32| match problem.model.kind(&problem.entry(id).op) {
        OpKind::Overwrite => frontier + 1,
        _ => overwritten,
    };
    if let Some(state) = problem.step(here, z) {
        choices.push(Choice { rank: 1, placed: Some(Placed::Here(z)), id: z, state, overwritten: over(z) });
    }
    let hides = problem.model.kind(&z_entry.op) == OpKind::Overwrite
        && overwritten > 0
        && z_entry.call < problem.entry(problem.returns[overwritten as usize - 1]).ret;
    if hides {
        // If no later operation needs its value, the value was most likely never seen.
        let rank = if problem.wanted_until[z as usize] > position { 2 } else { 0 };
        choices.push(Choice { rank, placed: Some(Placed::Under(z)), id: z, state: here, overwritten });
    }
    if !z_entry.required {
        choices.push(Choice { rank: 0, placed: None, id: z, state: here, overwritten });
    }
    for x in present().filter(|&x| x != z) {
        let entry = problem.entry(x);
        let Some(state) = problem.step(here, x) else { continue };
        let worth = match problem.model.kind(&entry.op) {
            OpKind::Pure => false, // Impossible here, or it would have a place already.
            OpKind::Overwrite => state == here || useful(x, state),
            OpKind::Conditional => entry.required || useful(x, state),
            OpKind::General => true,
        };
        let same = |choice: &Choice<M::State>| {
            let Some(Placed::Here(y)) = choice.placed else { return false };
            let other = problem.entry(y);
            other.op == entry.op && (other.required == entry.required || (other.required && entry.ret == NEVER))
        };
        if worth && !choices.iter().any(same) {
            let helps = problem.step(here, z).is_none() && problem.step(state, z).is_some();
            // Any overwrite helps an operation that avoids a state. One that may be needed later is tried last.
            let is_precious = || {
                let is_blank = problem.blank_after[x as usize] < position;
                entry.ret == NEVER && !is_blank && problem.model.avoids(&z_entry.op).is_some()
            };
            let rank = if helps && !is_precious() { 1 } else { RANK_MAX };
            choices.push(Choice { rank, placed: Some(Placed::Here(x)), id: x, state, overwritten: over(x) });
        }
    }
}

/// Removes the choices that cut 7 excludes.
fn foresee<M: Model>(problem: &Problem<M>, here: M::State, present: &[u32], choices: &mut Vec<Choice<M::State>>) {
    let Problem { model, prospect, .. } = problem;
    let position = problem.entry(present[0]).ret;
    let needed_until = prospect.irreplaceable_until(here);
    let needs_it = |&id: &u32| problem.entry(id).required && model.needs(&problem.entry(id).op) == Some(here);
    let heir = needed_until.and_then(|_| present.iter().copied().find(needs_it));
    let may_replace = |id: u32| needed_until.is_none_or(|call| call < position) && heir.is_none_or(|heir| heir == id);
    choices.retain(|choice| match choice.placed {
        Some(Placed::Here(id)) => choice.state == here || may_replace(id),
        Some(Placed::Under(id)) => {
            model.makes(&problem.entry(id).op).and_then(|state| prospect.irreplaceable_until(state)).is_none()
        }
        None => true,
    });
}

/// Returns the order as positions in the entries, with the hidden operations at their actual places.
fn flatten<M: Model>(problem: &Problem<M>, placed: &[Placed]) -> Vec<u32> {
    let overwrite = |id: u32| problem.model.kind(&problem.entry(id).op) == OpKind::Overwrite;
    let mut hidden: Vec<Vec<u32>> = vec![Vec::new(); placed.len()];
    let mut last = 0;
    for (position, operation) in placed.iter().enumerate() {
        match *operation {
            Placed::Here(id) if overwrite(id) => last = position,
            Placed::Here(_) => {}
            Placed::Under(id) => hidden[last].push(id),
        }
    }
    let mut order = Vec::with_capacity(placed.len());
    for (operation, hidden) in placed.iter().zip(hidden) {
        order.extend(hidden);
        if let Placed::Here(id) = *operation {
            order.push(id);
        }
    }
    order
}
