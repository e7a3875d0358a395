//! Keeps the messages around each fault, and whether they were read. A failed command has no write that could be followed, so
//! these show what its system was doing.

use super::{FaultMessages, Path, PathStep, PathStepKind as Kind, inquiry::Scene};
use crate::{
    fault_row::named,
    text::{at_exactly, clip, duration},
};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, VecDeque},
};
use whitewater_engine::nemesis::sent_at;
use whitewater_explain::timeline::{Action, Event, Flow, FlowId, Parties, Party};
use whitewater_model::history::{Effect, Fault};

const FAULTS_MAX: usize = 64;
const RECENT_MAX: usize = 512;
/// The numbers of messages that are shown before a fault, during it, and after it. Of the later ones during it, so many are
/// kept, because they are shown if they are never read.
const BEFORE: usize = 4;
const SHOWN: usize = 4;
const KEPT: usize = 64;
/// A shorter number may be in a message by chance.
const ID_LETTERS_MIN: usize = 6;
const EXCERPT_BYTES: usize = 256;
const EXCERPT_LETTERS: usize = 72;
/// A message that is read later than this is called late, and the time of a caught one is this exact, in ns.
const PROMPT: u64 = 10_000_000;
const SAME_MOMENT: u64 = 500;

#[derive(Clone)]
struct Message {
    time: u64,
    flow: Flow,
    sender: Party,
    /// The process that uses the connection at the end which has opened it.
    opener: u32,
    /// The position of its first byte in its flow.
    offset: u64,
    excerpt: String,
    has_clue: bool,
    read_at: Option<u64>,
    /// Whether its receiver has closed the connection.
    is_refused: bool,
}

struct Exchange<'a> {
    fault: &'a Fault,
    start: u64,
    /// For a fault at a message, only the messages of this process count.
    opener: Option<u32>,
    before: Option<Vec<Message>>,
    during: Vec<Message>,
    after: Vec<Message>,
}

#[derive(Default)]
struct Stream {
    process: u32,
    sent: u64,
    read: u64,
}

pub(super) struct Exchanges<'a> {
    all: Vec<Exchange<'a>>,
    clue: Option<String>,
    recent: VecDeque<Message>,
    streams: BTreeMap<FlowId, Stream>,
}

impl<'a> Exchanges<'a> {
    pub fn new(faults: impl DoubleEndedIterator<Item = &'a Fault>, said: &str) -> Exchanges<'a> {
        let exchange = |fault: &'a Fault| {
            let start = sent_at(fault).map(|time| time + SAME_MOMENT).or(fault.started)?;
            Some(Exchange { fault, start, opener: None, before: None, during: Vec::new(), after: Vec::new() })
        };
        let felt = faults.rev().filter(|fault| fault.evidence.effect == Effect::Installed).take(FAULTS_MAX);
        Exchanges {
            all: felt.filter_map(exchange).collect(),
            clue: clue(said),
            recent: VecDeque::new(),
            streams: BTreeMap::new(),
        }
    }

    pub fn observe(&mut self, Event { time, process, action, .. }: &Event, parties: &Parties) {
        for exchange in self.all.iter_mut().filter(|it| it.before.is_none() && it.start < *time) {
            exchange.begin(&self.recent, parties);
        }
        match action {
            _ if self.all.is_empty() => {}
            Action::Send(flow, bytes) if parties.joins_hosts(*flow) => {
                let peer = self.streams.get(&flow.id.reversed()).filter(|_| !flow.id.is_from_opener());
                let opener = peer.map_or(*process, |peer| peer.process);
                let stream = self.streams.entry(flow.id).or_default();
                let (sender, offset) = (parties.of(*process), stream.sent);
                stream.process = *process;
                stream.sent += bytes.len() as u64;
                let message = Message {
                    time: *time,
                    flow: *flow,
                    sender,
                    opener,
                    offset,
                    excerpt: excerpt(bytes),
                    has_clue: self.clue.as_ref().is_some_and(|clue| names(bytes).any(|it| it == clue.as_bytes())),
                    read_at: None,
                    is_refused: false,
                };
                self.all.iter_mut().for_each(|exchange| exchange.add(&message, parties));
                self.recent.push_front(message);
                self.recent.truncate(RECENT_MAX);
            }
            Action::Receive(flow, bytes) if flow.id.is_stream() => {
                let Some(stream) = self.streams.get_mut(&flow.id) else { return };
                stream.read += bytes.len() as u64;
                let read = stream.read;
                self.unread(flow.id).filter(|it| it.offset < read).for_each(|it| it.read_at = Some(*time));
            }
            Action::Close(flow) => self.unread(flow.id.reversed()).for_each(|it| it.is_refused = true),
            _ => {}
        }
    }

    fn unread(&mut self, flow: FlowId) -> impl Iterator<Item = &mut Message> {
        let kept = self.all.iter_mut().flat_map(|it| it.before.iter_mut().chain([&mut it.during, &mut it.after]));
        kept.flatten().chain(&mut self.recent).filter(move |it| it.read_at.is_none() && it.flow.id == flow)
    }

    pub fn finish(self, scene: &Scene) -> Vec<FaultMessages> {
        let all = self.all.iter().map(|it| it.finish(scene, self.clue.as_deref().unwrap_or_default()));
        all.filter(|it| it.path.steps.iter().any(|step| step.kind != Kind::Context)).collect()
    }
}

