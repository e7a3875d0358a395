use super::{OUTCOMES, Story, choices, end_as};
use rand::{RngExt, seq::IndexedRandom};
use serde_json::{Value, json};
use std::time::Duration;
use whitewater_checker::{
    Checker, Durability, MessageLog, Verdict, WriteOrder,
    history::{Fault, Invocation, Operation, Outcome},
    promise::Eventual,
    seed::rng,
    unseen_writes,
};

impl Story {
    fn call(&mut self, process: u64, node: &str, f: &str, input: Value, output: Value) -> &mut Operation {
        let operation = self.add(process, f, (), ());
        (operation.input, operation.output, operation.node) = (input.into(), output.into(), Some(node.into()));
        operation
    }

    fn txn(&mut self, process: u64, node: &str, steps: Value) -> &mut Operation {
        self.call(process, node, "txn", steps.clone(), steps)
    }

    fn fault(&mut self, started: u64, healed: Option<u64>) {
        let ns = |ms: u64| ms * super::MS;
        self.0.faults.push(Fault { started: Some(ns(started)), healed: healed.map(ns), ..Fault::default() });
    }

    fn said(&self, checker: &dyn Checker) -> String {
        checker.remarks(&self.0).into_iter().map(|remark| remark.sentence).collect()
    }
}

const OLDER: &str = "is older than updates that began after it was acknowledged, with no fault in between";

/// Appends 1, 2 and 3, of which 3 has an unknown outcome, and then reads these lists.
fn lists(reads: &[(&str, Value)]) -> Story {
    let mut story = Story::default();
    (1..=3).for_each(|element| _ = story.txn(element, "n1", json!([["append", "k", element]])));
    end_as(&mut story.0.operations[2], Outcome::Info);
    story.end_workload();
    for (node, list) in reads {
        story.txn(9, node, json!([["r", "k", list]]));
    }
    story
}

#[test]
fn a_list_may_lag_until_the_time_for_recovery_is_over_and_then_has_every_commit_at_every_node() {
    let checker = Durability { recovery: Duration::from_millis(4), ..Durability::default() };
    let after = |reads: &[(&str, Value)]| {
        let story = lists(reads);
        (story.check(&checker).verdict, checker.further_operations(&story.0).len())
    };
    let (whole, short) = (|node| (node, json!([2, 1])), |node| (node, json!([1, 3])));
    assert_eq!(after(&[whole("n1"), whole("n2")]), (Verdict::Valid, 0));
    assert_eq!(after(&[whole("n1"), short("n2")]), (Verdict::Unknown, 1));
    assert_eq!(after(&[short("n2"), whole("n1")]), (Verdict::Unknown, 1));
    assert_eq!(after(&[whole("n1"), short("n2"), whole("n2")]), (Verdict::Valid, 0));
    assert_eq!(after(&[whole("n1"), short("n2"), short("n2"), whole("n1")]), (Verdict::Invalid, 0));
    let result = lists(&[("n1", Value::Null)]).check(&Durability::default());
    let summary = "`append 1` on `k` was acknowledged, and the last read at n1 does not show it";
    assert_eq!(result.summary, format!("{summary}; 2 acknowledged commits are lost"));
}

#[test]
fn a_node_that_is_left_broken_may_stay_behind() {
    let verdict = |reads: &[(&str, Value)]| {
        let mut story = lists(reads);
        story.fault(1, None);
        story.check(&Durability::default()).verdict
    };
    assert_eq!(verdict(&[("n1", json!([1, 2])), ("n2", json!([1]))]), Verdict::Valid);
    assert_eq!(verdict(&[("n1", json!([1])), ("n2", json!([1]))]), Verdict::Invalid);
}

#[test]
fn a_key_without_a_final_read_is_asked_for_and_otherwise_proves_nothing() {
    let (story, checker) = (lists(&[]), Durability::default());
    assert_eq!(checker.further_operations(&story.0), [Invocation::new("txn", json!([["r", "k", null]]))]);
    assert!(checker.remarks(&story.0)[0].is_decisive);
}

#[test]
fn a_loss_that_the_settings_allow_is_counted() {
    let checker = Durability { may_lose: true, recovery: Duration::from_secs(1), ..Durability::default() };
    let story = lists(&[("n1", json!([1]))]);
    let result = story.check(&checker);
    assert_eq!((result.verdict, result.counts["lost_commits"]), (Verdict::Valid, 1));
    assert_eq!(story.said(&checker), "the final reads lack an acknowledged commit");
}

/// Process 1 writes 1 to x and y. Then these transactions follow, and a final read of x.
fn registers(transactions: &[(u64, Value)], last: Value) -> Story {
    let mut story = Story::default();
    story.txn(1, "n1", json!([["w", "x", 1], ["w", "y", 1]]));
    for (process, steps) in transactions {
        story.txn(*process, "n1", steps.clone());
    }
    story.end_workload();
    story.txn(9, "n1", json!([["r", "x", last], ["r", "y", 1]]));
    story
}

