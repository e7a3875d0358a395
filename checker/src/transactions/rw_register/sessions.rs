//! Derives the order of a register's versions from sessions. In the models that keep the order of a session, a version
//! that the session reads or writes is not older than one that it met before.

use super::Registers;
use crate::transactions::graph::{Edges, reason};
use crate::transactions::history::{INITIAL, by_key};
use rustc_hash::FxHashMap;

impl Registers<'_> {
    /// Adds the dependencies that follow from this order. `sessions` has the session of each transaction. Must be called
    /// after [`Registers::depend`].
    pub fn depend_in_sessions(&mut self, sessions: &[u64], edges: &mut Edges) {
        let (history, mut scratch) = (self.history, Vec::new());
        let mut newest: FxHashMap<(u64, u32), u32> = FxHashMap::default();
        let mut pairs = std::mem::take(&mut self.in_sessions);
        for id in history.ids().filter(|&id| self.there[id as usize]) {
            by_key(history.ops(id), &mut scratch, |key, ops| {
                let met = [ops.first().filter(|op| op.is_read()), ops.iter().rfind(|op| !op.is_read())];
                let met = met.into_iter().filter_map(|op| op?.version());
                for after in met.filter(|&version| version != INITIAL && self.counts(version)) {
                    let before = newest.insert((sessions[id as usize], key), after);
                    if let Some(before) = before.filter(|&it| it != after && it != self.before[after as usize]) {
                        pairs.entry((before, after)).or_insert(id);
                    }
                }
            });
        }
        for &(before, after) in pairs.keys() {
            let (key, writer) = (history.version_of(after).key, self.writer(after));
            edges.add(self.writer(before), writer, reason::WW | reason::PROCESS);
            for reader in Self::readers(&self.reads, key, before) {
                edges.add(reader, writer, reason::RW | reason::PROCESS);
            }
        }
        self.in_sessions = pairs;
    }
}
