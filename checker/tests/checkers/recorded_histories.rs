//! Histories that other projects recorded, with known verdicts. They are not part of this repository:
//! `WHITEWATER_HISTORIES` names the folder that contains them and a table `verdicts.tsv`.

use serde_json::Value;
use std::{env, path::Path};
use whitewater_checker::{
    Bank, Budget, Checker, Linearizability, LongFork, Record, SetFull, Transactions, Verdict,
    reader::{KnownHistory, known_histories, read_any_history},
    transactions::{Isolation, KeyType::ListAppend, models::Model},
};

fn rows() -> Vec<KnownHistory> {
    let folder = env::var_os("WHITEWATER_HISTORIES").expect("WHITEWATER_HISTORIES names the folder of the histories");
    known_histories(Path::new(&folder)).expect("a table")
}

#[test]
#[ignore = "needs public histories in the folder WHITEWATER_HISTORIES"]
fn every_linearizable_object_has_its_known_verdict() {
    let rows = rows();
    let mut judged = 0;
    for row in &rows {
        let Some(kind) = row.kind() else { continue };
        let initial = row.initial.clone();
        let record = read(&row.path, &initial);
        let result = Linearizability { initial, kind }.check(&record, Budget::default());
        let expected = if row.is_good { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(result.verdict, expected, "{}: {}", row.path.display(), result.summary);
        judged += 1;
    }
    assert!(judged >= 90, "only {judged} histories");
}

#[test]
#[ignore = "needs public histories in the folder WHITEWATER_HISTORIES"]
fn banks_sets_and_long_forks_have_their_known_verdicts() {
    let checkers: [(&str, &dyn Checker); 3] =
        [("set-full", &SetFull), ("bank", &Bank::default()), ("long-fork", &LongFork)];
    let mut judged = 0;
    for row in rows() {
        let Some((_, checker)) = checkers.iter().find(|(model, _)| *model == row.model) else { continue };
        let result = checker.check(&read(&row.path, &Value::Null), Budget::default());
        let expected = if row.is_good { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(result.verdict, expected, "{}: {}", row.path.display(), result.summary);
        judged += 1;
    }
    assert!(judged >= 4, "only {judged} histories");
}

#[test]
#[ignore = "needs public histories in the folder WHITEWATER_HISTORIES"]
fn every_history_of_transactions_has_its_known_verdict() {
    let rows = rows();
    // The table also names the anomalies of some histories, or the models that they violate and satisfy.
    let said = [
        ("paper-example.edn", "G-single ("),
        ("paper-example.json", "G-single ("),
        ("list-append-gh-30.edn", "breaks repeatable-read; at most strong-snapshot-isolation may hold"),
        (
            "si-without-g-single.edn",
            "breaks repeatable-read and strong-snapshot-isolation; at most strong-session-snapshot-isolation",
        ),
    ];
    let mut judged = 0;
    for row in rows.iter().filter(|row| row.model.starts_with("list-append")) {
        let record = read(&row.path, &Value::Null);
        let result = Transactions { kind: ListAppend }.check(&record, Budget::default());
        let expected = if row.is_good { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(result.verdict, expected, "{}: {}", row.path.display(), result.summary);
        for (_, words) in said.iter().filter(|(name, _)| row.path.ends_with(name)) {
            assert!(result.summary.contains(words), "{}: {}", row.path.display(), result.summary);
        }
        judged += 1;
    }
    assert!(judged >= 4, "only {judged} histories");
}

#[test]
#[ignore = "needs public histories in the folder WHITEWATER_HISTORIES"]
fn transactions_have_their_known_verdicts_under_weaker_models() {
    let (rows, cases) = (
        rows(),
        [
            ("si-without-g-single.edn", Model::SnapshotIsolation, Model::RepeatableRead),
            ("list-append-gh-30.edn", Model::SnapshotIsolation, Model::Serializable),
            ("paper-example.edn", Model::ReadCommitted, Model::ConsistentView),
        ],
    );
    for (name, kept, broken) in cases {
        let record = read(&rows.iter().find(|row| row.path.ends_with(name)).expect(name).path, &Value::Null);
        let verdict =
            |model| Isolation { kind: ListAppend, model, reconnects: false }.check(&record, Budget::default()).verdict;
        assert_eq!([kept, broken].map(verdict), [Verdict::Valid, Verdict::Invalid], "{name}");
    }
}

#[test]
#[ignore = "needs public histories in the folder WHITEWATER_HISTORIES"]
fn every_history_can_be_read() {
    let mut read_so_far = 0;
    for row in rows() {
        assert!(!read(&row.path, &Value::Null).operations.is_empty(), "{}", row.path.display());
        read_so_far += 1;
    }
    assert!(read_so_far > 80, "only {read_so_far} histories");
}

fn read(path: &Path, initial: &Value) -> Record {
    let recorded = read_any_history(path, initial, u64::MAX);
    if let Some(error) = recorded.error {
        panic!("{error}");
    }
    Record { operations: recorded.operations, event_count: recorded.events, end: recorded.end, ..Record::default() }
}
