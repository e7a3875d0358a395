//! Sums up the trail of a write. Each sentence tells only what was seen; a node may have the write in another form.

use super::{
    inquiry::Scene,
    steps::{loss, unread},
    subject::Subject,
    trail::{FileCopy, Trail},
};
use crate::text::{at, at_exactly, clip, listed, plural};
use harness::{
    history::{Operation, Outcome},
    timeline::{Party, excerpt},
};
use std::collections::{BTreeMap, BTreeSet};

const LISTED_MAX: usize = 3;
const LETTERS_MAX: usize = 60;

pub(super) struct Facts<'a> {
    pub scene: &'a Scene<'a>,
    pub subject: &'a Subject<'a>,
    pub trail: &'a Trail,
}

impl Facts<'_> {
    /// Returns no sentence unless the bytes stand for this write alone, and a node has done something with them.
    pub fn sentences(&self) -> Vec<String> {
        let Some(operation) = self.subject.operation.filter(|_| self.is_clear()) else { return Vec::new() };
        let mut sentences = vec![self.at_outcome(operation)];
        if self.scene.case.is_missing {
            sentences.extend(self.undelivered());
            sentences.extend(self.losses());
        } else {
            sentences.extend(self.last_exchange());
        }
        sentences.extend(self.at_answer(operation));
        sentences
    }

    fn is_clear(&self) -> bool {
        self.trail.early == 0 && self.trail.left_out == 0 && self.nodes().any(|node| self.first_at(node, 0).is_some())
    }

    fn nodes(&self) -> impl Iterator<Item = Party> + use<> {
        (0..self.scene.records.lives.len()).map(Party::Node)
    }

    fn name(&self, party: Party) -> &str {
        self.scene.parties.name(party)
    }

    fn first_at(&self, party: Party, since: u64) -> Option<u64> {
        self.trail.sightings().filter(|seen| seen.party == party && seen.time >= since).map(|seen| seen.time).min()
    }

    fn requests(&self) -> Vec<Party> {
        let of_clients = self.trail.sent.iter().filter(|sent| sent.seen.party == Party::Clients);
        of_clients.filter_map(|sent| self.scene.receiver(sent)).filter(|party| *party != Party::Clients).collect()
    }

    /// One request has become two records of a log.
    pub fn repeat(&self) -> Option<String> {
        let [entry] = self.requests()[..] else { return None };
        self.subject.operation.filter(|_| self.is_clear() && !self.scene.case.is_missing)?;
        let mut last = BTreeMap::<_, &FileCopy>::new();
        let (first, second) = self.trail.copies.iter().filter(|copy| copy.is_in_log).find_map(|copy| {
            let first = last.insert((copy.seen.party, &copy.path), copy)?;
            let is_same_file = first.file == copy.file && first.range.start < copy.range.start;
            (is_same_file && first.exists_at(copy.seen.time) && first.seen.time < copy.seen.time)
                .then_some((first, copy))
        })?;
        let mut text = format!(
            "A client sent `{}` once, to {}, but {} appended it to {} twice: at {} and at {}.",
            self.subject.title,
            self.name(entry),
            self.name(second.seen.party),
            second.path,
            at_exactly(first.seen.time),
            at_exactly(second.seen.time)
        );
        let between = self.trail.sent.iter().filter(|sent| {
            sent.read.is_some_and(|(time, to)| {
                to == second.seen.party && (first.seen.time..=second.seen.time).contains(&time)
            })
        });
        text += &match between.map(|sent| &sent.seen).next_back() {
            Some(sent) => {
                format!(" In between, {} sent it to that node, at {}.", self.scene.label(sent), at_exactly(sent.time))
            }
            None => " No message was seen to bring it there in between.".to_owned(),
        };
        Some(text)
    }

    /// Says how far the write had come at each node when its client stopped waiting.
    fn at_outcome(&self, operation: &Operation) -> String {
        let time = operation.end_time.unwrap_or(u64::MAX).min(self.scene.until);
        let mut groups = BTreeMap::<_, Vec<String>>::new();
        for node in self.nodes() {
            let mut copies = self.trail.copies.iter().filter(|copy| copy.seen.party == node && copy.seen.time <= time);
            let stage = match copies.clone().next() {
                Some(_) if copies.any(|copy| copy.is_synced_by(time)) => Stage::Synced,
                Some(_) => Stage::Written,
                None if self.first_at(node, 0).is_some_and(|first| first <= time) => Stage::Received,
                // A spare node may not have joined yet.
                None if !self.scene.records.nodes.iter().any(|name| name == self.name(node)) => continue,
                None => Stage::Unseen,
            };
            groups.entry(stage).or_default().push(self.scene.label_at(node, time));
        }
        let parts = Vec::from_iter(groups.iter().map(|(stage, nodes)| stage.describe(&listed(nodes)))).join("; ");
        let title = &self.subject.title;
        match operation.outcome {
            _ if operation.end_time != Some(time) => format!("`{title}` was still open at {}: {parts}.", at(time)),
            Outcome::Ok => format!("When `{title}` was acknowledged at {}, {parts}.", at(time)),
            Outcome::Fail | Outcome::Info => format!("When `{title}` ended with an error at {}, {parts}.", at(time)),
        }
    }

    fn last_exchange(&self) -> Option<String> {
        let sent = self.trail.last_exchange()?;
        let to = self.scene.label_at(sent.read?.1, sent.seen.time);
        let from = self.scene.label(&sent.seen);
        Some(format!("The last messages with its value began at {}, when {from} sent it to {to}.", at(sent.seen.time)))
    }

    /// Names a message to each node at which the write was never seen.
    fn undelivered(&self) -> Vec<String> {
        let mut receivers = BTreeMap::<_, Vec<String>>::new();
        for node in self.nodes().filter(|node| self.first_at(*node, 0).is_none()) {
            if let Some(sent) = self.trail.sent.iter().find(|sent| self.scene.receiver(sent) == Some(node)) {
                let alike = (self.name(sent.seen.party), unread(self.scene, sent));
                receivers.entry(alike).or_default().push(self.name(node).to_owned());
            }
        }
        let sentences =
            receivers.iter().map(|((sender, fate), nodes)| format!("{sender} sent it to {}, {fate}.", listed(nodes)));
        sentences.take(LISTED_MAX).collect()
    }

    /// Names the last loss of each node that has no copy left.
    fn losses(&self) -> Vec<String> {
        let mut losses = Vec::from_iter(self.trail.losses());
        losses.sort_by_key(|(_, seen, _)| std::cmp::Reverse(seen.time));
        let holders = self.trail.copies.iter().filter(|copy| copy.end.is_none());
        let mut told = BTreeSet::from_iter(holders.map(|copy| copy.seen.party));
        losses.retain(|(_, seen, _)| told.insert(seen.party));
        let sentences = losses.into_iter().rev().map(|(copy, seen, removal)| {
            format!("At {}, {}.", at(seen.time), loss(self.name(seen.party), &copy.path, removal))
        });
        sentences.take(LISTED_MAX).collect()
    }

    /// Says whether the write had reached the node that gave the wrong answer.
    fn at_answer(&self, operation: &Operation) -> Option<String> {
        let answer = self.scene.case.answer.as_ref().filter(|answer| answer.start != operation.call_time)?;
        let node = answer.node?;
        let party = self.scene.parties.named(node)?;
        let text = clip(&answer.text, LETTERS_MAX);
        let start =
            format!("When {} answered `{text}` at {}", self.scene.label_at(party, answer.end), at_exactly(answer.end));
        let Some(first) = self.first_at(party, 0).filter(|first| *first <= answer.end) else {
            return Some(format!("{start}, the write had not been seen there."));
        };
        let during = if first > answer.start { ", during that request" } else { "" };
        let restart = self.scene.records.life(node).restarts((first, answer.end)).pop().map(|restart| {
            let again = self
                .first_at(party, restart)
                .map_or("not seen there since".to_owned(), |it| format!("seen there again at {}", at(it)));
            format!(" {node} had restarted at {}, and the write was {again}.", at(restart))
        });
        Some(format!(
            "{start}, the write had reached it, at {}{during}.{}",
            at_exactly(first),
            restart.unwrap_or_default()
        ))
    }

    /// Returns sentences on how far the steps can be trusted.
    pub fn notes(&self) -> Vec<String> {
        let bytes = clip(&excerpt(&self.subject.forms[0]), LETTERS_MAX);
        let mut notes = Vec::new();
        match self.subject.operation {
            _ if self.trail.sightings().next().is_none() => {
                notes.push(format!("The bytes of `{bytes}` were seen nowhere."))
            }
            Some(_) if self.subject.is_marked => {
                notes.push(format!("In the replay, this value was sent as `{bytes}`."))
            }
            Some(_) => notes.push(format!("This value begins with `{bytes}`.")),
            None => {}
        }
        if self.trail.early > 0 {
            let times = plural(self.trail.early, "time", "times");
            notes.push(format!("`{bytes}` is ambiguous: it was also seen {times} before this operation began."));
        }
        let requests = self.requests().len();
        if requests > 1 && self.subject.operation.is_some() {
            notes
                .push(format!("Clients sent `{bytes}` {requests} times, so later steps may belong to other requests."));
        }
        let is_unexplained = |node: &Party| {
            let receipt = self.trail.received.iter().find(|it| it.seen.party == *node).map(|it| it.seen.time);
            self.subject.operation.is_some() && self.first_at(*node, 0) != receipt
        };
        let nodes = Vec::from_iter(self.nodes().filter(is_unexplained).map(|node| self.name(node).to_owned()));
        if !nodes.is_empty() {
            notes.push(format!("{} got `{bytes}` in a form that cannot be seen.", listed(&nodes)));
        }
        notes
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Synced,
    Written,
    Received,
    Unseen,
}

impl Stage {
    fn describe(&self, nodes: &str) -> String {
        match self {
            Stage::Synced => format!("{nodes} had synced it"),
            Stage::Written => format!("{nodes} had written it, but not synced it"),
            Stage::Received => format!("{nodes} had it, but in no visible write"),
            Stage::Unseen => format!("it had not been seen at {nodes}"),
        }
    }
}
