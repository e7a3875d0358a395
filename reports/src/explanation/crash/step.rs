//! Chooses the file operations and the acknowledgements that lead to an incident.

use super::{Incident, NodeRecords, source::Caller};
use crate::{
    explanation::{
        PathStep,
        answer::Answer,
        story::{Fact, Rank, Who},
    },
    text::{clip, count, plural},
};
use serde::Serialize;
use std::{collections::BTreeSet, io};
use whitewater_explain::cause::Suspect;
use whitewater_model::{
    checker::{Violation, Witness, WitnessEvent},
    disk::{CallResult, DataLoss, Extent, FileOperation, RecordedCall},
    history::{Operation, Outcome},
    store::read_json,
    test::CommandKind,
};

/// The number of operations that are shown with their neighbours.
const CENTRAL_MAX: usize = 3;
/// The number of the last operations that are shown beside those, and without any.
const LAST: usize = 3;
const LAST_ALONE: usize = 8;
/// The number of frames of a central step. The others have one.
const FRAMES_MAX: usize = 5;
const PROMISES_MAX: usize = 2;
const LETTERS_MAX: usize = 120;

#[derive(Clone, Debug, Serialize)]
pub struct Step {
    /// In ns since the start of the run.
    pub time: u64,
    pub kind: StepKind,
    pub text: String,
    pub mark: Option<Mark>,
    /// The operation, whose own time is that of the machine's clock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operation: Option<FileOperation>,
    /// Whether the reader should look at this step first.
    pub is_central: bool,
    /// `None` if a story leaves it out.
    #[serde(skip)]
    pub(in crate::explanation) rank: Option<Rank>,
    /// The function, file and line of each frame, the program's own ones first.
    pub frames: Vec<Caller>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum StepKind {
    Operation,
    /// Operations that are not shown.
    Gap,
    Acknowledgement,
    /// The node goes down.
    Down,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Mark {
    /// Replays have proved that its loss causes the violation.
    Cause,
    Lost,
    PartlyLost,
    Failed,
    Unfinished,
}

impl Mark {
    pub fn word(self) -> &'static str {
        match self {
            Mark::Cause => "LOST, the cause",
            Mark::Lost => "lost",
            Mark::PartlyLost => "partly lost",
            Mark::Failed => "failed",
            Mark::Unfinished => "did not end",
        }
    }
}

impl Step {
    /// Returns it as a step of a story.
    pub(crate) fn told(&self, node: &str) -> PathStep {
        let text = self.text.clone();
        let fact = match self.kind {
            StepKind::Operation => Fact::FileCall { node: node.to_owned(), call: text, mark: self.mark },
            StepKind::Gap => Fact::LeftOut { what: text },
            StepKind::Acknowledgement => Fact::Acknowledged { text },
            StepKind::Down => Fact::Down { who: Who::named(node) },
        };
        let own = self.frames.iter().filter(|frame| !frame.is_runtime && frame.is_named()).map(ToString::to_string);
        PathStep { source: own.take(if self.is_central { FRAMES_MAX } else { 1 }).collect(), ..fact.at(self.time) }
    }