#[test]
fn a_write_of_a_register_is_lost_if_it_had_to_follow_the_value_that_survives() {
    use WriteOrder::{Dependencies, RealTime, Sessions};
    let accusers = |transactions: &[(u64, Value)], last: Value| {
        let story = registers(transactions, last);
        let accuses = |order: &WriteOrder| story.check(&Durability { order: *order, ..Durability::default() }).verdict;
        Vec::from_iter([Dependencies, Sessions, RealTime].into_iter().filter(|it| accuses(it) == Verdict::Invalid))
    };
    let (all, blind) = ([Dependencies, Sessions, RealTime], json!([["w", "x", 2]]));
    assert_eq!(accusers(&[(2, blind.clone())], json!(2)), []);
    assert_eq!(accusers(&[(2, blind.clone())], json!(1)), [RealTime]);
    assert_eq!(accusers(&[(1, blind)], json!(1)), [Sessions, RealTime]);
    assert_eq!(accusers(&[], Value::Null), all);
    assert_eq!(accusers(&[(2, json!([["r", "y", 1], ["w", "x", 2]]))], json!(1)), all);
    let chain = [(2, json!([["r", "y", 1], ["w", "z", 5]])), (3, json!([["r", "z", 5], ["w", "x", 2]]))];
    assert_eq!(accusers(&chain, json!(1)), all);
    assert_eq!(accusers(&[(2, json!([["w", "x", 2], ["w", "x", 3]]))], json!(2)), all);
}

#[test]
fn an_older_value_is_named_and_is_undecided_if_a_fault_may_have_lost_the_newer_one() {
    let (mut story, checker) = (registers(&[(2, json!([["w", "x", 2]]))], json!(1)), Durability::default());
    assert_eq!(story.check(&checker).verdict, Verdict::Valid);
    assert!(story.said(&checker).ends_with(OLDER));
    story.fault(3, Some(4));
    assert_eq!(story.check(&checker).verdict, Verdict::Unknown);
    end_as(&mut story.0.operations[0], Outcome::Info);
    assert_eq!((story.check(&checker).verdict, story.said(&checker)), (Verdict::Valid, String::new()));
}

