//! Decides whether the versions of a register have an order that every session keeps. Each value is written once.
//!
//! A write and the compare-and-sets that build on it form a *chain*, whose versions follow each other directly. The
//! initial value begins the first chain. Each operation has a *place* in a chain: the write of a version, or the reads
//! after it. An order exists exactly if no session goes back within a chain or to the first chain, and the steps of
//! sessions from one chain to another form no cycle. The chains are then sorted along these steps.
//!
//! A failed compare-and-set that does not report what it met has no place. It is a violation if its session met the
//! expected value both before and after it. Its other cases need [`super::search`].

use crate::{
    Violation,
    objects::{CasRegister, Model, RegisterOp, ValueId},
    promise::object_history::ObjectHistory,
    property::Property,
};
use std::collections::{BTreeMap, BTreeSet};

pub(super) type History<'a> = ObjectHistory<'a, CasRegister>;

/// The step that writes each value.
pub(super) struct Versions(BTreeMap<ValueId, usize>);

/// The first value of a version's chain, and the number of versions before it there.
type Places = BTreeMap<ValueId, (ValueId, usize)>;

/// Two steps of one session, the earlier one first.
type Pair = (usize, usize);

impl Versions {
    /// Marks the writes of unknown outcome as required if their values were seen. The others need not have happened.
    /// Returns `None` if a value is written twice.
    pub(super) fn of(history: &mut History<'_>) -> Option<Versions> {
        let (register, mut writers) = (&history.object, BTreeMap::new());
        for (at, step) in history.steps.iter().enumerate() {
            if let Some(value) = register.makes(&step.entry.op)
                && (value == register.initial() || writers.insert(value, at).is_some())
            {
                return None;
            }
        }
        let mut open: Vec<usize> = (0..history.steps.len()).filter(|&at| history.steps[at].entry.required).collect();
        while let Some(at) = open.pop() {
            if let Some(&writer) = register.needs(&history.steps[at].entry.op).and_then(|seen| writers.get(&seen))
                && !std::mem::replace(&mut history.steps[writer].entry.required, true)
            {
                open.push(writer);
            }
        }
        writers.retain(|_, writer| history.steps[*writer].entry.required);
        Some(Versions(writers))
    }

    /// Returns why there is no order. No value may be invented. `session` returns the session of the operation with
    /// this invocation.
    pub(super) fn violation(&self, history: &History<'_>, session: &dyn Fn(u64) -> u64) -> Option<Violation> {
        let session = |at: usize| session(history.steps[at].entry.call);
        let between = self.places(history).and_then(|places| self.steps_between_chains(history, &places, &session));
        let mut pairs = match between {
            Ok(between) => cycle(&between)?,
            Err(violation) => return Some(*violation),
        };
        // Two pairs of one session say no more than their ends.
        pairs.dedup_by(|next, pair| {
            let continues = session(pair.1) == session(next.0) && pair.1 <= next.0;
            pair.1 = if continues { next.1 } else { pair.1 };
            continues
        });
        Some(self.out_of_order(history, &pairs))
    }

    fn places(&self, history: &History<'_>) -> Result<Places, Box<Violation>> {
        let (mut firsts, mut next) = (vec![history.object.initial()], BTreeMap::new());
        for (&value, &writer) in &self.0 {
            let Some(old) = history.object.needs(&history.steps[writer].entry.op) else {
                firsts.push(value);
                continue;
            };
            if let Some(other) = next.insert(old, value) {
                let what = format!("two compare-and-sets both replaced {}", history.object.describe_state(old));
                return Err(accuse(history, &what, "Each value is written once.", &[self.0[&other], writer]));
            }
        }
        let mut places = Places::new();
        for first in firsts {
            let chain = std::iter::successors(Some(first), |value| next.get(value).copied());
            places.extend(chain.zip(0..).map(|(value, depth)| (value, (first, depth))));
        }
        let ring: Vec<usize> = self.0.iter().filter(|(value, _)| !places.contains_key(value)).map(|it| *it.1).collect();
        match ring.is_empty() {
            true => Ok(places),
            false => {
                Err(accuse(history, "compare-and-sets replaced each other", "None of them can be the first.", &ring))
            }
        }
    }

    /// Returns, for two chains, steps of a session that lead from the first to the second.
    fn steps_between_chains(
        &self,
        history: &History<'_>,
        places: &Places,
        session: &dyn Fn(usize) -> u64,
    ) -> Result<BTreeMap<(ValueId, ValueId), Pair>, Box<Violation>> {
        let (register, mut between) = (&history.object, BTreeMap::new());
        let op = |at: usize| &history.steps[at].entry.op;
        // For each session, its last step with a place, and the failed compare-and-sets since then.
        let mut sessions: BTreeMap<u64, (Option<usize>, Vec<usize>)> = BTreeMap::new();
        for at in (0..history.steps.len()).filter(|&at| history.steps[at].entry.required) {
            let (last, failed) = sessions.entry(session(at)).or_default();
            if matches!(*op(at), RegisterOp::Met { old, found, .. } if old == found) {
                return Err(accuse(history, "a compare-and-set failed", "It met the value that it expected.", &[at]));
            }
            let Some(value) = met(history, at) else {
                failed.push(at);
                continue;
            };
            let (before, failed) = (last.replace(at), std::mem::take(failed));
            let earlier = before.and_then(|before| met(history, before)).unwrap_or(register.initial());
            if register.needs(op(at)) == Some(earlier)
                && let Some(failed) = failed.into_iter().find(|&failed| register.avoids(op(failed)) == Some(earlier))
            {
                let steps: Vec<usize> = before.into_iter().chain([failed, at]).collect();
                let rule = "For its session, the register held the expected value before and after it.";
                return Err(accuse(history, "a compare-and-set failed", rule, &steps));
            }
            let Some(before) = before else { continue };
            let ((from, was), (to, is)) = (places[&earlier], places[&value]);
            let goes_back = is < was || is == was && register.makes(op(at)).is_some();
            if if from == to { goes_back } else { to == register.initial() } {
                return Err(Box::new(self.out_of_order(history, &[(before, at)])));
            }
            if from != to {
                between.entry((from, to)).or_insert((before, at));
            }
        }
        Ok(between)
    }