    fn new(time: u64, kind: StepKind, text: String) -> Step {
        Step { time, kind, text, mark: None, operation: None, is_central: false, rank: None, frames: Vec::new() }
    }
}

fn promise(time: u64, text: &str) -> Step {
    Step::new(time, StepKind::Acknowledgement, clip(text, LETTERS_MAX))
}

fn message(event: &WitnessEvent) -> Step {
    promise(event.time, &format!("{} {}", event.node, event.text))
}

/// Returns a text such as `write of 4,096 bytes at offset 8,192 to test.db`.
pub(super) fn describe(FileOperation { call, path, result, .. }: &FileOperation) -> String {
    let range =
        |offset: &u64, length: &u64| format!("{} at offset {}", plural(*length, "byte", "bytes"), count(*offset));
    let call = match call {
        RecordedCall::Write { offset, length } => format!("write of {} to {path}", range(offset, length)),
        RecordedCall::Truncate { length } => format!("truncate of {path} to {}", plural(*length, "byte", "bytes")),
        RecordedCall::Allocate { offset, length } => format!("fallocate of {} in {path}", range(offset, length)),
        RecordedCall::Sync if path == "." => "sync of the data directory".to_owned(),
        RecordedCall::Sync => format!("sync of {path}"),
        RecordedCall::SyncAll => "sync of all files".to_owned(),
        RecordedCall::Create => format!("creation of {path}"),
        RecordedCall::Link => format!("link as {path}"),
        RecordedCall::Rename { from } => format!("rename of {from} to {path}"),
        RecordedCall::Delete => format!("deletion of {path}"),
        RecordedCall::SetAttribute => format!("change of an attribute of {path}"),
        RecordedCall::Other if path == "." => "change in the data directory".to_owned(),
        RecordedCall::Other => format!("change of {path}"),
    };
    match result {
        CallResult::Failed(errno) => format!("{call}: {}", io::Error::from_raw_os_error(*errno)),
        CallResult::CutShort => format!("{call}: cut short"),
        CallResult::Done | CallResult::Unfinished => call,
    }
}

impl NodeRecords<'_> {
    /// Returns the acknowledged writes in the proof of a violation, or the messages that this node sent in it.
    pub(super) fn promises(&self, violation: &Violation) -> Vec<Step> {
        match &violation.witness {
            Witness::Operations { operations, .. } => {
                let mut promises = Vec::new();
                for answer in operations.iter().filter_map(|operation| Answer::of(self.records, operation)) {
                    // A node that was down has had no part in an acknowledgement.
                    if !answer.is_update || self.records.life(self.node).is_absent(answer.period()) {
                        continue;
                    }
                    let from = match answer.node {
                        Some(other) if other != self.node => format!(" from {other}"),
                        _ => String::new(),
                    };
                    promises.push(promise(answer.end, &format!("a client got ok for {}{from}", answer.text)));
                }
                promises
            }
            Witness::Nodes { events } => {
                let sent = events.iter().filter(|event| event.node == self.node && event.message().is_some());
                sent.map(message).collect()
            }
            Witness::None => Vec::new(),
        }
    }

    /// Returns no steps if no file operation is recorded.
    pub(super) fn steps(&self, incident: &Incident, suspect: Option<&Suspect>, mut promises: Vec<Step>) -> Vec<Step> {
        let loss = self.files.losses.iter().find(|loss| Some(loss.time) == incident.loss_time);
        let suspects = suspect.map(|suspect| self.operations_of(suspect)).unwrap_or_default();
        let end = if incident.is_restart { incident.time } else { incident.until.unwrap_or(u64::MAX) };
        // The writes through a memory map reach the disk only after the end of their process.
        let is_before = |operation: &FileOperation| {
            self.time(operation.time) <= end || loss.is_some_and(|loss| operation.time <= loss.time)
        };
        let earlier = &self.files.operations[..self.files.operations.partition_point(is_before)];
        let Some((central, mut chosen)) = self.choose(earlier, incident, &suspects) else { return Vec::new() };

        promises.retain(|promise| promise.time <= end);
        promises.sort_by_key(|promise| promise.time);
        promises.drain(..promises.len().saturating_sub(PROMISES_MAX));
        if promises.is_empty() && incident.is_restart {
            promises.extend(self.last_message(end));
        }
        if promises.is_empty() && suspects.contains(&earlier[central].number) {
            promises.extend(self.command_around(self.time(earlier[central].time), end));
        }
        // The operations before and after a promise show whether it came before its sync.
        for promise in &promises {
            let next = earlier.partition_point(|operation| self.time(operation.time) <= promise.time);
            if next == earlier.len() || (next > 0 && earlier[next - 1].number + 1 == earlier[next].number) {
                chosen.extend(next.saturating_sub(1)..earlier.len().min(next + 1));
            }
        }

        let is_proved = suspect.is_some_and(Suspect::is_proved);
        let are_few = is_proved || suspect.is_some_and(|suspect| suspect.changes.len() <= CENTRAL_MAX);
        let is_suspect = |operation: &&FileOperation| suspects.contains(&operation.number);
        let files = BTreeSet::from_iter(earlier.iter().filter(is_suspect).map(|operation| operation.file));
        let rank = |position: usize, operation: &FileOperation| match suspect {
            Some(_) if are_few && is_suspect(&operation) => Some(Rank::Essential),
            Some(_) if are_few && files.contains(&operation.file) => Some(Rank::Useful),
            None if position == central => Some(Rank::Essential),
            None if position.abs_diff(central) == 1 => Some(Rank::Useful),
            _ => None,
        };
        let mut steps = Vec::new();
        let mut previous: Option<&FileOperation> = None;
        for position in chosen {
            let operation = &earlier[position];
            steps.extend(previous.and_then(|previous| self.gap(previous, operation, loss)));
            steps.push(Step {
                mark: if is_proved && is_suspect(&operation) { Some(Mark::Cause) } else { mark(operation, loss) },
                operation: Some(operation.clone()),
                is_central: position == central,
                rank: rank(position, operation),
                ..Step::new(self.time(operation.time), StepKind::Operation, describe(operation))
            });
            previous = Some(operation);
        }
        steps.extend(promises);
        steps.sort_by_key(|step| step.time);
        if incident.is_restart {
            let fault = incident.fault.as_ref().map(|fault| format!(" ({})", fault.fault)).unwrap_or_default();
            steps.push(Step::new(end, StepKind::Down, format!("{} is down{fault}", self.node)));
        }
        steps
    }

