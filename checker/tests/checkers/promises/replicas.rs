use rand::RngExt;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use whitewater_checker::{
    replicas::{Agreement, Entries, Replica, compare, violation},
    seed::rng,
};

fn replica(node: usize, revision: Option<u8>, content: &Value, is_steady: bool) -> Replica {
    let (revision, entries) = (revision.map(|it| it.to_string()), Entries::of(content, false));
    Replica { node: format!("n{node}"), revision, entries, start: 10, end: 11, since: u64::from(!is_steady) }
}

#[test]
fn the_difference_is_named_and_the_rarer_copy_comes_last() {
    let [usual, rare] = [json!({"a": 1, "b": [1, 2]}), json!({"a": 1, "b": [1, 3]})];
    let all = [replica(1, Some(7), &rare, true), replica(2, Some(7), &usual, true), replica(3, Some(7), &usual, true)];
    let Agreement::Diverged(pair) = compare(&all, 10) else { panic!("they agree") };
    let summary = "n2 and n1 have different data at revision 7: only n2 has `b[1] = 2`, and only n1 has `b[1] = 3`";
    assert_eq!(violation(pair, &all, 0).summary, format!("{summary}; n2, n3 agree"));
}

#[test]
fn only_the_order_of_entries_and_of_sets_does_not_count() {
    let are_equal = |one: Value, other: Value, are_sets| Entries::of(&one, are_sets) == Entries::of(&other, are_sets);
    assert!(are_equal(json!([["a", 1], ["b", 2]]), json!([["b", 2], ["a", 1]]), false));
    assert!(are_equal(json!({"a": [1, 2]}), json!({"a": [2, 1]}), true));
    assert!(!are_equal(json!({"a": [1, 2]}), json!({"a": [2, 1]}), false));
    assert!(!are_equal(json!({"a": [1, 1]}), json!({"a": [1]}), true));
    assert!(!are_equal(json!("é".repeat(999) + "1"), json!("é".repeat(999) + "2"), false));
}

#[test]
fn the_comparison_agrees_with_brute_force() {
    let (mut random, mut seen) = (rng(1, "replicas"), BTreeSet::new());
    for _ in 0..3000 {
        let nodes: [(Option<u8>, bool, bool); 3] =
            [(); 3].map(|()| (random.random_range(0..3_u8).checked_sub(1), random.random(), random.random()));
        // A history gives the data of each revision.
        let fits = |history: &[bool; 2]| {
            let mut steady = nodes.iter().filter(|(.., is_steady)| *is_steady);
            steady.all(|(revision, data, _)| revision.is_none_or(|it| history[usize::from(it)] == *data))
        };
        let is_possible = [[false, false], [false, true], [true, false], [true, true]].iter().any(fits);
        let are_equal = nodes.iter().all(|(_, data, _)| *data == nodes[0].1);
        let all = nodes.map(|(revision, data, is_steady)| replica(1, revision, &json!({"k": data}), is_steady));
        let found = compare(&all, 10);
        let verdict = (!matches!(found, Agreement::Diverged(_)), matches!(found, Agreement::Equal));
        assert_eq!(verdict, (is_possible, are_equal), "{nodes:?}");
        seen.insert(verdict);
    }
    assert_eq!(seen.len(), 3);
}
