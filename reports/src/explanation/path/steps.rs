//! Turns a trail into the steps of a path, with the faults and the answers among them.

use super::{
    PathStep, PathStepKind as Kind,
    scene::Scene,
    subject::Subject,
    trail::{FileCopy, Sighting, Trail, Transfer},
};
use crate::{
    explanation::{
        answer::Answer,
        effect::hits,
        story::{Delivery, Fact, Obstacle, Who},
    },
    fault_row::named,
    text::clip,
};
use std::collections::{BTreeMap, BTreeSet};
use whitewater_explain::timeline::Party;
use whitewater_model::history::Outcome;

/// A process has at most so many steps of one kind for each receiver or file, and so many again during the wrong answer.
const REPEATS_MAX: usize = 2;
/// A message that is read later than this, in ns, is called late.
pub(super) const PROMPT: u64 = 10_000_000;
const PAYLOAD_LETTERS: usize = 120;
const ANSWERS_MAX: usize = 4;

pub(super) struct Steps<'a> {
    scene: &'a Scene<'a>,
    /// Each with the number of its stack.
    pub steps: Vec<(PathStep, u64)>,
    pub left_out: u64,
    repeats: BTreeMap<(Kind, u32, String, bool), usize>,
    /// The start of the wrong answer.
    recent: u64,
    repeats_max: usize,
}