    /// Returns the position of the central operation, and those of all that are shown. It is the first suspect or failed
    /// one, or else the last one before a restart.
    fn choose(
        &self,
        earlier: &[FileOperation],
        incident: &Incident,
        suspects: &BTreeSet<u64>,
    ) -> Option<(usize, BTreeSet<usize>)> {
        let count = earlier.len();
        let mut marked = if incident.is_restart {
            Vec::from_iter((0..count).filter(|position| suspects.contains(&earlier[*position].number)))
        } else {
            self.failures_in(incident.time, incident.until)
        };
        marked.truncate(CENTRAL_MAX);
        let mut chosen = BTreeSet::from_iter(marked.iter().flat_map(|position| around(earlier, *position)));
        if incident.is_restart {
            chosen.extend(count.saturating_sub(if marked.is_empty() { LAST_ALONE } else { LAST })..count);
        }
        // A sync that did not end has changed nothing.
        let last_done = chosen.iter().rfind(|position| earlier[**position].result == CallResult::Done);
        let central = *marked.first().or(last_done).or(chosen.last())?;
        Some((central, chosen))
    }

    /// Returns the last vote or acknowledgement of Raft that this node sent before it went down at a time.
    fn last_message(&self, down: u64) -> Option<Step> {
        let start = self.records.life(self.node).restarts((0, down)).pop().unwrap_or(0);
        let sent: Vec<WitnessEvent> = read_json(&self.run.dir.promises()).ok()?;
        sent.iter().rfind(|event| event.node == self.node && (start..=down).contains(&event.time)).map(message)
    }

    /// Returns the end of a command that ran on this node at a time, and succeeded before `limit`.
    fn command_around(&self, time: u64, limit: u64) -> Option<Step> {
        let is_around = |command: &&Operation| {
            CommandKind::of(&command.f).is_some()
                && command.outcome == Outcome::Ok
                && command.node.as_deref() == Some(self.node)
                && command.call_time <= time
                && (time..=limit).contains(&command.last_time())
        };
        let command = self.run.operations.iter().rfind(is_around)?;
        Some(promise(command.last_time(), &format!("{} succeeded", command.f)))
    }

    fn gap(&self, before: &FileOperation, after: &FileOperation, loss: Option<&DataLoss>) -> Option<Step> {
        let numbers = before.number + 1..after.number;
        if numbers.is_empty() {
            return None;
        }
        let mut text = plural(numbers.end - numbers.start, "other operation", "other operations");
        let lost = loss.map_or(0, |loss| loss.operations.range(numbers).count());
        if lost > 0 {
            text += &format!(", {} of them lost", count(lost as u64));
        }
        Some(Step::new(self.time(before.time), StepKind::Gap, text))
    }
}

/// Returns the position of an operation, and those of its neighbours, of the last sync of its file, and of the next
/// operation on the file that is no write.
fn around(all: &[FileOperation], position: usize) -> Vec<usize> {
    let is_same_file = |other: &usize| all[*other].file == all[position].file;
    let is_write = |other: &usize| matches!(all[*other].call, RecordedCall::Write { .. });
    let mut chosen = Vec::from_iter(position.saturating_sub(1)..all.len().min(position + 2));
    chosen.extend((0..position).filter(is_same_file).rfind(|other| all[*other].call == RecordedCall::Sync));
    chosen.extend((position + 1..all.len()).filter(is_same_file).find(|other| !is_write(other)));
    chosen
}

fn mark(operation: &FileOperation, loss: Option<&DataLoss>) -> Option<Mark> {
    match (operation.result, loss.and_then(|loss| loss.operations.get(&operation.number))) {
        (CallResult::Failed(_) | CallResult::CutShort, _) => Some(Mark::Failed),
        (CallResult::Unfinished, _) => Some(Mark::Unfinished),
        (CallResult::Done, Some(Extent::Whole)) => Some(Mark::Lost),
        (CallResult::Done, Some(Extent::Part)) => Some(Mark::PartlyLost),
        (CallResult::Done, None) => None,
    }
}
