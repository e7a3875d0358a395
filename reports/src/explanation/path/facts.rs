//! Sums up the trail of a write. Each sentence tells only what was seen; a node may have the write in another form.

use super::{
    inquiry::Scene,
    steps::unread,
    subject::Subject,
    trail::{FileCopy, Removal, Trail},
};
use crate::{
    explanation::story::Fact,
    text::{at, at_exactly, clip, listed, plural},
};
use std::collections::{BTreeMap, BTreeSet};
use whitewater_engine::nemesis::{FaultKind, Need};
use whitewater_explain::timeline::{Party, excerpt};
use whitewater_model::history::{Fault, Operation, Outcome};

const LISTED_MAX: usize = 3;
const PAIRS_MAX: usize = 20;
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
            sentences.extend(self.returned_again());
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

    /// Returns whether a disk has lost the write, or may have: it is missing after a fault that drops unsynced data.
    fn do_syncs_matter(&self, since: u64) -> bool {
        let drops_data = |fault: &Fault| {
            !fault.nodes_down.is_empty()
                && FaultKind::of(fault).is_some_and(|kind| matches!(kind.needs, Need::Disk | Need::ServedDisk))
        };
        self.trail.losses().any(|(.., removal)| removal.is_by_disk())
            || self.scene.case.is_missing && self.scene.records.in_force((since, self.scene.until)).any(drops_data)
    }

    fn requests(&self) -> Vec<Party> {
        let of_clients = self.trail.sent.iter().filter(|sent| sent.seen.party == Party::Clients);
        of_clients.filter_map(|sent| self.scene.receiver(sent)).filter(|party| *party != Party::Clients).collect()
    }

    fn appends(&self, party: Party, path: &str) -> Vec<&FileCopy> {
        self.trail.copies.iter().filter(|it| it.is_in_log && it.seen.party == party && it.path == path).collect()
    }

    /// One request has become two records of a log. A log of pages has each value many times, so that counts only if each record
    /// has had its own message, or if most of the followed writes are there once. Returns the times of its steps,
    /// the last one first, and its sentences.
    pub fn repeat(&self, all: &[Facts]) -> Option<(Vec<u64>, String)> {
        let [entry] = self.requests()[..] else { return None };
        self.subject.operation.filter(|_| self.is_clear() && !self.scene.case.is_missing)?;
        let mut last = BTreeMap::<_, &FileCopy>::new();
        let in_logs = self.trail.copies.iter().filter(|copy| copy.is_in_log);
        let pairs = in_logs.filter_map(|copy| Some([last.insert((copy.seen.party, &copy.path), copy)?, copy]));
        let (times, text) = pairs.take(PAIRS_MAX).find_map(|pair| self.second_record(pair, all))?;
        Some((times, format!("A client sent `{}` once, to {}, but {text}", self.subject.title, self.name(entry))))
    }

    fn second_record(&self, [first, second]: [&FileCopy; 2], all: &[Facts]) -> Option<(Vec<u64>, String)> {
        // A node rightly writes a record again that it has lost or cut off. A checkpoint replaces the whole log.
        let is_in_new_log = match first.end.as_ref().filter(|(end, _)| end.time <= second.seen.time) {
            None if first.file == second.file && first.range.start < second.range.start => false,
            Some((_, Removal::Deleted)) => true,
            _ => return None,
        };
        let node = second.seen.party;
        let appends = self.appends(node, &second.path).len();
        let arrivals = Vec::from_iter(self.trail.arrivals(node));
        let between = arrivals.iter().rfind(|(time, _)| (first.seen.time..=second.seen.time).contains(time));
        let is_unusual =
            2 * all.iter().filter(|other| other.appends(node, &second.path).len() == 1).count() > all.len();
        let origin = match between {
            Some((_, sent)) if appends <= arrivals.len() && !is_in_new_log || is_unusual => {
                format!(
                    "In between, it got it from {}, which sent it at {}.",
                    self.scene.label(sent),
                    at_exactly(sent.time)
                )
            }
            None if is_unusual && !is_in_new_log => "No message was seen to bring it there in between.".to_owned(),
            _ => return None,
        };
        let times = [Some(second.seen.time), between.map(|(_, sent)| sent.time), Some(first.seen.time)];
        let text = format!(
            "{} appended it to {} at {} and again at {}. {origin}",
            self.name(node),
            second.path,
            at_exactly(first.seen.time),
            at_exactly(second.seen.time)
        );
        Some((times.into_iter().flatten().collect(), text))
    }

    /// Says how far the write had come at each node when its client stopped waiting.
    fn at_outcome(&self, operation: &Operation) -> String {
        let time = operation.end_time.unwrap_or(u64::MAX).min(self.scene.until);
        let mut groups = BTreeMap::<_, Vec<String>>::new();
        for node in self.nodes() {
            let copies = self.trail.copies.iter().filter(|copy| copy.seen.party == node && copy.seen.time <= time);
            let synced =
                BTreeSet::from_iter(copies.clone().filter(|copy| copy.is_synced_by(time)).map(|copy| &copy.path));
            let unsynced =
                BTreeSet::from_iter(copies.clone().map(|copy| &copy.path).filter(|path| !synced.contains(path)));
            let stage = match copies.clone().next() {
                Some(_) if !self.do_syncs_matter(operation.call_time) => Stage::Stored,
                Some(_) => Stage::Written { unsynced: files(unsynced), synced: files(synced) },
                None if self.first_at(node, 0).is_some_and(|first| first <= time) => Stage::Received,
                // A spare node may not have joined yet.
                None if !self.scene.records.nodes.iter().any(|name| name == self.name(node)) => continue,
                None => Stage::Unseen,
            };
            groups.entry(stage).or_default().push(self.scene.label_at(node, time).to_string());
        }
        let parts = Vec::from_iter(groups.iter().map(|(stage, nodes)| stage.describe(&listed(nodes)))).join("; ");
        let title = &self.subject.title;
        match operation.outcome {
            _ if operation.end_time != Some(time) => format!("`{title}` was still open at {}: {parts}.", at(time)),
            Outcome::Ok => format!("When `{title}` was acknowledged at {}, {parts}.", at(time)),
            Outcome::Fail | Outcome::Info => format!("When `{title}` ended with an error at {}, {parts}.", at(time)),
        }
    }

    /// The node has sent the value to a client during the wrong answer, and a client had got it before.
    fn returned_again(&self) -> Option<String> {
        let answer = self.scene.case.answer.as_ref().filter(|_| self.requests().len() == 1)?;
        let mut returns = self.trail.arrivals(Party::Clients).filter(|(_, sent)| sent.party != Party::Clients);
        let (_, first) = returns.next()?;
        let (_, last) = returns.last().filter(|(time, last)| *time >= answer.start && last.time > first.time)?;
        let [first, last] = [first, last].map(|sent| format!("{} at {}", self.name(sent.party), at_exactly(sent.time)));
        Some(format!("Clients got it more than once: first from {first}, and last from {last}."))
    }

    fn last_exchange(&self) -> Option<String> {
        let sent = self.trail.last_exchange()?;
        let to = self.scene.label_at(sent.read?.1, sent.seen.time);
        let from = self.scene.label(&sent.seen);
        Some(format!(
            "The last messages with its value began at {}, with one from {from} to {to}. They need not be the write itself.",
            at(sent.seen.time)
        ))
    }

    /// Names a message to each node at which the write was never seen.
    fn undelivered(&self) -> Vec<String> {
        let mut receivers = BTreeMap::<_, Vec<String>>::new();
        for node in self.nodes().filter(|node| self.first_at(*node, 0).is_none()) {
            if let Some(sent) = self.trail.sent.iter().find(|sent| self.scene.receiver(sent) == Some(node)) {
                let alike = (self.name(sent.seen.party), unread(self.scene, sent).to_string());
                receivers.entry(alike).or_default().push(self.name(node).to_owned());
            }
        }
        let sentences =
            receivers.iter().map(|((sender, fate), nodes)| format!("{sender} sent it to {}{fate}.", listed(nodes)));
        sentences.take(LISTED_MAX).collect()
    }

    /// Names the last loss of each node. A copy that the node itself has removed counts only if none is left.
    fn losses(&self) -> Vec<String> {
        let mut losses = Vec::from_iter(self.trail.losses());
        losses.sort_by_key(|(_, seen, _)| std::cmp::Reverse(seen.time));
        let has_copy = |party| self.trail.copies.iter().any(|copy| copy.end.is_none() && copy.seen.party == party);
        let mut told = BTreeSet::new();
        losses.retain(|(_, seen, removal)| (removal.is_by_disk() || !has_copy(seen.party)) && told.insert(seen.party));
        let sentences = losses.into_iter().rev().map(|(copy, seen, removal)| {
            format!(
                "At {}, {}.",
                at(seen.time),
                Fact::Removed { node: self.name(seen.party).to_owned(), path: copy.path.clone(), removal }
            )
        });
        sentences.take(LISTED_MAX).collect()
    }

    /// Says whether the write had reached the node that gave the wrong answer.
    fn at_answer(&self, operation: &Operation) -> Option<String> {
        let answer = self.scene.case.answer.as_ref().filter(|answer| answer.start != operation.call_time)?;
        let text = clip(&answer.text, LETTERS_MAX);
        let Some(node) = answer.node else {
            let lacking = self.nodes().filter(|node| self.first_at(*node, 0).is_none_or(|first| first > answer.end));
            let state = match Vec::from_iter(lacking.map(|node| self.name(node).to_owned())) {
                lacking if lacking.is_empty() => "had reached each node".to_owned(),
                lacking => format!("had not been seen at {}", listed(&lacking)),
            };
            return Some(format!("When a client got `{text}` at {}, the write {state}.", at_exactly(answer.end)));
        };
        let party = self.scene.parties.named(node)?;
        let start =
            format!("When {} answered `{text}` at {}", self.scene.label_at(party, answer.end), at_exactly(answer.end));
        let Some(first) = self.first_at(party, 0).filter(|first| *first <= answer.end) else {
            return Some(format!("{start}, the write had not been seen there."));
        };
        let of_nodes = self.trail.arrivals(party).filter(|(_, sent)| ![Party::Clients, party].contains(&sent.party));
        let arrival = match of_nodes.filter(|(time, _)| *time <= answer.end).min_by_key(|(time, _)| *time) {
            Some((time, sent)) => {
                let during = if time > answer.start { ", during that request" } else { "" };
                let earlier =
                    if first < time { format!("at {}, and again ", at_exactly(first)) } else { String::new() };
                format!("{earlier}from {}, at {}{during}", self.name(sent.party), at_exactly(time))
            }
            None if self.requests().contains(&party) && self.nodes().count() > 1 => {
                "from a client, but visibly from no node".to_owned()
            }
            None => format!("at {}", at_exactly(first)),
        };
        let restart = self.restart(party, (first, answer.end)).unwrap_or_default();
        Some(format!("{start}, the write had reached it {arrival}.{restart}"))
    }

    /// Names the restart in a period after which the write was not seen at a node, or else the first one.
    fn restart(&self, party: Party, period: (u64, u64)) -> Option<String> {
        let node = self.name(party);
        let restarts = self.scene.records.life(node).restarts(period);
        let restart = *restarts.iter().min_by_key(|restart| self.first_at(party, **restart).is_some())?;
        let read = self.trail.reads.iter().find(|(seen, _)| seen.party == party && seen.time >= restart);
        let later = match (self.first_at(party, restart), read) {
            (None, _) => "the write was not seen there since".to_owned(),
            (Some(time), Some((seen, path))) if seen.time == time => format!("read it from {path} at {}", at(time)),
            (Some(time), _) => format!("had it again at {}", at(time)),
        };
        Some(format!(" {node} restarted at {}, and {later}.", at(restart)))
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
                notes.push(format!("To follow this value, the replay sent it as `{bytes}`."))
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

fn files(paths: BTreeSet<&String>) -> Option<String> {
    match paths.len() {
        0 => None,
        1..=LISTED_MAX => Some(listed(&Vec::from_iter(paths.into_iter().cloned()))),
        many => Some(format!("{many} files")),
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Written { unsynced: Option<String>, synced: Option<String> },
    Stored,
    Received,
    Unseen,
}

impl Stage {
    fn describe(&self, nodes: &str) -> String {
        match self {
            Stage::Written { unsynced, synced } => {
                let synced = synced.iter().map(|files| format!("synced it in {files}"));
                let unsynced = unsynced.iter().map(|files| format!("written it to {files} without a sync"));
                format!("{nodes} had {}", Vec::from_iter(synced.chain(unsynced)).join(", and "))
            }
            Stage::Stored => format!("{nodes} had written it to a file"),
            Stage::Received => format!("{nodes} had received it"),
            Stage::Unseen => format!("it had not been seen at {nodes}"),
        }
    }
}
