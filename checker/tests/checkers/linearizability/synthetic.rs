//! Checks that generated histories have the verdict that they were generated for.

use crate::scaled;
use whitewater_checker::history::{Operation, Outcome, pair};
use whitewater_checker::synthetic::{Injection, Recipe, Synthetic};
use whitewater_checker::{Budget, Checker, Linearizability, Record, Verdict};

fn judge(recipe: &Recipe) -> Verdict {
    let events = Synthetic::new(recipe.clone()).map(|step| step.event());
    let operations = pair(events).expect("a record in order");
    assert_eq!(operations.len() as u64, recipe.operations, "{recipe:?}");
    let result = Linearizability::default().check(&Record { operations, ..Record::default() }, Budget::default());
    assert!(result.violations.len() < 2, "{recipe:?}: only one key was broken");
    result.verdict
}

fn recipes() -> impl Iterator<Item = Recipe> {
    (0..240u64).map(|seed| Recipe {
        operations: 3 + seed * 2,
        keys: 1 + u32::try_from(seed % 7).expect("small"),
        clients: 1 + u32::try_from(seed % 5).expect("small"),
        unknown: [0.0, 0.05, 0.3][seed as usize % 3],
        reads: [0.2, 0.5, 0.8][seed as usize / 3 % 3],
        cas: [0.0, 0.2][seed as usize / 9 % 2],
        values: (seed % 4 == 0).then_some(3),
        found: seed % 2 == 0,
        injection: None,
        seed,
    })
}

#[test]
fn a_generated_history_is_correct() {
    for recipe in recipes() {
        assert_eq!(judge(&recipe), Verdict::Valid, "{recipe:?}");
    }
}

#[test]
fn what_is_injected_is_found() {
    for (recipe, injection) in recipes().zip(Injection::ALL.into_iter().cycle()) {
        let recipe = Recipe { injection: Some(injection), ..recipe };
        assert_eq!(judge(&recipe), Verdict::Invalid, "{recipe:?}");
    }
}

/// Long histories of one key with many failed comparisons that do not say what they found.
fn long_histories(operations: u64) -> impl Iterator<Item = (Recipe, Vec<Operation>)> {
    let shapes = [3, 10, 30].into_iter().flat_map(|clients| [0.0, 0.02, 0.3].map(|unknown| (clients, unknown)));
    shapes.flat_map(|shape| [(shape, None), (shape, Some(5))]).zip(0..).map(
        move |(((clients, unknown), values), seed)| {
            let (keys, reads, cas, found, injection) = (1, 0.3, 0.5, false, None);
            let recipe = Recipe { operations, keys, clients, unknown, reads, cas, values, found, injection, seed };
            let events = Synthetic::new(recipe.clone()).map(|step| step.event());
            (recipe, pair(events).expect("a record in order"))
        },
    )
}

#[track_caller]
fn is_decided_soon(recipe: &Recipe, operations: Vec<Operation>, verdict: Verdict) {
    let budget = Budget { steps: 4_000_000, ..Budget::default() };
    let result = Linearizability::default().check(&Record { operations, ..Record::default() }, budget);
    assert_eq!(result.verdict, verdict, "{recipe:?}: {}", result.summary);
}

#[test]
fn many_failed_comparisons_and_unknown_outcomes_need_few_steps() {
    long_histories(scaled(10_000))
        .for_each(|(recipe, operations)| is_decided_soon(&recipe, operations, Verdict::Valid));
}

#[test]
fn one_wrong_comparison_is_found_among_many() {
    for (recipe, mut operations) in
        long_histories(10_000).filter(|(recipe, _)| recipe.values.is_none() && recipe.clients < 30)
    {
        // The second of three reads of one value, one after the other, becomes a failed comparison with this value.
        let is_read = |i: &usize| operations[*i].f == "read" && operations[*i].outcome == Outcome::Ok;
        let next = |i: usize| {
            let follows = |j: &usize| Some(operations[*j].call) > operations[i].ret;
            (i..operations.len().min(i + 99))
                .filter(is_read)
                .filter(follows)
                .find(|&j| operations[j].output == operations[i].output)
        };
        let mut middles = (0..operations.len()).rev().filter(is_read).filter_map(next);
        let middle = middles.find(|&middle| next(middle).is_some()).expect("three reads");
        let wrong = &mut operations[middle];
        wrong.input = serde_json::json!([wrong.output[0], [wrong.output[1], -1]]).into();
        (wrong.f, wrong.outcome, wrong.error) = ("cas".into(), Outcome::Fail, Some("mismatch".into()));
        is_decided_soon(&recipe, operations, Verdict::Invalid);
    }
}

#[test]
fn the_same_recipe_makes_the_same_history() {
    let recipe = recipes().last().expect("one");
    let again = Recipe { seed: recipe.seed + 1, ..recipe };
    assert!(Synthetic::new(recipe.clone()).eq(Synthetic::new(recipe.clone())));
    assert!(!Synthetic::new(recipe).eq(Synthetic::new(again)));
}
