use super::{check, operation, random};
use crate::scaled;
use serde_json::{Value, json};
use whitewater_checker::{
    Staleness, Verdict,
    history::{ONLY_KEY, Operation, numbered},
};

/// Returns by how many events and by how many versions a read was stale. A version counts if it is certainly newer than
/// the one that was read, and if an operation had returned it before the read was called.
fn stale(operations: &[Operation], read: &Operation) -> Option<(u64, u64)> {
    let writes = random::writes(operations);
    let orders = random::orders(&writes);
    let seen = random::value(read)?;
    let is_newer = |value: u64| {
        let place = |order: &[u64], value| order.iter().position(|written| *written == value);
        orders.iter().all(|order| place(order, seen) < place(order, value))
    };
    let newer: Vec<_> = writes.iter().filter(|write| is_newer(write.value) && write.to < read.call).collect();
    let first = newer.iter().map(|write| write.to).min()?;
    Some((read.call - first, newer.len() as u64))
}

#[test]
fn the_measure_agrees_with_trying_every_order_of_the_writes() {
    let mut any = 0;
    for seed in 0..scaled(20_000) {
        let operations = random::history(seed);
        let reads = operations.iter().filter(|operation| operation.f == "read");
        let stale: Vec<(u64, u64)> = reads.filter_map(|read| stale(&operations, read)).collect();
        any += usize::from(!stale.is_empty());
        let result = check(&Staleness, operations.clone());
        assert_eq!(result.verdict, Verdict::Valid, "a measure judges nobody");
        let counted = ["stale_reads", "stale_us_max", "versions_behind_max"].map(|name| result.counts[name]);
        let by = stale.iter().map(|(by, _)| by * 1_000).max().unwrap_or_default();
        let versions = stale.iter().map(|(_, versions)| *versions).max().unwrap_or_default();
        assert_eq!(counted, [stale.len() as u64, by, versions], "seed {seed}: {}\n{operations:?}", result.summary);
    }
    assert!(any > scaled(2_000), "only {any} have stale reads");
}

#[test]
fn the_worst_read_is_told() {
    let add = |sum: u64, at| operation(0, "add-and-get", json!(["k", 1]), json!(["k", [1, sum]]), at, Some(at + 1));
    let read = |value: Value, at| operation(1, "read", json!(["k", null]), json!(["k", value]), at, Some(at + 1));
    // Sums that no operation returned do not count as versions.
    let operations = vec![add(1, 0), add(2, 2), add(5, 4), read(json!(1), 9), read(json!(5), 11), read(json!(2), 13)];
    let result = check(&Staleness, operations);
    assert_eq!(
        result.summary,
        "2 of 3 reads were stale, half of them by 6.000 ms or less; the worst by 8.000 ms and 1 version: process 1 read 2 \
         of `k`, asked at 0.013000 s"
    );
    assert_eq!(result.counts["versions_behind_max"], 2);
}

#[test]
fn without_times_staleness_is_counted_in_events() {
    let timed = |process, f: &str, input: Value, output: Value, at| {
        let mut operation = operation(process, f, input, output, at, Some(at + 1));
        (operation.call_time, operation.end_time) = (numbered(at), Some(numbered(at + 1)));
        operation
    };
    let write = |value: u64, at| timed(0, "write", json!([ONLY_KEY, value]), json!([ONLY_KEY, value]), at);
    let read = |value: u64, at| timed(1, "read", json!([ONLY_KEY, null]), json!([ONLY_KEY, value]), at);
    let result = check(&Staleness, vec![write(1, 0), write(2, 2), read(1, 4), read(2, 6)]);
    assert_eq!(
        result.summary,
        "1 of 2 reads were stale, half of them by 1 event or less; the worst by 1 event and 1 version: process 1 read 1 of the \
         register, asked at event 4"
    );
    assert_eq!((result.counts["stale_events_max"], result.counts.get("stale_us_max")), (1, None));
}
