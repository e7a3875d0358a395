//! Judges the final read of a row that transactions have deleted, or may have deleted.

use super::{Durability, Shown, keys::quoted};
use crate::{
    Violation, WitnessOperation,
    access::key_text,
    history::{Operation, Outcome},
    text::time,
    values::as_list,
};
use serde_json::Value;

/// Returns `None` if the row exists and no deletion was acknowledged. It then has to hold all of its elements.
pub(super) fn shown<'a>(key: &Value, deleters: &[&Operation], read: &Operation, answer: &Value) -> Option<Shown<'a>> {
    if matches!(as_list(answer), Some([])) {
        return Some(Shown::All);
    }
    let deleter = deleters.iter().find(|deleter| deleter.outcome == Outcome::Ok)?;
    let (key, answer, at) = (key_text(key), quoted(answer), Operation::at_node);
    let summary = format!("`delete` on `{key}` was acknowledged, and the last read{} still shows the row", at(read));
    let ended = time(deleter.end_time.unwrap_or_default());
    let explanation = vec![
        format!("Process {} deleted the row{}, which was acknowledged at {ended}.", deleter.process, at(deleter)),
        format!(
            "At {}, after all updates and after the time for recovery, process {} read {answer}{}.",
            time(read.call_time),
            read.process,
            at(read)
        ),
    ];
    let shown = vec![
        WitnessOperation::of(deleter, "delete".to_owned()),
        WitnessOperation::of(read, format!("read → {answer}")),
    ];
    let violation = Violation::shown(Durability::PROPERTY, (&key, "[]"), summary, explanation, shown);
    Some(Shown::Loss(Box::new(violation), vec![deleter.call]))
}
