//! Describes anomalies that involve one or two transactions. The texts call the transactions of a finding `T1`, `T2`
//! and so on, in order.

use super::anomaly::Anomaly;
use super::findings::{Edge, Finding};
use super::history::History;
use super::key_type::KeyType;
use crate::Precedence;

pub fn finding(anomaly: Anomaly, key: u32, transactions: Vec<u32>, summary: String, because: String) -> Finding {
    Finding { anomaly, keys: vec![key], transactions, summary, because: vec![because], edges: Vec::new() }
}

/// Returns the dependency of T1 on T2, whose write it read.
fn read_from(history: &History, id: u32, version: u32) -> Edge {
    let known = history.version_of(version);
    let (key, value) = (history.key_text(known.key), history.version_text(version));
    let because = format!("T1 read {value} in {key}, which T2 wrote");
    Edge { from: known.writer, to: id, by: Precedence::Wr, key: Some(known.key), because }
}

/// Describes a read of a value that no transaction wrote, or that a failed transaction wrote.
pub fn read_of_nothing(history: &History, anomaly: Anomaly, id: u32, version: u32) -> Finding {
    let known = history.version_of(version);
    let (key, value) = (history.key_text(known.key), history.version_text(version));
    match anomaly {
        Anomaly::AbortedRead => {
            let summary = format!("T1 read {value} in {key}, which T2 wrote although it failed");
            let because = format!("T2 certainly did not happen, and no other transaction wrote {value} to {key}.");
            let edges = vec![read_from(history, id, version)];
            Finding { edges, ..finding(anomaly, known.key, vec![id, known.writer], summary, because) }
        }
        _ => {
            let summary = match history.in_other_form(version) {
                None => format!("T1 read {value} in {key}, which no transaction wrote"),
                Some((read, written)) => format!(
                    "T1 read {read} in {key}, and {written} was written: likely the client does not convert what it reads"
                ),
            };
            finding(anomaly, known.key, vec![id], summary, format!("No transaction writes {value} to {key}."))
        }
    }
}

/// Describes a read of a value that its writer replaced in the same transaction.
pub fn intermediate(history: &History, id: u32, version: u32) -> Finding {
    let known = history.version_of(version);
    let (key, value) = (history.key_text(known.key), history.version_text(version));
    let last = history.ops(known.writer).iter().filter(|op| op.key() == known.key).rev().find_map(|op| op.written());
    let last = last.map(|last| history.version_text(last)).unwrap_or_default();
    let summary = format!("T1 read {value} as the last of {key}, although T2, which wrote it, wrote {last} after it");
    let because = "A transaction happens as a whole: who sees one of its writes sees the last.".to_owned();
    let edges = vec![read_from(history, id, version)];
    Finding { edges, ..finding(Anomaly::IntermediateRead, known.key, vec![id, known.writer], summary, because) }
}

/// Describes a list that has the second of two appends of a transaction, and the first one later or not at all.
pub fn reordered(history: &History, (first, second): (u32, u32), reader: u32, is_missing: bool) -> Finding {
    let known = history.version_of(first);
    let (key, [first, second]) = (history.key_text(known.key), [first, second].map(|it| history.version_text(it)));
    let mut transactions = vec![known.writer, reader];
    transactions.dedup();
    let (reader, how) = (transactions.len(), if is_missing { "without" } else { "before" });
    let summary = format!("T1 appended {first} and then {second} to {key}, but T{reader} read {second} {how} {first}");
    let because = "A list has the appends of a transaction in the order in which the transaction made them.".to_owned();
    finding(Anomaly::ReorderedAppends, known.key, transactions, summary, because)
}

/// Describes a read of a value that the same transaction wrote only later.
pub fn future_read(history: &History, id: u32, version: u32) -> Finding {
    let key = history.version_of(version).key;
    let (name, value) = (history.key_text(key), history.version_text(version));
    let summary = format!("T1 read {value} in {name} before it wrote it itself");
    finding(Anomaly::FutureRead, key, vec![id], summary, format!("No other transaction wrote {value} to {name}."))
}

/// Describes a transaction whose reads contradict its own earlier operations.
pub fn internal(history: &History, anomaly: Anomaly, id: u32, key: u32) -> Finding {
    let name = history.key_text(key);
    let ops = history.statement_texts(id, &|other| other == key);
    let rule = match history.kind() {
        KeyType::ListAppend if history.rows(id).iter().any(|row| row.key == key && !row.has_list()) => {
            "A step sees the row as the steps before it in its transaction left it, with all earlier elements."
        }
        KeyType::ListAppend => "A read sees what the reads and appends before it in its transaction make of the list.",
        KeyType::RwRegister => "A read sees what its transaction wrote, or read, last.",
    };
    let summary = format!("T1 contradicts itself about {name}: {}", ops.join(", "));
    finding(anomaly, key, vec![id], summary, rule.to_owned())
}

/// Describes two transactions that read the same version and both replaced it.
pub fn lost_update(history: &History, key: u32, one: u32, other: u32) -> Finding {
    let name = history.key_text(key);
    let overlooked = |from: u32, to: u32, names: [&str; 2]| {
        let because = format!("{} read {name} without what {} wrote to it", names[0], names[1]);
        Edge { from, to, by: Precedence::Rw, key: Some(key), because }
    };
    let summary = format!("T1 and T2 read the same version of {name}, and both wrote to it");
    let because = format!("Whichever came second should have read what the first wrote to {name}.");
    let edges = vec![overlooked(one, other, ["T1", "T2"]), overlooked(other, one, ["T2", "T1"])];
    Finding { edges, ..finding(Anomaly::LostUpdate, key, vec![one, other], summary, because) }
}
