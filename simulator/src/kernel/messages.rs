//! Follows the [messages](crate::message) between hosts: samples them, and catches those for which a trap waits. After a catch,
//! the first process runs before any other one.

use super::{FileId, Kernel, Reply};
use crate::{
    message::{Awaited, Content, Described, Fate, Message, Sample, Sent, Stream},
    net::SocketId,
    timeline::{Flow, FlowId},
};
use std::{
    collections::BTreeMap,
    mem,
    net::{IpAddr, SocketAddr},
};
use whitewater_protocols::{Unreadable, is_interim};

/// A stack costs about as much as a system call. So of the messages that differ only in their stacks, the sample looks at the
/// first ones, and then at one of so many. That number is a prime, so that it meets each step of a regular exchange.
const FIRST_STACKS: u64 = 64;
const LATER_STACKS: u64 = 17;

#[derive(Default)]
pub struct Messages {
    flows: BTreeMap<FlowId, Past>,
    sample: Option<Sample>,
    counts: BTreeMap<Message, u64>,
    counts_without_stacks: BTreeMap<Message, u64>,
    /// By the counters that report their catches.
    traps: BTreeMap<FileId, Trap>,
}

#[derive(Default)]
struct Past {
    stream: Stream,
    /// The last message, if it is a request without an answer.
    request: Option<Described>,
    /// Set by the first message.
    unreadable: Option<Unreadable>,
}

struct Trap {
    awaited: Awaited,
    passed: u64,
    catch: Option<(Sent, [SocketAddr; 2])>,
}

impl Messages {
    pub fn begin_sample(&mut self) {
        self.sample = Some(Sample::default());
    }

    pub fn end_sample(&mut self) -> Sample {
        self.sample.take().unwrap_or_default()
    }

    pub fn catch(&self, counter: FileId) -> Option<&Sent> {
        self.traps.get(&counter)?.catch.as_ref().map(|(sent, _)| sent)
    }
}

impl Kernel {
    pub fn add_trap(&mut self, counter: FileId, awaited: Awaited) {
        self.retain(counter);
        self.messages.traps.insert(counter, Trap { awaited, passed: 0, catch: None });
    }

    pub fn end_trap(&mut self, counter: FileId) {
        let Some(Trap { awaited, catch, .. }) = self.messages.traps.remove(&counter) else { return };
        self.release(counter);
        if let (Fate::Held, Some((_, ends))) = (awaited.fate, catch) {
            self.network().release(ends);
        }
    }

    pub fn send_message(&mut self, socket: SocketId, bytes: Vec<u8>, peer: Option<SocketAddr>) -> Reply<()> {
        let flow = self.network.flow(socket, peer).filter(|flow| !bytes.is_empty() && self.joins_hosts(flow));
        let Some((flow, fate)) = flow.and_then(|flow| Some((flow, self.follow_message(flow, &bytes)?))) else {
            return Ok(self.network().send(socket, bytes, peer)?);
        };
        let ends = [flow.from, flow.to];
        let network = self.network();
        network.hold(ends);
        let result = network.send(socket, bytes, peer);
        match fate {
            Fate::Delivered => network.release_at_once(ends),
            Fate::Held => {}
            Fate::Broken => network.break_held(socket, ends),
        }
        self.call.ends_turn = true;
        Ok(result?)
    }

    pub(super) fn forget_messages(&mut self, socket: SocketId) {
        if let Some(flow) = self.network.flow(socket, None) {
            self.messages.flows.remove(&flow.id);
        }
    }

    fn joins_hosts(&self, flow: &Flow) -> bool {
        flow.from.ip() != flow.to.ip() && matches!(flow.to.ip(), IpAddr::V4(to) if self.network.host_at(to).is_some())
    }

    /// Returns the fate of a message that a trap catches.
    fn follow_message(&mut self, flow: Flow, bytes: &[u8]) -> Option<Fate> {
        let flows = &mut self.messages.flows;
        let reverse = flows.get_mut(&flow.id.reversed());
        let is_response = reverse.as_ref().is_some_and(|past| past.stream.has_request());
        let request = reverse.filter(|_| !(is_response && is_interim(bytes))).and_then(|past| past.request.take());
        let new = || Past { unreadable: Unreadable::of_opening(bytes), ..Past::default() };
        let past = if flow.id.is_stream() { flows.entry(flow.id).or_insert_with(new) } else { &mut Past::default() };
        let own = past.stream.describe(bytes);
        past.request = flow.id.is_from_opener().then(|| own.clone());
        let [from, to] = [flow.from.ip(), flow.to.ip()];
        if let Some(sample) = &mut self.messages.sample {
            sample.unreadable.extend(past.unreadable.map(|reason| ([from, to], reason)));
        } else if self.messages.traps.is_empty() {
            return None;
        }
        let content = request.as_ref().unwrap_or(&own).content.clone();
        let message = Message { from, to, is_answer: request.is_some(), content, stack: 0 };
        // The further parts of a named request or of its response are no kinds of their own.
        if request.is_some() || !(is_response || own.is_body) {
            self.add_to_sample(&message);
        }
        self.try_traps([flow.from, flow.to], &message, |awaited| {
            let described = if awaited.is_answer { request.as_ref() } else { Some(&own) };
            described.is_some_and(|described| described.fits(&awaited.content, awaited.is_answer))
        })
    }

    fn try_traps(&mut self, ends: [SocketAddr; 2], message: &Message, fits: impl Fn(&Awaited) -> bool) -> Option<Fate> {
        if self.network.is_held(ends) {
            return None;
        }
        let mut traps = mem::take(&mut self.messages.traps);
        let mut fate = None;
        for (counter, trap) in traps.iter_mut().filter(|(_, trap)| trap.catch.is_none()) {
            // A message has one fate, so a second trap that would change it waits for the next one.
            let is_taken = fate > Some(Fate::Delivered) && trap.awaited.fate != Fate::Delivered;
            if trap.awaited.routes.contains(&[message.from, message.to]) && fits(&trap.awaited) {
                trap.passed += 1;
                if trap.passed >= trap.awaited.times && !is_taken {
                    let message = self.with_stack(message);
                    trap.catch = Some((Sent { message, time: self.now.cast_unsigned(), number: trap.passed }, ends));
                    fate = fate.max(Some(trap.awaited.fate));
                    self.alert(*counter);
                }
            }
        }
        self.messages.traps = traps;
        fate
    }

    fn with_stack(&mut self, message: &Message) -> Message {
        let needs_stack = matches!(message.content, Content::Length { .. }) && self.thread().pid != self.first;
        Message { stack: if needs_stack { self.stack_of_call() as u32 } else { 0 }, ..message.clone() }
    }

    fn add_to_sample(&mut self, message: &Message) {
        if self.messages.sample.as_ref().is_none_or(|sample| sample.is_full) {
            return;
        }
        if matches!(message.content, Content::Length { .. }) {
            let number = count(&mut self.messages.counts_without_stacks, message);
            if number > FIRST_STACKS && !number.is_multiple_of(LATER_STACKS) {
                return;
            }
        }
        let message = self.with_stack(message);
        let number = count(&mut self.messages.counts, &message);
        if let Some(sample) = &mut self.messages.sample {
            sample.add(Sent { message, time: self.now.cast_unsigned(), number });
        }
    }
}

fn count(counts: &mut BTreeMap<Message, u64>, message: &Message) -> u64 {
    *counts.entry(message.clone()).and_modify(|count| *count += 1).or_insert(1)
}
