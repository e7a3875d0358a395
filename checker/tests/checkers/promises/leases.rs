use super::{MS, OUTCOMES, Story, end_as, patience};
use rand::{RngExt, rngs::Xoshiro256PlusPlus, seq::IndexedRandom};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use whitewater_checker::{
    Checker, Leases, Verdict,
    history::{MISMATCH, Operation, Outcome},
    judge::UNFIT,
    seed::rng,
};

const LEASES: Leases = Leases(patience(100));
/// No lease of a random history has to last beyond this time, in ms.
const END: u64 = 24;

impl Story {
    fn lease(&mut self, f: &str, holder: u64, ttl_ms: u64) -> &mut Operation {
        self.add(0, f, [holder, ttl_ms], [holder, ttl_ms])
    }
}

#[test]
fn an_early_end_is_excused_only_by_a_clock_fault_during_the_lease() {
    for (fault_ms, property) in [(3, None), (50, Some("Broken Lease"))] {
        let mut story = Story::default();
        story.lease("grant", 1, 10);
        story.add(0, "read", (), 1);
        story.add(0, "read", (), ());
        story.change_clock(fault_ms);
        assert_eq!(story.property(&LEASES).as_deref(), property);
    }
}

#[test]
fn a_lease_may_last_for_its_time_and_that_for_recovery() {
    let mut story = Story::default();
    story.lease("grant", 1, 10);
    (0..55).for_each(|_| _ = story.add(1, "read", (), 1));
    assert_eq!((story.check(&LEASES).verdict, LEASES.further_operations(&story.0).len()), (Verdict::Unknown, 1));
    story.add(1, "read", (), 1);
    assert_eq!(story.property(&LEASES).as_deref(), Some("Endless Lease"));
    story.change_clock(0);
    assert_eq!(story.check(&LEASES).verdict, Verdict::Unknown);
    story.0.faults.clear();
    end_as(story.lease("grant", 2, 10), Outcome::Fail);
    story.add(1, "read", (), ());
    assert_eq!(story.property(&LEASES).as_deref(), Some("Endless Lease"), "although it has ended by now");
}

#[test]
fn a_grant_that_is_refused_after_the_key_was_free_gets_a_remark() {
    let mut story = Story::default();
    story.lease("grant", 1, 1);
    for remarks in 0..2 {
        let refused = story.lease("grant", 2 + remarks, 1);
        (refused.outcome, refused.error) = (Outcome::Fail, Some(MISMATCH.into()));
        story.add(0, "read", (), ());
        assert_eq!(LEASES.remarks(&story.0).len() as u64, remarks);
    }
}

#[test]
fn a_history_with_other_arguments_is_not_judged() {
    let huge = json!([2, u64::MAX]);
    for (f, argument) in [("grant", json!([1, 5])), ("grant", json!(2)), ("grant", huge), ("renew", json!([1, 3]))] {
        let mut story = Story::default();
        story.lease("grant", 1, 5);
        story.add(0, f, argument.clone(), argument);
        assert!(story.check(&LEASES).counts.contains_key(UNFIT));
    }
}

fn random_story(random: &mut Xoshiro256PlusPlus) -> Story {
    let (mut story, ttl_ms, second) = (Story::default(), random.random_range(1..8), random.random_range(1..8));
    for turn in 0..6 {
        let holder = 1 + u64::from((turn >= second) != random.random_bool(0.1));
        let update = match random.random_range(0..3) {
            _ if turn == 0 || turn == second => story.lease("grant", 1 + u64::from(turn > 0), ttl_ms),
            0 => story.lease("renew", holder, ttl_ms),
            kind => {
                story.add(0, "read", (), (kind == 1).then_some(holder));
                continue;
            }
        };
        end_as(update, *OUTCOMES.choose(random).unwrap());
        update.error = (update.outcome == Outcome::Fail).then(|| MISMATCH.into());
    }
    story.overlap(random);
    story
}

/// The start and the end of a lease in ms, if it was granted.
type Period = Option<(u64, u64)>;

fn moments(operation: &Operation) -> std::ops::RangeInclusive<u64> {
    operation.call..=operation.ret.unwrap_or(END)
}

fn is_outside(period: Period, moment: u64) -> bool {
    period.is_none_or(|(start, end)| moment <= start || end <= moment)
}

/// Returns all periods that fit the operations which name this holder.
fn periods(holder: u64, all: &[Operation]) -> Vec<Period> {
    let own = Vec::from_iter(all.iter().filter(|it| it.input[1][0] == holder || it.output[1] == holder));
    let fits = |period: Period, it: &Operation| {
        let Some((start, end)) = period else { return it.outcome != Outcome::Ok };
        let lasts = it.call_time / MS + it.input[1][1].as_u64().unwrap_or(0) <= end;
        match (it.f.as_str(), it.outcome) {
            ("grant", outcome) => outcome != Outcome::Fail && lasts && moments(it).contains(&start),
            (_, Outcome::Ok) => lasts && moments(it).any(|moment| (start..=end).contains(&moment)),
            (_, Outcome::Fail) => moments(it).any(|moment| is_outside(period, moment)),
            (_, Outcome::Info) => true,
        }
    };
    let granted = (0..=END).flat_map(|start| (start..=END).map(move |end| Some((start, end))));
    let candidates = granted.filter(|_| own.iter().any(|it| it.f == "grant")).chain([None]);
    candidates.filter(|period| own.iter().all(|it| fits(*period, it))).collect()
}

fn is_possible(all: &[Operation]) -> bool {
    let fit = |one: Period, other: Period| {
        let mut free = all.iter().filter(|it| it.output[1] == Value::Null);
        one.zip(other).is_none_or(|(one, other)| one.1 <= other.0 || other.1 <= one.0)
            && free.all(|read| moments(read).any(|moment| is_outside(one, moment) && is_outside(other, moment)))
    };
    let others = periods(2, all);
    periods(1, all).into_iter().any(|one| others.iter().any(|other| fit(one, *other)))
}

#[test]
fn the_checker_agrees_with_brute_force() {
    let (mut random, mut seen) = (rng(1, "leases"), BTreeSet::new());
    for _ in 0..3000 {
        let story = random_story(&mut random);
        let (result, all) = (story.check(&LEASES), &story.0.operations);
        assert_eq!(result.verdict != Verdict::Invalid, is_possible(all), "{result:?}\n{all:#?}");
        seen.insert((result.verdict, result.violations.first().map(|it| it.property.clone())));
    }
    assert_eq!(seen.len(), 4, "{seen:?}");
}
