//! Tells the result of the replays in which lost changes were kept.

use super::{NodeRecords, step::describe};
use crate::text::{at, clip, listed, plural};
use serde::Serialize;
use std::collections::BTreeSet;
use whitewater_explain::cause::{Conclusion, Investigation, Suspect};
use whitewater_model::{
    checker::{Violation, Witness},
    disk::{CallResult, ChangeId, Extent, FileOperation, LostChange, RecordedCall},
};

/// The greatest number of changes that the text names.
const NAMED_MAX: usize = 2;
const MAY_BE_TIMING: &str =
    "No cause is proved. The violation is gone in a replay that keeps the lost data, but the timing may have done that";
const HEADLINE_LETTERS: usize = 140;

#[derive(Clone, Debug, Serialize)]
pub struct Replays {
    pub count: usize,
    /// The lost changes that are proved to cause the violation. It is empty if there is no such proof.
    pub cause: Vec<LostChange>,
    /// A sentence that names them.
    pub cause_text: Option<String>,
    /// The result of the replays in words.
    pub text: String,
    /// Whether more time could tell more.
    pub is_cut_short: bool,
    /// Whether the cause was proved for a violation on other data.
    #[serde(skip)]
    pub is_of_other: bool,
}

impl NodeRecords<'_> {
    pub(super) fn replays(&self, investigation: &Investigation, violation: &Violation) -> Replays {
        let mut cause = Vec::new();
        let mut cause_text = None;
        let mut text = match &investigation.conclusion {
            Conclusion::NotTheLoss => {
                "Such a violation needs no lost data: it also happens in a replay in which the disks keep all changes."
                    .to_owned()
            }
            Conclusion::Unclear => {
                "No cause is proved: a replay that keeps the lost data fails, too, perhaps for another reason."
                    .to_owned()
            }
            Conclusion::OutOfTime => "No replay has ended in time.".to_owned(),
            Conclusion::Suspect(suspect) if suspect.is_proved() => {
                cause = self.changes(suspect);
                let limit = other_violation(suspect, violation).or_else(|| self.other_losses(suspect, violation));
                cause_text = Some(self.name(suspect, &cause) + &limit.unwrap_or_default());
                self.proof(suspect)
            }
            Conclusion::Suspect(suspect) if suspect.pairs == 0 => format!("{MAY_BE_TIMING}."),
            Conclusion::Suspect(suspect) => format!(
                "{MAY_BE_TIMING}: with the likeliest changes of {} lost again, it came back in {} of {}.",
                suspect.node,
                suspect.shown,
                plural(suspect.pairs as u64, "replay", "replays")
            ),
        };
        let is_cut_short = investigation.conclusion.is_cut_short();
        if is_cut_short {
            text += " The time ended; a greater --budget may tell more.";
        }
        let is_of_other = matches!(&investigation.conclusion, Conclusion::Suspect(it) if it.is_proved() && other_violation(it, violation).is_some());
        Replays { is_of_other, count: investigation.replays, cause, cause_text, text, is_cut_short }
    }

    /// Returns the numbers of the operations that the replays have lost together.
    pub(super) fn operations_of(&self, suspect: &Suspect) -> BTreeSet<u64> {
        let loss = self.files.losses.iter().find(|loss| loss.time == suspect.time);
        loss.map(|loss| self.files.with_overwritten(loss, &suspect.changes)).unwrap_or_default()
    }

    fn changes(&self, suspect: &Suspect) -> Vec<LostChange> {
        let lost = self.files.losses.iter().filter(|loss| loss.time == suspect.time).flat_map(|loss| &loss.changes);
        let mut changes = Vec::from_iter(lost.filter(|change| suspect.changes.contains(&change.id)).cloned());
        for operation in self.operations_of(suspect).into_iter().filter_map(|number| self.files.operation(number)) {
            let id = ChangeId { operation: Some(operation.number), file: operation.file };
            let later =
                changes.iter().find(|change| change.id.file == id.file).filter(|_| !suspect.changes.contains(&id));
            let overwritten = later.map(|later| LostChange { id, ..later.clone() });
            changes.extend(overwritten);
        }
        changes.sort_by_key(|change| change.id);
        changes
    }

    fn name(&self, suspect: &Suspect, cause: &[LostChange]) -> String {
        let loss = self.files.losses.iter().find(|loss| loss.time == suspect.time);
        let describe = |operation: &FileOperation| match loss.and_then(|loss| loss.operations.get(&operation.number)) {
            Some(Extent::Part) => format!("a part of the {}", describe(operation)),
            _ => format!("the {}", describe(operation)),
        };
        let name = |change: &LostChange| match change.id.operation.and_then(|number| self.files.operation(number)) {
            Some(operation) if operation.path == change.path => describe(operation),
            Some(operation) => format!("{} (later named {})", describe(operation), change.path),
            None => format!("earlier changes of {}", change.path),
        };
        let (named, others) = cause.split_at(cause.len().min(NAMED_MAX));
        let mut names = Vec::from_iter(named.iter().map(name));
        if !others.is_empty() {
            let files = match Vec::from_iter(BTreeSet::from_iter(others.iter().map(|change| change.path.clone()))) {
                files if files.len() > NAMED_MAX => format!("{} files", files.len()),
                files => listed(&files),
            };
            names.push(format!("{} of {files}", plural(others.len() as u64, "more change", "more changes")));
        }
        let lost = format!("At {}, {} lost {}.", at(self.time(suspect.time)), suspect.node, listed(&names));
        match cause.iter().find_map(|change| self.failed_sync_of(change)) {
            Some(sync) => format!(
                "{lost} The sync at {} had failed. Linux then keeps the data only in its page cache, and no later sync stores it.",
                at(self.time(sync.time))
            ),
            None => lost,
        }
    }

    /// A program reports only the first damage that it meets, and its words may be the same for each.
    fn other_losses(&self, suspect: &Suspect, violation: &Violation) -> Option<String> {
        let lost: usize = self.files.losses.iter().map(|loss| loss.changes.len()).sum();
        let sentence = " That alone is enough for such a failure, but this run has lost more.";
        (violation.witness == Witness::None && lost > suspect.changes.len()).then(|| sentence.to_owned())
    }

    /// Returns the sync that should have stored a write, if it has failed.
    fn failed_sync_of(&self, change: &LostChange) -> Option<&FileOperation> {
        let write =
            self.files.operation(change.id.operation?).filter(|it| matches!(it.call, RecordedCall::Write { .. }))?;
        let mut later = self.files.operations.iter().filter(|it| it.number > write.number && it.file == write.file);
        later.find(|it| it.call == RecordedCall::Sync).filter(|sync| matches!(sync.result, CallResult::Failed(_)))
    }

    fn proof(&self, Suspect { time, changes, pairs, .. }: &Suspect) -> String {
        let loss = self.files.losses.iter().find(|loss| loss.time == *time);
        let others = match loss.map_or(0, |loss| loss.changes.len().saturating_sub(changes.len())) {
            0 => String::new(),
            1 => " None of them lost the other change.".to_owned(),
            count => format!(" None of them lost the {count} other changes."),
        };
        format!("{pairs} replays with this loss failed in this way, and {pairs} without it did not.{others}")
    }
}

/// Returns a sentence if the proof is about another violation of the same kind. A run may have one for each lost change.
pub(super) fn other_violation(suspect: &Suspect, violation: &Violation) -> Option<String> {
    if let Some(headline) = &suspect.similar {
        let headline = clip(headline, HEADLINE_LETTERS).replace('`', "'");
        return Some(format!(
            " With that loss, a replay has `{headline}`. This run's failure may come from another lost change."
        ));
    }
    // A stored investigation may have only the witness.
    match (&suspect.violation.as_ref()?.witness, &violation.witness) {
        (Witness::Operations { key: proved, .. }, Witness::Operations { key, .. }) if proved != key => Some(format!(
            " That causes such a violation on {proved}; the one on {key} may come from another lost change."
        )),
        (Witness::Operations { operations: proved, .. }, Witness::Operations { operations, .. })
            if proved.first().map(|it| it.index) != operations.first().map(|it| it.index) =>
        {
            Some(
                " That causes such a violation among other operations; this one may come from another lost change."
                    .to_owned(),
            )
        }
        _ => None,
    }
}
