//! Defines invented values and lost updates for each kind of object.

use crate::{
    Violation,
    objects::{CasRegister, Counter, Model, Object, Set},
    promise::object_history::{ObjectHistory, Step},
    property::Property,
};

pub(super) trait Replicated: Object {
    /// The functions of the operations.
    const FUNCTIONS: &[&str];

    /// Returns the violation of the first answer that no choice of updates explains.
    fn invented(history: &ObjectHistory<'_, Self>) -> Option<Violation> {
        history.invented()
    }

    /// Returns the violation of a read that follows all updates, if it lacks one that was acknowledged.
    fn lost(history: &ObjectHistory<'_, Self>, read: &Step<'_, Self>) -> Option<Violation>;

    /// Returns whether [`Replicated::lost`] finds every loss that the read shows.
    fn is_exact(_history: &ObjectHistory<'_, Self>, _read: &Step<'_, Self>) -> bool {
        true
    }
}

fn accuse<O: Object>(
    history: &ObjectHistory<'_, O>,
    property: Property,
    update: &Step<'_, O>,
    read: &Step<'_, O>,
) -> Violation {
    let (text, name) = (history.object.describe_op(&update.entry.op), history.name());
    let at = read.operation.at_node();
    let summary = format!("`{text}` on {name} was acknowledged, and the last read{at} does not show it");
    let explanation = vec![
        format!("{}, which was acknowledged.", history.told(update)),
        format!("{}, after all updates and after the time for recovery.", history.told(read)),
    ];
    history.accuse(property.name(), summary, explanation, &[update, read])
}

impl Replicated for CasRegister {
    const FUNCTIONS: &[&str] = &["read", "write", "cas"];

    /// Any write may win against the others, but the initial value does not.
    fn lost(history: &ObjectHistory<'_, Self>, read: &Step<'_, Self>) -> Option<Violation> {
        let (register, steps) = (&history.object, &history.steps);
        let initial = Some(register.initial());
        if register.needs(&read.entry.op) != initial || steps.iter().any(|it| register.makes(&it.entry.op) == initial) {
            return None;
        }
        let write = steps.iter().rfind(|step| step.entry.required && register.makes(&step.entry.op).is_some())?;
        Some(accuse(history, Property::LostWrite, write, read))
    }
}

impl Replicated for Set {
    const FUNCTIONS: &[&str] = &["add", "read"];

    fn lost(history: &ObjectHistory<'_, Self>, read: &Step<'_, Self>) -> Option<Violation> {
        let set = &history.object;
        let seen = set.sees(&read.entry.op);
        let is_missing = |element: u32| seen.binary_search(&element).is_err();
        if let Some(element) = set.held_at_first().into_iter().find(|item| is_missing(item.value)) {
            let what = format!("no {}", set.describe_item(element));
            return Some(history.accuse_alone(read, &what, "the set held that at first"));
        }
        let mut acknowledged = history.steps.iter().filter(|step| step.entry.required);
        let add = acknowledged.find(|step| set.brings(&step.entry.op).is_some_and(is_missing))?;
        Some(accuse(history, Property::LostElement, add, read))
    }
}

/// Returns the lowest and the highest sum if an addition that may be missing is added to these bounds.
fn widened((least, most): (i128, i128), delta: i128) -> (i128, i128) {
    (least + delta.min(0), most + delta.max(0))
}

/// Returns whether some of the sizes of these additions make this sum, or `None` if there are too many choices.
fn adds_up(deltas: impl Iterator<Item = i128>, sum: i128) -> Option<bool> {
    const STEPS_MAX: i128 = 10_000_000;
    let sizes: Vec<i128> = deltas.map(i128::abs).filter(|size| *size <= sum).collect();
    if sum.saturating_mul(sizes.len() as i128 + 1) > STEPS_MAX {
        return None;
    }
    let mut is_reached = vec![false; sum as usize + 1];
    is_reached[0] = true;
    for size in sizes.into_iter().map(|size| size as usize) {
        (size..is_reached.len()).rev().for_each(|to| is_reached[to] |= is_reached[to - size]);
    }
    Some(is_reached[sum as usize])
}

fn deltas<'a>(history: &'a ObjectHistory<'_, Counter>, are_acknowledged: bool) -> impl Iterator<Item = i128> + 'a {
    let steps = history.steps.iter().filter(move |step| step.entry.required == are_acknowledged);
    steps.map(|step| step.entry.op.delta().into())
}

/// Returns the sum of the acknowledged additions, and its bounds with those of unknown outcome.
fn last_bounds(history: &ObjectHistory<'_, Counter>) -> (i128, (i128, i128)) {
    let certain = history.object.initial() + deltas(history, true).sum::<i128>();
    (certain, deltas(history, false).fold((certain, certain), widened))
}

impl Replicated for Counter {
    const FUNCTIONS: &[&str] = &["add", "increment", "decrement", "add-and-get", "read"];

    fn invented(history: &ObjectHistory<'_, Self>) -> Option<Violation> {
        let (steps, initial) = (&history.steps, history.object.initial());
        // The bounds after each number of steps.
        let mut bounds = vec![(initial, initial)];
        for step in steps {
            bounds.push(widened(bounds[bounds.len() - 1], step.entry.op.delta().into()));
        }
        steps.iter().find_map(|step| {
            let (least, most) = bounds[steps.partition_point(|other| other.entry.call < step.entry.ret)];
            // The sum that an addition returns is that of one node, so it counts as a read.
            let sum = step.entry.op.sum().filter(|sum| !(least..=most).contains(sum))?;
            let because = format!("the additions that had begun make {least} to {most}");
            Some(history.accuse_alone(step, &sum.to_string(), &because))
        })
    }

    fn lost(history: &ObjectHistory<'_, Self>, read: &Step<'_, Self>) -> Option<Violation> {
        let (certain, (least, most)) = last_bounds(history);
        let is_possible =
            |sum: &i128| (least..=most).contains(sum) && adds_up(deltas(history, false), sum - least) != Some(false);
        let sum = read.entry.op.sum().filter(|sum| !is_possible(sum))?;
        let at = read.operation.at_node();
        let name = history.name();
        let summary = format!("the acknowledged additions to {name} make {certain}, and the last read{at} shows {sum}");
        let explanation = vec![
            format!(
                "With the additions of unknown outcome, the sum is {least} to {most}, and no choice of them makes {sum}."
            ),
            format!("{}, after all updates and after the time for recovery.", history.told(read)),
        ];
        Some(history.accuse(Property::LostAddition.name(), summary, explanation, &[read]))
    }

    fn is_exact(history: &ObjectHistory<'_, Self>, read: &Step<'_, Self>) -> bool {
        let (_, (least, most)) = last_bounds(history);
        let Some(sum) = read.entry.op.sum() else { return true };
        !(least..=most).contains(&sum) || adds_up(deltas(history, false), sum - least).is_some()
    }
}
