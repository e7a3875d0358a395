//! Tests of predicate reads, deletions, and the promises with fresh reads.

mod anomalies;
mod oracle;
mod random;
mod server;

use super::isolation::promised;
use whitewater_checker::{
    Budget, CheckResult, Checker, Record,
    history::Operation,
    transactions::{Fresh, KeyType, models::Model},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Promise {
    Model(Model),
    Fresh(Fresh),
}

const FRESH: Promise = Promise::Fresh(Fresh::ReadCommitted);
const MONOTONIC: Promise = Promise::Fresh(Fresh::MonotonicAtomicView);
const SNAPSHOTS: Promise = Promise::Fresh(Fresh::SnapshotReads);

impl Promise {
    fn check(self, operations: &[Operation]) -> CheckResult {
        match self {
            Promise::Model(model) => promised(KeyType::ListAppend, model, operations),
            Promise::Fresh(fresh) => {
                fresh.check(&Record { operations: operations.to_vec(), ..Record::default() }, Budget::default())
            }
        }
    }
}