/// Returns the longest number or ID in the words of a failure. It may name the job or the record that went wrong.
fn clue(said: &str) -> Option<String> {
    let numbers = names(said.lines().next()?.as_bytes()).filter(|name| name.iter().any(u8::is_ascii_digit));
    Some(String::from_utf8_lossy(numbers.min_by_key(|name| Reverse(name.len()))?).into_owned())
}

fn names(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split(|byte| !byte.is_ascii_alphanumeric() && !b"-$*".contains(byte))
}

/// Returns the first bytes as text, with one space for each run of those that are not printable.
fn excerpt(bytes: &[u8]) -> String {
    let runs = bytes[..bytes.len().min(EXCERPT_BYTES)].split(|byte| !byte.is_ascii_graphic() || *byte == b'`');
    Vec::from_iter(runs.filter(|run| !run.is_empty()).map(String::from_utf8_lossy)).join(" ")
}

impl Exchange<'_> {
    fn begin(&mut self, recent: &VecDeque<Message>, parties: &Parties) {
        let caught = recent.front().filter(|_| sent_at(self.fault).is_some());
        self.opener = caught.map(|message| message.opener);
        let mut before = Vec::from_iter(recent.iter().filter(|it| self.concerns(it, parties)).take(BEFORE).cloned());
        before.reverse();
        self.before = Some(before);
    }

    fn concerns(&self, message: &Message, parties: &Parties) -> bool {
        let is_end =
            |node: &String| [Some(message.sender), parties.receiver(message.flow)].contains(&parties.named(node));
        self.opener.map_or_else(|| self.fault.nodes.iter().any(is_end), |opener| opener == message.opener)
    }

    fn add(&mut self, message: &Message, parties: &Parties) {
        if self.before.is_none() || self.after.len() == SHOWN || !self.concerns(message, parties) {
            return;
        }
        if self.fault.healed.is_some_and(|healed| healed < message.time) {
            self.after.push(message.clone());
        } else if self.during.len() < KEPT {
            self.during.push(message.clone());
        }
    }

    fn finish(&self, scene: &Scene, clue: &str) -> FaultMessages {
        let title = named(self.fault);
        let context = |time, text: String| PathStep::new(time, Kind::Context, None, text);
        let mut steps = Vec::from_iter(self.before.iter().flatten().map(|it| it.step(scene)));
        steps.push(context(self.start, "the fault began".to_owned()));
        let (first, later) = self.during.split_at(self.during.len().min(SHOWN));
        let mut unread = Vec::from_iter(later.iter().filter(|it| it.is_lost(scene)));
        unread.sort_by_key(|it| !it.has_clue);
        unread.truncate(SHOWN);
        unread.sort_by_key(|it| it.time);
        steps.extend(first.iter().chain(unread.iter().copied()).map(|it| it.step(scene)));
        let healed = self.fault.healed.filter(|healed| (self.start + PROMPT..scene.until).contains(healed));
        steps.extend(healed.map(|time| context(time, "the fault was healed".to_owned())));
        steps.extend(self.after.iter().map(|it| it.step(scene)));
        let mut notes = Vec::new();
        notes.extend(
            self.opener.map(|it| {
                format!("Only the messages of `{}` {it} are shown.", scene.parties.program(it).escape_debug())
            }),
        );
        notes
            .extend((later.len() > unread.len()).then(|| "Further messages during the fault are left out.".to_owned()));
        let mut shown = self.before.iter().flatten().chain(first).chain(unread);
        let first_clue = shown.find(|it| it.has_clue).map(|it| at_exactly(it.time));
        let has_clue = first_clue.is_some();
        notes.extend(
            first_clue
                .filter(|_| clue.len() >= ID_LETTERS_MIN)
                .map(|time| format!("The message at {time} has `{clue}`.")),
        );
        FaultMessages {
            fault: self.fault.id,
            has_clue,
            process: self.opener,
            path: Path { title, facts: Vec::new(), steps, notes, is_repeated: false },
        }
    }
}

impl Message {
    fn is_lost(&self, scene: &Scene) -> bool {
        self.flow.id.is_stream() && self.read_at.is_none() && (self.is_refused || self.time + PROMPT < scene.until)
    }

    fn step(&self, scene: &Scene) -> PathStep {
        let [from, to] =
            [self.sender, scene.parties.receiver(self.flow).unwrap_or_default()].map(|it| scene.parties.name(it));
        let (kind, fate) = match self.read_at {
            Some(time) if time - self.time > PROMPT => {
                (Kind::Message, format!(", read {} later", duration(time - self.time)))
            }
            // The recording ends at the violation, and the receiver may read the message afterwards.
            None if self.is_lost(scene) && !self.is_refused && scene.until < u64::MAX => {
                (Kind::UnreadMessage, format!(", not read by {}", at_exactly(scene.until)))
            }
            None if self.is_lost(scene) => (Kind::UnreadMessage, ", not read".to_owned()),
            _ => (Kind::Message, String::new()),
        };
        let text = format!("{from} → {to}{fate}: {}", clip(&self.excerpt, EXCERPT_LETTERS));
        PathStep {
            to: Some(to.to_owned()),
            excerpt: Some(self.excerpt.clone()),
            ..PathStep::new(self.time, kind, Some(from), text)
        }
    }
}
