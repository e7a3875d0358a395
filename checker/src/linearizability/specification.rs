//! Checks operations against a model that the caller defines.

use super::{checkable::Checkable, combine::combine, key::judge};
use crate::{
    Budget, CheckResult,
    history::{ONLY_KEY, Operation, Outcome, ProcessId},
    objects::{self, Interner, Model, Noun, Object, OpKind},
};
use serde_json::Value;
use std::{fmt::Debug, hash::Hash, ops::Range, sync::Arc, time::Duration};

/// The rules by which a correct object executes one operation at a time.
pub trait Specification {
    type State: Clone + Eq + Hash + Debug;
    /// An operation with its arguments.
    type Input: Debug;
    /// An answer.
    type Output: Debug;

    fn initial(&self) -> Self::State;

    /// Returns the state after an operation, or `None` if the operation cannot give this answer in this state. `output`
    /// is `None` if the client got no answer. The result is then the state in case that the operation took effect.
    fn step(&self, state: &Self::State, input: &Self::Input, output: Option<&Self::Output>) -> Option<Self::State>;

    /// Returns whether an operation changes no state. The search is then faster, and the proof shorter.
    fn is_read(&self, _input: &Self::Input) -> bool {
        false
    }
}

/// An operation as its client saw it. Its times count from any moment, but all come from one monotonic clock. An
/// operation that certainly had no effect does not belong in the history.
#[derive(Clone, Debug)]
pub struct Call<I, O> {
    /// The number of the client, by which the proof names it.
    pub process: ProcessId,
    pub start: Duration,
    pub input: I,
    /// The answer with its time. Without one, the operation may take effect at any later time, or never.
    pub answer: Option<(Duration, O)>,
}

impl<I, O> Call<I, O> {
    pub fn answered(process: ProcessId, time: Range<Duration>, input: I, output: O) -> Call<I, O> {
        Call { process, start: time.start, input, answer: Some((time.end, output)) }
    }

    pub fn unanswered(process: ProcessId, start: Duration, input: I) -> Call<I, O> {
        Call { process, start, input, answer: None }
    }
}

/// Decides whether the calls, in any order, are a linearizable history of one object. Calls that begin and end at the
/// same time count as concurrent. Independent objects, such as the keys of a map, are much faster to check one by one.
/// The memory in the budget does not count what states keep on the heap.
///
/// # Panics
/// If an operation changes the state although [`Specification::is_read`] says that it does not.
pub fn check<S: Specification>(specification: &S, calls: &[Call<S::Input, S::Output>], budget: Budget) -> CheckResult {
    if let Some(call) = calls.iter().find(|call| call.answer.as_ref().is_some_and(|(end, _)| *end < call.start)) {
        return CheckResult::unfit(format!("process {}'s {:?} ends before it begins", call.process, call.input));
    }
    let model = Specified { specification, calls, states: Interner::default() };
    let verdict = judge(Ok(model), &Vec::from_iter(&operations(calls)), budget);
    combine(vec![(ONLY_KEY.to_owned(), verdict)], calls.len())
        .not_judged_unless(calls.iter().any(|call| call.answer.is_some()), "no operation was answered")
}

/// Returns the operations in order of invocation. The argument of each is the position of its call.
fn operations<I, O>(calls: &[Call<I, O>]) -> Vec<Operation> {
    let starts = calls.iter().enumerate().map(|(place, call)| (call.start, false, place));
    let ends = calls.iter().enumerate().filter_map(|(place, call)| Some((call.answer.as_ref()?.0, true, place)));
    let mut events: Vec<_> = starts.chain(ends).collect();
    events.sort_unstable();
    let position = |event| events.partition_point(|other| *other < event) as u64;
    let operation = |&(start, _, place): &(Duration, bool, usize)| {
        let end = calls[place].answer.as_ref().map(|(end, _)| *end);
        Operation {
            process: calls[place].process,
            f: "call".into(),
            input: Arc::new(place.into()),
            outcome: if end.is_some() { Outcome::Ok } else { Outcome::Info },
            output: Arc::default(),
            error: None,
            found: None,
            node: None,
            call: position((start, false, place)),
            ret: end.map(|end| position((end, true, place))),
            call_time: start.as_nanos() as u64,
            end_time: end.map(|end| end.as_nanos() as u64),
        }
    };
    events.iter().filter(|(_, is_end, _)| !is_end).map(operation).collect()
}

/// A specification in the form that the search needs: states are numbers, and operations are positions in `calls`.
struct Specified<'a, S: Specification> {
    specification: &'a S,
    calls: &'a [Call<S::Input, S::Output>],
    /// Each slice has one state, because the table copies what it keeps from a slice.
    states: Interner<[S::State]>,
}

impl<S: Specification> Model for Specified<'_, S> {
    type State = u32;
    type Op = usize;

    fn initial(&self) -> u32 {
        self.states.number(&[self.specification.initial()])
    }

    fn step(&self, state: u32, op: &usize) -> Option<u32> {
        let Call { input, answer, .. } = &self.calls[*op];
        let next = self.specification.step(&self.states.get(state)[0], input, answer.as_ref().map(|(_, it)| it))?;
        let next = self.states.number(&[next]);
        assert!(next == state || self.kind(op) != OpKind::Pure, "{input:?} is called a read, but changes the state");
        Some(next)
    }

    fn kind(&self, op: &usize) -> OpKind {
        if self.specification.is_read(&self.calls[*op].input) { OpKind::Pure } else { OpKind::General }
    }

    fn needs(&self, _op: &usize) -> Option<u32> {
        None
    }

    fn needs_all_changes(&self) -> bool {
        true
    }

    fn bytes(&self) -> usize {
        self.states.bytes()
    }

    fn describe_op(&self, op: &usize) -> String {
        match &self.calls[*op] {
            Call { input, answer: Some((_, output)), .. } => format!("{input:?} → {output:?}"),
            Call { input, .. } => format!("{input:?}"),
        }
    }

    fn describe_state(&self, state: u32) -> String {
        format!("{:?}", self.states.get(state)[0])
    }
}

impl<S: Specification> Object for Specified<'_, S> {
    const NOUN: Noun = Noun { name: "object", holds: "is", write: "write", wrote: "wrote" };
    const HAS_KEYS: bool = false;

    fn new(_initial: &Value) -> Result<Self, String> {
        Err("a specification has its own initial state".to_owned())
    }

    fn op(&mut self, call: &objects::Call) -> Result<Option<usize>, String> {
        let op = call.argument.as_u64().map(|place| place as usize);
        Ok(op.filter(|op| call.is_ok() || self.kind(op) != OpKind::Pure))
    }
}

impl<S: Specification> Checkable for Specified<'_, S> {}
