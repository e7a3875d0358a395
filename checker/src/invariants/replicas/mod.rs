//! Compares the copies of the data that the nodes have after the faults. Two nodes at one revision must have the same data.
//!
//! A node cannot always tell its data and its revision of the same moment. So only data that has stopped changing is accused.

mod entries;

pub use entries::Entries;

use crate::{Violation, WitnessOperation, history::Outcome, text::first_few};
use serde_json::Value;

pub const NAME: &str = "replicas";
pub const PROPERTY: &str = "Replica Agreement";
/// The number of entries that a sentence lists.
const LISTED: usize = 3;

/// The answer of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dump {
    pub revision: Option<String>,
    pub content: Value,
}

/// The last dump of a node. Times are in ns.
#[derive(Clone, Debug)]
pub struct Replica {
    pub node: String,
    pub revision: Option<String>,
    pub entries: Entries,
    pub start: u64,
    pub end: u64,
    /// The end of the first dump since which the node has had these entries.
    pub since: u64,
}

/// In each pair, the second node has the rarer data.
#[derive(Debug)]
pub enum Agreement<'a> {
    Equal,
    /// At the same revision.
    Diverged([&'a Replica; 2]),
    /// One of them may only be behind.
    Apart([&'a Replica; 2]),
    /// The data of all nodes still changes.
    Changing,
}

/// `steady_ns` is the time after which data counts as no longer changing.
pub fn compare(replicas: &[Replica], steady_ns: u64) -> Agreement<'_> {
    let mut by_frequency = Vec::from_iter(replicas);
    by_frequency.sort_by_cached_key(|it| replicas.iter().filter(|other| other.entries != it.entries).count());
    let mut pairs = Vec::new();
    for (position, one) in by_frequency.iter().enumerate() {
        let others = by_frequency[position + 1..].iter().filter(|other| other.entries != one.entries);
        pairs.extend(others.map(|other| [*one, *other]));
    }
    let is_steady = |it: &Replica| it.start >= it.since + steady_ns;
    let is_diverged = |[one, other]: &[&Replica; 2]| {
        is_steady(one) && is_steady(other) && one.revision.is_some() && one.revision == other.revision
    };
    let diverged = pairs.iter().copied().find(is_diverged).map(Agreement::Diverged);
    let apart = pairs.iter().copied().find(|pair| pair.iter().copied().any(is_steady)).map(Agreement::Apart);
    diverged.or(apart).unwrap_or(if pairs.is_empty() { Agreement::Equal } else { Agreement::Changing })
}

/// Returns a phrase such as ``only n1 has `k1 = 5`, and only n2 has `k1 = 4` ``.
pub fn difference([one, other]: [&Replica; 2]) -> String {
    let only = |(one, other): (&Replica, &Replica)| {
        let own = one.entries.beyond(&other.entries);
        let listed = first_few(own.iter().map(|entry| format!("`{entry}`")), LISTED, ", ");
        (!own.is_empty()).then(|| format!("only {} has {listed}", one.node))
    };
    Vec::from_iter([(one, other), (other, one)].into_iter().filter_map(only)).join(", and ")
}

/// The dumps are no events of the history, so they get the numbers from `unused` on. The witness has no initial value.
pub fn violation(pair @ [one, other]: [&Replica; 2], all: &[Replica], unused: u64) -> Violation {
    let revision = one.revision.as_deref().unwrap_or_default();
    let mut summary =
        format!("{} and {} have different data at revision {revision}: {}", one.node, other.node, difference(pair));
    let same = Vec::from_iter(all.iter().filter(|it| it.entries == one.entries).map(|it| it.node.as_str()));
    if same.len() > 1 {
        summary += &format!("; {} agree", same.join(", "));
    }
    let dump = |(number, (it, other)): (u64, (&Replica, &Replica))| {
        let found = match it.entries.beyond(&other.entries).first() {
            Some(entry) => (*entry).to_owned(),
            None => format!("without {}", other.entries.beyond(&it.entries)[0]),
        };
        WitnessOperation {
            process: number,
            index: number,
            name: None,
            text: format!("dump of {} → {found}", it.node),
            outcome: Outcome::Ok.name().into(),
            start: it.start,
            end: Some(it.end),
            node: Some(it.node.clone()),
        }
    };
    let told = |Replica { node, entries, start, since, .. }: &Replica| {
        let (count, seconds) = (entries.count(), start.saturating_sub(*since) as f64 / 1e9);
        format!(
            "{node} was at revision {revision}, and its data had not changed for {seconds:.1} s (entries: {count})."
        )
    };
    let dumps = (unused..).zip([(one, other), (other, one)]).map(dump).collect();
    Violation::shown(PROPERTY, ("", ""), summary, pair.map(told).into(), dumps)
}
