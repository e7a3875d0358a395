//! The parts of a schedule that may be enough for a violation. Both [`shrink`](super::shrink) and a search try these.
//!
//! A part has whole nemeses, whole episodes or neighbouring faults. The parts that remove the most come first.

use crate::{
    history::Fault,
    nemesis::{Family, PlannedFault, Round, Wait, earliest},
};
use std::{collections::BTreeSet, iter::successors, time::Duration};

/// With so few nemeses, a single one is likely to be enough.
const FEW_CAUSES: usize = 3;
/// The greatest number of episodes that are tried one by one. Halving removes more of them sooner.
const EPISODES_MAX: usize = 8;
/// The greatest number of faults that counts as few. They are tried one by one, and a scenario with so few is not
/// replaced by one with fewer that shows the violation less often.
pub const FEW_FAULTS: usize = 3;

pub struct Cut {
    /// Words such as `without faults 1 to 3 of 6`.
    pub change: String,
    /// The positions of the faults that are left.
    pub kept: Vec<usize>,
}

impl Cut {
    fn new(change: String, faults: &[PlannedFault], is_kept: impl Fn(usize) -> bool) -> Cut {
        Cut { change, kept: (0..faults.len()).filter(|position| is_kept(*position)).collect() }
    }
}

/// Returns the parts in the order in which they should be tried. Each lacks a fault, and some are equal.
pub fn cuts(faults: &[PlannedFault]) -> Vec<Cut> {
    let all = faults.len();
    let episodes = episodes(faults);
    let count = episodes.last().map_or(0, |last| last + 1);
    // Halving also removes episodes sooner if most of them are single faults.
    let are_tried = count <= FEW_FAULTS || count <= EPISODES_MAX && 2 * all >= 3 * count;
    // The cause is mostly among the last faults before the violation.
    let last_first = || (0..count).rev().filter(|_| are_tried);
    let mut cuts = Vec::from_iter(only(faults).filter(|_| causes(faults).len() <= FEW_CAUSES));
    cuts.extend(
        last_first().map(|one| Cut::new(format!("with episode {} alone", one + 1), faults, |it| episodes[it] == one)),
    );
    // Of faults that all wait from the same time on, the plan does not say which come last.
    let has_last = all > FEW_FAULTS && BTreeSet::from_iter(earliest(faults)).len() > 1;
    for last in successors(Some(1), |last| Some(2 * last)).take_while(|last| *last < all && has_last) {
        cuts.push(Cut::new(format!("with the last {last} of {all} faults"), faults, |it| it + last >= all));
    }
    cuts.extend(only(faults).chain(without_one(faults)));
    cuts.extend(
        last_first().map(|one| Cut::new(format!("without episode {}", one + 1), faults, |it| episodes[it] != one)),
    );
    for size in successors(Some((all / 2).max(1)), |size| (*size > 1).then_some(size / 2)) {
        for from in (0..all).step_by(size) {
            let to = (from + size).min(all);
            let change = match to - from {
                1 => format!("without fault {to} of {all}"),
                _ => format!("without faults {} to {to} of {all}", from + 1),
            };
            cuts.push(Cut::new(change, faults, |it| !(from..to).contains(&it)));
        }
    }
    cuts.retain(|cut| cut.kept.len() < all);
    cuts
}

/// Returns the parts that have only one nemesis.
pub fn only(faults: &[PlannedFault]) -> impl Iterator<Item = Cut> {
    causes(faults)
        .into_iter()
        .map(|name| Cut::new(format!("with {name} alone"), faults, |it| cause_of(&faults[it]) == name))
}

/// Returns the parts that lack one nemesis.
pub fn without_one(faults: &[PlannedFault]) -> impl Iterator<Item = Cut> {
    causes(faults)
        .into_iter()
        .map(|name| Cut::new(format!("without {name}"), faults, |it| cause_of(&faults[it]) != name))
}

/// Returns the nemesis that stands for a fault in a signature.
pub fn cause_of(fault: &PlannedFault) -> &'static str {
    let family = fault.kind.family();
    family.kinds[0].traits.cause.unwrap_or(family.name)
}

pub fn causes(faults: &[PlannedFault]) -> BTreeSet<&'static str> {
    faults.iter().map(cause_of).collect()
}

/// Returns the number of the episode of each fault. An episode lasts while one of its faults does.
pub fn episodes(faults: &[PlannedFault]) -> Vec<usize> {
    let (mut episode, mut busy_until) = (0, None);
    let number = |(fault, start): (&PlannedFault, u64)| {
        episode += usize::from(busy_until.is_some_and(|end| end < start));
        busy_until = busy_until.max(Some(start + fault.end_ns - fault.start_ns));
        episode
    };
    faults.iter().zip(earliest(faults)).map(number).collect()
}

