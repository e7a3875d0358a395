//! Turns a trail into the steps of a path, with the faults and the answers among them.

use super::{
    PathStep, PathStepKind as Kind,
    inquiry::Scene,
    subject::Subject,
    trail::{FileCopy, Removal, Sighting, Trail, Transfer},
};
use crate::{
    explanation::sign::Answer,
    fault_row::named,
    text::{at, at_exactly, clip, count, duration},
};
use std::collections::{BTreeMap, BTreeSet};
use whitewater_explain::timeline::Party;
use whitewater_model::history::{Effect, Outcome};

/// A process has at most so many steps of one kind for each receiver or file, and so many again in the last exchange.
const REPEATS_MAX: usize = 2;
/// A message that is read later than this, in ns, is called late.
const PROMPT: u64 = 10_000_000;
const ANSWERS_MAX: usize = 4;
const CONTEXT_MAX: usize = 8;
const LETTERS_MAX: usize = 80;

pub(super) struct Steps<'a> {
    scene: &'a Scene<'a>,
    /// Each with the number of its stack.
    pub steps: Vec<(PathStep, u64)>,
    pub left_out: u64,
    repeats: BTreeMap<(Kind, u32, String, bool), usize>,
    /// The start of the last exchange between nodes, or else of the wrong answer.
    recent: u64,
    repeats_max: usize,
}

