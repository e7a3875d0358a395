//! Compares the checker's verdicts and cores with the oracle's.

use super::{
    oracle::{Deed, Fact, fact, orderable, without_phantoms},
    random::{Random, Shape, mismatch, play, shape},
};
use crate::scaled;
use serde_json::Value;
use std::collections::BTreeSet;
use whitewater_checker::{
    Budget, Linearizability, Verdict, Violation, Witness,
    history::Operation,
    linearizability::{Found, KeyVerdict, certify, search},
    objects::{CasRegister, Model, OpKind},
};

#[derive(Debug, Default)]
struct Tally {
    histories: u64,
    violated: u64,
    not_minimal: u64,
    /// Whether failed comparisons say that they failed, but not what they found.
    has_mismatches: bool,
    /// The number of violations that contain such a comparison.
    mismatched: u64,
}

fn core(violation: &Violation) -> (BTreeSet<u64>, bool) {
    match &violation.witness {
        Witness::Operations { operations, minimal, .. } => (operations.iter().map(|o| o.index).collect(), *minimal),
        other => panic!("not operations: {other:?}"),
    }
}

fn compare(seed: u64, operations_max: u64, tally: &mut Tally) {
    let mut random = Random(seed);
    let shape = shape(&mut random, operations_max);
    let mut operations = play(&mut random, shape);
    if tally.has_mismatches {
        mismatch(&mut random, &mut operations, shape);
    }
    let facts: Vec<Fact> = operations.iter().filter_map(fact).collect();
    let expected = orderable(&facts);
    assert!(expected || shape.corrupt, "seed {seed}: a correct register was simulated wrongly");
    tally.histories += 1;
    match Linearizability::default().check_key(&operations, Budget::default()) {
        KeyVerdict::Linearizable { .. } => assert!(expected, "seed {seed}: missed\n{facts:#?}"),
        KeyVerdict::Unknown { reason, .. }
        | KeyVerdict::Contradiction { reason, .. }
        | KeyVerdict::Unfit { reason } => {
            panic!("seed {seed}: {reason}")
        }
        KeyVerdict::Violated { violation, .. } => {
            assert!(!expected, "seed {seed}: false alarm: {}\n{facts:#?}", violation.summary);
            tally.violated += 1;
            check_core(seed, &facts, &violation, shape, tally);
        }
    }
    let alone = Linearizability::default().verdict(&operations, Budget::default());
    let expected_alone = if expected { Verdict::Valid } else { Verdict::Invalid };
    assert_eq!(alone, Ok(expected_alone), "seed {seed}: the verdict alone\n{facts:#?}");
    check_excused(seed, &mut random, &operations);
    // The verdict must not depend on the numbers of the processes, which serve only as names.
    if seed.is_multiple_of(16) {
        let mut renamed = operations;
        renamed.iter_mut().for_each(|operation| operation.process = 1_000 - operation.process);
        let valid = matches!(
            Linearizability::default().check_key(&renamed, Budget::default()),
            KeyVerdict::Linearizable { .. }
        );
        assert_eq!(valid, expected, "seed {seed}: renaming processes changes the verdict");
    }
}

/// Compares the search with the oracle when some operations are excused: these took effect between call and return, or
/// not at all. The checker relies on this when it shrinks a violation.
fn check_excused(seed: u64, random: &mut Random, operations: &[Operation]) {
    let mut register = CasRegister::new(&Value::Null);
    let (mut entries, mut facts) = (Vec::new(), Vec::new());
    for operation in operations {
        let (Some(mut entry), Some(mut fact)) = (register.entry(operation).unwrap(), fact(operation)) else { continue };
        if register.kind(&entry.op) != OpKind::Pure && random.chance(40) {
            (entry.required, fact.certain) = (false, false);
        }
        entries.push(entry);
        facts.push(fact);
    }
    let (found, _) = search(&register, &entries, Budget::default());
    match found {
        Found::Order(order) => assert!(certify(&register, &entries, &order), "seed {seed}: {order:?} is no order"),
        Found::Nothing { .. } => assert!(!orderable(&facts), "seed {seed}: the search missed an order\n{facts:#?}"),
        Found::GaveUp { .. } => panic!("seed {seed}: gave up"),
    }
}

fn check_core(seed: u64, facts: &[Fact], violation: &Violation, shape: Shape, tally: &mut Tally) {
    let (indices, minimal) = core(violation);
    let members: Vec<Fact> = facts.iter().filter(|fact| indices.contains(&fact.call)).copied().collect();
    assert_eq!(members.len(), indices.len(), "seed {seed}");
    assert!(!orderable(&members), "seed {seed}: the core has an order\n{members:#?}");
    // The core must hold within this history: it has no order even if each other operation may or may not have
    // happened.
    let excused = facts.iter().map(|f| Fact { certain: f.certain && indices.contains(&f.call), ..*f });
    let excused: Vec<Fact> = excused
        .filter(|f| f.certain || !matches!(f.deed, Deed::Saw(_) | Deed::SawOther(_) | Deed::Impossible))
        .collect();
    assert!(!orderable(&excused), "seed {seed}: the rest of the history excuses the core\n{members:#?}\n{facts:#?}");
    let irreducible = (0..members.len()).all(|i| {
        let mut rest = members.clone();
        rest.remove(i);
        orderable(&without_phantoms(rest, facts))
    });
    assert_eq!(irreducible, minimal, "seed {seed}: minimality is claimed wrongly\n{members:#?}");
    // A failed comparison may need operations that only exclude the writes which would excuse it.
    let is_mismatched = members.iter().any(|fact| matches!(fact.deed, Deed::SawOther(_)));
    tally.mismatched += u64::from(is_mismatched);
    assert!(
        minimal || !shape.unique || is_mismatched,
        "seed {seed}: with unique values every core is minimal\n{members:#?}"
    );
    tally.not_minimal += u64::from(!minimal);
}

#[test]
fn agrees_with_brute_force() {
    let mut tally = Tally::default();
    (0..scaled(30_000)).for_each(|seed| compare(seed, 7, &mut tally));
    (1_000_000..1_000_000 + scaled(4_000)).for_each(|seed| compare(seed, 11, &mut tally));
    assert!(tally.violated > tally.histories / 20, "too few violations to mean anything: {tally:?}");
    assert!(tally.not_minimal * 20 < tally.violated, "{tally:?}");
    println!("{tally:?}");
}

#[test]
fn agrees_with_brute_force_on_failed_comparisons() {
    let mut tally = Tally { has_mismatches: true, ..Tally::default() };
    (0..scaled(30_000)).for_each(|seed| compare(seed, 8, &mut tally));
    (1_000_000..1_000_000 + scaled(6_000)).for_each(|seed| compare(seed, 12, &mut tally));
    assert!(tally.mismatched > tally.histories / 50, "too few violations to mean anything: {tally:?}");
    println!("{tally:?}");
}

#[test]
#[ignore = "takes minutes"]
fn agrees_at_length() {
    let histories = crate::histories_at_length();
    let mut tally = Tally::default();
    for seed in 0..histories {
        tally.has_mismatches = seed % 2 == 1;
        compare(seed << 20, [7, 9, 12][(seed % 3) as usize], &mut tally);
    }
    println!("{tally:?}");
}
