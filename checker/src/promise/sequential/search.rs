//! Searches for an order of a register's operations. This decides what `order` leaves open: values that are written
//! twice, and failed compare-and-sets that do not report what they met.
//!
//! Each step is a node. One more node is the end of the order: a step of unknown outcome that comes after it did not
//! happen.

use super::order::{History, PROPERTY};
use crate::{
    Violation,
    history::Outcome,
    objects::{Model, RegisterOp},
    ordering::{self, Answer, Choice, Link, Problem, Rules, Steps, Way, Words},
};
use std::collections::{BTreeMap, BTreeSet};

/// The search has used up its steps.
pub(super) struct OutOfSteps;

/// A step that depends on the register's value, and a write that must not be the last one before it. `None` stands for
/// the initial value.
type Misread = (u32, Option<u32>);

/// Returns why there is no order. `session` returns the session of the operation with this invocation.
pub(super) fn violation(
    history: &History<'_>,
    session: &dyn Fn(u64) -> u64,
    steps: &mut Steps,
) -> Result<Option<Violation>, OutOfSteps> {
    let end = history.steps.len() as u32;
    let with = |is_one: &dyn Fn(&RegisterOp) -> bool| {
        (0..end).filter(|&at| is_one(&history.steps[at as usize].entry.op)).collect()
    };
    let writes = with(&|op| history.object.makes(op).is_some());
    let register = Register { history, writes, reads: with(&|op| !matches!(op, RegisterOp::Write(_))), end };
    let (mut links, mut last) = (Vec::new(), BTreeMap::new());
    for (at, step) in (0..).zip(&history.steps) {
        let session = session(step.entry.call);
        links.extend(last.get(&session).map(|&before| (before, at, 0)));
        if register.is_certain(at) {
            last.insert(session, at);
        }
    }
    links.extend(last.into_values().map(|at| (at, end, 0)));
    let mut likely: Vec<u32> = (0..=end).collect();
    crate::sort::by_number(&mut likely, |&at| history.steps.get(at as usize).map_or(u64::MAX - 1, |it| it.entry.ret));
    let problem = Problem { nodes: likely.len(), links, likely };
    match ordering::search(&problem, register.only_sources(), &register, steps) {
        Answer::Found => Ok(None),
        Answer::OutOfSteps => Err(OutOfSteps),
        Answer::Impossible(proof) => {
            let mut telling = Telling { register: &register, shown: BTreeSet::new() };
            let mut explanation = proof.sentences(&mut telling);
            explanation.push("So the operations have no order that keeps the order of each session.".to_owned());
            let first = &history.steps[proof.first_fact().0 as usize];
            let summary = format!(
                "process {} did `{}` on {}, and no order of the sessions' operations explains all answers",
                first.operation.process,
                history.object.describe_op(&first.entry.op),
                history.name()
            );
            let shown: Vec<_> = telling.shown.iter().map(|&at| &history.steps[at as usize]).collect();
            Ok(Some(history.accuse(PROPERTY, summary, explanation, &shown)))
        }
    }
}

struct Register<'a> {
    history: &'a History<'a>,
    writes: Vec<u32>,
    /// The steps that depend on the register's value.
    reads: Vec<u32>,
    end: u32,
}

impl Register<'_> {
    fn is_certain(&self, at: u32) -> bool {
        self.history.steps[at as usize].operation.outcome != Outcome::Info
    }

    /// Returns whether a step can have met the value of this write. The write must have begun before the step ended.
    fn fits(&self, read: u32, write: Option<u32>) -> bool {
        let (register, entry) = (&self.history.object, &self.history.steps[read as usize].entry);
        let value = match write.map(|write| &self.history.steps[write as usize].entry) {
            Some(written) => register.makes(&written.op).filter(|_| write != Some(read) && written.call < entry.ret),
            None => Some(register.initial()),
        };
        value.is_some_and(|value| register.step(value, &entry.op).is_some())
    }

    /// Returns the choices of the steps that need a value which only one step writes.
    fn only_sources(&self) -> Vec<Choice<Misread>> {
        let (register, mut sources) = (&self.history.object, BTreeMap::new());
        let op = |at: u32| &self.history.steps[at as usize].entry.op;
        for &write in &self.writes {
            sources.entry(register.makes(op(write))).and_modify(|only| *only = None).or_insert(Some(write));
        }
        let reads = self.reads.iter().filter(|&&read| self.is_certain(read) && !self.fits(read, None));
        let choices = reads.filter_map(|&read| {
            let source = (*sources.get(&register.needs(op(read)))?).filter(|&write| self.fits(read, Some(write)))?;
            Some(Choice { fact: (read, None), ways: vec![Way::Before(source, read)] })
        });
        choices.collect()
    }
}

impl Rules for Register<'_> {
    type Fact = Misread;

    fn groups(&self) -> usize {
        1
    }

    fn broken(&self, _: usize, place: &[u32], steps: &mut Steps) -> Vec<Choice<Misread>> {
        let has_happened = |read: &u32| place[*read as usize] < place[self.end as usize];
        let reads: Vec<u32> = self.reads.iter().copied().filter(has_happened).collect();
        let fits = |read: usize, write: Option<usize>| self.fits(reads[read], write.map(|at| self.writes[at]));
        let choices = ordering::misreads((&self.writes, &reads), &fits, place, steps).into_iter();
        let choices = choices.map(|Choice { fact: (read, write), mut ways }| {
            ways.extend((!self.is_certain(reads[read])).then_some(Way::Before(self.end, reads[read])));
            Choice { fact: (reads[read], write.map(|at| self.writes[at])), ways }
        });
        choices.collect()
    }

    fn span(&self, node: u32) -> (u64, u64) {
        match self.history.steps.get(node as usize) {
            Some(step) => (step.entry.call, step.operation.ret.unwrap_or(step.entry.call)),
            None => (0, u64::MAX),
        }
    }
}

struct Telling<'a> {
    register: &'a Register<'a>,
    /// The steps that the sentences name.
    shown: BTreeSet<u32>,
}

impl Words<Misread> for Telling<'_> {
    fn node(&mut self, node: u32) -> String {
        let history = self.register.history;
        let Some(step) = history.steps.get(node as usize) else { return "the end of the order".to_owned() };
        self.shown.insert(node);
        format!("`{}` (event {})", history.object.describe_op(&step.entry.op), step.entry.call)
    }

    fn fact(&mut self, &(read, write): &Misread) -> String {
        let Register { history, .. } = self.register;
        let entry = |at: u32| &history.steps[at as usize].entry;
        let (name, value) = (self.node(read), history.object.describe_state(history.object.initial()));
        let fact = match write {
            None => format!("{name} cannot have met the initial value {value}"),
            Some(write) if entry(write).call > entry(read).ret => {
                format!("{name} cannot have met the value of {}, which began after it had ended", self.node(write))
            }
            Some(write) => format!("{name} cannot have met the value of {}", self.node(write)),
        };
        let unless = ", unless it comes after the end of the order and so did not happen";
        fact + if self.register.is_certain(read) { "" } else { unless }
    }

    fn given(&mut self, path: &[Link]) -> Vec<String> {
        let (first, last) = (path[0].from, path[path.len() - 1].to);
        let operation = |at: u32| self.register.history.steps[at as usize].operation;
        if last == self.register.end {
            return vec![format!("{} certainly happened", self.node(first))];
        }
        let (one, other) = (operation(first), operation(last));
        self.shown.extend([first, last]);
        vec![format!("events {} and {} belong to one session of process {}", one.call, other.call, one.process)]
    }
}