impl<'a> Steps<'a> {
    pub fn of(scene: &'a Scene<'a>, subject: &Subject, trail: &Trail) -> Steps<'a> {
        let repeats_max = if subject.operation.is_some() { REPEATS_MAX } else { usize::MAX };
        let exchange = trail.last_exchange().map(|sent| sent.seen.time);
        let recent = exchange.or(scene.case.answer.as_ref().map(|answer| answer.start)).unwrap_or(u64::MAX);
        let mut steps =
            Steps { scene, steps: Vec::new(), left_out: trail.left_out, repeats: BTreeMap::new(), recent, repeats_max };
        trail.sent.iter().for_each(|sent| steps.message(sent, trail));
        trail.copies.iter().for_each(|copy| steps.copy(copy));
        for (seen, path) in &trail.reads {
            steps.add(Kind::Read, seen, path, format!("{} read it from {path}", scene.label(seen)));
        }
        for seen in &trail.prints {
            steps.add(Kind::Print, seen, "", format!("{} printed it", scene.label(seen)));
        }
        // Nodes remove old records all the time.
        let shows_removals = scene.case.is_missing || subject.operation.is_none();
        let losses = trail.losses().filter(|(.., removal)| shows_removals || removal.is_by_disk());
        let mut told = BTreeSet::new();
        for (copy, seen, removal) in
            losses.filter(|(copy, seen, _)| told.insert((seen.party, seen.time, copy.path.clone())))
        {
            steps.add(Kind::Loss, seen, &copy.path, loss(scene.parties.name(seen.party), &copy.path, removal));
        }
        let times = || steps.steps.iter().map(|(step, _)| step.time);
        if let Some((first, last)) = times().min().zip(times().max()) {
            steps.answers(subject, first);
            steps.context(first, if subject.operation.is_some() { scene.until } else { last });
        }
        steps.steps.sort_by_key(|(step, _)| step.time);
        steps.thin_out_context();
        for (step, _) in steps.steps.iter_mut().filter(|(step, _)| step.times > 1) {
            step.text += &format!(" ({} times in one call)", step.times);
        }
        steps
    }

    /// Of many faults and restarts in a row, only the first and the last ones are kept.
    fn thin_out_context(&mut self) {
        let all = std::mem::take(&mut self.steps);
        for row in all.chunk_by(|(one, _), (next, _)| one.kind == Kind::Context && next.kind == Kind::Context) {
            let (first, rest) = row.split_at(row.len().min(CONTEXT_MAX / 2));
            let (middle, last) = rest.split_at(rest.len().saturating_sub(CONTEXT_MAX / 2));
            let text = format!("left out: {} of the faults, restarts and new leaders", middle.len());
            let gap = middle.first().map(|(step, _)| (PathStep::new(step.time, Kind::Context, None, text), 0));
            self.steps.extend(first.iter().cloned().chain(gap).chain(last.iter().cloned()));
        }
    }

    /// Leaves out the steps in the middle.
    pub fn shortened(mut self, most: usize) -> Steps<'a> {
        if self.steps.len() > most {
            self.left_out += self.steps.drain(most / 2..self.steps.len() - most / 2).len() as u64;
        }
        self
    }

    /// Returns the step unless it is left out. `target` is its receiver or its file.
    fn add(&mut self, kind: Kind, seen: &Sighting, target: &str, text: String) -> Option<&mut PathStep> {
        let from = Some(self.scene.parties.name(seen.party));
        if let Some((last, _)) =
            self.steps.iter_mut().rev().take(2).find(|(it, _)| it.time == seen.time && it.kind == kind)
            && last.from.as_deref() == from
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
        let step = PathStep::new(seen.time, kind, from, text);
        self.steps.push((PathStep { excerpt, ..step }, seen.stack));
        self.steps.last_mut().map(|(step, _)| step)
    }

    fn message(&mut self, sent: &Transfer, trail: &Trail) {
        let scene = self.scene;
        let receiver = scene.receiver(sent);
        if sent.seen.party == Party::Clients && receiver == Some(Party::Clients) {
            return;
        }
        let to = receiver.map_or_else(|| sent.flow.to.to_string(), |party| scene.label_at(party, sent.seen.time));
        let (kind, fate) = match sent.read {
            Some((time, _)) if time - sent.seen.time > PROMPT => {
                (Kind::Message, format!(", which read it {} later", duration(time - sent.seen.time)))
            }
            None if scene.until - sent.seen.time < PROMPT && !is_cut(scene, sent) => {
                (Kind::Message, format!(", which had not read it by {}", at_exactly(scene.until)))
            }
            None if trail.left_out == 0 && receiver.is_some() => {
                (Kind::UnreadMessage, format!(", {}", unread(scene, sent)))
            }
            _ => (Kind::Message, String::new()),
        };
        let name = receiver.map(|party| scene.parties.name(party));
        let text = format!("{} sent it to {to}{fate}", scene.label(&sent.seen));
        if let Some(step) = self.add(kind, &sent.seen, name.unwrap_or_default(), text) {
            step.to = name.map(str::to_owned);
        }
    }

    fn copy(&mut self, FileCopy { seen, path, range, sync, .. }: &FileCopy) {
        let text = format!("{} wrote it to {path}, at byte {}", self.scene.label(seen), count(range.start));
        if self.add(Kind::Write, seen, path, text).is_some()
            && let Some((sync, is_done)) = sync
            && !self
                .steps
                .iter()
                .any(|(step, _)| step.time == sync.time && matches!(step.kind, Kind::Sync | Kind::Loss))
        {
            let node = self.scene.parties.name(sync.party);
            match is_done {
                true => self.add(Kind::Sync, sync, path, format!("{node} synced {path}")),
                false => self.add(Kind::Loss, sync, path, format!("{node} failed to sync {path}")),
            };
        }
    }

    fn answers(&mut self, subject: &Subject, start: u64) {
        let Scene { records, case, parties, until, .. } = self.scene;
        let Some(own) = subject.operation else { return };
        let clients = parties.name(Party::Clients);
        let mut add = |time: u64, kind, node: Option<&str>, text: String| {
            if (start..=*until).contains(&time)
                && !self.steps.iter().any(|(it, _)| it.time == time && it.kind >= Kind::Outcome)
            {
                let step = PathStep::new(time, kind, node.or(Some(clients)), text);
                self.steps.push((PathStep { to: node.map(|_| clients.to_owned()), ..step }, 0));
            }
        };
        let node = records.node_of(own);
        let from = node.map(|node| format!(" from {node}")).unwrap_or_default();
        let error = clip(own.error.as_deref().unwrap_or_default(), LETTERS_MAX);
        let (node, text) = match own.outcome {
            Outcome::Ok => (node, format!("the client got ok{from}")),
            Outcome::Fail => (None, format!("the client took it for failed: {error}")),
            Outcome::Info => (None, format!("the client gave up, with an unknown outcome: {error}")),
        };
        own.end_time.into_iter().for_each(|time| add(time, Kind::Outcome, node, text.clone()));
        // The operations of a long witness would hide the steps.
        let others = case
            .witness
            .iter()
            .filter(|_| case.witness.len() <= ANSWERS_MAX)
            .filter(|it| it.outcome == Outcome::Ok.name());
        let others = others.filter_map(|it| Answer::of(records, it));
        for Answer { end: time, node, text, .. } in case.answer.iter().cloned().chain(others) {
            add(
                time,
                Kind::Answer,
                node,
                format!("{} answered `{}`", node.unwrap_or("the system"), clip(&text, LETTERS_MAX)),
            );
        }
    }

    fn context(&mut self, start: u64, end: u64) {
        let records = self.scene.records;
        let mut add = |time: u64, node: Option<&str>, text: String, fault: Option<u64>| {
            if time <= end && (time >= start || fault.is_some()) {
                self.steps.push((PathStep { fault, ..PathStep::new(time, Kind::Context, node, text) }, 0));
            }
        };
        for fault in records.in_force((start, end)).filter(|fault| fault.evidence.effect == Effect::Installed) {
            let until = fault.healed.map_or_else(|| "the end".to_owned(), at);
            add(fault.started.unwrap_or(0), None, format!("fault until {until}: {}", named(fault)), Some(fault.id));
        }
        for life in records.lives {
            for (down, up) in &life.down {
                add(*down, Some(&life.node), format!("{} was down", life.node), None);
                add(*up, Some(&life.node), format!("{} started", life.node), None);
            }
        }
        for (node, span) in records.leaderships() {
            let has_led = records.leaderships().any(|(other, earlier)| other == node && earlier.end == span.start);
            if !has_led && records.last_leader(span.start).is_some_and(|(former, _)| former != node) {
                add(span.start, Some(node), format!("{node} reported that it leads"), None);
            }
        }
    }
}

