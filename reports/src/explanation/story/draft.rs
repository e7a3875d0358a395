//! Collects the steps that a story could have, and keeps the most important ones.

use super::{Fact, Story, Who};
use crate::{
    explanation::{
        Crash, Happening, Path, PathStep, PathStepKind as Kind, Paths, Records, StepKind,
        answer::Answer,
        crash::Tie,
        effect::{deed, hits, kills, on_nodes, victims},
        path::Thread,
    },
    fault_row::{named, short_name},
    output::Output,
    run::Run,
    text::listed,
};
use std::collections::BTreeSet;
use whitewater_model::{
    checker::Witness,
    history::{Effect, Fault, Operation, Outcome},
    mask::masked,
    test::Ability,
};

/// The greatest number of steps before the failure, unless more are essential.
const STEPS_MAX: usize = 11;
const WITNESS_MAX: usize = 4;
const REACTIONS_MAX: usize = 2;
/// A shorter fault, in ns, is told as one moment.
const MOMENT: u64 = 10_000_000;
/// A start that is earlier than this before a crash, in ns, is no step unless another step precedes it.
const JUST_BEFORE: u64 = 1_000_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    Essential,
    Useful,
    Minor,
}

pub(super) struct Draft<'a> {
    run: &'a Run,
    records: &'a Records<'a>,
    /// The time of the failure.
    end: u64,
    steps: Vec<(Rank, PathStep)>,
    subject: Option<String>,
    notes: Vec<String>,
    /// The faults whose messages are among the steps.
    shown_triggers: Vec<u64>,
}

