//! Tells the result of the replays in which lost changes were kept.

use super::{NodeRecords, step::describe};
use crate::{
    explanation::failure::Basis,
    text::{at, clip, count, listed, plural},
};
use serde::Serialize;
use std::{collections::BTreeSet, fmt};
use whitewater_explain::cause::{Conclusion, Suspect};
use whitewater_model::{
    checker::{Violation, Witness, WitnessOperation},
    disk::{CallResult, ChangeId, Extent, FileOperation, LostChange, RecordedCall},
};

/// The greatest number of changes that the text names, and of the files of the others.
const CHANGES_MAX: usize = 2;
const FILES_MAX: usize = 6;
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

/// How the violation in the replays differs from that of the run. A run may have one for each lost change.
pub(super) enum Difference<'a> {
    Headline(&'a str),
    Operations,
}

impl Replays {
    /// Returns `None` if no such replay has ended.
    pub(in crate::explanation) fn of(basis: &Basis) -> Option<Replays> {
        let investigation = basis.replayed.losses.as_ref()?;
        let mut replays = Replays {
            count: investigation.replays,
            cause: Vec::new(),
            cause_text: None,
            text: String::new(),
            is_cut_short: investigation.conclusion.is_cut_short(),
            is_of_other: false,
        };
        replays.text = match &investigation.conclusion {
            Conclusion::OutOfTime => return None,
            Conclusion::NotTheLoss => {
                "Such a violation needs no lost data: it also happens in a replay in which the disks keep all changes."
                    .to_owned()
            }
            Conclusion::Unclear => {
                "A replay that keeps the lost data fails, too, perhaps for another reason.".to_owned()
            }
            Conclusion::Suspect(suspect) => {
                let node = NodeRecords::read(basis.run, basis.records, &suspect.node);
                let difference = Difference::of(suspect, basis.violation);
                replays.is_of_other = difference.is_some();
                if suspect.is_proved() {
                    replays.cause = node.changes(suspect);
                    replays.cause_text = Some(node.cause(suspect, difference, basis.violation));
                    node.proof(suspect)
                } else {
                    node.partial_answer(suspect, difference)
                }
            }
        };
        Some(replays)
    }

    /// Returns whether the cause of this very violation is proved.
    pub fn is_proof(&self) -> bool {
        self.cause_text.is_some() && !self.is_of_other
    }
}

