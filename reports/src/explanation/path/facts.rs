//! Sums up the trail of a write. Each fact tells only what was seen; a node may have the write in another form.

use super::{
    Path,
    scene::Scene,
    steps::Steps,
    subject::Subject,
    trail::{FileCopy, Trail},
    write_fact::{Repeat, Stage, WriteFact},
};
use crate::{
    explanation::effect::loses_data,
    text::{clip, listed, plural},
};
use std::collections::{BTreeMap, BTreeSet};
use whitewater_explain::timeline::{Marks, Party, excerpt};
use whitewater_model::history::Operation;

const WRITES_SHOWN: usize = 2;
const STEPS_MAX: usize = 120;
const LETTERS_MAX: usize = 60;

struct Facts<'a> {
    scene: &'a Scene<'a>,
    subject: &'a Subject<'a>,
    trail: &'a Trail,
}

/// Returns the path of each string, and of the first writes. A write that a node has appended twice stands alone.
pub(super) fn paths(subjects: &[Subject], trails: &[Trail], scene: &Scene) -> Vec<Path> {
    let all = Vec::from_iter(subjects.iter().zip(trails).map(|(subject, trail)| Facts { scene, subject, trail }));
    let repeats = all.iter().filter_map(|facts| Some((facts, facts.repeat()?)));
    if let Some((facts, repeat)) = repeats.min_by_key(|(_, repeat)| repeat.appends[1]) {
        let times = repeat.appends.into_iter().chain([repeat.message.1]).collect();
        return vec![Path { is_repeated: true, repeated_at: times, ..facts.path(&[WriteFact::Repeated(repeat)]) }];
    }
    let count = match subjects.first().and_then(|subject| subject.operation) {
        None => all.len(),
        Some(first) if !Marks::is_addition(first) => WRITES_SHOWN,
        Some(_) if scene.case.is_missing => 1,
        // A wrong sum does not tell which addition is in it twice.
        Some(_) => 0,
    };
    all.iter().take(count).map(|facts| facts.path(&facts.summary())).collect()
}

