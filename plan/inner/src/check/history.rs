//! Checks a history of any system with the chosen model.

use super::{Limits, Summed, as_promised, confirmed, fitting::fitting, history_file, is_served, usable, with_remarks};
use crate::{
    consistency::Consistency,
    promise,
    registry::{self, models},
};
use serde_json::Value;
use std::path::Path;
use whitewater_model::{
    checker::{
        Checker, IMPOSSIBLE_VALUE, Linearizability, Record, Verdict,
        judge::{NOT_JUDGED, UNFIT, ask},
    },
    store::{Notation, read_any_history},
};

/// The default model.
const USUAL: &str = "cas-register";

/// A model with its checker.
pub struct Model {
    name: &'static str,
    /// Whether the user chose the model.
    pub is_chosen: bool,
    initial: Value,
    pub promise: Option<Consistency>,
    /// The checker, or the reason why the promise does not fit. It need not fit if only runs are checked.
    checker: Result<Box<dyn Checker>, String>,
}

impl Model {
    /// Returns the model with this name, promise and first value.
    ///
    /// # Errors
    /// If there is no such model, or no such promise, or if the model does not accept the initial value.
    pub fn of(model: Option<&str>, promise: Option<&str>, first: &str) -> Result<Model, String> {
        let name = models().find("model", model.unwrap_or(USUAL))?;
        let initial = initial(first)?;
        let usual = registry::checker_of(name, initial.clone())?;
        let promise = promise.map(Consistency::named).transpose()?;
        let checker = promise.map_or(Ok(usual), |promise| promise::checker_for(name, initial.clone(), promise));
        Ok(Model { name, is_chosen: model.is_some(), initial, promise, checker })
    }
}

/// Parses a value in JSON or EDN.
fn initial(text: &str) -> Result<Value, String> {
    let in_edn = |_| Notation::Edn.value(text);
    // A bare word would be a symbol in EDN. More likely, it is a string whose quotes the shell has removed.
    let is_word =
        text.trim().starts_with(char::is_alphabetic) && !["true", "false", "null", "nil"].contains(&text.trim());
    let value = if is_word { Err(String::new()) } else { Notation::Json.value(text).or_else(in_edn) };
    value.map_err(|_| format!("--initial {text} is not JSON; write null, 0 or '\"text\"'"))
}

/// Checks the history in a file or in the folder of a run.
pub fn judge(path: &Path, model: &Model, limits: Limits) -> Result<Summed, String> {
    let recorded = read_any_history(&history_file(path), &model.initial, limits.memory);
    if let Some(result) = usable(path, &recorded, limits)? {
        return Ok(result.into());
    }
    let served = is_served(&recorded.operations);
    let record = Record {
        operations: recorded.operations,
        event_count: recorded.events,
        end: recorded.end,
        ..Record::default()
    };
    let other = || fitting(&record.operations).filter(|other| *other != model.name);
    let advice = || other().map(|other| format!("; --model {other} may fit")).unwrap_or_default();
    let checker = model.checker.as_ref().map_err(|why| format!("{}: {why}{}", path.display(), advice()))?;
    let mut result = ask(checker.as_ref(), &record, limits.budget);
    // If operations do not fit the model, the user has probably chosen a wrong one. This is reported as an error, and
    // not as an unknown verdict.
    if result.verdict == Verdict::Unknown && result.counts.contains_key(UNFIT) {
        let (path, name, why) = (path.display(), model.name, &result.summary);
        return Err(format!("{path}: --model {name} does not fit: {why}{}", advice()));
    }
    if result.violations.iter().any(|violation| violation.property == IMPOSSIBLE_VALUE)
        && let Some(other) = other().filter(|other| !model.name.starts_with(other))
    {
        eprintln!("note: {}: if --model {} is a mistake, --model {other} may fit", path.display(), model.name);
    }
    // Other checkers of linearizability accept a history without reads, and the verdicts have to agree.
    if model.promise.is_none() && checker.name() == Linearizability::default().name() {
        result.counts.remove(NOT_JUDGED);
    }
    let result = with_remarks(result.into(), || checker.remarks(&record));
    // Freeing millions of operations one by one would take a tenth of the total time, and the program ends soon.
    std::mem::forget(record);
    Ok(as_promised(confirmed(result, served), model.promise.map(Consistency::name)))
}