impl<'a> Steps<'a> {
    pub fn of(scene: &'a Scene<'a>, subject: &Subject, trail: &Trail) -> Steps<'a> {
        let repeats_max = if subject.operation.is_some() { REPEATS_MAX } else { usize::MAX };
        let recent = scene.case.answer.as_ref().map_or(u64::MAX, |answer| answer.start);
        let mut steps =
            Steps { scene, steps: Vec::new(), left_out: trail.left_out, repeats: BTreeMap::new(), recent, repeats_max };
        for sent in &trail.sent {
            steps.message(sent, trail);
        }
        for copy in &trail.copies {
            steps.copy(copy, subject);
        }
        for (seen, path) in &trail.reads {
            steps.add(seen, path, Fact::Read { who: scene.label(seen), path: path.clone() });
        }
        for seen in &trail.prints {
            steps.add(seen, "", Fact::Printed { who: scene.label(seen), line: None });
        }
        // Nodes remove old records all the time.
        let shows_removals = scene.case.is_missing || subject.operation.is_none();
        let losses = trail.losses().filter(|(.., removal)| shows_removals || removal.is_by_disk());
        let mut told = BTreeSet::new();
        for (copy, seen, removal) in
            losses.filter(|(copy, seen, _)| told.insert((seen.party, seen.time, copy.path.clone())))
        {
            steps.add(
                seen,
                &copy.path,
                Fact::Removed { node: scene.label(seen).name, path: copy.path.clone(), removal },
            );
        }
        let times = || steps.steps.iter().map(|(step, _)| step.time);
        if let Some((first, last)) = times().min().zip(times().max()) {
            steps.answers(subject, first);
            steps.context(first, if subject.operation.is_some() { scene.until } else { last });
        }
        steps.steps.sort_by_key(|(step, _)| step.time);
        for (step, _) in steps.steps.iter_mut().filter(|(step, _)| step.times > 1) {
            step.text += &format!(" ({} times in one call)", step.times);
        }
        steps
    }

    /// Leaves out the faults and restarts if there are too many steps, and then the steps in the middle.
    pub fn shortened(mut self, most: usize) -> Steps<'a> {
        let count = self.steps.len();
        if count > most {
            self.steps.retain(|(step, _)| step.kind != Kind::Context);
        }
        if self.steps.len() > most {
            self.steps.drain(most / 2..self.steps.len() - most / 2);
        }
        self.left_out += (count - self.steps.len()) as u64;
        self
    }

    pub fn with_sources(self) -> Vec<PathStep> {
        let sources = self.scene.sources(self.steps.iter().map(|(_, stack)| *stack));
        let with_source = |(step, stack)| PathStep { source: sources.get(&stack).cloned().unwrap_or_default(), ..step };
        self.steps.into_iter().map(with_source).collect()
    }

    /// Returns the step unless it is left out. `target` is its receiver or its file.
    fn add(&mut self, seen: &Sighting, target: &str, fact: Fact) -> Option<&mut PathStep> {
        let step = fact.at(seen.time);
        let kind = step.kind;
        if let Some((last, _)) =
            self.steps.iter_mut().rev().take(2).find(|(last, _)| last.time == seen.time && last.kind == kind)
            && last.from == step.from
            && kind != Kind::Loss
            // All steps of the set-up have the time 0.
            && seen.time > 0
        {
            last.times += 1;
            return None;
        }
        let repeats =
            self.repeats.entry((kind, seen.process, target.to_owned(), seen.time >= self.recent)).or_default();
        *repeats += 1;
        if *repeats > self.repeats_max {
            self.left_out += 1;
            return None;
        }
        let excerpt = Some(seen.excerpt.clone()).filter(|excerpt| !excerpt.is_empty());
        self.steps.push((PathStep { excerpt, ..step }, seen.stack));
        self.steps.last_mut().map(|(step, _)| step)
    }

    fn message(&mut self, sent: &Transfer, trail: &Trail) {
        let scene = self.scene;
        let receiver = scene.receiver(sent);
        if sent.seen.party == Party::Clients && receiver == Some(Party::Clients) {
            return;
        }
        let to = receiver
            .map_or_else(|| Who::named(&sent.flow.to.to_string()), |party| scene.label_at(party, sent.seen.time));
        let delivery = match sent.read {
            Some((time, _)) if time - sent.seen.time > PROMPT => Delivery::Late { delay: time - sent.seen.time },
            None if scene.until - sent.seen.time < PROMPT && !is_cut(scene, sent) => {
                Delivery::Open { until: scene.until }
            }
            None if trail.left_out == 0 && receiver.is_some() => unread(scene, sent),
            _ => Delivery::Usual,
        };
        let name = receiver.map(|party| scene.parties.name(party));
        let fact = Fact::Passed { from: scene.label(&sent.seen), to, delivery };
        if let Some(step) = self.add(&sent.seen, name.unwrap_or_default(), fact) {
            step.payload = Some(clip(&sent.text, PAYLOAD_LETTERS)).filter(|text| text.contains(char::is_alphabetic));
            step.to = name.map(str::to_owned);
        }
    }

    fn copy(&mut self, FileCopy { seen, path, range, sync, .. }: &FileCopy, subject: &Subject) {
        let fact = Fact::Wrote {
            who: self.scene.label(seen),
            path: path.clone(),
            offset: (!subject.is_marked).then_some(range.start),
        };
        if self.add(seen, path, fact).is_some()
            && let Some((sync, is_done)) = sync
            && !self
                .steps
                .iter()
                .any(|(step, _)| step.time == sync.time && matches!(step.kind, Kind::Sync | Kind::Loss))
        {
            self.add(
                sync,
                path,
                Fact::Synced { node: self.scene.label(sync).name, path: path.clone(), is_done: *is_done },
            );
        }
    }

    fn answers(&mut self, subject: &Subject, start: u64) {
        let Scene { records, case, until, .. } = self.scene;
        let Some(own) = subject.operation else { return };
        let mut add = |step: PathStep| {
            let is_known = self.steps.iter().any(|(known, _)| known.time == step.time && known.ends_operation());
            if (start..=*until).contains(&step.time) && !is_known {
                self.steps.push((step, 0));
            }
        };
        if let Some(time) = own.end_time {
            let error = own.error.as_deref().unwrap_or_default().to_owned();
            add(Fact::Ended { node: records.node_of(own).map(str::to_owned), outcome: own.outcome, error }.at(time));
        }
        // The operations of a long witness would hide the steps.
        let witness = if case.witness.len() <= ANSWERS_MAX { case.witness } else { &[] };
        let others = witness.iter().filter(|other| other.outcome == Outcome::Ok.name());
        let others = others.filter_map(|other| Answer::of(records, other));
        for Answer { end: time, node, text, .. } in case.answer.iter().cloned().chain(others) {
            add(Fact::Answered { node: node.map(str::to_owned), operation: text }.at(time));
        }
    }

    /// Adds the faults and restarts of the nodes that have steps, and the new leaders.
    fn context(&mut self, start: u64, end: u64) {
        let records = self.scene.records;
        let nodes =
            BTreeSet::from_iter(self.steps.iter().flat_map(|(step, _)| [&step.from, &step.to]).flatten().cloned());
        for fault in records.effective((start, end)).filter(|fault| nodes.iter().any(|node| hits(fault, node))) {
            let fact =
                Fact::Fault { id: fault.id, name: named(fault), effect: None, until: fault.healed.or(Some(u64::MAX)) };
            self.steps.push((fact.at(fault.started.unwrap_or(0)), 0));
        }
        let mut states =
            Vec::from_iter(records.new_leaders().map(|(time, node)| Fact::Leads { node: node.to_owned() }.at(time)));
        for life in records.lives.iter().filter(|life| nodes.contains(&life.node)) {
            for (down, up) in &life.down {
                states.push(Fact::Down { who: Who::named(&life.node) }.at(*down));
                states.push(Fact::Started { who: Who::named(&life.node) }.at(*up));
            }
        }
        self.steps.extend(states.into_iter().filter(|step| (start..=end).contains(&step.time)).map(|step| (step, 0)));
    }
}

fn is_cut(scene: &Scene, sent: &Transfer) -> bool {
    let mut cuts = scene.records.in_force((sent.seen.time, sent.seen.time)).flat_map(|fault| &fault.links_cut);
    let ends = [Some(sent.seen.party), scene.receiver(sent)];
    cuts.any(|link| [&link.from, &link.to].map(|node| scene.parties.named(node)) == ends)
}

/// Returns the state of the link or of the receiver of a message that was not read.
fn unread(scene: &Scene, sent: &Transfer) -> Delivery {
    let time = sent.seen.time;
    let life = scene.records.life(scene.receiver(sent).map_or("", |party| scene.parties.name(party)));
    Delivery::Unread(match life.down.iter().find(|(down, up)| *up > time && *down <= time + PROMPT) {
        _ if is_cut(scene, sent) => Obstacle::Cut,
        _ if life.is_paused(time) => Obstacle::Paused,
        Some((down, _)) => Obstacle::Down { since: *down },
        None if scene.until < u64::MAX => Obstacle::EndOfRecording(scene.until),
        None => Obstacle::Unknown,
    })
}