impl Facts<'_> {
    fn path(&self, facts: &[WriteFact]) -> Path {
        let steps = Steps::of(self.scene, self.subject, self.trail).shortened(STEPS_MAX);
        let mut notes = self.notes();
        if steps.left_out > 0 {
            let left_out = plural(steps.left_out, "further step is", "further steps are");
            notes.push(format!("{left_out} left out."));
        }
        Path {
            title: self.subject.title.clone(),
            facts: facts.iter().map(WriteFact::to_string).collect(),
            steps: steps.with_sources(),
            notes,
            ..Path::default()
        }
    }

    /// Returns the operation of the write, if its bytes stand for it alone, and a node has done something with them.
    fn clear_operation(&self) -> Option<&Operation> {
        let is_seen = self.nodes().any(|node| self.first_at(node).is_some());
        if self.trail.early == 0 && self.trail.left_out == 0 && is_seen { self.subject.operation } else { None }
    }

    fn summary(&self) -> Vec<WriteFact> {
        let Some(operation) = self.clear_operation() else { return Vec::new() };
        let mut facts = vec![self.at_outcome(operation)];
        if let Some(answer) = &self.scene.case.answer {
            let lacking = self.nodes().filter(|node| !self.is_seen_by(*node, answer.end));
            let lacking = Vec::from_iter(lacking.map(|node| self.name(node)));
            if !lacking.is_empty() && answer.start != operation.call_time {
                facts.push(WriteFact::AtAnswer { answer: clip(&answer.text, LETTERS_MAX), time: answer.end, lacking });
            }
        }
        facts
    }

    fn nodes(&self) -> impl Iterator<Item = Party> + use<> {
        (0..self.scene.records.lives.len()).map(Party::Node)
    }

    fn name(&self, party: Party) -> String {
        self.scene.parties.name(party).to_owned()
    }

    fn first_at(&self, party: Party) -> Option<u64> {
        self.trail.sightings().filter(|seen| seen.party == party).map(|seen| seen.time).min()
    }

    fn is_seen_by(&self, party: Party, time: u64) -> bool {
        self.first_at(party).is_some_and(|first| first <= time)
    }

    /// Returns whether a disk has lost the write, or may have: it is missing after a fault that drops unsynced data.
    fn do_syncs_matter(&self, since: u64) -> bool {
        let mut faults = self.scene.records.in_force((since, self.scene.until));
        let may_be_lost = faults.any(|fault| !fault.nodes_down.is_empty() && loses_data(fault));
        self.trail.losses().any(|(.., removal)| removal.is_by_disk()) || (self.scene.case.is_missing && may_be_lost)
    }

    /// Returns the receiver of each message with which a client has sent it.
    fn requests(&self) -> Vec<Party> {
        let of_clients = self.trail.sent.iter().filter(|sent| sent.seen.party == Party::Clients);
        of_clients.filter_map(|sent| self.scene.receiver(sent)).filter(|party| *party != Party::Clients).collect()
    }

    fn appends(&self, party: Party, path: &str) -> usize {
        self.trail.copies.iter().filter(|copy| copy.is_in_log && copy.seen.party == party && copy.path == path).count()
    }

    /// A log of pages has each value many times, so a second record counts only if each has had its own message.
    fn repeat(&self) -> Option<Repeat> {
        let [entry] = self.requests()[..] else { return None };
        if self.clear_operation().is_none() || self.scene.case.is_missing {
            return None;
        }
        let mut last = BTreeMap::<_, &FileCopy>::new();
        for second in self.trail.copies.iter().filter(|copy| copy.is_in_log) {
            let node = second.seen.party;
            let Some(first) = last.insert((node, second.file), second) else { continue };
            let appends = [first.seen.time, second.seen.time];
            let arrivals = Vec::from_iter(self.trail.arrivals(node));
            // A node rightly writes a record again that it has lost or cut off.
            if first.exists_at(second.seen.time)
                && self.appends(node, &second.path) <= arrivals.len()
                && let Some((_, sent)) = arrivals.iter().rfind(|(time, _)| (appends[0]..=appends[1]).contains(time))
            {
                let (title, path) = (self.subject.title.clone(), second.path.clone());
                let message = (self.scene.label(sent), sent.time);
                return Some(Repeat { title, entry: self.name(entry), node: self.name(node), path, appends, message });
            }
        }
        None
    }

    fn at_outcome(&self, operation: &Operation) -> WriteFact {
        let time = operation.end_time.unwrap_or(u64::MAX).min(self.scene.until);
        let mut nodes = BTreeMap::<_, Vec<String>>::new();
        for node in self.nodes() {
            let stage = self.stage(node, (operation.call_time, time));
            // A spare node may not have joined yet.
            if stage != Stage::Unseen || self.scene.records.nodes.contains(&self.name(node)) {
                nodes.entry(stage).or_default().push(self.scene.label_at(node, time).to_string());
            }
        }
        let outcome = (operation.end_time == Some(time)).then_some(operation.outcome);
        WriteFact::AtOutcome { title: self.subject.title.clone(), outcome, time, nodes }
    }

    fn stage(&self, node: Party, (start, end): (u64, u64)) -> Stage {
        let (mut synced, mut written) = (BTreeSet::new(), BTreeSet::new());
        for copy in self.trail.copies.iter().filter(|copy| copy.seen.party == node && copy.seen.time <= end) {
            written.insert(copy.path.clone());
            if copy.is_synced_by(end) {
                synced.insert(copy.path.clone());
            }
        }
        if written.is_empty() {
            if self.is_seen_by(node, end) { Stage::Received } else { Stage::Unseen }
        } else if self.do_syncs_matter(start) {
            Stage::Written { unsynced: written.difference(&synced).cloned().collect(), synced: Vec::from_iter(synced) }
        } else {
            Stage::Stored
        }
    }

    /// Returns sentences on how far the steps can be trusted.
    fn notes(&self) -> Vec<String> {
        let bytes = clip(&excerpt(&self.subject.forms[0]), LETTERS_MAX);
        let mut notes = Vec::new();
        if self.trail.sightings().next().is_none() {
            notes.push(format!("The bytes of `{bytes}` were seen nowhere."));
        } else if self.subject.is_marked {
            notes.push(format!("To follow this value, the replay sent it as `{bytes}`."));
        } else if self.subject.operation.is_some() {
            notes.push(format!("This value begins with `{bytes}`."));
        }
        if self.subject.operation.is_none() {
            return notes;
        }
        if self.trail.early > 0 {
            let times = plural(self.trail.early, "time", "times");
            notes.push(format!("`{bytes}` is ambiguous: it was also seen {times} before this operation began."));
        }
        let count = self.requests().len();
        if count > 1 {
            notes.push(format!("Clients sent `{bytes}` {count} times, so later steps may belong to other requests."));
        }
        let is_unexplained = |node: &Party| {
            let receipt = self.trail.received.iter().find(|receipt| receipt.seen.party == *node);
            self.first_at(*node) != receipt.map(|receipt| receipt.seen.time)
        };
        let nodes = Vec::from_iter(self.nodes().filter(is_unexplained).map(|node| self.name(node)));
        if !nodes.is_empty() {
            notes.push(format!("{} got `{bytes}` in a form that cannot be seen.", listed(&nodes)));
        }
        notes
    }
}
