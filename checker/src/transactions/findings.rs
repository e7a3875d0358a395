//! The anomalies that were found, with the transactions that show them.

use super::anomaly::Anomaly;
use crate::Precedence;
use std::collections::BTreeMap;

/// The maximum number of findings of each anomaly that are kept with their details.
const TOLD_MAX: u64 = 4;

/// An anomaly that was found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub anomaly: Anomaly,
    /// The affected keys.
    pub keys: Vec<u32>,
    /// The transactions that show the anomaly. The texts call them `T1`, `T2` and so on, in this order.
    pub transactions: Vec<u32>,
    /// Describes the anomaly in one sentence, without a final full stop.
    pub summary: String,
    /// Explains the anomaly in sentences that follow from the history alone.
    pub because: Vec<String>,
    /// The order between these transactions, if the anomaly is about their order.
    pub edges: Vec<Edge>,
}

/// States that one transaction comes before another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edge {
    /// The transaction that comes first.
    pub from: u32,
    /// The transaction that comes second.
    pub to: u32,
    /// The kind of precedence.
    pub by: Precedence,
    /// The key that shows the precedence, if there is one.
    pub key: Option<u32>,
    /// The reason, in one sentence without a final full stop. It uses the names `T1`, `T2` and so on of the finding.
    pub because: String,
}

/// All findings.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// The first findings of each anomaly, up to [`TOLD_MAX`].
    pub told: Vec<Finding>,
    /// The number of findings of each anomaly.
    pub counts: BTreeMap<Anomaly, u64>,
}

impl Findings {
    /// Counts a finding, and stores it if it is one of the first of its anomaly.
    pub fn add(&mut self, anomaly: Anomaly, finding: impl FnOnce() -> Finding) {
        let count = self.counts.entry(anomaly).or_default();
        *count += 1;
        if *count <= TOLD_MAX {
            self.told.push(finding());
        }
    }
}
