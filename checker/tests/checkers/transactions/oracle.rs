//! A brute-force oracle: it tries all orders of a few transactions, or of their starts and commits.

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use whitewater_checker::history::{Operation, Outcome};

/// The elements of each key's list, or the only value of its register.
type State = BTreeMap<String, Vec<Value>>;

/// The precedence between transactions that an order must respect, in addition to their reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keeps {
    Nothing,
    Processes,
    RealTime,
}

impl Keeps {
    fn orders(self, one: &Operation, other: &Operation) -> bool {
        match self {
            Keeps::Nothing => false,
            Keeps::Processes => one.process == other.process && one.call < other.call,
            Keeps::RealTime => one.ret.is_some_and(|ret| ret < other.call),
        }
    }
}

/// Returns whether a valid order exists. It must contain every transaction that succeeded, and may contain any of those
/// of unknown outcome.
pub fn has_order(operations: &[Operation], keeps: Keeps) -> bool {
    goes_on(operations, keeps, 0, &BTreeMap::new())
}

fn goes_on(operations: &[Operation], keeps: Keeps, placed: u32, state: &State) -> bool {
    let open = |at: &usize| placed >> at & 1 == 0;
    let must = |at: &usize| operations[*at].outcome == Outcome::Ok;
    let count = operations.len();
    if !(0..count).filter(open).any(|at| must(&at)) {
        return true;
    }
    (0..count).filter(open).filter(|&at| operations[at].outcome != Outcome::Fail).any(|at| {
        let is_late =
            (0..count).filter(open).filter(must).any(|other| keeps.orders(&operations[other], &operations[at]));
        !is_late
            && after(&operations[at], state).is_some_and(|state| goes_on(operations, keeps, placed | 1 << at, &state))
    })
}

/// Returns the state after the transaction, or `None` if its reads contradict `state`.
fn after(operation: &Operation, state: &State) -> Option<State> {
    let is_ok = operation.outcome == Outcome::Ok;
    let parts = if is_ok { &operation.output } else { &operation.input };
    let mut state = state.clone();
    for part in parts.as_array()? {
        let values = state.entry(part[1].to_string()).or_default();
        match part[0].as_str()? {
            "append" | "w" => write(values, part),
            _ if !is_ok => {}
            _ if part[2].is_array() => {
                if *part[2].as_array()? != *values {
                    return None;
                }
            }
            _ => {
                if part[2] != values.first().cloned().unwrap_or_default() {
                    return None;
                }
            }
        }
    }
    Some(state)
}

/// Returns whether every transaction can have read from a snapshot. Two transactions that overlap and write the same
/// key cannot both commit. A snapshot contains every transaction that `keeps` orders before its reader.
pub fn has_snapshots(operations: &[Operation], keeps: Keeps) -> bool {
    let open = vec![Progress::Waiting; operations.len()];
    Snapshots { operations, keeps, seen: BTreeSet::new() }.go_on(open, &State::new())
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Progress {
    Waiting,
    /// The transaction has taken its snapshot. Other transactions have written these keys since.
    Begun(BTreeSet<String>),
    Committed,
}

struct Snapshots<'a> {
    operations: &'a [Operation],
    keeps: Keeps,
    /// Positions that were already searched, with the state of the keys as text.
    seen: BTreeSet<(Vec<Progress>, String)>,
}

impl Snapshots<'_> {
    fn go_on(&mut self, progress: Vec<Progress>, state: &State) -> bool {
        let operations = self.operations;
        let is_due = |at: usize| operations[at].outcome == Outcome::Ok && progress[at] != Progress::Committed;
        let due: Vec<usize> = (0..operations.len()).filter(|&at| is_due(at)).collect();
        if due.is_empty() {
            return true;
        }
        if !self.seen.insert((progress.clone(), format!("{state:?}"))) {
            return false;
        }
        (0..operations.len()).filter(|&at| operations[at].outcome != Outcome::Fail).any(|at| {
            let operation = &operations[at];
            let mut next = progress.clone();
            match &progress[at] {
                Progress::Waiting => {
                    let is_late = due.iter().any(|&other| self.keeps.orders(&operations[other], operation));
                    next[at] = Progress::Begun(BTreeSet::new());
                    !is_late && after(operation, state).is_some() && self.go_on(next, state)
                }
                Progress::Begun(written) => {
                    let own: Vec<(String, &Value)> = writes(operation).collect();
                    if own.iter().any(|(key, _)| written.contains(key)) {
                        return false;
                    }
                    let mut state = state.clone();
                    for (key, part) in &own {
                        write(state.entry(key.clone()).or_default(), part);
                    }
                    for other in &mut next {
                        if let Progress::Begun(written) = other {
                            written.extend(own.iter().map(|(key, _)| key.clone()));
                        }
                    }
                    next[at] = Progress::Committed;
                    self.go_on(next, &state)
                }
                Progress::Committed => false,
            }
        })
    }
}

/// Returns whether an order exists in which each transaction reads only its own writes and versions that earlier
/// transactions committed. These versions may be arbitrarily old.
pub fn is_read_committed(operations: &[Operation]) -> bool {
    reads_go_on(operations, 0, &BTreeMap::new())
}

