//! Decides where each line goes, and when. It does not touch the pipes.

use super::{
    mailbox::{LINE_BYTES_MAX, Mailbox},
    message::{self, Message, quote},
    services::Services,
    traffic::Journal,
};
use crate::{
    net::{LinkTable, MessageWire, Passage},
    seed,
    test::{Maelstrom, SERVICES, Spread, client_number},
};
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Map, Value, json};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    io::{self, Write},
    time::{Duration, Instant},
};
use tokio::sync::oneshot;

/// The greatest number of bytes that wait for their latency, that faults hold back, and that the services store.
const BYTES_MAX: usize = 256 << 20;
/// How often to look whether a rule was removed, while it holds messages back.
const LOOK_AGAIN: Duration = Duration::from_millis(10);

/// A sender or a receiver. The first clients belong to the harness: each sends the first requests of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    Node(usize),
    Client(u64),
    /// A position in [`SERVICES`].
    Service(usize),
}

/// The last request of a client.
#[derive(Default)]
struct Request {
    msg_id: u64,
    /// The type of its answer, until that has come.
    awaited: Option<String>,
    answer: Option<Answer>,
}

type Answer = oneshot::Sender<Option<(u64, Vec<u8>)>>;

pub(super) struct Router {
    pub nodes: Vec<Mailbox>,
    pub journal: Journal,
    settings: Maelstrom,
    places: BTreeMap<String, Place>,
    wires: BTreeMap<[usize; 2], MessageWire>,
    /// The wires on which messages may wait, and the number of their bytes at the last look.
    holding: BTreeSet<[usize; 2]>,
    held_bytes: usize,
    /// The messages that wait for their latency, by the time at which they are due and by their numbers.
    flying: BTreeMap<(Instant, u64), ([Place; 2], Vec<u8>)>,
    flying_bytes: usize,
    requests: BTreeMap<u64, Request>,
    services: Services,
    rng: Xoshiro256PlusPlus,
}

impl Router {
    pub fn new(names: &[String], links: &LinkTable, settings: &Maelstrom, seed: u64) -> Router {
        let position = |node: &String| names.iter().position(|name| name == node).expect("links join these nodes");
        let wires = MessageWire::all(links).map(|(link, wire)| ([&link.from, &link.to].map(position), wire));
        let nodes = names.iter().enumerate().map(|(node, name)| (name.clone(), Place::Node(node)));
        let services = SERVICES.iter().enumerate().map(|(service, name)| ((*name).to_owned(), Place::Service(service)));
        Router {
            nodes: names.iter().map(|_| Mailbox::default()).collect(),
            journal: Journal::new(names),
            settings: settings.clone(),
            places: nodes.chain(services).collect(),
            wires: wires.collect(),
            holding: BTreeSet::new(),
            held_bytes: 0,
            flying: BTreeMap::new(),
            flying_bytes: 0,
            requests: BTreeMap::new(),
            services: Services::new(seed::rng(seed, "services"), !settings.as_maelstrom),
            rng: seed::rng(seed, "latency"),
        }
    }

    /// Greets a new process of a node.
    pub fn start(&mut self, node: usize, pid: u32) {
        let names = &self.journal.names;
        let mut greetings = VecDeque::from([json!({"type": "init", "node_id": names[node], "node_ids": names})]);
        if let Some(shape) = self.settings.suggested_topology() {
            let neighbours = |node| shape.neighbours(node, names.len()).into_iter().map(|it| names[it].clone());
            let topology: Map<_, _> =
                (0..names.len()).map(|node| (names[node].clone(), neighbours(node).collect())).collect();
            greetings.push_back(json!({"type": "topology", "topology": topology}));
        }
        self.nodes[node].start(pid, greetings);
        self.greet(node);
    }

    /// Sends the next of a node's first requests, ahead of all messages that are held.
    fn greet(&mut self, node: usize) {
        let Some(body) = self.nodes[node].greetings.front().cloned() else { return };
        let (ends, line) = self.number_request(node as u64, node, body, None);
        self.nodes[node].input.extend(&line);
        self.note(Instant::now(), ends, Passage::Forwarded, &line);
    }

