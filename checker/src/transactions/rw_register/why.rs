//! Derives again from two transactions why one comes before the other.

use super::{Registers, Sighting};
use crate::transactions::graph::reason;
use crate::transactions::history::{INITIAL, Op, by_key};
use crate::transactions::zones;

impl Registers<'_> {
    /// Returns the key and the explanation of a dependency between two transactions. The explanation calls them `one`
    /// and `other`. Returns `None` if the dependency cannot be derived again.
    pub fn why(&self, (from, to): (u32, u32), why: u8, (one, other): (&str, &str)) -> Option<(u32, String)> {
        let history = self.history;
        let of = |id: u32| {
            let (mut reads, mut writes, mut scratch) = (Vec::new(), Vec::new(), Vec::new());
            by_key(history.ops(id), &mut scratch, |key, ops| {
                if let Some(&Op::Value { version, .. }) = ops.first() {
                    reads.push((key, version));
                }
                writes.extend(ops.iter().rev().find_map(|op| Some((key, op.written()?))));
            });
            (reads, writes)
        };
        let ((from_reads, from_writes), (_, to_writes)) = (of(from), of(to));
        let text = |version: u32| history.version_text(version);
        if why & reason::WHOLE != 0 {
            let Sighting { reader, seen, before, after } = self.sighting((from, to))?;
            let [key, second] = [before, seen].map(|version| history.version_of(version).key);
            let [name, second] = [key, second].map(|key| history.key_text(key));
            let ([seen, before, after], event) = ([seen, before, after].map(text), history.transaction(reader).call);
            let read = format!("the transaction of event {event} read {one}'s {seen} from {second}");
            return Some((
                key,
                format!("{read}, so {other}'s {after}, which it read from {name}, is newer than {one}'s {before}"),
            ));
        }
        if why & reason::WR != 0 {
            let (key, version) = history.ops(to).iter().find_map(|op| match *op {
                Op::Value { key, version } if version != INITIAL && self.writer(version) == from => {
                    Some((key, version))
                }
                _ => None,
            })?;
            return Some((
                key,
                format!("{other} read {} from {}, which {one} wrote", text(version), history.key_text(key)),
            ));
        }
        let (had, did) = match why & reason::WW {
            0 => (from_reads, "read"),
            _ => (from_writes, "wrote"),
        };
        let pairs = || {
            had.iter().flat_map(|&(key, before)| {
                to_writes.iter().filter(move |(other, _)| *other == key).map(move |&(_, after)| (key, before, after))
            })
        };
        let known = pairs().find(|&(_, before, after)| before == INITIAL || self.before[after as usize] == before);
        let (key, before, after, how) = match known {
            Some((key, INITIAL, after)) => (key, INITIAL, after, "which was there before all values".to_owned()),
            Some((key, before, after)) => (key, before, after, format!("right after reading {}", text(before))),
            None if why & reason::PROCESS != 0 => pairs().find_map(|(key, before, after)| {
                let second = history.transaction(*self.in_sessions.get(&(before, after))?);
                let (process, event) = (second.process, second.call);
                let how = format!("process {process} met {} first, and {} at event {event}", text(before), text(after));
                Some((key, before, after, how))
            })?,
            None => {
                let is_early = |&(_, before, after): &(u32, u32, u32)| {
                    before != after && self.zones[before as usize].end < self.zones[after as usize].begin
                };
                let (key, before, after) = pairs().find(is_early)?;
                (key, before, after, zones::reason(history, before, after))
            }
        };
        let name = history.key_text(key);
        Some((
            key,
            match before {
                INITIAL => format!("{one} read nil from {name}, {how}, and {other} wrote {}", text(after)),
                _ => format!("{one} {did} {} in {name}, and {other} wrote {} later: {how}", text(before), text(after)),
            },
        ))
    }
}
