//! Lets the search look ahead at the states that later operations need. Any overwrite satisfies an operation that
//! [avoids](Model::avoids) a state, so the search has many choices for it. Looking ahead excludes most of them.

use crate::objects::{Entry, Model};
use rustc_hash::FxHashMap;
use std::hash::Hash;

/// The demands on each state. It is empty, and excludes nothing, if no operation avoids a state.
pub struct Prospect<S>(FxHashMap<S, Demand>);

#[derive(Clone, Copy, Default)]
struct Demand {
    /// The number of operations that set the state. The start counts as one.
    sources: u32,
    /// The last call of a required operation that needs the state.
    last_call: Option<u64>,
    /// The last return of an operation that needs or avoids the state.
    last_return: u64,
}

impl<S: Copy + Eq + Hash> Prospect<S> {
    pub fn new<M: Model<State = S>>(model: &M, entries: &[Entry<M::Op>]) -> Prospect<S> {
        let mut demands: FxHashMap<S, Demand> = FxHashMap::default();
        if !has_avoiders(model, entries) {
            return Prospect(demands);
        }
        demands.entry(model.initial()).or_default().sources = 1;
        for entry in entries {
            if let Some(state) = model.makes(&entry.op) {
                demands.entry(state).or_default().sources += 1;
            }
            let needed = model.needs(&entry.op);
            if let Some(state) = needed.or_else(|| model.avoids(&entry.op)) {
                let demand = demands.entry(state).or_default();
                demand.last_return = demand.last_return.max(entry.ret);
                demand.last_call = demand.last_call.max(needed.filter(|_| entry.required).map(|_| entry.call));
            }
        }
        Prospect(demands)
    }

    /// Returns the position after which no operation can tell the state from other such states, if it is known.
    pub fn matters_until(&self, state: S) -> Option<u64> {
        self.0.get(&state).map(|demand| demand.last_return)
    }

    /// Returns the last call of a required operation that needs the state, if the state never returns once it has been
    /// replaced.
    pub fn irreplaceable_until(&self, state: S) -> Option<u64> {
        self.0.get(&state).filter(|demand| demand.sources == 1)?.last_call
    }
}

/// Returns whether any operation avoids a state.
pub fn has_avoiders<M: Model>(model: &M, entries: &[Entry<M::Op>]) -> bool {
    entries.iter().any(|entry| model.avoids(&entry.op).is_some())
}
