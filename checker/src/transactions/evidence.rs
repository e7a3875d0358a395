//! Converts findings to violations, with sentences and the data for a diagram.

use super::anomaly::Anomaly;
use super::findings::Finding;
use super::history::History;
use crate::history::{Operation, Outcome};
use crate::{Violation, Witness, WitnessEdge, WitnessOperation, WitnessOrder, text::first_few};

/// The maximum number of operations of a transaction that are written out.
const OPERATIONS_MAX: usize = 8;
/// The maximum number of transactions, and of reasons, that the explanation describes. The data contains all of them.
const TOLD_MAX: usize = 16;

/// Returns the time at which the last transaction of a finding ended.
pub fn end(finding: &Finding, operations: &[Operation]) -> Option<u64> {
    let ends = finding.transactions.iter().filter_map(|&id| operations.get(id as usize));
    ends.map(Operation::last_time).max()
}

/// Converts a finding to a violation. `models` states which consistency models the history breaks.
pub fn violation(history: &History, finding: &Finding, operations: &[Operation], models: &str) -> Violation {
    let mut explanation = told(finding.transactions.iter().enumerate().map(|(at, &id)| who(history, at, id)));
    match finding.anomaly {
        // This proof limits its own length, and the data does not repeat its cases.
        Anomaly::NoOrder(_) => explanation.extend(finding.because.iter().cloned()),
        _ => explanation.extend(told(finding.because.iter().cloned())),
    }
    if let Anomaly::Cycle(..) | Anomaly::Phantom(..) | Anomaly::FracturedRead = finding.anomaly {
        explanation.push("So none of them can be the first, and there is no order.".to_owned());
    }
    explanation.push(format!("The whole history {models}."));
    let mut keys: Vec<String> = finding.keys.iter().map(|&key| history.key_text(key)).collect();
    keys.sort();
    Violation {
        property: finding.anomaly.name(),
        summary: finding.summary.clone(),
        explanation,
        time: end(finding, operations),
        witness: Witness::Operations {
            key: keys.join(", "),
            initial: history.kind().initial().to_owned(),
            minimal: false,
            operations: accused(history, finding, operations),
            context: Vec::new(),
            order: order(history, finding),
        },
    }
}

/// Returns the first sentences, followed by the number of those that are left out.
fn told(sentences: impl ExactSizeIterator<Item = String>) -> Vec<String> {
    let more = sentences.len().saturating_sub(TOLD_MAX);
    let more = (more > 0).then(|| format!("… and {more} more, which are in results.json."));
    sentences.take(TOLD_MAX).chain(more).collect()
}

fn name(at: usize) -> String {
    format!("T{}", at + 1)
}

fn who(history: &History, at: usize, id: u32) -> String {
    let transaction = history.transaction(id);
    let outcome = match transaction.outcome {
        Outcome::Ok => "",
        Outcome::Fail => ", and failed",
        Outcome::Info => ", and has an unknown outcome",
    };
    let (process, event, text) = (transaction.process, transaction.call, text(history, id, &|_| true));
    format!("{} of process {process} began at event {event}{outcome}: {text}.", name(at))
}

/// Describes the operations of a transaction: `append k1 5, read k2 → [1 2]`.
fn text(history: &History, id: u32, is_shown: &dyn Fn(u32) -> bool) -> String {
    first_few(history.statement_texts(id, is_shown).into_iter(), OPERATIONS_MAX, ", ")
}

/// Describes the operations of a transaction on these keys, or all of its operations if there are none on these keys.
fn text_of(history: &History, id: u32, keys: &[u32]) -> String {
    let all = history.steps(id);
    match all.iter().filter(|&&step| keys.contains(&history.step_key(id, step))).count() {
        some if 0 < some && some < all.len() => text(history, id, &|key| keys.contains(&key)) + ", …",
        _ => text(history, id, &|_| true),
    }
}

/// Returns the transactions of a finding as operations for the diagram, in order of invocation.
fn accused(history: &History, finding: &Finding, operations: &[Operation]) -> Vec<WitnessOperation> {
    let accused = finding.transactions.iter().enumerate().filter_map(|(at, &id)| {
        let operation = WitnessOperation::of(operations.get(id as usize)?, text_of(history, id, &finding.keys));
        Some(WitnessOperation { name: Some(name(at)), ..operation })
    });
    let mut accused: Vec<WitnessOperation> = accused.collect();
    crate::sort::by_number(&mut accused, |operation| operation.index);
    accused
}

fn order(history: &History, finding: &Finding) -> WitnessOrder {
    let edges = finding.edges.iter().map(|edge| WitnessEdge {
        from: history.transaction(edge.from).call,
        to: history.transaction(edge.to).call,
        by: edge.by,
        key: edge.key.map(|key| history.key_text(key)),
        because: edge.because.clone(),
    });
    WitnessOrder { edges: edges.collect(), dead_ends: Vec::new() }
}
