//! The operations on one object, and the rule that all promises share: no answer contains an invented value.

use crate::{
    Violation, WitnessOperation,
    history::{Operation, Outcome},
    impossible::impossible_value,
    keyed::answer,
    objects::{Entry, Item, Object},
    text::labelled,
};
use rustc_hash::FxHashMap;
use serde_json::Value;

/// An operation, as it was recorded and as the model knows it.
pub(super) struct Step<'a, O: Object> {
    pub operation: &'a Operation,
    pub entry: Entry<O::Op>,
}

/// The operations on one object that say something about it, in order of invocation.
pub(super) struct ObjectHistory<'a, O: Object> {
    pub key: &'a str,
    pub object: O,
    pub steps: Vec<Step<'a, O>>,
    /// The violations of the answers that no such object can give. They are not among the steps.
    pub impossible: Vec<Violation>,
}

impl<'a, O: Object> ObjectHistory<'a, O> {
    /// Converts the operations on one key.
    ///
    /// # Errors
    /// If an operation or the initial value does not fit the object: a sentence that says why.
    pub fn new(key: &'a str, initial: &Value, operations: &[&'a Operation]) -> Result<Self, String> {
        let mut history = ObjectHistory { key, object: O::new(initial)?, steps: Vec::new(), impossible: Vec::new() };
        for &operation in operations {
            match history.object.entry(operation) {
                Ok(entry) => history.steps.extend(entry.map(|entry| Step { operation, entry })),
                Err(reason) => {
                    let value = answer(operation).ok().filter(|_| operation.outcome == Outcome::Ok);
                    let objection =
                        value.and_then(|value| Some((value, history.object.objection(&operation.f, value)?)));
                    let (value, because) = objection.ok_or(reason)?;
                    let violation =
                        impossible_value(operation, (key, O::NOUN.name, &history.initial()), value, because);
                    history.impossible.push(violation);
                }
            }
        }
        Ok(history)
    }

    fn initial(&self) -> String {
        self.object.describe_state(self.object.initial())
    }

    /// Returns the violation of the first operation that saw a value which no client had begun to write, or saw one twice.
    pub fn invented(&self) -> Option<Violation> {
        let mut since: FxHashMap<Item, Option<u64>> = FxHashMap::default();
        since.extend(self.object.held_at_first().into_iter().map(|item| (item, None)));
        for Step { entry, .. } in &self.steps {
            for item in self.object.wrote(&entry.op) {
                since.entry(item).or_insert(Some(entry.call));
            }
        }
        self.steps.iter().filter(|step| step.entry.required).find_map(|step| {
            let seen = self.object.saw(&step.entry.op);
            if let Some(twice) = seen.windows(2).find(|pair| pair[0] == pair[1]) {
                let what = format!("{} twice", self.object.describe_item(twice[0]));
                return Some(self.accuse_alone(step, &what, "a set has an element once"));
            }
            let item = seen.into_iter().find(|item| since.get(item).is_none_or(|call| *call > Some(step.entry.ret)))?;
            let because = format!("every {} of that failed or began later, if there was any", O::NOUN.write);
            Some(self.accuse_alone(step, &self.object.describe_item(item), &because))
        })
    }

    /// Accuses an operation that saw `what`. `because` follows the word "although".
    pub fn accuse_alone(&self, step: &Step<'_, O>, what: &str, because: &str) -> Violation {
        let summary = format!("process {} saw {what} in {} although {because}", step.operation.process, self.name());
        let explanation = vec![format!("{}.", self.told(step)), format!("But {because}.")];
        self.accuse(crate::IMPOSSIBLE_VALUE, summary, explanation, &[step])
    }

    pub fn accuse(
        &self,
        property: &str,
        summary: String,
        explanation: Vec<String>,
        steps: &[&Step<'_, O>],
    ) -> Violation {
        let shown = |step: &&Step<'_, O>| WitnessOperation::of(step.operation, self.object.describe_op(&step.entry.op));
        let mut operations: Vec<WitnessOperation> = steps.iter().map(shown).collect();
        crate::sort::by_number(&mut operations, |operation| operation.index);
        operations.dedup();
        let object = (labelled(self.key, O::NOUN.name), &*self.initial());
        let mut violation = Violation::shown(property, object, summary, explanation, operations);
        if let crate::Witness::Operations { minimal, .. } = &mut violation.witness {
            *minimal = steps.len() == 1;
        }
        violation
    }

    /// Returns the object for a sentence: `the set`, or its key.
    pub fn name(&self) -> String {
        crate::text::named(self.key, O::NOUN.name)
    }

    /// Describes an operation: `Process 3 did read → 5 at n2, at 1.200000 s`.
    pub fn told(&self, Step { operation, entry }: &Step<'_, O>) -> String {
        let node = operation.node.as_ref().map_or_else(String::new, |node| format!(" at {node},"));
        let time = crate::text::time(operation.last_time());
        format!("Process {} did `{}`{node} at {time}", operation.process, self.object.describe_op(&entry.op))
    }
}
