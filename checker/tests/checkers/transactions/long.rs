//! Histories as long as those of ordinary runs. The search for an order must finish on them.

use super::{
    isolation::promised,
    orders::two_last_writes,
    random::{Done, places},
};
use rand::RngExt;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use whitewater_checker::{
    Verdict,
    history::Outcome,
    seed::rng,
    transactions::{KeyType, models::Model},
};

/// Returns 3,000 transactions of a database that keeps a model, with about ten at a time on five keys. Keys are
/// replaced as in a run. If the model allows it, reads are up to 20 transactions old.
fn history(kind: KeyType, model: Model) -> Vec<Done> {
    let mut random = rng(9, model.name());
    // The values of each key, each with the number of the transaction that wrote it.
    let mut keys: BTreeMap<u64, Vec<(u64, u64)>> = BTreeMap::new();
    let transaction = |at: u64| {
        let (moment, mut own, mut parts) = (1_000 + 10 * at, Vec::new(), Vec::new());
        let (call, ret) = (moment - random.random_range(1..100), moment + random.random_range(1..100));
        let only_reads = random.random_bool(0.3);
        let snapshot = match model {
            Model::StrongSnapshotIsolation => at.saturating_sub((moment - call) / 10),
            Model::SnapshotIsolation => at.saturating_sub(random.random_range(0..20)),
            Model::Serializable if only_reads => at.saturating_sub(random.random_range(0..20)),
            _ => at,
        };
        for step in 0..random.random_range(1..5) {
            let slot = random.random_range(0..5);
            let key = (at + 40 * slot) / 200 * 5 + slot;
            if !only_reads && random.random_bool(0.6) {
                own.push((key, 4 * at + step));
                parts.push(json!([if kind == KeyType::ListAppend { "append" } else { "w" }, key, 4 * at + step]));
                continue;
            }
            let old = keys.get(&key).into_iter().flatten().filter(|version| version.0 < snapshot);
            let seen = Vec::from_iter(old.chain(own.iter().filter(|own| own.0 == key)).map(|version| version.1));
            parts.push(json!(["r", key, if kind == KeyType::ListAppend { json!(seen) } else { json!(seen.last()) }]));
        }
        let conflicts = own.iter().any(|(key, _)| keys.get(key).into_iter().flatten().any(|it| it.0 >= snapshot));
        let is_unknown = random.random_bool(0.03);
        if !(conflicts || is_unknown && random.random_bool(0.5)) {
            own.into_iter().for_each(|(key, value)| keys.entry(key).or_default().push((at, value)));
        }
        let outcome = if conflicts { Outcome::Fail } else { Outcome::Ok };
        (call, ret, if is_unknown { Outcome::Info } else { outcome }, Value::from(parts))
    };
    (0..3_000).map(transaction).collect()
}

const KEPT: [Model; 4] =
    [Model::StrictSerializable, Model::Serializable, Model::StrongSnapshotIsolation, Model::SnapshotIsolation];

#[test]
fn a_correct_database_is_examined_completely() {
    for (kind, kept) in KeyType::ALL.into_iter().flat_map(|kind| KEPT.map(|kept| (kind, kept))) {
        let operations = places(history(kind, kept));
        for model in [kept, Model::ConsistentView] {
            let result = promised(kind, model, &operations);
            assert_eq!(result.verdict, Verdict::Valid, "{kind:?}, {kept:?}: {}", result.summary);
            assert!(!result.counts.contains_key("searches_incomplete"), "{kind:?}, {kept:?}: {}", result.summary);
        }
    }
}

#[test]
fn the_search_finds_a_few_wrong_transactions_among_thousands() {
    for model in KEPT {
        let mut done = history(KeyType::RwRegister, model);
        done.extend(two_last_writes().map(|value| (20_000, 20_050, Outcome::Ok, value)));
        let result = promised(KeyType::RwRegister, model, &places(done));
        assert!(result.summary.contains("by no-order (1)"), "{model:?}: {}", result.summary);
    }
}