impl<'a> Draft<'a> {
    pub fn new(run: &'a Run, records: &'a Records<'a>, end: u64) -> Draft<'a> {
        Draft { run, records, end, steps: Vec::new(), subject: None, notes: Vec::new(), shown_triggers: Vec::new() }
    }

    fn add(&mut self, rank: Rank, step: PathStep) {
        let is_same = |known: &PathStep| {
            known.time == step.time && (known.text == step.text || (known.ends_operation() && step.ends_operation()))
        };
        if step.time <= self.end && !self.steps.iter().any(|(_, known)| is_same(known)) {
            self.steps.push((rank, step));
        }
    }

    fn who(&self, node: &str, time: u64) -> Who {
        Who::at(self.run, self.records, node, time)
    }

    /// Most copies of a write do the same at each node, so the first of each kind of step counts most. So does the first after
    /// each fault, because it shows how the system has reacted.
    pub fn add_path(&mut self, path: &Path) {
        self.subject = Some(path.title.clone());
        self.notes.extend(path.notes.iter().cloned());
        let has_loss = path.steps.iter().any(|step| step.kind == Kind::Loss);
        let (mut kinds, mut senders) = (BTreeSet::new(), BTreeSet::new());
        for step in &path.steps {
            let is_first = kinds.insert(step.kind);
            let is_new = senders.insert((step.kind, &step.from));
            let rank = match step.kind {
                Kind::Context => {
                    senders.clear();
                    continue;
                }
                Kind::Sync if !has_loss => continue,
                Kind::Outcome | Kind::Answer => Rank::Essential,
                Kind::Message | Kind::UnreadMessage | Kind::Loss if is_first => Rank::Essential,
                _ if path.repeated_at.contains(&step.time) => Rank::Essential,
                Kind::Message if step.is_to_client() => continue,
                Kind::UnreadMessage | Kind::Loss => Rank::Useful,
                _ if is_new => Rank::Useful,
                _ => Rank::Minor,
            };
            self.add(rank, step.clone());
        }
    }

    /// Adds the steps of an ID, and the lines of output that name it.
    pub fn add_thread(&mut self, thread: &Thread) {
        self.subject = Some(thread.clue.to_string());
        self.notes.extend(thread.notes.iter().cloned());
        self.shown_triggers.extend(&thread.faults);
        for step in &thread.steps {
            self.add(Rank::Essential, step.clone());
        }
        for line in Output::around(self.run, self.end).lines {
            if thread.clue.is_named_in(&line.text) {
                self.add_line(Rank::Minor, &line);
            }
        }
    }

    /// Adds the last messages of a node that has crashed, and the notes on why nothing is followed.
    pub fn add_last_messages(&mut self, timeline: &Paths) {
        self.notes.extend(timeline.paths.iter().take(1).flat_map(|path| &path.notes).chain(&timeline.notes).cloned());
        for step in &timeline.last_messages {
            self.add(Rank::Essential, step.clone());
        }
    }

    /// Adds the message that each fault has hit, and its neighbours in the same process.
    pub fn add_exchanges(&mut self, timeline: &Paths) {
        for exchange in &timeline.exchanges {
            self.shown_triggers.push(exchange.fault);
            for step in exchange.path.steps.iter().filter(|step| step.kind != Kind::Context) {
                // A long message is shortened in another way if it has the ID, and would seem to be sent twice.
                let is_same =
                    |known: &PathStep| (known.time, &known.from, &known.to) == (step.time, &step.from, &step.to);
                if step.to.is_none() || !self.steps.iter().any(|(_, known)| is_same(known)) {
                    self.add(Rank::Useful, step.clone());
                }
            }
        }
    }

    /// Adds the operations on the files whose loss matters, or the call at which a fault has struck.
    pub fn add_files(&mut self, crash: &Crash, witness: &Witness) {
        if crash.tie == Tie::Node {
            return;
        }
        let incident = &crash.incidents[crash.focus];
        // A call before the last request of a witness has served another request.
        let operations = if let Witness::Operations { operations, .. } = witness { &operations[..] } else { &[] };
        let since = operations.iter().map(|it| it.start).filter(|start| *start <= incident.time).max();
        for step in &crash.steps {
            match (step.kind, step.rank) {
                (StepKind::Acknowledgement, _) => self.add(Rank::Essential, step.told(&crash.node)),
                _ if crash.tie == Tie::Call && step.mark.is_none() && Some(step.time) < since => {}
                (_, Some(rank)) if crash.tie != Tie::Loss => self.add(rank, step.told(&crash.node)),
                _ => {}
            }
        }
        if incident.is_restart {
            self.add(Rank::Essential, Fact::Down { who: self.who(&crash.node, incident.time) }.at(incident.time));
        }
    }

    pub fn add_witness(&mut self, witness: &'a Witness) {
        match witness {
            Witness::Operations { operations, .. } => {
                for told in ends_of(operations) {
                    if let Some(operation) = self.records.operation(told) {
                        let answer = Answer::of(self.records, told);
                        self.add_operation(operation, answer.as_ref().map_or(&told.text, |answer| &answer.text));
                    }
                }
            }
            Witness::Nodes { events } => {
                for event in ends_of(events) {
                    let fact = Fact::Reported { who: Who::named(&event.node), text: event.text.clone() };
                    self.add(Rank::Essential, fact.at(event.time));
                }
            }
            Witness::None => {}
        }
    }

    fn add_operation(&mut self, operation: &'a Operation, text: &str) {
        let Some(time) = operation.end_time else { return };
        let fact = Fact::Operation {
            who: self.records.node_of(operation).map(|node| self.who(node, time)),
            text: text.to_owned(),
            outcome: operation.outcome,
        };
        self.add(Rank::Essential, fact.at(time));
    }

    /// Adds the last success of an operation or a command, its next try, and the faults between them.
    pub fn add_last_success(&mut self, ability: &Ability) -> Option<()> {
        let (Ability::Operation { function: name, node, .. } | Ability::Command { name, node, .. }) = ability else {
            return None;
        };
        let is_try = |operation: &&Operation| {
            operation.f == *name && (node.is_none() || operation.node.as_deref() == node.as_deref())
        };
        let mut tries = self.records.operations.iter().filter(is_try);
        let success = tries.clone().rfind(|operation| operation.outcome == Outcome::Ok)?;
        let failure = tries.find(|operation| operation.call > success.call)?;
        self.add_operation(success, name);
        self.add_operation(failure, name);
        for fault in self.records.effective((success.call_time, failure.last_time())) {
            self.add_fault(Rank::Useful, fault);
        }
        Some(())
    }

    /// Adds each fault, and what has followed it at the nodes of the steps so far.
    pub fn add_faults(&mut self, faults: &[&Fault], crashed: Option<&str>) {
        let involved = BTreeSet::from_iter(self.steps.iter().filter_map(|(_, step)| step.from.clone()));
        for fault in faults {
            self.add_fault(Rank::Essential, fault);
            for node in involved.iter().filter(|node| Some(node.as_str()) != crashed) {
                self.add_restart(fault, node);
            }
            let period = self.aftermath(fault);
            if let Some((time, node)) = self.records.new_leaders().filter(|(time, _)| period.contains(time)).min() {
                self.add(Rank::Essential, Fact::Leads { node: node.to_owned() }.at(time));
            }
        }
    }

    fn add_fault(&mut self, rank: Rank, fault: &Fault) {
        let Some(start) = fault.started else { return };
        let victims = victims(fault);
        let labels = Vec::from_iter(victims.iter().map(|node| self.who(node, start.saturating_sub(1)).to_string()));
        let effect = if !fault.links_cut.is_empty() {
            Some(deed(self.records, fault, None))
        } else if fault.links.is_empty() && labels != fault.nodes && fault.evidence.effect == Effect::Installed {
            // The name of the fault has the nodes that it was aimed at, without their roles.
            Some(on_nodes(fault, &listed(&labels)))
        } else {
            None
        };
        let name = if self.shown_triggers.contains(&fault.id) { short_name(fault) } else { named(fault) };
        let end = fault.healed.unwrap_or(u64::MAX);
        let until = (end.saturating_sub(start) > MOMENT).then_some(end);
        self.add(rank, Fact::Fault { id: fault.id, name, effect, until }.at(start));
    }

    /// Returns the time from the start of a fault until the cluster should have recovered from it.
    fn aftermath(&self, fault: &Fault) -> std::ops::RangeInclusive<u64> {
        fault.started.unwrap_or(0)..=fault.healed.unwrap_or(self.end).saturating_add(self.records.recently())
    }

    /// Adds that a node has ended by itself after a fault, or has started again after that fault had ended it.
    fn add_restart(&mut self, fault: &Fault, node: &str) {
        let (records, period) = (self.records, self.aftermath(fault));
        let Some(&(down, up)) = records.life(node).down.iter().find(|(down, _)| period.contains(down)) else { return };
        // After a further fault, the end of a node says nothing about this one.
        let is_next = records.effective((0, down)).all(|other| other.started <= fault.started);
        match records.killer(node, down) {
            None if is_next => {
                self.add_last_line(Rank::Useful, node, (*period.start(), down));
                self.add(Rank::Useful, Fact::Down { who: self.who(node, down) }.at(down));
            }
            Some(killer) if killer.id == fault.id && !self.run.is_one_machine() => {
                self.add(Rank::Minor, Fact::Started { who: Who::named(node) }.at(up));
            }
            _ => {}
        }
    }

    /// Adds the recent start of a node that has crashed, and its last line unless that is the failure's own message.
    pub fn add_crash(&mut self, node: &str, has_message: bool) {
        let first = self.steps.iter().map(|(_, step)| step.time).fold(self.end.saturating_sub(JUST_BEFORE), u64::min);
        if let Some(start) = self.records.life(node).restarts((first, self.end)).pop() {
            self.add(Rank::Essential, Fact::Started { who: Who::named(node) }.at(start));
        }
        if !has_message {
            self.add_last_line(Rank::Essential, node, (0, self.end));
        }
    }

    fn add_last_line(&mut self, rank: Rank, node: &str, (start, end): (u64, u64)) {
        let lines = Output::around(self.run, end).lines;
        if let Some(line) = lines.iter().rfind(|line| is_told(line, node) && (start..=end).contains(&line.time)) {
            self.add_line(rank, line);
        }
    }

    /// Adds the first new kinds of lines that the failing node has printed after each fault that has hit it.
    pub fn add_reactions(&mut self, faults: &[&Fault], node: &str) {
        let lines = Output::around(self.run, self.end).lines;
        let mut kinds = BTreeSet::new();
        let new = Vec::from_iter(lines.iter().filter(|line| is_told(line, node) && kinds.insert(masked(&line.text))));
        // After a restart, the first lines only say that the node is starting.
        for fault in faults.iter().filter(|fault| hits(fault, node) && !kills(fault, node)) {
            let period = self.aftermath(fault);
            for line in new.iter().filter(|line| period.contains(&line.time)).take(REACTIONS_MAX) {
                self.add_line(Rank::Minor, line);
            }
        }
    }

    fn add_line(&mut self, rank: Rank, line: &Happening) {
        let fact = Fact::Printed { who: self.who(&line.node, line.time), line: Some(line.text.clone()) };
        self.add(rank, fact.at(line.time));
    }

    /// Returns `None` if there is no step beside the failure.
    pub fn finish(mut self, failure: &str) -> Option<Story> {
        if self.steps.is_empty() {
            return None;
        }
        self.steps.sort_by_key(|(rank, _)| *rank);
        let kept = STEPS_MAX.max(self.steps.partition_point(|(rank, _)| *rank == Rank::Essential));
        if self.steps.get(kept).is_some_and(|(rank, _)| *rank == Rank::Useful) {
            self.notes.push("Further steps are left out; `explain --verbose` shows more.".to_owned());
        }
        let mut steps = Vec::from_iter(self.steps.into_iter().take(kept).map(|(_, step)| step));
        // A node goes down at the moment of its fault, and never before it.
        steps.sort_by_key(|step| (step.time, step.kind == Kind::Context && step.fault.is_none()));
        // The other kinds end with the words of a program.
        for step in steps.iter_mut().filter(|step| ![Kind::Print, Kind::Outcome].contains(&step.kind)) {
            step.text = self.run.labels.apply(&step.text);
        }
        steps.push(Fact::Failure { text: self.run.labels.apply(failure) }.at(self.end));
        Some(Story { subject: self.subject, steps, notes: self.notes })
    }
}

/// An indented line, or one that ends with a colon, says little without its neighbours.
fn is_told(line: &Happening, node: &str) -> bool {
    line.node == node && !line.text.starts_with(char::is_whitespace) && !line.text.ends_with(':')
}

/// Returns the first item of a witness, and its last ones.
fn ends_of<T>(all: &[T]) -> impl Iterator<Item = &T> {
    all.iter().take(1).chain(all.iter().skip(1).rev().take(WITNESS_MAX - 1))
}
