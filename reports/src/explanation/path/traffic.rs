//! Keeps the messages between hosts as readable text, and pairs requests with their replies.

use super::{Clue, PathStep, scene::Scene, steps::PROMPT, stream_position::StreamPosition};
use crate::{
    explanation::story::{Delivery, Fact, Obstacle, Payload},
    text::clip,
};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    hash::{BuildHasher, BuildHasherDefault, DefaultHasher},
};
use whitewater_engine::nemesis::sent_at;
use whitewater_explain::timeline::{Action, Event, Flow, FlowId, Parties, Party, readable};
use whitewater_model::history::Fault;
use whitewater_protocols::is_injected;

pub(super) const MESSAGES_MAX: usize = 100_000;
const REQUEST_LETTERS: usize = 84;
const REPLY_LETTERS: usize = 60;
/// The time of the message for which a fault has waited is this exact, in ns.
const SAME_MOMENT: u64 = 500;
/// A request that is sent so often with the same text is a heartbeat or a poll.
const ROUTINE_MIN: usize = 5;

pub(super) struct Message {
    pub time: u64,
    /// The time of its last part.
    end: u64,
    flow: Flow,
    sender: Party,
    /// The process that uses the connection at the end which has opened it.
    opener: u32,
    pub text: String,
    /// Of all its bytes. Different messages can have the same text.
    pub hash: u64,
    pub read_at: Option<u64>,
    /// Whether its receiver has closed the connection, or has got other bytes in its place.
    is_refused: bool,
    /// The time at which its sender got a reply from a fault, and the first line of that.
    injected: Option<(u64, String)>,
}

#[derive(Default)]
struct Stream {
    process: u32,
    position: StreamPosition,
    /// The number of the last message, if that is a header of HTTP whose body may follow.
    header: Option<usize>,
    is_refused: bool,
    /// The number of the last message.
    last: Option<usize>,
    /// Whether the sender has passed on a reply that a fault gave to it, as a proxy does.
    passes_on_injected: bool,
    /// Whether the receiver reads the bytes of a fault in place of these.
    is_replaced: bool,
}

/// The last [`MESSAGES_MAX`] messages.
#[derive(Default)]
pub(super) struct Traffic {
    messages: VecDeque<Message>,
    pub dropped: usize,
    streams: BTreeMap<FlowId, Stream>,
}

/// A message, and the next one on its connection if that can only be its reply.
pub(super) struct Call<'a> {
    pub request: &'a Message,
    pub reply: Option<&'a Message>,
    pub is_routine: bool,
}

impl Traffic {
    pub fn observe(&mut self, event: &Event, parties: &Parties) {
        match &event.action {
            Action::Send(flow, bytes) if parties.joins_hosts(*flow) => {
                self.add(event, parties.of(event.process), *flow, bytes)
            }
            Action::Receive(flow, bytes) => {
                if is_injected(bytes) {
                    self.replace_reply(flow.id, event.time, bytes);
                }
                let Some(stream) = self.streams.get_mut(&flow.id).filter(|stream| !stream.is_replaced) else { return };
                for (number, is_read) in stream.position.receive(bytes) {
                    self.change(number, |message| {
                        (message.read_at, message.is_refused) =
                            (is_read.then_some(event.time), message.is_refused || !is_read);
                    });
                }
            }
            Action::Close(flow) => {
                let stream = self.streams.entry(flow.id.reversed()).or_default();
                stream.is_refused = true;
                for number in stream.position.close() {
                    self.change(number, |message| message.is_refused = true);
                }
            }
            _ => {}
        }
    }

    fn replace_reply(&mut self, flow: FlowId, time: u64, bytes: &[u8]) {
        let Some(request) = self.streams.get(&flow.reversed()).and_then(|stream| stream.last) else { return };
        let stream = self.streams.entry(flow).or_default();
        if !stream.passes_on_injected {
            stream.is_replaced = true;
            let line = bytes.split_inclusive(|byte| *byte == b'\n').next().unwrap_or_default();
            self.change(request, |message| message.injected = Some((time, readable(line))));
        }
    }

    fn change(&mut self, number: usize, change: impl FnOnce(&mut Message)) {
        if let Some(position) = number.checked_sub(self.dropped) {
            change(&mut self.messages[position]);
        }
    }

    fn add(&mut self, &Event { time, process, .. }: &Event, sender: Party, flow: Flow, bytes: &[u8]) {
        let (interim, bytes) = bytes.split_at(interim_length(bytes));
        self.streams.entry(flow.id).or_default().position.skip(interim);
        if bytes.is_empty() {
            return;
        }
        let mut opener = process;
        if let Some(peer) = self.streams.get_mut(&flow.id.reversed())
            && flow.id.is_stream()
        {
            peer.header = None;
            opener = if flow.id.is_from_opener() { process } else { peer.process };
        }
        let stream = self.streams.entry(flow.id).or_default();
        let header = stream.header.take();
        let number = header.unwrap_or(self.dropped + self.messages.len());
        stream.header =
            (header.is_none() && bytes.ends_with(b"\r\n\r\n") && bytes[0].is_ascii_uppercase()).then_some(number);
        stream.process = process;
        stream.last = Some(number);
        stream.passes_on_injected |= is_injected(bytes);
        if flow.id.is_stream() {
            stream.position.send(number, bytes);
        }
        let (text, is_refused) = (readable(bytes), stream.is_refused);
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(bytes);
        if header.is_some() {
            return self.change(number, |message| {
                message.text += &format!(" {text}");
                message.end = time;
                message.hash ^= hash;
                message.read_at = None;
            });
        }
        self.messages.push_back(Message {
            time,
            end: time,
            flow,
            sender,
            opener,
            text,
            hash,
            read_at: None,
            is_refused,
            injected: None,
        });
        if self.messages.len() > MESSAGES_MAX {
            self.messages.pop_front();
            self.dropped += 1;
        }
    }

