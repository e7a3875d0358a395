//! The violation of a successful operation that returned a value which its object can never hold.

use super::{
    Violation, WitnessOperation,
    text::{labelled, named, time},
    values::value_text,
};
use crate::history::Operation;
use crate::property::Property;
use serde_json::Value;

/// Accuses an operation that got `value` from the object with this key. `noun` is the kind of the object, `initial` its
/// first state, and `because` completes a sentence such as "process 1 got 7 from the set although".
pub fn impossible_value(
    operation: &Operation,
    (key, noun, initial): (&str, &str, &str),
    value: &Value,
    because: &str,
) -> Violation {
    let (process, f, text, object) = (operation.process, &operation.f, value_text(value), named(key, noun));
    let end = time(operation.last_time());
    let summary = format!("process {process} got {text} from {object} at {end} although {because}");
    let explanation = vec![
        format!("Process {process}'s `{f}` was answered with {text}."),
        format!("But {because}."),
        "So this operation alone is impossible.".to_owned(),
    ];
    let witness = vec![WitnessOperation::of(operation, format!("{f} → {text}"))];
    Violation::shown(IMPOSSIBLE_VALUE, (labelled(key, noun), initial), summary, explanation, witness)
}

/// The name of the property.
pub const IMPOSSIBLE_VALUE: &str = Property::ImpossibleValue.name();