/// Continues an order of reads and writes. `versions` holds the versions of each key, the oldest first.
fn reads_go_on(operations: &[Operation], placed: u32, versions: &BTreeMap<String, Vec<Vec<Value>>>) -> bool {
    let open = |at: &usize| placed >> at & 1 == 0;
    if !(0..operations.len()).filter(open).any(|at| operations[at].outcome == Outcome::Ok) {
        return true;
    }
    (0..operations.len()).filter(open).filter(|&at| operations[at].outcome != Outcome::Fail).any(|at| {
        let operation = &operations[at];
        let mut own = State::new();
        for part in operation.output.as_array().into_iter().flatten() {
            let key = part[1].to_string();
            let old = versions.get(&key).map(Vec::as_slice).unwrap_or_default();
            let has_seen = |version: &Vec<Value>| match &part[2] {
                Value::Array(list) => list == version,
                value => version.first().unwrap_or(&Value::Null) == value,
            };
            if part[0] != "r" {
                write(own.entry(key).or_insert_with(|| old.last().cloned().unwrap_or_default()), part);
            } else if operation.outcome == Outcome::Ok {
                let is_possible = match own.get(&key) {
                    Some(version) => has_seen(version),
                    None => has_seen(&Vec::new()) || old.iter().any(has_seen),
                };
                if !is_possible {
                    return false;
                }
            }
        }
        let mut versions = versions.clone();
        own.into_iter().for_each(|(key, version)| versions.entry(key).or_default().push(version));
        reads_go_on(operations, placed | 1 << at, &versions)
    })
}

/// Returns whether an order exists in which each transaction sees a set of earlier ones. The set has all that its
/// members saw, and all earlier writers of the keys that the transaction writes.
pub fn has_views(operations: &[Operation]) -> bool {
    // Trying all sets is slow, and these two bounds decide most histories.
    has_order(operations, Keeps::Nothing)
        || is_read_committed(operations) && views_go_on(operations, &[], &mut BTreeSet::new())
}

/// Continues an order. `placed` has its transactions, each with the bits of those that it saw. `tried` has the sets
/// of such transactions that lead nowhere. Their order does not matter, because the writers of a key see each other.
fn views_go_on(
    operations: &[Operation],
    placed: &[(usize, u32)],
    tried: &mut BTreeSet<BTreeSet<(usize, u32)>>,
) -> bool {
    if !tried.insert(placed.iter().copied().collect()) {
        return false;
    }
    let all: u32 = placed.iter().map(|other| 1 << other.0).sum();
    let open = || (0..operations.len()).filter(|at| placed.iter().all(|other| other.0 != *at));
    if !open().any(|at| operations[at].outcome == Outcome::Ok) {
        return true;
    }
    open().filter(|&at| operations[at].outcome != Outcome::Fail).any(|at| {
        let own: BTreeSet<String> = writes(&operations[at]).map(|(key, _)| key).collect();
        let rivals = placed.iter().filter(|other| writes(&operations[other.0]).any(|(key, _)| own.contains(&key)));
        let rivals: u32 = rivals.map(|other| 1 << other.0).sum();
        (0..=all).filter(|view| view & !all == 0 && rivals & !view == 0).any(|view| {
            let (seen, mut state) = (placed.iter().filter(|other| view >> other.0 & 1 == 1), State::new());
            if seen.clone().any(|other| other.1 & !view != 0) {
                return false;
            }
            for (key, part) in seen.flat_map(|other| writes(&operations[other.0])) {
                write(state.entry(key).or_default(), part);
            }
            after(&operations[at], &state).is_some()
                && views_go_on(operations, &[placed, &[(at, view)]].concat(), tried)
        })
    })
}

/// Returns whether each value that was read was written, and the transactions that succeeded have an order in which
/// each list has their appends. A list may also have appends of other transactions. Each value must be written once.
pub fn is_read_uncommitted(operations: &[Operation]) -> bool {
    let committed: Vec<&Operation> = operations.iter().filter(|operation| operation.outcome == Outcome::Ok).collect();
    let mut lists = Vec::new();
    for part in committed.iter().flat_map(|it| it.output.as_array().into_iter().flatten()).filter(|part| part[0] == "r")
    {
        let key = part[1].to_string();
        let wrote = |operation, value: &Value| writes(operation).any(|it| it.0 == key && it.1[2] == *value);
        let seen = part[2].as_array().cloned().unwrap_or(Vec::from_iter(part[2].as_u64().map(Value::from)));
        let is_wrong = |at: usize| seen[..at].contains(&seen[at]) || !operations.iter().any(|it| wrote(it, &seen[at]));
        if (0..seen.len()).any(is_wrong) {
            return false;
        }
        let kept = seen.iter().filter(|value| committed.iter().any(|operation| wrote(operation, value)));
        lists.extend(part[2].is_array().then(|| (key.clone(), kept.cloned().collect())));
    }
    appends_go_on(&committed, &lists, &State::new())
}

fn appends_go_on(left: &[&Operation], lists: &[(String, Vec<Value>)], state: &State) -> bool {
    let agrees =
        |(key, seen): &(String, Vec<Value>)| state.get(key).into_iter().flatten().zip(seen).all(|it| it.0 == it.1);
    let goes_on = |at: usize| {
        let mut state = state.clone();
        writes(left[at]).for_each(|(key, part)| write(state.entry(key).or_default(), part));
        appends_go_on(&[&left[..at], &left[at + 1..]].concat(), lists, &state)
    };
    lists.iter().all(agrees) && (left.is_empty() || (0..left.len()).any(goes_on))
}

fn writes(operation: &Operation) -> impl Iterator<Item = (String, &Value)> {
    let parts = operation.input.as_array().into_iter().flatten();
    parts.filter(|part| part[0] != "r").map(|part| (part[1].to_string(), part))
}

fn write(values: &mut Vec<Value>, part: &Value) {
    if part[0] == "w" {
        values.clear();
    }
    values.push(part[2].clone());
}
