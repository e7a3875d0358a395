//! Finds runs in which no write became visible. A weak promise allows old answers, so a system that stores nothing, or
//! replicates nothing, violates none of its rules.

use crate::{
    Record, Remark,
    access::{Access, Kind, accesses, deletions, key_text},
    history::{Operation, Outcome},
    text::time,
};
use rustc_hash::FxHashMap;
use serde_json::Value;

/// With fewer reads, each may have shown a concurrent write of its own node by chance.
const READS_ELSEWHERE_MIN: u64 = 10;
/// A read of a bank can show other nodes' transfers if these made over a quarter of so many before it.
const LOOK_BACK: usize = 80;

/// The reads that followed an acknowledged write, and showed none of the kind that is looked for.
#[derive(Default)]
struct Misses<'a> {
    count: u64,
    last: Option<(&'a Operation, &'a Operation, &'a Value)>,
    is_seen: bool,
}

impl<'a> Misses<'a> {
    fn add(&mut self, write: &'a Operation, read: &'a Operation, key: &'a Value) {
        self.count += 1;
        self.last = Some((write, read, key));
    }

    fn remark(&self, reads_min: u64, place: &str) -> Option<Remark> {
        let (write, read, key) = self.last.filter(|_| !self.is_seen && self.count >= reads_min)?;
        let at = |operation: &Operation| operation.node.as_ref().map_or_else(String::new, |node| format!(" by {node}"));
        let example = format!(
            "{} reads never showed an earlier write {place}: a write of `{}` was acknowledged{} at {}, and the answer{} \
             at {} lacks it",
            self.count,
            key_text(key),
            at(write),
            time(write.end_time.unwrap_or_default()),
            at(read),
            time(read.call_time),
        );
        Some(Remark { sentence: format!("no write was ever seen {place}"), example, is_decisive: true })
    }
}

/// Returns a decisive remark if no operation saw the write of another one, or if no node showed a write that another node
/// had acknowledged. Both need reads that could have shown one.
pub fn unseen_writes(record: &Record) -> Option<Remark> {
    let open = record.operations.iter().find(|operation| operation.f == "open" && operation.input.is_object());
    let (by_others, elsewhere) = match open {
        Some(open) => in_bank(record, &open.input)?,
        None => in_keys(record)?,
    };
    by_others.remark(1, "by another operation").or_else(|| elsewhere.remark(READS_ELSEWHERE_MIN, "at another node"))
}

/// Returns the misses of all reads and of those at other nodes, or `None` as soon as a write was seen at another node.
fn in_keys(record: &Record) -> Option<(Misses<'_>, Misses<'_>)> {
    let mut writes: FxHashMap<&Value, Vec<&Operation>> = FxHashMap::default();
    let mut writers: FxHashMap<(&Value, &Value), Vec<&Operation>> = FxHashMap::default();
    let mut unlisted = record.operations.iter().peekable();
    let (mut by_others, mut elsewhere) = (Misses::default(), Misses::default());
    for read in record.operations.iter().filter(|operation| operation.outcome == Outcome::Ok) {
        while let Some(write) = unlisted.next_if(|write| Some(write.call) < read.ret) {
            for Access { key, value, .. } in accesses(write).into_iter().filter(|access| access.kind != Kind::Read) {
                writes.entry(key).or_default().push(write);
                writers.entry((key, value)).or_default().push(write);
            }
            // An empty read of a deleted row has missed nothing.
            for key in deletions(write) {
                writes.remove(key);
            }
        }
        for Access { key, value, .. } in accesses(read).into_iter().filter(|access| access.kind == Kind::Read) {
            for element in value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice) {
                match writers.get(&(key, element)) {
                    Some(writers) => {
                        by_others.is_seen |= writers.iter().any(|writer| writer.call != read.call);
                        elsewhere.is_seen |= writers.iter().any(|writer| are_apart(writer, read));
                    }
                    None if element.is_null() || *element == 0 => {}
                    // The sum of a counter does not name its additions.
                    None => return None,
                }
            }
            let is_earlier = |write: &&&Operation| write.ret.is_some_and(|ret| ret < read.call);
            if let Some(write) = writes.get(key).and_then(|writes| writes.iter().rfind(is_earlier)) {
                by_others.add(write, read, key);
                if are_apart(write, read) {
                    elsewhere.add(write, read, key);
                }
            }
        }
        if elsewhere.is_seen {
            return None;
        }
    }
    Some((by_others, elsewhere))
}

/// The same for a bank. A node has seen the transfer of another one if its own transfers cannot give a balance.
fn in_bank<'a>(record: &'a Record, opening: &Value) -> Option<(Misses<'a>, Misses<'a>)> {
    let (mut by_others, mut elsewhere) = (Misses::default(), Misses::default());
    // The amounts that each node may have moved out of each account and into it.
    let mut moved: FxHashMap<(Option<&str>, &str, &str), i128> = FxHashMap::default();
    let mut acknowledged: Vec<&Operation> = Vec::new();
    let mut transfers =
        record.operations.iter().filter(|it| it.f == "transfer" && it.outcome != Outcome::Fail).peekable();
    for read in record.operations.iter().filter(|it| it.f == "read" && it.outcome == Outcome::Ok) {
        while let Some(transfer) = transfers.next_if(|transfer| Some(transfer.call) < read.ret) {
            for side in ["from", "to"] {
                let place = (transfer.node.as_deref(), transfer.input[side].as_str()?, side);
                *moved.entry(place).or_default() += i128::from(transfer.input["amount"].as_i64()?);
            }
            acknowledged.extend((transfer.outcome == Outcome::Ok).then_some(transfer));
        }
        for (account, balance) in read.output.as_object()? {
            let [balance, first] = [balance, &opening[account]].map(|it| i128::from(it.as_i64().unwrap_or_default()));
            let of = |node, side| moved.get(&(node, account.as_str(), side)).copied().unwrap_or_default();
            let [paid, got] = ["from", "to"].map(|side| of(None, side) + of(read.node.as_deref(), side));
            // A node that was never opened has no first balance.
            let is_own = |first: i128| (first - paid..=first + got).contains(&balance);
            if !is_own(first) && !is_own(0) {
                return None;
            }
            by_others.is_seen |= balance != first && balance != 0;
        }
        // A few transfers of other nodes may stay within the bounds of this one's.
        let earlier = || acknowledged.iter().rev().filter(|transfer| transfer.ret < Some(read.call));
        if let Some(transfer) = earlier().next() {
            by_others.add(transfer, read, &transfer.input["to"]);
        }
        if let Some(transfer) = earlier().take(LOOK_BACK).filter(|it| are_apart(it, read)).nth(LOOK_BACK / 4) {
            elsewhere.add(transfer, read, &transfer.input["to"]);
        }
    }
    Some((by_others, elsewhere))
}

fn are_apart(one: &Operation, other: &Operation) -> bool {
    one.node.is_some() && other.node.is_some() && one.node != other.node
}