    /// Notes that the output of a node has ended.
    pub fn end(&mut self, node: usize) {
        let mailbox = &mut self.nodes[node];
        mailbox.end();
        // A kill can cut a line short, too.
        if mailbox.is_closed && !mailbox.partial.is_empty() {
            let said = format!("printed {} without a line end, which each message needs", quote(&mailbox.partial));
            self.journal.blame(node, &said);
        }
    }

    /// See [`super::Post::request`].
    pub fn request(&mut self, client: u64, node: usize, body: Value, answer: Answer) {
        if self.nodes[node].delay().is_some() {
            return drop(answer.send(None));
        }
        let (ends, line) = self.number_request(client + self.nodes.len() as u64, node, body, Some(answer));
        self.nodes[node].is_asked |= self.nodes[node].client_cuts == 0;
        self.arrive(ends, &line, Instant::now());
    }

    fn number_request(
        &mut self,
        client: u64,
        node: usize,
        mut body: Value,
        answer: Option<Answer>,
    ) -> ([Place; 2], Vec<u8>) {
        let request = self.requests.entry(client).or_default();
        let awaited = body["type"].as_str().map(|kind| format!("{kind}_ok"));
        *request = Request { msg_id: request.msg_id + 1, awaited, answer };
        body["msg_id"] = request.msg_id.into();
        let ends = [Place::Client(client), Place::Node(node)];
        let [src, dest] = ends.map(|end| self.journal.name(end));
        (ends, self.number(true, &src, &dest, &body.to_string()))
    }

    /// Counts a message, and returns its line.
    fn number(&mut self, is_of_client: bool, src: &str, dest: &str, body: &str) -> Vec<u8> {
        let id = self.sent();
        let traffic = &mut self.journal.traffic;
        *if is_of_client { &mut traffic.of_clients } else { &mut traffic.of_servers } += 1;
        let line = message::line(id, src, dest, body);
        if self.settings.printed.sent {
            print("send", &line);
        }
        line
    }

    fn sent(&self) -> u64 {
        self.journal.traffic.of_clients + self.journal.traffic.of_servers
    }

