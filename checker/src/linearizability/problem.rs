//! A history prepared for the search: which operations are open at each return, and which bit represents each
//! operation.

use super::prospect::Prospect;
use crate::objects::{Entry, Model, NEVER, OpKind};
use rustc_hash::FxHashMap;

/// The entries, prepared for the search. The number of an entry is its position in `entries`.
pub struct Problem<'a, M: Model> {
    pub model: &'a M,
    pub entries: &'a [Entry<M::Op>],
    /// The entries that return, sorted by return. A frontier is a position in this list.
    pub returns: Vec<u32>,
    /// The entries that are open at each frontier and return at some time, sorted by return. Those of frontier `f` are
    /// `open[from[f]..from[f + 1]]`.
    open: Vec<u32>,
    from: Vec<usize>,
    /// The entries that never return, in groups of equal operations, sorted by call.
    pub crashed: Vec<Vec<u32>>,
    /// The bit of each entry in the mask. After an operation has returned, another one uses its bit.
    pub slot: Vec<u16>,
    /// The number of bits that the mask needs.
    pub slots: usize,
    /// For each entry, the last return of an operation that needs the state it sets. This only affects the order in
    /// which moves are tried.
    pub wanted_until: Vec<u64>,
    pub prospect: Prospect<M::State>,
    /// For each overwrite that never returns, the position after which its state matters to no operation. [`NEVER`] for
    /// other entries.
    pub blank_after: Vec<u64>,
}

impl<'a, M: Model> Problem<'a, M> {
    pub fn new(model: &'a M, entries: &'a [Entry<M::Op>]) -> Self {
        // Each entry stands behind its position in the history. Sorting such pairs is compiled once, and sorting by a
        // key would be compiled for every model.
        let mut calls: Vec<(u64, u32)> = Vec::with_capacity(entries.len());
        let mut returns: Vec<(u64, u32)> = Vec::with_capacity(entries.len());
        let mut crashed: Vec<(u64, u32)> = Vec::new();
        for (entry, id) in entries.iter().zip(0..) {
            if entry.ret == NEVER {
                crashed.push((entry.call, id));
            } else {
                calls.push((entry.call, id));
                returns.push((entry.ret, id));
            }
        }
        // Entries are usually sorted by call already, which makes sorting them cheap.
        calls.sort_unstable();
        returns.sort_unstable();
        crashed.sort_unstable();

        let prospect = Prospect::new(model, entries);
        let blank_after = |entry: &Entry<M::Op>| {
            let is_open_overwrite = entry.ret == NEVER && !entry.required && model.kind(&entry.op) == OpKind::Overwrite;
            let state = model.makes(&entry.op).filter(|_| is_open_overwrite);
            state.and_then(|state| prospect.matters_until(state)).unwrap_or(NEVER)
        };
        let mut problem = Problem {
            blank_after: entries.iter().map(blank_after).collect(),
            prospect,
            model,
            entries,
            open: Vec::with_capacity(2 * returns.len()),
            from: Vec::with_capacity(returns.len() + 1),
            returns: returns.into_iter().map(|(_, id)| id).collect(),
            crashed: Vec::new(),
            slot: vec![0; entries.len()],
            slots: 0,
            wanted_until: Self::wanted(model, entries),
        };
        problem.sweep(calls);
        for (_, id) in crashed {
            let equal = |group: &&mut Vec<u32>| entries[group[0] as usize].op == entries[id as usize].op;
            match problem.crashed.iter_mut().find(equal) {
                Some(group) => group.push(id),
                None => problem.crashed.push(vec![id]),
            }
            problem.slot[id as usize] = u16::try_from(problem.slots).unwrap_or(u16::MAX);
            problem.slots += 1;
        }
        problem
    }

    /// Goes through the returns and records which operations are open at each. Assigns to every operation a bit that no
    /// other open operation has. `calls` are the operations that return, sorted by call, each with the position of it.
    fn sweep(&mut self, calls: Vec<(u64, u32)>) {
        let (mut active, mut free) = (Vec::<u32>::new(), Vec::<u16>::new());
        let mut calls = calls.into_iter().peekable();
        self.from.push(0);
        for f in 0..self.returns.len() {
            let returning = self.returns[f];
            let position = self.entries[returning as usize].ret;
            while let Some((_, id)) = calls.next_if(|(call, _)| *call < position) {
                // An optional operation may share its return with another one. The order must be that of `returns`.
                let rank = |id: u32| (self.entries[id as usize].ret, id);
                active.insert(active.partition_point(|&other| rank(other) < rank(id)), id);
                self.slot[id as usize] = free.pop().unwrap_or_else(|| {
                    self.slots += 1;
                    u16::try_from(self.slots - 1).unwrap_or(u16::MAX)
                });
            }
            self.open.extend(&active);
            self.from.push(self.open.len());
            active.retain(|&id| id != returning);
            free.push(self.slot[returning as usize]);
        }
    }

    fn wanted(model: &M, entries: &[Entry<M::Op>]) -> Vec<u64> {
        let mut last: FxHashMap<M::State, u64> = FxHashMap::default();
        for entry in entries.iter().filter(|entry| entry.required) {
            if let Some(state) = model.needs(&entry.op) {
                let until = last.entry(state).or_default();
                *until = entry.ret.max(*until);
            }
        }
        let of = |entry: &Entry<M::Op>| model.makes(&entry.op).and_then(|state| last.get(&state).copied());
        entries.iter().map(|entry| of(entry).unwrap_or(0)).collect()
    }

    pub fn entry(&self, id: u32) -> &Entry<M::Op> {
        &self.entries[id as usize]
    }

    /// Returns the state after an entry, or `None` if the entry is impossible in `state`.
    pub fn step(&self, state: M::State, id: u32) -> Option<M::State> {
        self.model.step(state, &self.entry(id).op)
    }

    /// Returns the operations that are open at a frontier and return at some time, sorted by return. The first one
    /// returns at the frontier.
    pub fn open(&self, frontier: u32) -> &[u32] {
        let f = frontier as usize;
        &self.open[self.from[f]..self.from[f + 1]]
    }
}