impl NodeRecords<'_> {
    /// Returns the numbers of the operations that the replays have lost together.
    pub(super) fn operations_of(&self, suspect: &Suspect) -> BTreeSet<u64> {
        self.loss_of(suspect).map(|loss| self.files.with_overwritten(loss, &suspect.changes)).unwrap_or_default()
    }

    /// Returns the changes of a suspect, with the writes that these have overwritten.
    fn changes(&self, suspect: &Suspect) -> Vec<LostChange> {
        let lost = self.loss_of(suspect).into_iter().flat_map(|loss| &loss.changes);
        let mut changes = Vec::from_iter(lost.filter(|change| suspect.changes.contains(&change.id)).cloned());
        for operation in self.operations_of(suspect).into_iter().filter_map(|number| self.files.operation(number)) {
            let id = ChangeId { operation: Some(operation.number), file: operation.file };
            if !suspect.changes.contains(&id)
                && let Some(later) = changes.iter().find(|change| change.id.file == id.file)
            {
                changes.push(LostChange { id, ..later.clone() });
            }
        }
        changes.sort_by_key(|change| change.id);
        changes
    }

    fn cause(&self, suspect: &Suspect, difference: Option<Difference>, violation: &Violation) -> String {
        let changes = self.changes(suspect);
        let mut text = format!("At {}, {} lost {}.", at(self.time(suspect.time)), self.node, self.name(suspect));
        if let Some(sync) = changes.iter().find_map(|change| self.failed_sync_of(change)) {
            text += &format!(
                " The sync at {} had failed. Linux then keeps the data only in its page cache, and no later sync stores it.",
                at(self.time(sync.time))
            );
        }
        let lost: usize = self.files.losses.iter().map(|loss| loss.changes.len()).sum();
        if let Some(difference) = difference {
            text += &format!(" {difference}");
        } else if violation.witness == Witness::None && lost > suspect.changes.len() {
            // A program reports only the first damage that it meets, and its words may be the same for each.
            text += " That alone is enough for such a failure, but this run has lost more.";
        }
        text
    }

    fn proof(&self, suspect: &Suspect) -> String {
        let others = match self.lost_count(suspect).saturating_sub(suspect.changes.len() as u64) {
            0 => String::new(),
            1 => " None of them lost the other change.".to_owned(),
            others => format!(" None of them lost the {} other changes.", count(others)),
        };
        let pairs = suspect.pairs;
        format!("{pairs} replays with this loss failed in this way, and {pairs} without it did not.{others}")
    }

    /// Returns what the replays have shown, if the time has ended or other seeds did not agree.
    fn partial_answer(&self, suspect: &Suspect, difference: Option<Difference>) -> String {
        let mut text = format!("It passes if no disk loses anything from {} on.", at(self.time(suspect.time)));
        let (left, all) = (count(suspect.changes.len() as u64), self.lost_count(suspect));
        let (node, all) = (self.node, plural(all, "change", "changes"));
        if suspect.shown < suspect.pairs {
            let replays = plural(suspect.pairs as u64, "replay", "replays");
            text += &format!(
                " The timing may have done that: when {node} lost {left} of its {all} then, it failed in only {} of \
                 {replays}.",
                suspect.shown
            );
        } else if suspect.shown > 0 {
            text += &format!(" It still fails if {node} loses {left} of its {all} then: {}.", self.name(suspect));
            text.extend(difference.map(|difference| format!(" {difference}")));
        }
        text
    }

    fn lost_count(&self, suspect: &Suspect) -> u64 {
        self.loss_of(suspect).map_or(0, |loss| loss.changes.len() as u64)
    }

    /// Names a few changes one by one, and many by their files.
    fn name(&self, suspect: &Suspect) -> String {
        let changes = self.changes(suspect);
        if changes.len() <= CHANGES_MAX {
            return listed(&Vec::from_iter(changes.iter().map(|change| self.name_change(suspect, change))));
        }
        let mut files = Vec::from_iter(BTreeSet::from_iter(changes.iter().map(|change| change.path.clone())));
        if files.len() > FILES_MAX {
            let others = files.split_off(FILES_MAX).len() as u64;
            files.push(plural(others, "other file", "other files"));
        }
        format!("changes of {}", listed(&files))
    }

    fn name_change(&self, suspect: &Suspect, change: &LostChange) -> String {
        let Some(operation) = change.id.operation.and_then(|number| self.files.operation(number)) else {
            return format!("earlier changes of {}", change.path);
        };
        let mut name = match self.loss_of(suspect).and_then(|loss| loss.operations.get(&operation.number)) {
            Some(Extent::Part) => format!("a part of the {}", describe(operation)),
            _ => format!("the {}", describe(operation)),
        };
        if operation.path != change.path {
            name += &format!(" (later named {})", change.path);
        }
        name
    }

    /// Returns the sync that should have stored a write, if it has failed.
    fn failed_sync_of(&self, change: &LostChange) -> Option<&FileOperation> {
        let write = self.files.operation(change.id.operation?)?;
        let mut later = self.files.operations.iter().filter(|other| other.number > write.number);
        let sync = later.find(|other| other.file == write.file && other.call == RecordedCall::Sync)?;
        match (&write.call, sync.result) {
            (RecordedCall::Write { .. }, CallResult::Failed(_)) => Some(sync),
            _ => None,
        }
    }
}

impl<'a> Difference<'a> {
    pub fn of(suspect: &'a Suspect, violation: &'a Violation) -> Option<Difference<'a>> {
        if let Some(headline) = &suspect.similar {
            return Some(Difference::Headline(headline));
        }
        // A stored investigation may have only the witness.
        let Witness::Operations { key: proved, operations: in_replay, .. } = &suspect.violation.as_ref()?.witness
        else {
            return None;
        };
        let Witness::Operations { key: own, operations: in_run, .. } = &violation.witness else { return None };
        let first = |operations: &[WitnessOperation]| operations.first().map(|first| first.index);
        (proved != own || first(in_replay) != first(in_run)).then_some(Difference::Operations)
    }
}

impl fmt::Display for Difference<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Difference::Headline(headline) => write!(
                f,
                "With that loss, a replay has `{}`. This run's failure may come from another lost change.",
                clip(headline, HEADLINE_LETTERS).replace('`', "'")
            ),
            Difference::Operations => f.write_str(
                "That causes such a violation among other operations; this one may come from another lost change.",
            ),
        }
    }
}