#[test]
fn last_balances_are_accused_exactly_if_no_choice_of_transfers_leaves_them() {
    let (mut random, mut wrong) = (rng(4, "durability"), 0);
    let balances = |transfers: &[&Operation]| {
        let mut balances = json!({"a": 100, "b": 0, "c": 0});
        for (transfer, (side, sign)) in transfers.iter().flat_map(|it| [(it, ("from", -1)), (it, ("to", 1))]) {
            let balance = &mut balances[transfer.input[side].as_str().unwrap()];
            *balance = (balance.as_i64().unwrap() + sign * transfer.input["amount"].as_i64().unwrap()).into();
        }
        balances
    };
    for _ in 0..1_500 {
        let mut story = Story::default();
        story.call(0, "n1", "open", json!({"a": 100}), json!({"a": 100}));
        for process in 1..=7 {
            let ends: Vec<_> = ["a", "b", "c"].sample(&mut random, 2).collect();
            let value = json!({"from": ends[0], "to": ends[1], "amount": random.random_range(1..4)});
            let outcome = *[&OUTCOMES[..], &[Outcome::Info; 3]].concat().choose(&mut random).unwrap();
            end_as(story.call(process, "n1", "transfer", value.clone(), value), outcome);
        }
        story.end_workload();
        let transfers: Vec<&Operation> = story.0.operations[1..].iter().collect();
        let is_kept = |it: &&Operation| it.outcome != Outcome::Fail && random.random_bool(0.8);
        let last = balances(&transfers.iter().copied().filter(is_kept).collect::<Vec<_>>());
        let is_possible = choices(&transfers).iter().any(|choice| balances(choice) == last);
        story.call(9, "n1", "read", Value::Null, last);
        let expected = if is_possible { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(story.check(&Durability::default()).verdict, expected, "{:?}", story.0.operations);
        wrong += usize::from(!is_possible);
    }
    assert!((200..1_300).contains(&wrong), "{wrong}");
}

#[test]
fn a_bank_that_is_empty_in_the_end_has_lost_its_opening() {
    let mut story = Story::default();
    story.call(0, "n1", "open", json!({"a": 100}), json!({"a": 100}));
    story.end_workload();
    story.call(9, "n1", "read", Value::Null, json!({"a": 0}));
    assert_eq!(story.check(&Durability::default()).verdict, Verdict::Invalid);
}

#[test]
fn an_eventual_register_that_keeps_an_old_write_is_named_with_its_faults() {
    let said = |last: u64, fault: Option<(u64, u64)>| {
        let mut story = Story::default();
        (1..=2).for_each(|value| _ = story.add(value, "write", value, value));
        story.end_workload();
        story.add(9, "read", (), last);
        fault.into_iter().for_each(|(started, healed)| story.fault(started, Some(healed)));
        assert_eq!(story.check(&Eventual::default()).verdict, Verdict::Valid);
        story.said(&Eventual::default()).split("acknowledged, ").last().unwrap().to_owned()
    };
    assert_eq!([said(2, None), said(1, None)], ["", "with no fault in between"]);
    assert_eq!(said(1, Some((1, 2))), "with a fault in between");
    assert_eq!(said(1, Some((4, 5))), "with no fault in between; a later fault may have lost them");
}

#[test]
fn a_committed_offset_that_stays_behind_is_asked_for_again_and_then_named() {
    let checker = MessageLog { recovery: Duration::from_millis(2) };
    let after = |commits: [i64; 2], lists: &[i64]| {
        let mut story = Story::default();
        for offset in commits {
            story.call(1, "n1", "commit_offsets", json!({"k": offset}), json!({"k": offset}));
        }
        story.end_workload();
        for offset in lists {
            story.call(9, "n1", "list_committed_offsets", json!(["k"]), json!({"k": offset}));
        }
        (story.said(&checker).ends_with(OLDER), checker.further_operations(&story.0).len())
    };
    assert_eq!([after([1, 5], &[1]), after([1, 5], &[1, 1])], [(true, 1), (true, 0)]);
    assert_eq!([after([1, 5], &[1, 5]), after([5, 1], &[5]), after([5, 1], &[1])], [(false, 0); 3]);
}

#[test]
fn a_run_proves_nothing_unless_a_write_was_seen_by_another_operation_and_at_another_node() {
    // Each key is written at n1, and then read at these nodes, which show the write or not.
    let said = |reads: &[(&str, bool)]| {
        let mut story = Story::default();
        for key in 0..12 {
            story.txn(1, "n1", json!([["w", key, 7], ["r", key, 7]]));
            for (node, shows) in reads {
                story.txn(2, node, json!([["r", key, shows.then_some(7)]]));
            }
        }
        unseen_writes(&story.0).map(|remark| remark.sentence).unwrap_or_default()
    };
    assert_eq!(said(&[("n1", false)]), "no write was ever seen by another operation");
    assert_eq!(said(&[("n1", true), ("n2", false)]), "no write was ever seen at another node");
    // Only the leader answers; one node lags; no read could have shown a write.
    assert_eq!([said(&[("n1", true)]), said(&[("n2", false), ("n3", true)]), said(&[])], [""; 3]);
}

/// Moves 1 from a to b at n1 forty times, and after each reads at a node, which shows so many times the money.
fn bank(node: &str, times: i64) -> Story {
    let mut story = Story::default();
    story.call(0, "n1", "open", json!({"a": 100}), json!({"a": 100}));
    for moved in 1..=40 {
        let transfer = json!({"from": "a", "to": "b", "amount": 1});
        story.call(1, "n1", "transfer", transfer.clone(), transfer);
        story.end_workload();
        story.call(1 + moved as u64, node, "read", Value::Null, json!({"a": 100 - times * moved, "b": times * moved}));
    }
    story
}

#[test]
fn a_bank_that_may_lose_transfers_still_may_not_repeat_them() {
    let verdict = |times| bank("n1", times).check(&Durability { may_lose: true, ..Durability::default() }).verdict;
    assert_eq!([0, 1, 2].map(verdict), [Verdict::Valid, Verdict::Valid, Verdict::Invalid]);
}

#[test]
fn banks_and_queues_prove_nothing_if_no_node_shows_what_another_one_has_acknowledged() {
    let said = |story: &Story| unseen_writes(&story.0).map(|remark| remark.sentence).unwrap_or_default();
    assert_eq!([said(&bank("n1", 1)), said(&bank("n2", 1))], [""; 2]);
    let mut apart = bank("n2", 0);
    assert_eq!(said(&apart), "no write was ever seen by another operation");
    apart.call(50, "n1", "read", Value::Null, json!({"a": 60, "b": 40}));
    assert_eq!(said(&apart), "no write was ever seen at another node");
    let mut queues = Story::default();
    for element in 1..=12 {
        queues.call(1, "n1", "enqueue", json!(["q", element]), json!(["q", element]));
        queues.call(2, "n2", "dequeue", json!(["q", null]), json!(["q", null]));
        queues.call(1, "n1", "dequeue", json!(["q", null]), json!(["q", element]));
    }
    assert_eq!(said(&queues), "no write was ever seen at another node");
}