/// Returns some of the faults, numbered anew. A fault that waited for a removed one keeps its earliest time.
pub fn retained(faults: &[PlannedFault], is_kept: impl Fn(usize) -> bool) -> Vec<PlannedFault> {
    let starts = earliest(faults);
    let kept = (0..faults.len()).filter(|position| is_kept(*position)).map(|position| {
        let mut fault = faults[position].clone();
        if fault.when.first().and_then(Wait::fault).is_some_and(|other| !is_kept(other as usize)) {
            fault.when[0] = Wait::Time(Duration::from_nanos(starts[position] - fault.start_ns));
        }
        fault
    });
    PlannedFault::number(kept.collect())
}

/// Returns a plan for another build of the programs. Its faults wait for the numbers of the calls that they have hit in a run
/// with these `faults`, and not for crash points.
pub fn by_call_numbers(plan: &[PlannedFault], faults: &[Fault]) -> Vec<PlannedFault> {
    let reached = retained(plan, |position| plan[position].by_call_number(faults).is_some());
    reached.iter().filter_map(|fault| fault.by_call_number(faults)).collect()
}

/// Returns the faults that can begin before this time.
pub fn beginning_before(faults: &[PlannedFault], end: Duration) -> Vec<PlannedFault> {
    let starts = earliest(faults);
    retained(faults, |position| Duration::from_nanos(starts[position]) < end)
}

/// Returns whether a nemesis is another one, or can act as it.
pub fn acts_as(nemesis: &str, other: &str) -> bool {
    nemesis == other || Family::find(nemesis).is_some_and(|family| family.kinds[0].traits.may_act_as == Some(other))
}

/// Returns a round with only the episode in which this time lies.
pub fn episode_at(round: &Round, time_ns: u64) -> Round {
    let episodes = episodes(&round.faults);
    let last = earliest(&round.faults).into_iter().rposition(|start| start <= time_ns);
    keeping(round, |position| last.is_some_and(|last| episodes[last] == episodes[position]))
}

/// Returns a round of the same length without these nemeses, and without those that can act as their partition.
pub fn without(round: &Round, nemeses: &BTreeSet<String>) -> Round {
    let is_named = |name| nemeses.iter().any(|other| acts_as(name, other));
    Round { length: round.length, ..keeping(round, |position| !is_named(cause_of(&round.faults[position]))) }
}

/// Returns a round with some of the faults, and without the time of the episodes that have none left.
pub fn keeping(round: &Round, is_kept: impl Fn(usize) -> bool) -> Round {
    let (episodes, starts) = (episodes(&round.faults), earliest(&round.faults));
    // A fault that took the exact time of a strike would hit its event by chance, and only with this seed.
    let start_of = |episode| {
        let first = episodes.iter().position(|it| *it == episode);
        first.map_or(round.length, |first| Duration::from_millis(starts[first] / 1_000_000).min(round.length))
    };
    let is_left = |episode| (0..episodes.len()).any(|position| episodes[position] == episode && is_kept(position));
    let saved_before = |episode| -> Duration {
        (0..episode).filter(|it| !is_left(*it)).map(|it| start_of(it + 1) - start_of(it)).sum()
    };
    let kept = (0..episodes.len()).filter(|position| is_kept(*position));
    let moved = |(fault, position): (PlannedFault, usize)| {
        fault.moved(|time| time.saturating_sub(saved_before(episodes[position])))
    };
    let faults = Vec::from_iter(retained(&round.faults, &is_kept).into_iter().zip(kept).map(moved));
    let saved =
        if faults.is_empty() { Duration::ZERO } else { saved_before(episodes.last().map_or(0, |last| last + 1)) };
    Round { faults, length: round.length - saved }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shrink::scene;

    #[test]
    fn few_episodes_are_tried_one_by_one_and_many_in_halves() {
        let parts = |count: u64| {
            let times = Vec::from_iter((0..count).map(|it| (500 * it, 500 * it + 100)));
            Vec::from_iter(cuts(&scene(&times).faults).into_iter().map(|cut| cut.kept))
        };
        assert_eq!(parts(3)[..4], [vec![2], vec![1], vec![0], vec![]]);
        assert_eq!(Vec::from_iter(parts(12).iter().map(Vec::len))[..8], [1, 2, 4, 8, 0, 6, 6, 9]);
    }
}