pub(super) fn loss(node: &str, path: &str, removal: Removal) -> String {
    match removal {
        Removal::Lost { is_whole: true } => format!("the disk of {node} lost the write to {path}"),
        Removal::Lost { is_whole: false } => format!("the disk of {node} lost a part of the write to {path}"),
        Removal::NameLost => {
            format!("the disk of {node} lost the creation or the new name of the file written as {path}")
        }
        Removal::Deleted => {
            format!("{node} deleted or replaced the file with its last visible copy, written as {path}")
        }
        Removal::Truncated => format!("{node} cut its last visible copy off {path}"),
        Removal::Overwritten => format!("{node} overwrote its last visible copy, in {path}"),
    }
}

fn is_cut(scene: &Scene, sent: &Transfer) -> bool {
    let mut cuts = scene.records.in_force((sent.seen.time, sent.seen.time)).flat_map(|fault| &fault.links_cut);
    let ends = [Some(sent.seen.party), scene.receiver(sent)];
    cuts.any(|link| [&link.from, &link.to].map(|node| scene.parties.named(node)) == ends)
}

/// Returns words for a message that was not read, with the state of its link or of its receiver.
pub(super) fn unread(scene: &Scene, sent: &Transfer) -> String {
    let time = sent.seen.time;
    let life = scene.records.life(scene.receiver(sent).map_or("", |party| scene.parties.name(party)));
    let reason = match life.down.iter().find(|(down, up)| *up > time && *down <= scene.until) {
        _ if is_cut(scene, sent) => ": the link was cut".to_owned(),
        _ if life.is_paused(time) => ": it was paused".to_owned(),
        Some((down, _)) => format!(": it was down from {}", at(*down)),
        None if scene.until < u64::MAX => format!(" by {}", at(scene.until)),
        None => String::new(),
    };
    format!("which did not read it{reason}")
}
