//! Tests with made-up replays. Each loss has 30 changes, and the one with the number `n` is in the file `n % 3`.

use super::*;
use crate::disk::{LostChange, Unsynced};

struct MadeUp<F> {
    shows: F,
    replays_left: usize,
    width: usize,
}

impl<F: Fn(&Keeping) -> Replayed> Replayer for MadeUp<F> {
    type Error = ();

    fn replay(&mut self, keepings: &[Keeping]) -> Result<Vec<Option<Replayed>>, ()> {
        let replay = |keeping| {
            self.replays_left = self.replays_left.checked_sub(1)?;
            Some((self.shows)(keeping))
        };
        Ok(keepings.iter().map(replay).collect())
    }

    fn width(&self) -> usize {
        self.width
    }
}

fn change(number: u64) -> ChangeId {
    ChangeId { operation: Some(number), file: number % 3 }
}

/// Returns whether a replay loses a change of the loss at this time.
fn loses(keeping: &Keeping, time: u64, number: u64) -> bool {
    time < keeping.time || time == keeping.time && keeping.lost.contains(&change(number))
}

fn conclusion(replays_left: usize, shows: impl Fn(&Keeping) -> bool) -> Conclusion {
    investigated(replays_left, |keeping| if shows(keeping) { Replayed::Shown(None) } else { Replayed::Gone })
}

fn investigated(replays_left: usize, shows: impl Fn(&Keeping) -> Replayed) -> Conclusion {
    with_cpus(2, &[], replays_left, shows)
}

/// Investigates losses at the times 0 to 4.
fn with_cpus(width: usize, named: &[u64], replays_left: usize, shows: impl Fn(&Keeping) -> Replayed) -> Conclusion {
    let changes = Vec::from_iter((0..30).map(|number| LostChange {
        id: change(number),
        path: String::new(),
        is_ordered_append: false,
    }));
    let loss =
        |time| DataLoss { time, unsynced: Unsynced::default(), changes: changes.clone(), operations: BTreeMap::new() };
    let losses = Vec::from_iter((0..5).map(loss));
    let losses = Vec::from_iter(losses.iter().map(|loss| NodeLoss {
        node: "n1",
        loss,
        named_files: named.iter().copied().collect(),
    }));
    let subject = Accusation::not_recovered(String::new());
    investigate(&subject, &losses, &mut MadeUp { shows, replays_left, width }).expect("no error").conclusion
}

fn suspect(replays_left: usize, shows: impl Fn(&Keeping) -> bool) -> Suspect {
    match conclusion(replays_left, shows) {
        Conclusion::Suspect(suspect) => *suspect,
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_single_change_is_found_in_its_loss() {
    for (width, named) in [(1, &[][..]), (2, &[]), (2, &[0]), (3, &[1, 2]), (16, &[])] {
        for number in 0..30 {
            let time = number % 5;
            let shows = |keeping: &_| if loses(keeping, time, number) { Replayed::Shown(None) } else { Replayed::Gone };
            let conclusion = with_cpus(width, named, 25, shows);
            let Conclusion::Suspect(found) = conclusion else { panic!("{conclusion:?}") };
            assert!(found.is_proved() && found.is_smallest, "{found:?}");
            assert_eq!((found.time, found.changes), (time, [change(number)].into()));
        }
    }
}

#[test]
fn a_file_that_the_node_has_named_is_in_the_first_answer() {
    let shows = |keeping: &_| if loses(keeping, 0, 10) { Replayed::Shown(None) } else { Replayed::Gone };
    let conclusion = with_cpus(2, &[1], 2, shows);
    let Conclusion::Suspect(found) = conclusion else { panic!("{conclusion:?}") };
    assert!(found.shown == 1 && found.changes.iter().all(|change| change.file == 1), "{found:?}");
}

#[test]
fn changes_that_only_harm_together_are_all_found() {
    let found = suspect(100, |keeping| [4, 7, 20].iter().all(|number| loses(keeping, 2, *number)));
    assert_eq!(found.changes, [4, 7, 20].map(change).into());
}

#[test]
fn a_violation_that_stays_is_not_blamed_on_the_loss() {
    assert_eq!(conclusion(1, |_| true), Conclusion::NotTheLoss);
    assert_eq!(conclusion(100, |keeping| keeping.seed == Some(2)), Conclusion::Unclear);
}

#[test]
fn a_violation_that_depends_on_timing_proves_nothing() {
    assert!(!suspect(1000, |_| false).is_proved());
    let by_chance = suspect(1000, |keeping| keeping.seed.is_none() && loses(keeping, 4, 9));
    assert_eq!((by_chance.shown, by_chance.is_proved()), (1, false));
}

#[test]
fn with_little_time_the_result_has_only_what_replays_have_shown() {
    assert_eq!(conclusion(0, |_| true), Conclusion::OutOfTime);
    let mut sizes = Vec::new();
    for replays in 1..20 {
        let found = suspect(replays, |keeping| loses(keeping, 3, 10));
        assert!(found.time <= 3, "{found:?}");
        if found.shown > 0 {
            assert!(found.time == 3 && found.changes.contains(&change(10)), "{found:?}");
        }
        sizes.push(found.changes.len());
    }
    sizes.dedup();
    assert!(sizes.len() > 2 && sizes.is_sorted_by(|more, fewer| more > fewer) && sizes.ends_with(&[1]), "{sizes:?}");
}

#[test]
fn the_cause_of_a_similar_violation_is_told_only_if_the_very_one_never_returns() {
    // No replay loses anything at the time 9.
    for (own_time, time, number, similar) in [(1, 1, 4, None), (3, 3, 4, None), (9, 1, 29, Some("other"))] {
        let conclusion = investigated(100, |keeping| {
            if loses(keeping, own_time, 4) {
                Replayed::Shown(None)
            } else if loses(keeping, 1, 29) {
                Replayed::Similar { violation: None, headline: "other".to_owned() }
            } else {
                Replayed::Gone
            }
        });
        let Conclusion::Suspect(found) = conclusion else { panic!("{conclusion:?}") };
        assert!(found.is_proved(), "{found:?}");
        assert_eq!((found.time, found.changes, found.similar.as_deref()), (time, [change(number)].into(), similar));
    }
}