    /// Describes steps of sessions whose orders contradict each other, or the chains.
    fn out_of_order(&self, history: &History<'_>, pairs: &[Pair]) -> Violation {
        let register = &history.object;
        let value = |at: usize| met(history, at).unwrap_or(register.initial());
        let (mut explanation, mut shown) = (Vec::new(), Vec::new());
        for (&(before, after), &(next, _)) in pairs.iter().zip(pairs.iter().cycle().skip(1)) {
            let [first, second] = [before, after].map(|at| register.describe_state(value(at)));
            let then = register.describe_op(&history.steps[after].entry.op);
            let told = history.told(&history.steps[before]);
            explanation.push(format!("{told}, and later in its session `{then}`: so {first} comes before {second}."));
            shown.extend([before, after]);
            let link = self.link(history, value(after), value(next));
            let link = link.or_else(|| self.link(history, value(next), value(after)));
            let told = |&at: &usize| format!("{}: no value comes between these two.", history.told(&history.steps[at]));
            explanation.extend(link.iter().flatten().map(told));
            shown.extend(link.into_iter().flatten());
        }
        let (before, after) = *pairs.iter().max_by_key(|(_, after)| *after).expect("a cycle has steps");
        explanation.push(match value(after) == register.initial() {
            true => "But the initial value comes before all others.".to_owned(),
            false => "Each value is written once, so there is no such order.".to_owned(),
        });
        let [first, second] = [before, after].map(|at| register.describe_op(&history.steps[at].entry.op));
        let (process, name) = (history.steps[after].operation.process, history.name());
        let summary = format!(
            "process {process} did `{first}` and then `{second}` on {name}, which no order of its values allows"
        );
        history.accuse(PROPERTY, summary, explanation, &shown.iter().map(|&at| &history.steps[at]).collect::<Vec<_>>())
    }

    /// Returns the compare-and-sets that lead from one value to another, if there are such.
    fn link(&self, history: &History<'_>, from: ValueId, mut to: ValueId) -> Option<Vec<usize>> {
        let mut link = Vec::new();
        while to != from {
            let writer = *self.0.get(&to)?;
            to = history.object.needs(&history.steps[writer].entry.op)?;
            link.push(writer);
        }
        link.reverse();
        Some(link)
    }
}

pub(super) const PROPERTY: &str = Property::SequentialConsistency.name();

/// Returns the value that the register held after a step, if the step shows it.
fn met(history: &History<'_>, at: usize) -> Option<ValueId> {
    let op = &history.steps[at].entry.op;
    history.object.makes(op).or(history.object.needs(op))
}

fn accuse(history: &History<'_>, what: &str, rule: &str, steps: &[usize]) -> Box<Violation> {
    let steps: Vec<_> = steps.iter().map(|&at| &history.steps[at]).collect();
    let explanation = steps.iter().map(|step| history.told(step) + ".").chain([rule.to_owned()]).collect();
    Box::new(history.accuse(
        PROPERTY,
        format!("in {}, {what}, which no order allows", history.name()),
        explanation,
        &steps,
    ))
}

/// Returns the steps of a cycle of chains, in its order, beginning with the earliest.
fn cycle(between: &BTreeMap<(ValueId, ValueId), Pair>) -> Option<Vec<Pair>> {
    let mut next: BTreeMap<ValueId, Vec<ValueId>> = BTreeMap::new();
    between.keys().for_each(|&(from, to)| next.entry(from).or_default().push(to));
    let mut finished = BTreeSet::new();
    for &(root, _) in between.keys() {
        let (mut path, mut open) = (vec![root], crate::sort::tree::<BTreeSet<_>, _>([root]));
        while let Some(&from) = path.last() {
            match next.get_mut(&from).and_then(Vec::pop) {
                Some(to) if finished.contains(&to) => {}
                Some(to) if open.insert(to) => path.push(to),
                Some(to) => {
                    path.push(to);
                    let ring = &path[path.iter().position(|&chain| chain == to)?..];
                    let mut pairs: Vec<Pair> = ring.windows(2).map(|two| between[&(two[0], two[1])]).collect();
                    let earliest = (0..pairs.len()).min_by_key(|&at| pairs[at])?;
                    pairs.rotate_left(earliest);
                    return Some(pairs);
                }
                None => finished.extend(path.pop()),
            }
        }
    }
    None
}
