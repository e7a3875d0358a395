use super::Story;
use rand::{RngExt, seq::IndexedRandom};
use serde_json::{Value, json};
use std::time::Duration;
use whitewater_checker::{Checker, Verdict, WriteCycles, seed::rng};

const KEYS: [&str; 4] = ["a", "b", "c", "d"];

impl Story {
    fn transact(&mut self, node: &str, steps: Value) {
        let operation = self.add(0, "txn", (), ());
        (operation.input, operation.output, operation.node) = (steps.clone().into(), steps.into(), Some(node.into()));
    }
}

/// Tries every order of the transactions that are left. No later one writes a key in which the first has won.
fn has_order(left: &[usize], writes: &[Vec<&str>], winners: &[(&str, usize)]) -> bool {
    let may_be_first = |first: &usize| {
        let rest: Vec<usize> = left.iter().copied().filter(|other| other != first).collect();
        let is_kept = |(key, _): &(&str, usize)| rest.iter().all(|later| !writes[*later].contains(key));
        winners.iter().filter(|(_, winner)| winner == first).all(is_kept) && has_order(&rest, writes, winners)
    };
    left.is_empty() || left.iter().any(may_be_first)
}

#[test]
fn last_values_are_accused_exactly_if_no_order_of_transactions_leaves_them() {
    let (mut random, mut wrong) = (rng(2, "write cycles"), 0);
    for _ in 0..3_000 {
        let mut story = Story::default();
        let writes: Vec<Vec<&str>> =
            (0..4).map(|_| KEYS.into_iter().filter(|_| random.random_bool(0.5)).collect()).collect();
        for (number, keys) in writes.iter().enumerate() {
            story.transact("n1", keys.iter().map(|key| json!(["w", key, number])).collect());
        }
        let mut winner = |key| {
            let writers: Vec<usize> = (0..4).filter(|number| writes[*number].contains(&key)).collect();
            Some((key, *writers.choose(&mut random)?))
        };
        let winners: Vec<(&str, usize)> = KEYS.into_iter().filter_map(&mut winner).collect();
        story.transact("n1", winners.iter().map(|(key, winner)| json!(["r", key, winner])).collect());
        let is_accused = story.check(&WriteCycles::default()).verdict == Verdict::Invalid;
        assert_eq!(is_accused, !has_order(&[0, 1, 2, 3], &writes, &winners), "{writes:?} {winners:?}");
        wrong += usize::from(is_accused);
    }
    assert!((500..2_500).contains(&wrong), "{wrong}");
}

#[test]
fn nodes_may_differ_and_may_show_half_a_transaction_until_they_have_recovered() {
    let checker = WriteCycles { recovery: Duration::from_millis(2) };
    let after = |reads: &[(&str, u64, u64)]| {
        let mut story = Story::default();
        (1..=2).for_each(|value| story.transact("n1", json!([["w", "a", value], ["w", "b", value]])));
        reads.iter().for_each(|(node, a, b)| story.transact(node, json!([["r", "a", a], ["r", "b", b]])));
        (story.check(&checker).verdict, checker.further_operations(&story.0).len())
    };
    assert_eq!(after(&[("n1", 1, 1), ("n2", 2, 2)]), (Verdict::Valid, 0));
    assert_eq!(after(&[("n1", 1, 2)]), (Verdict::Unknown, 1));
    assert_eq!(after(&[("n1", 1, 2), ("n1", 2, 2)]), (Verdict::Valid, 0));
    assert_eq!(after(&[("n1", 1, 2), ("n1", 1, 2)]), (Verdict::Invalid, 0));
}
