//! Sums up the trail of a write. Each fact tells only what was seen; a node may have the write in another form.

use super::{
    Path,
    scene::Scene,
    steps::{Steps, unread},
    subject::Subject,
    trail::{FileCopy, Removal, Trail},
    write_fact::{AfterRestart, Arrival, Repeat, Stage, WriteFact},
};
use crate::{
    explanation::{answer::Answer, effect::loses_data},
    text::{clip, listed, plural},
};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};
use whitewater_explain::timeline::{Marks, Party, excerpt};
use whitewater_model::history::Operation;

const WRITES_SHOWN: usize = 2;
const STEPS_MAX: usize = 120;
const LISTED_MAX: usize = 3;
const PAIRS_MAX: usize = 20;
const LETTERS_MAX: usize = 60;

struct Facts<'a> {
    scene: &'a Scene<'a>,
    subject: &'a Subject<'a>,
    trail: &'a Trail,
}

/// Returns the path of each string, and of the first writes. A write that a node has appended twice stands alone.
pub(super) fn paths(subjects: &[Subject], trails: &[Trail], scene: &Scene) -> Vec<Path> {
    let all = Vec::from_iter(subjects.iter().zip(trails).map(|(subject, trail)| Facts { scene, subject, trail }));
    let repeats = all.iter().filter_map(|facts| Some((facts, facts.repeat(&all)?)));
    if let Some((facts, repeat)) = repeats.min_by_key(|(_, repeat)| repeat.appends[1]) {
        let times = repeat.appends.into_iter().chain(repeat.message.as_ref().map(|(_, time)| *time)).collect();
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
            let left_out = plural(steps.left_out, "further occurrence is", "further occurrences are");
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
        let is_seen = self.nodes().any(|node| self.first_at(node, 0).is_some());
        if self.trail.early == 0 && self.trail.left_out == 0 && is_seen { self.subject.operation } else { None }
    }

    fn summary(&self) -> Vec<WriteFact> {
        let Some(operation) = self.clear_operation() else { return Vec::new() };
        let mut facts = vec![self.at_outcome(operation)];
        if self.scene.case.is_missing {
            facts.extend(self.undelivered());
            facts.extend(self.losses());
        } else {
            facts.extend(self.returned_again());
        }
        if let Some(answer) = &self.scene.case.answer
            && answer.start != operation.call_time
        {
            facts.extend(self.at_answer(answer));
        }
        facts
    }

    fn nodes(&self) -> impl Iterator<Item = Party> + use<> {
        (0..self.scene.records.lives.len()).map(Party::Node)
    }

    fn name(&self, party: Party) -> String {
        self.scene.parties.name(party).to_owned()
    }

    fn first_at(&self, party: Party, since: u64) -> Option<u64> {
        self.trail.sightings().filter(|seen| seen.party == party && seen.time >= since).map(|seen| seen.time).min()
    }

    fn is_seen_by(&self, party: Party, time: u64) -> bool {
        self.first_at(party, 0).is_some_and(|first| first <= time)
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

    fn repeat(&self, all: &[Facts]) -> Option<Repeat> {
        let [entry] = self.requests()[..] else { return None };
        if self.clear_operation().is_none() || self.scene.case.is_missing {
            return None;
        }
        let mut last = BTreeMap::<_, &FileCopy>::new();
        let in_logs = self.trail.copies.iter().filter(|copy| copy.is_in_log);
        let pairs = in_logs.filter_map(|copy| Some([last.insert((copy.seen.party, &copy.path), copy)?, copy]));
        pairs.take(PAIRS_MAX).find_map(|pair| self.second_record(entry, pair, all))
    }

    /// A log of pages has each value many times. So a second record counts only if each has had its own message, or if
    /// most of the followed writes are there once.
    fn second_record(&self, entry: Party, [first, second]: [&FileCopy; 2], all: &[Facts]) -> Option<Repeat> {
        // A node rightly writes a record again that it has lost or cut off. A checkpoint replaces the whole log.
        let is_in_new_log = match first.end.as_ref().filter(|(end, _)| end.time <= second.seen.time) {
            None if first.file == second.file && first.range.start < second.range.start => false,
            Some((_, Removal::Deleted)) => true,
            _ => return None,
        };
        let (node, appends) = (second.seen.party, [first.seen.time, second.seen.time]);
        let arrivals = Vec::from_iter(self.trail.arrivals(node));
        let message = arrivals.iter().rfind(|(time, _)| (appends[0]..=appends[1]).contains(time));
        let has_own_messages = self.appends(node, &second.path) <= arrivals.len();
        let is_unusual = 2 * all.iter().filter(|other| other.appends(node, &second.path) == 1).count() > all.len();
        let counts = match message {
            Some(_) => is_unusual || (has_own_messages && !is_in_new_log),
            None => is_unusual && !is_in_new_log,
        };
        if !counts {
            return None;
        }
        Some(Repeat {
            title: self.subject.title.clone(),
            entry: self.name(entry),
            node: self.name(node),
            path: second.path.clone(),
            appends,
            message: message.map(|(_, sent)| (self.scene.label(sent), sent.time)),
        })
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

    /// The node has sent the value to a client during the wrong answer, and a client had got it before.
    fn returned_again(&self) -> Option<WriteFact> {
        let answer = self.scene.case.answer.as_ref()?;
        let mut returns = self.trail.arrivals(Party::Clients).filter(|(_, sent)| sent.party != Party::Clients);
        let (_, first) = returns.next()?;
        let (read_at, last) = returns.last()?;
        if self.requests().len() != 1 || read_at < answer.start || last.time <= first.time {
            return None;
        }
        Some(WriteFact::ReturnedAgain([first, last].map(|sent| (self.name(sent.party), sent.time))))
    }

    /// Names a message to each node at which the write was never seen.
    fn undelivered(&self) -> Vec<WriteFact> {
        let mut receivers = BTreeMap::<_, Vec<String>>::new();
        for node in self.nodes().filter(|node| self.first_at(*node, 0).is_none()) {
            if let Some(sent) = self.trail.sent.iter().find(|sent| self.scene.receiver(sent) == Some(node)) {
                let alike = (self.name(sent.seen.party), unread(self.scene, sent));
                receivers.entry(alike).or_default().push(self.name(node));
            }
        }
        let fact = |((sender, delivery), receivers)| WriteFact::Undelivered { sender, receivers, delivery };
        receivers.into_iter().take(LISTED_MAX).map(fact).collect()
    }

    /// Names the last loss of each node. A copy that the node itself has removed counts only if none is left.
    fn losses(&self) -> Vec<WriteFact> {
        let mut losses = Vec::from_iter(self.trail.losses());
        losses.sort_by_key(|(_, seen, _)| Reverse(seen.time));
        let has_copy = |party| self.trail.copies.iter().any(|copy| copy.end.is_none() && copy.seen.party == party);
        let mut told = BTreeSet::new();
        losses.retain(|(_, seen, removal)| (removal.is_by_disk() || !has_copy(seen.party)) && told.insert(seen.party));
        let mut facts = Vec::new();
        for (copy, seen, removal) in losses.into_iter().rev().take(LISTED_MAX) {
            facts.push(WriteFact::Lost {
                node: self.name(seen.party),
                path: copy.path.clone(),
                removal,
                time: seen.time,
            });
        }
        facts
    }

    /// Says whether the write had reached the node that gave the wrong answer.
    fn at_answer(&self, answer: &Answer) -> Vec<WriteFact> {
        let (text, time) = (clip(&answer.text, LETTERS_MAX), answer.end);
        let Some(party) = answer.node.and_then(|node| self.scene.parties.named(node)) else {
            let lacking = self.nodes().filter(|node| !self.is_seen_by(*node, time)).map(|node| self.name(node));
            return vec![WriteFact::AtAnswerOfAny { answer: text, time, lacking: lacking.collect() }];
        };
        let (arrival, restart) = match self.first_at(party, 0) {
            Some(first) if first <= time => (self.arrival(party, first, answer), self.restart(party, (first, time))),
            _ => (Arrival::NotSeen, None),
        };
        let at_answer = WriteFact::AtAnswer { node: self.scene.label_at(party, time), answer: text, time, arrival };
        [at_answer].into_iter().chain(restart).collect()
    }

    fn arrival(&self, party: Party, first: u64, answer: &Answer) -> Arrival {
        let of_nodes = self.trail.arrivals(party).filter(|(_, sent)| ![Party::Clients, party].contains(&sent.party));
        match of_nodes.min_by_key(|(time, _)| *time) {
            Some((time, sent)) if time <= answer.end => {
                Arrival::FromNode { node: self.name(sent.party), time, first, is_during_request: time > answer.start }
            }
            _ if self.requests().contains(&party) && self.nodes().count() > 1 => Arrival::OnlyFromClient,
            _ => Arrival::At(first),
        }
    }

    /// Names the restart in a period after which the write was not seen at a node, or else the first one.
    fn restart(&self, party: Party, period: (u64, u64)) -> Option<WriteFact> {
        let node = self.name(party);
        let restarts = self.scene.records.life(&node).restarts(period);
        let restart = *restarts.iter().min_by_key(|restart| self.first_at(party, **restart).is_some())?;
        let read = self.trail.reads.iter().find(|(seen, _)| seen.party == party && seen.time >= restart);
        let later = match (self.first_at(party, restart), read) {
            (None, _) => AfterRestart::NotSeen,
            (Some(time), Some((seen, path))) if seen.time == time => AfterRestart::Read { path: path.clone(), time },
            (Some(time), _) => AfterRestart::Seen(time),
        };
        Some(WriteFact::Restarted { node, time: restart, later })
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
            self.first_at(*node, 0) != receipt.map(|receipt| receipt.seen.time)
        };
        let nodes = Vec::from_iter(self.nodes().filter(is_unexplained).map(|node| self.name(node)));
        if !nodes.is_empty() {
            notes.push(format!("{} got `{bytes}` in a form that cannot be seen.", listed(&nodes)));
        }
        notes
    }
}
