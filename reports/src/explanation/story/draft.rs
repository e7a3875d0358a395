//! Collects the steps that a story could have, and keeps the most important ones.

use super::{Fact, Story, Who};
use crate::{
    explanation::{
        Clue, Crash, ExplainedViolation, Mark, Path, PathStep, PathStepKind as Kind, Paths, Records, StepKind,
        effect::{deed, hits, kills, on_nodes},
        path::Thread,
    },
    fault_row::{named, short_name},
    output::Output,
    run::Run,
    text::{listed, plural},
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
const FAULTS_MAX: usize = 3;
const WITNESS_MAX: usize = 4;
/// The number of lines of output that are shown after a restart.
const LINES_MAX: usize = 2;
/// A shorter fault, in ns, is told as one moment.
const MOMENT: u64 = 10_000_000;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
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
    /// Whether a note says how to get steps for a failed check. That is worth telling even without any.
    has_advice: bool,
}

impl<'a> Draft<'a> {
    pub fn new(run: &'a Run, records: &'a Records<'a>, end: u64) -> Draft<'a> {
        Draft {
            run,
            records,
            end,
            steps: Vec::new(),
            subject: None,
            notes: Vec::new(),
            shown_triggers: Vec::new(),
            has_advice: false,
        }
    }

    fn add(&mut self, rank: Rank, step: PathStep) {
        let is_same = |known: &PathStep| {
            known.time == step.time && (known.text == step.text || [known, &step].iter().all(|it| it.ends_operation()))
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

    pub fn add_thread(&mut self, thread: &Thread) {
        self.subject = Some(thread.clue.to_string());
        self.notes.extend(thread.notes.iter().cloned());
        self.shown_triggers.extend(&thread.faults);
        for step in &thread.steps {
            self.add(Rank::Essential, step.clone());
        }
        for line in Output::around(self.run, self.end).lines {
            if thread.clue.is_named_in(&line.text) {
                self.add(
                    Rank::Minor,
                    Fact::Printed { who: self.who(&line.node, line.time), line: Some(line.text) }.at(line.time),
                );
            }
        }
    }

    /// Adds the last messages of the program that has failed, and those around the first fault.
    pub fn add_messages(&mut self, timeline: &Paths) {
        for step in &timeline.last_messages {
            self.add(Rank::Useful, step.clone());
        }
        if let Some(exchange) = timeline.exchanges.first() {
            self.shown_triggers.push(exchange.fault);
            let rank = if exchange.process.is_some() { Rank::Useful } else { Rank::Minor };
            for step in exchange.path.steps.iter().filter(|step| step.kind != Kind::Context) {
                self.add(rank, step.clone());
            }
        }
    }

    pub fn add_files(&mut self, crash: &Crash) {
        // The steps just before a crash count more than earlier ones.
        for step in crash.steps.iter().rev() {
            let is_essential =
                step.is_central || step.mark == Some(Mark::Cause) || step.kind == StepKind::Acknowledgement;
            if matches!(step.kind, StepKind::Operation | StepKind::Acknowledgement) {
                self.add(if is_essential { Rank::Essential } else { Rank::Useful }, step.told(&crash.node));
            }
        }
        let incident = &crash.incidents[crash.focus];
        let fault = incident.fault.as_ref().and_then(|fault| self.fault(fault.id));
        if incident.is_restart {
            self.add(Rank::Essential, Fact::Down { who: self.who(&crash.node, incident.time) }.at(incident.time));
        }
        fault.into_iter().for_each(|fault| self.add_fault(Rank::Essential, fault));
    }

    pub fn add_witness(&mut self, witness: &Witness) {
        match witness {
            Witness::Operations { operations, .. } => {
                for told in ends_of(operations) {
                    if let Some(operation) = self.records.operation(told) {
                        self.add_operation(operation, &told.text);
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
        let who = self.records.node_of(operation).map(|node| self.who(node, time));
        self.add(
            Rank::Essential,
            Fact::Operation {
                who,
                home: operation.node.as_deref().map(str::to_owned),
                text: text.to_owned(),
                outcome: operation.outcome,
            }
            .at(time),
        );
    }

    /// Adds the last success of an operation or a command, its next try, and the faults between them.
    pub fn add_last_success(&mut self, ability: &Ability) -> Option<()> {
        let (Ability::Operation { function: name, node, .. } | Ability::Command { name, node, .. }) = ability else {
            return None;
        };
        let is_try = |it: &&Operation| it.f == *name && (node.is_none() || it.node.as_deref() == node.as_deref());
        let mut tries = self.records.operations.iter().filter(is_try);
        let success = tries.clone().rfind(|it| it.outcome == Outcome::Ok)?;
        let failure = tries.find(|it| it.call > success.call)?;
        self.add_operation(success, name);
        self.add_operation(failure, name);
        for fault in self.records.in_force((success.call_time, failure.last_time())) {
            self.add_fault(Rank::Useful, fault);
        }
        Some(())
    }

    fn fault(&self, id: u64) -> Option<&'a Fault> {
        self.records.faults.iter().find(|fault| fault.id == id)
    }

    pub fn add_faults(&mut self, explained: &ExplainedViolation, thread: Option<&Thread>) {
        let direct = thread.map(|thread| thread.faults.clone()).filter(|faults| !faults.is_empty());
        if direct.is_none() && explained.faults.len() > 1 {
            self.notes.push("Some of the faults may only have changed the timing.".to_owned());
        }
        let listed = direct.unwrap_or_else(|| explained.faults.iter().map(|fault| fault.id).collect());
        for id in listed.into_iter().filter(|id| !explained.needless.contains(id)).take(FAULTS_MAX) {
            self.fault(id).into_iter().for_each(|fault| self.add_fault(Rank::Essential, fault));
        }
    }

    fn add_fault(&mut self, rank: Rank, fault: &Fault) {
        let Some(start) = fault.started else { return };
        let victims =
            Vec::from_iter(fault.nodes.iter().map(|node| self.who(node, start.saturating_sub(1)).to_string()));
        let effect = match fault.links_cut.is_empty() && fault.links.is_empty() {
            true => (victims != fault.nodes && fault.evidence.effect == Effect::Installed)
                .then(|| on_nodes(fault, &listed(&victims))),
            false => (!fault.links_cut.is_empty()).then(|| deed(self.records, fault, None)),
        };
        let name = if self.shown_triggers.contains(&fault.id) { short_name(fault) } else { named(fault) };
        let until = Some(fault.healed.unwrap_or(u64::MAX)).filter(|end| end.saturating_sub(start) > MOMENT);
        self.add(rank, Fact::Fault { id: fault.id, name, effect, until }.at(start));
    }

    /// Adds the first restart or new leader that follows each fault, and the last start of a node that has crashed.
    pub fn add_states(&mut self, explained: &ExplainedViolation) {
        let records = self.records;
        let faults = Vec::from_iter(self.steps.iter().filter_map(|(_, step)| self.fault(step.fault?)));
        let involved = BTreeSet::from_iter(self.steps.iter().filter_map(|(_, step)| step.from.clone()));
        let crashed = explained.node.as_ref().filter(|node| node.has_ended).map(|node| node.name.as_str());
        for fault in faults {
            let start = fault.started.unwrap_or(0);
            let period = start..=fault.healed.unwrap_or(self.end).saturating_add(records.recently());
            for life in records.lives.iter().filter(|life| involved.contains(&life.node)) {
                let Some(&(down, up)) = life.down.iter().find(|(down, _)| period.contains(down)) else { continue };
                // After a further fault, the end of a node says nothing about this one.
                let is_next =
                    !records.faults.iter().filter_map(|it| it.started).any(|other| start < other && other <= down);
                match records.killer(&life.node, down) {
                    None if is_next && crashed != Some(&life.node) => {
                        self.add(Rank::Useful, Fact::Down { who: self.who(&life.node, down) }.at(down))
                    }
                    Some(killer) if killer.id == fault.id && !self.run.is_one_machine() => {
                        self.add(Rank::Minor, Fact::Started { who: Who::named(&life.node) }.at(up));
                    }
                    _ => {}
                }
            }
            if let Some((time, node)) = records.new_leaders().filter(|(time, _)| period.contains(time)).min() {
                self.add(Rank::Essential, Fact::Leads { node: node.to_owned() }.at(time));
            }
        }
        if let Some(node) = crashed
            && let Some(start) = records.life(node).restarts((0, self.end)).pop()
        {
            self.steps.retain(|(_, step)| (step.kind, step.time, step.fault) != (Kind::Context, start, None));
            self.add(Rank::Essential, Fact::Started { who: Who::named(node) }.at(start));
        }
    }

    /// Adds the first new kinds of lines that the nodes have printed after each fault, or after the restart that ends it. They
    /// show how the system has reacted. The last line of a crashed node counts, too.
    pub fn add_output(&mut self, explained: &ExplainedViolation) {
        let mut lines = Output::around(self.run, self.end).lines;
        lines.retain(|line| {
            line.time <= self.end && !line.text.starts_with(char::is_whitespace) && !line.text.ends_with(':')
        });
        let faults = Vec::from_iter(self.steps.iter().filter_map(|(_, step)| self.fault(step.fault?)));
        let is_involved = |node: &str| {
            self.steps.iter().any(|(_, step)| [&step.from, &step.to].iter().any(|it| it.as_deref() == Some(node)))
        };
        let mut kinds = BTreeSet::new();
        let new = Vec::from_iter(lines.iter().filter(|line| kinds.insert((&line.node, masked(&line.text)))));
        let mut chosen = Vec::new();
        for fault in faults {
            let end = fault.healed.unwrap_or(self.end);
            // A line after the start of a later fault may be a reaction to that one.
            let later = self.run.faults.iter().filter_map(|other| other.started).filter(|start| *start > end);
            let period = fault.started.unwrap_or(0)..=later.fold(end.saturating_add(self.records.recently()), u64::min);
            let reactions = new
                .iter()
                .filter(|line| period.contains(&line.time) && (is_involved(&line.node) || hits(fault, &line.node)));
            chosen.extend([Rank::Essential, Rank::Minor].into_iter().zip(reactions.copied()));
            let restarted = lines
                .iter()
                .filter(|line| period.contains(&line.time) && kills(fault, &line.node) && !self.run.is_one_machine());
            chosen.extend(restarted.take(LINES_MAX).map(|line| (Rank::Minor, line)));
        }
        let crashed = explained.node.as_ref().filter(|node| node.has_ended && explained.said.is_empty());
        chosen.extend(
            crashed
                .and_then(|node| lines.iter().rfind(|line| line.node == node.name))
                .map(|line| (Rank::Essential, line)),
        );
        for (rank, line) in chosen {
            self.add(
                rank,
                Fact::Printed { who: self.who(&line.node, line.time), line: Some(line.text.clone()) }.at(line.time),
            );
        }
    }

    /// Says how a value could be followed. `clues` are those of a failure whose message the user can change.
    pub fn add_advice(&mut self, timeline: Option<&Paths>, clues: Option<&[Clue]>) {
        if self.subject.is_some() || self.run.is_one_machine() && clues.is_none() {
            return;
        }
        if let Some(timeline) = timeline {
            self.notes.extend(timeline.paths.iter().take(1).flat_map(|it| &it.notes).chain(&timeline.notes).cloned());
        }
        let is_deterministic = self.run.test.as_ref().is_some_and(|test| test.deterministic);
        let distinct = clues.into_iter().flatten().find(|clue| !clue.is_ambiguous());
        let awaits_replay = timeline.is_none() && (distinct.is_some() || !self.run.is_one_machine());
        self.notes.push(match (clues, distinct) {
            _ if !is_deterministic => {
                "To follow the data through messages and files, run the test with --deterministic.".to_owned()
            }
            _ if awaits_replay => {
                "`explain` replays the run, and adds its messages or files to these steps.".to_owned()
            }
            (None, _) => return,
            (_, Some(clue)) => format!(
                "`{clue}` was not seen in the examined messages or in the writes of a node. An ID can only be \
                 followed where it is sent or stored as plain text."
            ),
            (Some([clue, ..]), None) => {
                format!("The number of `{clue}` was not recognised in the data. Use an ID such as `job-17`.")
            }
            (Some([]), None) => "The failure names no ID that `explain` can follow. Print one with a digit or in \
                                 quotes, such as `job-17`."
                .to_owned(),
        });
        self.has_advice = clues.is_some();
    }

    pub fn finish(mut self, failure: &str) -> Option<Story> {
        if self.steps.is_empty() && !self.has_advice {
            return None;
        }
        self.steps.sort_by_key(|(rank, _)| *rank);
        let kept = STEPS_MAX.max(self.steps.partition_point(|(rank, _)| *rank == Rank::Essential));
        if self.steps.get(kept).is_some_and(|(rank, _)| *rank == Rank::Useful) {
            let left_out = plural((self.steps.len() - kept) as u64, "further step is", "further steps are");
            self.notes.push(format!("{left_out} left out; `explain --verbose` shows more."));
        }
        let mut steps = Vec::from_iter(self.steps.into_iter().take(kept).map(|(_, step)| step));
        steps.sort_by_key(|step| step.time);
        // The other kinds end with the words of a program.
        for step in steps.iter_mut().filter(|step| ![Kind::Print, Kind::Outcome].contains(&step.kind)) {
            step.text = self.run.labels.apply(&step.text);
        }
        steps.push(Fact::Failure { text: self.run.labels.apply(failure) }.at(self.end));
        Some(Story { subject: self.subject, steps, notes: self.notes })
    }
}

/// Returns the first item of a witness, and its last ones.
fn ends_of<T>(all: &[T]) -> impl Iterator<Item = &T> {
    all.iter().take(1).chain(all.iter().skip(1).rev().take(WITNESS_MAX - 1))
}
