//! Proves in the shortest way that a counter cannot have shown a sum: the changes that had certainly taken effect by
//! then add up to more, or those that can have taken effect add up to less.

use super::Conflict;
use crate::{
    objects::{Counter, CounterOp, Entry, Model},
    text::capital,
};

impl Conflict<'_, Counter> {
    /// Describes the violation of a counter in one sentence.
    pub fn counter_accusation(&self, accused: usize) -> String {
        match OutOfBounds::of(self, accused) {
            Some(wrong) => wrong.accusation(self) + &self.texts.exoneration(),
            None => self.texts.accusation(accused),
        }
    }

    /// Returns the proof that a counter cannot have shown a sum, if the sum is out of bounds.
    pub fn counter_proof(&self, accused: usize) -> Option<Vec<String>> {
        OutOfBounds::of(self, accused).map(|wrong| wrong.proof(self))
    }
}

/// A sum that is out of bounds.
struct OutOfBounds {
    /// The operation that returned the sum, as a position in the entries.
    accused: usize,
    sum: i128,
    /// The possible sum that is nearest to the returned one.
    bound: i128,
    /// The changes that had returned before the operation was called: the additions if the sum is too low, the
    /// subtractions if it is too high.
    over: Changes,
    /// The changes that were called before the operation returned: the subtractions if the sum is too low, the
    /// additions if it is too high.
    begun: Changes,
}

/// Several changes, by the number that each adds.
#[derive(Clone, Debug, Default)]
struct Changes {
    deltas: Vec<i64>,
}

impl Changes {
    fn sum(&self) -> i128 {
        self.deltas.iter().copied().map(i128::from).sum()
    }

    /// Describes the changes: `60 additions of 1`, `3 subtractions of 2`, `5 additions (17 in all)`.
    fn text(&self) -> String {
        let count = self.deltas.len();
        let first = self.deltas.first().copied().unwrap_or_default();
        let name = match (first > 0, count) {
            (true, 1) => "addition",
            (true, _) => "additions",
            (false, 1) => "subtraction",
            (false, _) => "subtractions",
        };
        match self.deltas.iter().all(|delta| *delta == first) {
            true => format!("{count} {name} of {}", first.unsigned_abs()),
            false => format!("{count} {name} ({} in all)", self.sum().unsigned_abs()),
        }
    }
}

impl OutOfBounds {
    /// Checks whether the operation `accused` returned a sum out of bounds.
    fn of(conflict: &Conflict<'_, Counter>, accused: usize) -> Option<OutOfBounds> {
        let Entry { op, call, ret, .. } = conflict.entries[accused];
        let sum = op.sum()?;
        let changes = |is_gain: bool, is_wanted: &dyn Fn(&Entry<CounterOp>) -> bool| {
            let others = conflict.history.entries.iter().filter(|entry| entry.call != call && is_wanted(entry));
            let deltas = others.map(|entry| entry.op.delta());
            Changes { deltas: deltas.filter(|delta| *delta != 0 && (*delta > 0) == is_gain).collect() }
        };
        let first = conflict.history.model.initial() + i128::from(op.delta());
        [true, false].into_iter().find_map(|is_too_low| {
            // The lowest possible sum includes all additions that had returned and all subtractions that had been
            // called. The highest possible sum is the reverse.
            let over = changes(is_too_low, &|entry| entry.ret < call);
            let begun = changes(!is_too_low, &|entry| entry.call < ret);
            let bound = first + over.sum() + begun.sum();
            let is_out = if is_too_low { sum < bound } else { sum > bound };
            is_out.then_some(OutOfBounds { accused, sum, bound, over, begun })
        })
    }

    fn is_too_low(&self) -> bool {
        self.sum < self.bound
    }

    /// Describes the violation in one sentence.
    fn accusation(&self, conflict: &Conflict<'_, Counter>) -> String {
        let OutOfBounds { accused, sum, bound, over, begun } = self;
        let (process, object, end) =
            (conflict.texts.operations[*accused].process, conflict.texts.object(), conflict.texts.ended(*accused));
        let was = |changes: &Changes| if changes.deltas.len() == 1 { "was" } else { "were" };
        let because = match (self.is_too_low(), over.deltas.is_empty(), begun.deltas.is_empty()) {
            (true, false, true) => format!("{} {} over by then", over.text(), was(over)),
            (false, true, true) => "no addition had begun by then".to_owned(),
            (false, true, false) => format!("only {} had begun by then", begun.text()),
            (true, ..) => format!("it held at least {bound}"),
            (false, ..) => format!("it held at most {bound}"),
        };
        let was_told = match conflict.entries[*accused].op {
            CounterOp::AddAndGet { delta, .. } => format!("added {delta} to {object} and was told {sum}"),
            _ => format!("read {sum} from {object}"),
        };
        format!("process {process} {was_told} at {end} although {because}")
    }

    /// Explains step by step why the sum is impossible.
    fn proof(&self, conflict: &Conflict<'_, Counter>) -> Vec<String> {
        let OutOfBounds { accused, sum, bound, over, begun } = self;
        let (name, began, ended) =
            (conflict.texts.name(*accused), conflict.texts.began(*accused), conflict.texts.ended(*accused));
        let mut words = vec![conflict.texts.at_first()];
        if let CounterOp::AddAndGet { delta, .. } = conflict.entries[*accused].op {
            words.push(format!("{} counts itself, with {delta}.", capital(&name)));
        }
        if !over.deltas.is_empty() {
            let verb = if over.deltas.len() == 1 { "was" } else { "were" };
            words.push(format!("{} {verb} over before {name} began at {began}.", over.text()));
        }
        let reader = if over.deltas.is_empty() { name } else { "it".to_owned() };
        words.push(match (begun.deltas.is_empty(), self.is_too_low()) {
            (false, _) => {
                format!("{} had begun when {reader} ended at {ended}; no others can have counted.", begun.text())
            }
            (true, true) => format!("No subtraction had begun when {reader} ended at {ended}."),
            (true, false) => format!("No addition had begun when {reader} ended at {ended}."),
        });
        let most = if self.is_too_low() { "least" } else { "most" };
        words.push(format!("So {} had to show at {most} {bound}, and it showed {sum}.", conflict.texts.object()));
        words
    }
}