    /// Takes bytes that a node has printed.
    pub fn read(&mut self, node: usize, bytes: &[u8], now: Instant) {
        let mut partial = std::mem::take(&mut self.nodes[node].partial);
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            partial.extend_from_slice(part);
            if partial.len() > LINE_BYTES_MAX {
                let said = format!("printed a line of over {} MiB: {}", LINE_BYTES_MAX >> 20, quote(&partial));
                self.journal.blame(node, &said);
            } else if !part.ends_with(b"\n") {
                break;
            } else if partial.trim_ascii().is_empty() {
                if self.settings.as_maelstrom {
                    self.journal.blame(node, "printed an empty line, which is no message; end each with one line end");
                }
            } else {
                if let Err(reason) = self.send(node, &partial, now) {
                    self.journal.blame(node, &format!("printed {}, {reason}", quote(&partial)));
                }
                self.nodes[node].note_line();
            }
            partial.clear();
        }
        self.nodes[node].partial = partial;
    }

    /// Sends a line of a node on its way.
    ///
    /// # Errors
    /// If the line is a mistake: the end of a sentence that says why.
    fn send(&mut self, node: usize, line: &[u8], now: Instant) -> Result<(), String> {
        if self.nodes[node].is_closed {
            return Err("but only when its input was closed; flush standard output after each message".to_owned());
        }
        let Message { src, dest, body } = Message::parse(line)?;
        if self.settings.as_maelstrom {
            message::check_fields(line)?;
        }
        let place = |field: &str, name: &str| {
            let client = || client_number(name).filter(|client| self.requests.contains_key(client)).map(Place::Client);
            let unknown = || format!("but its `{field}` {} is no node, client or service", quote(name.as_bytes()));
            self.places.get(name).copied().or_else(client).ok_or_else(unknown)
        };
        let (claimed, to) = (place("src", &src)?, place("dest", &dest)?);
        let is_of_client = [claimed, to].iter().any(|end| matches!(end, Place::Client(_)));
        if let (Place::Node(to), true) = (to, claimed == Place::Node(node)) {
            self.wires.get(&[node, to]).inspect(|wire| wire.show(body.get().as_bytes()));
        }
        let line = self.number(is_of_client, &src, &dest, body.get());
        match to {
            Place::Client(client) => self.answer([Place::Node(node), to], client, body.get(), line, now),
            _ => self.fly([Place::Node(node), to], line, now),
        }
    }

    fn fly(&mut self, ends: [Place; 2], line: Vec<u8>, now: Instant) -> Result<(), String> {
        let mean = self.settings.latency.0;
        let latency = match self.settings.latency_dist {
            Spread::Constant => mean,
            Spread::Uniform => mean.mul_f64(2.0 * self.rng.random::<f64>()),
            Spread::Exponential => mean.mul_f64((1.0 - self.rng.random::<f64>()).ln().abs()),
        };
        if self.flying_bytes.max(self.services.bytes) > BYTES_MAX {
            let what =
                if self.flying_bytes > BYTES_MAX { "messages are on their way" } else { "data are in the services" };
            return Err(format!("but over {} MiB of {what} already; the nodes send too much", BYTES_MAX >> 20));
        }
        if latency.is_zero() {
            self.arrive(ends, &line, now);
        } else {
            self.flying_bytes += line.len();
            self.flying.insert((now + latency, self.sent()), (ends, line));
        }
        Ok(())
    }

    /// Passes a message to a client that waits for it. An answer to an earlier request is late, and no mistake.
    fn answer(&mut self, ends: [Place; 2], client: u64, body: &str, line: Vec<u8>, now: Instant) -> Result<(), String> {
        #[derive(serde::Deserialize, Default)]
        #[serde(default)]
        struct Head {
            r#type: Value,
            in_reply_to: Value,
        }
        let greeted = usize::try_from(client).ok().filter(|node| *node < self.nodes.len());
        if greeted.is_none() && self.is_cut_off(ends[0], &line) {
            self.note(now, ends, Passage::Dropped, &line);
            return Ok(());
        }
        self.note(now, ends, Passage::Forwarded, &line);
        let Head { r#type: kind, in_reply_to } = serde_json::from_str(body).unwrap_or_default();
        let request = self.requests.entry(client).or_default();
        let Some(awaited) = &request.awaited else { return Ok(()) };
        let is_awaited = kind == **awaited;
        match in_reply_to.as_u64().filter(|number| (1..=request.msg_id).contains(number)) {
            Some(number) if number == request.msg_id => request.awaited = None,
            None if is_awaited || kind == "error" => {
                let msg_id = request.msg_id;
                return Err(format!(
                    "but its body needs `in_reply_to` with the `msg_id` of the request, which was {msg_id}"
                ));
            }
            _ => return Ok(()),
        }
        match (greeted, request.answer.take()) {
            (Some(node), _) if is_awaited => {
                let body = serde_json::from_str(body).ok().filter(|_| self.settings.as_maelstrom);
                if let Some(reason) = body.and_then(|body| self.settings.objection(&body)) {
                    return Err(format!("but {reason}"));
                }
                self.nodes[node].greetings.pop_front();
                self.greet(node);
            }
            (Some(node), _) => self.nodes[node].refusal = Some(quote(body.as_bytes())),
            (None, answer) => drop(answer.map(|answer| answer.send(Some((request.msg_id, line))))),
        }
        Ok(())
    }

    /// Returns whether clients are cut off from a node. If so, counts the message.
    fn is_cut_off(&mut self, node: Place, line: &[u8]) -> bool {
        let Place::Node(node) = node else { return false };
        let Mailbox { client_cuts, cut_off, .. } = &mut self.nodes[node];
        if *client_cuts > 0 {
            cut_off.connections_cut += 1;
            cut_off.bytes_dropped += line.len() as u64;
        }
        *client_cuts > 0
    }

    /// Takes a message that has had its latency.
    fn arrive(&mut self, ends: [Place; 2], line: &[u8], now: Instant) {
        let passage = match ends {
            [Place::Node(from), Place::Node(to)] if from != to => {
                let wire = self.wires.get_mut(&[from, to]).expect("two nodes have a link");
                let passage = wire.arrive(line, now, self.held_bytes < BYTES_MAX);
                self.holding.extend((passage == Passage::Held).then_some([from, to]));
                passage
            }
            [Place::Client(_), node] if self.is_cut_off(node, line) => Passage::Dropped,
            _ => Passage::Forwarded,
        };
        if passage != Passage::Held {
            self.finish(ends, passage, line, now);
        }
    }

    /// Takes a message whose link has decided on it.
    fn finish(&mut self, ends: [Place; 2], mut passage: Passage, line: &[u8], now: Instant) {
        if let (Place::Node(to), Passage::Forwarded) = (ends[1], passage) {
            passage = self.nodes[to].deliver(line).unwrap_or_else(|said| {
                self.journal.blame(to, &said);
                Passage::Undeliverable
            });
            if let Place::Node(from) = ends[0]
                && let Some(wire) = self.wires.get(&[from, to])
            {
                wire.count(line.len(), passage);
            }
        }
        self.note(now, ends, passage, line);
        if let [Place::Node(node), Place::Service(service)] = ends {
            let Ok(Message { src, body, .. }) = Message::parse(line) else { return };
            let Some(answer) = self.services.answer(service, node, body.get()) else {
                let (service, body) = (SERVICES[service], quote(body.get().as_bytes()));
                self.journal.traffic.ignored.get_or_insert(format!("{service} does not know the type of {body}"));
                return;
            };
            // The answer goes to `src`, which is a client if the node has passed a request on unchanged.
            let src = &*src;
            let (client, to) =
                (client_number(src), self.places.get(src).filter(|to| matches!(to, Place::Node(_))).copied());
            let line = self.number(client.is_some(), SERVICES[service], src, &answer);
            let sent = match client {
                Some(client) => self.answer([ends[1], Place::Client(client)], client, &answer, line, now),
                None => self.fly([ends[1], to.unwrap_or(ends[0])], line, now),
            };
            if let Err(reason) = sent {
                self.journal.blame(node, &format!("was to get {}, {reason}", quote(answer.as_bytes())));
            }
        }
    }

    fn note(&mut self, now: Instant, ends: [Place; 2], passage: Passage, line: &[u8]) {
        if self.settings.printed.received && passage == Passage::Forwarded {
            print("recv", line);
        }
        self.journal.keep(now, ends, passage, line);
    }

    /// Delivers the messages that are due. Returns when to call it again, if any others wait.
    pub fn release(&mut self, now: Instant) -> Option<Instant> {
        while let Some(first) = self.flying.first_entry().filter(|first| first.key().0 <= now) {
            let ((due, _), (ends, line)) = first.remove_entry();
            self.flying_bytes -= line.len();
            self.journal.note_late(now - due);
            self.arrive(ends, &line, now);
        }
        let mut next = self.flying.first_key_value().map(|((due, _), _)| *due);
        self.held_bytes = 0;
        for link in std::mem::take(&mut self.holding) {
            while let Some((line, passage)) = self.wires.get_mut(&link).and_then(|wire| wire.take_next(now)) {
                self.finish(link.map(Place::Node), passage, &line, now);
            }
            if let Some(due) = self.wires[&link].next() {
                self.holding.insert(link);
                self.held_bytes += self.wires[&link].waiting_bytes();
                next = next.into_iter().chain([due, now + LOOK_AGAIN]).min();
            }
        }
        next
    }
}

fn print(event: &str, line: &[u8]) {
    let _ = io::stderr().write_all(&[event.as_bytes(), b" ", line].concat());
}