    /// Says for each message whether no further readable one follows it before the other side sends. Otherwise it may be a
    /// notification, or the reply to an earlier request.
    fn are_alone(&self) -> Vec<bool> {
        let mut followed = BTreeSet::new();
        let mut are_alone = Vec::new();
        for message in self.messages.iter().rev() {
            followed.remove(&message.flow.id.reversed());
            are_alone.push(!followed.contains(&message.flow.id));
            if !message.text.is_empty() {
                followed.insert(message.flow.id);
            }
        }
        are_alone.reverse();
        are_alone
    }

    /// Returns the calls in the order of their requests.
    pub fn calls(&self) -> Vec<Call<'_>> {
        let mut calls = Vec::<Call>::new();
        // The position of the open request of each connection, unless it has several.
        let mut open = BTreeMap::<FlowId, Option<usize>>::new();
        let mut counts = BTreeMap::<_, usize>::new();
        for (message, is_alone) in self.messages.iter().zip(self.are_alone()) {
            if let Some(Some(position)) = open.remove(&message.flow.id.reversed())
                && is_alone
            {
                calls[position].reply = Some(message);
                continue;
            }
            if message.flow.id.is_from_opener() {
                open.entry(message.flow.id).and_modify(|position| *position = None).or_insert(Some(calls.len()));
            }
            *counts.entry((message.sender, &message.text)).or_default() += 1;
            calls.push(Call { request: message, reply: None, is_routine: false });
        }
        for call in &mut calls {
            call.is_routine = counts[&(call.request.sender, &call.request.text)] >= ROUTINE_MIN;
        }
        calls
    }
}

/// Returns the length of a `100 Continue` at the start. It only asks for the body of a request, and is not its reply.
fn interim_length(bytes: &[u8]) -> usize {
    const END: &[u8] = b"\r\n\r\n";
    if !bytes.starts_with(b"HTTP/1.1 100 ") {
        return 0;
    }
    bytes.windows(END.len()).position(|part| part == END).map_or(bytes.len(), |start| start + END.len())
}

/// Returns the position of the call with the message for which a fault has waited.
pub(super) fn caught_by(fault: &Fault, calls: &[Call]) -> Option<usize> {
    let moment = sent_at(fault)? + SAME_MOMENT;
    let last_part =
        |call: &Call| call.messages().flat_map(|sent| [sent.time, sent.end]).filter(|time| *time <= moment).max();
    calls
        .iter()
        .enumerate()
        .filter_map(|(position, call)| Some((last_part(call)?, position)))
        .max()
        .map(|(_, position)| position)
}

impl Call<'_> {
    pub fn messages(&self) -> impl Iterator<Item = &Message> {
        [self.request].into_iter().chain(self.reply)
    }

    pub fn process(&self) -> u32 {
        self.request.opener
    }

    /// Returns whether it has come back on the connection of another call.
    pub fn comes_back_to(&self, other: &Call) -> bool {
        other.request.flow.id.is_from_opener() && self.request.flow.id == other.request.flow.id.reversed()
    }

    /// Returns false if the side that has accepted the connection has sent its first message.
    pub fn is_from_opener(&self) -> bool {
        self.request.flow.id.is_from_opener() || !self.request.flow.id.is_stream()
    }

    pub fn request_text(&self, clue: Option<&Clue>) -> String {
        shortened(&self.request.text, clue, REQUEST_LETTERS)
    }

    pub fn is_readable(&self) -> bool {
        self.messages().any(|message| !message.text.is_empty())
    }

    pub fn ends(&self, scene: &Scene) -> [Party; 2] {
        self.request.ends(scene)
    }

    pub fn involves(&self, node: &str, scene: &Scene) -> bool {
        self.ends(scene).iter().any(|party| scene.parties.name(*party) == node)
    }

    /// Returns one step, or more if the reply was late, lost or replaced.
    pub fn steps(&self, scene: &Scene, clue: Option<&Clue>, is_repeat: bool) -> Vec<PathStep> {
        let step = |message: &Message, reply: Option<&Message>, is_repeat| {
            let [from, to] = message.ends(scene).map(|party| scene.label_at(party, message.time));
            let reply =
                reply.filter(|reply| !reply.text.is_empty()).map(|reply| reply.payload(scene, clue, REPLY_LETTERS));
            Fact::Message { from, to, payload: message.payload(scene, clue, REQUEST_LETTERS), reply, is_repeat }
                .at(message.time)
        };
        let is_apart = |reply: &Message| {
            let mut faults = scene.records.faults.iter().filter_map(|fault| fault.started);
            reply.read_at.is_none_or(|read| {
                read - self.request.time > 10 * PROMPT || faults.any(|start| (self.request.time..read).contains(&start))
            })
        };
        let mut steps = match self.reply {
            Some(reply) if is_apart(reply) => vec![step(self.request, None, is_repeat), step(reply, None, false)],
            reply => vec![step(self.request, reply, is_repeat)],
        };
        if let Some((time, line)) = &self.request.injected {
            let who = scene.label_at(self.request.sender, *time);
            steps.push(Fact::Reported { who, text: format!("got `{line}` from the fault instead") }.at(*time));
        }
        steps
    }
}

impl Message {
    fn ends(&self, scene: &Scene) -> [Party; 2] {
        [self.sender, scene.parties.receiver(self.flow).unwrap_or_default()]
    }

    pub fn delivery(&self, scene: &Scene) -> Delivery {
        match self.read_at {
            Some(time) if time - self.end > PROMPT => Delivery::Late { delay: time - self.end },
            _ if self.read_at.is_some() || !self.flow.id.is_stream() => Delivery::Usual,
            _ if self.is_refused || scene.until == u64::MAX => Delivery::Unread(Obstacle::Unknown),
            _ if self.end + PROMPT < scene.until => Delivery::Unread(Obstacle::EndOfRecording(scene.until)),
            _ => Delivery::Open { until: scene.until },
        }
    }

    fn payload(&self, scene: &Scene, clue: Option<&Clue>, letters: usize) -> Payload {
        Payload { text: shortened(&self.text, clue, letters), delivery: self.delivery(scene) }
    }
}

/// Keeps the beginning of a text, and the part with the clue. Without one it keeps the end, which has the last reply of a pipeline.
fn shortened(text: &str, clue: Option<&Clue>, letters: usize) -> String {
    match clue.and_then(|clue| clue.position_in(text)) {
        Some(start) if start > letters * 3 / 4 && text.len() > letters => {
            let rest = &text[text.floor_char_boundary(start - letters / 6)..];
            clip(text, letters / 2) + &clip(rest, letters / 2)
        }
        None if text.chars().count() > letters => {
            clip(text, letters / 2) + &text[text.floor_char_boundary(text.len() - letters / 2)..]
        }
        _ => clip(text, letters),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each message begins with `>` if the opener of the connection sends it, and else with `<`.
    fn traffic(messages: &[&str]) -> Traffic {
        let mut traffic = Traffic::default();
        let address = ([10, 0, 0, 1], 80).into();
        for (time, message) in (0..).zip(messages) {
            let id = FlowId::Stream { port: 1, sequence: 1, is_from_opener: message.starts_with('>') };
            let flow = Flow { id, from: address, to: address };
            let event = Event { time, process: 1, stack: 0, action: Action::Open(flow) };
            traffic.add(&event, Party::Clients, flow, &message.as_bytes()[1..]);
        }
        traffic
    }

    fn calls(messages: &[&str]) -> Vec<String> {
        let text = |call: &Call| Vec::from_iter(call.messages().map(|sent| sent.text.as_str())).join(" → ");
        traffic(messages).calls().iter().map(text).collect()
    }

    #[test]
    fn a_request_for_the_body_is_no_reply() {
        let [head, interim, reply] =
            [">PUT /a HTTP/1.1\r\n\r\n", "<HTTP/1.1 100 Continue\r\n\r\n", "<HTTP/1.1 500 Failed\r\n\r\n"];
        assert_eq!(calls(&[head, interim, ">body", reply, "<full"]), ["PUT /a body → 500 Failed full"]);
        assert_eq!(calls(&[head, ">body", &[interim, &reply[1..]].concat()]), ["PUT /a body → 500 Failed"]);
    }

    #[test]
    fn a_message_that_may_answer_something_else_is_no_reply() {
        assert_eq!(calls(&[">a", "<1", ">b", "<2"]), ["a → 1", "b → 2"]);
        assert_eq!(calls(&[">a", ">b", "<1", "<2"]), ["a", "b", "1", "2"]);
        assert_eq!(calls(&[">a", "<news", "<1"]), ["a", "news", "1"]);
    }

    #[test]
    fn requests_that_differ_only_in_binary_bytes_are_not_equal() {
        let Traffic { messages, .. } = traffic(&[">job-17\x01", ">job-17\x02"]);
        assert_eq!(messages[0].text, messages[1].text);
        assert_ne!(messages[0].hash, messages[1].hash);
    }

    #[test]
    fn a_long_text_keeps_its_id_or_else_its_last_reply() {
        let text = format!("{0}job-17 {0}ERROR", "OK ".repeat(40));
        assert!(shortened(&text, Clue::all_in("job-17").first(), REPLY_LETTERS).contains("job-17"));
        assert!(shortened(&text, None, REPLY_LETTERS).ends_with("ERROR"));
    }
}
