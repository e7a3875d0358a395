//! The state of one node: its messages that wait, and how far it is with its first requests.

use super::message::quote;
use crate::{
    net::{ClientProxyCounters, Passage},
    threads::is_stopped,
};
use serde_json::Value;
use std::collections::VecDeque;

/// The greatest length of a line, and the greatest number of bytes that wait for one node.
pub(super) const LINE_BYTES_MAX: usize = 16 << 20;
const WAITING_BYTES_MAX: usize = 4 * LINE_BYTES_MAX;

#[derive(Default)]
pub(super) struct Mailbox {
    /// The bytes that are to be written to the node.
    pub input: VecDeque<u8>,
    /// The messages that wait until the node has printed its first line. It must have read `init` before them.
    held: Vec<u8>,
    /// The beginning of a line that the node has not ended.
    pub partial: Vec<u8>,
    /// The requests that the node has to answer after its start, without those that it has answered.
    pub greetings: VecDeque<Value>,
    /// The answer with which the node has refused the first of them.
    pub refusal: Option<String>,
    /// `None` before the first start.
    pid: Option<u32>,
    pub is_down: bool,
    pub has_printed: bool,
    /// Whether a request has come since the node's start, and whether it has printed anything since the first of them.
    pub is_asked: bool,
    pub has_reacted: bool,
    /// Whether the input was closed to see what the node has not flushed.
    pub is_closed: bool,
    /// The number of faults that cut clients off from the node, and their effects.
    pub client_cuts: i32,
    pub cut_off: ClientProxyCounters,
}

impl Mailbox {
    /// Forgets the last process. Messages that came before the first start still wait.
    pub fn start(&mut self, pid: u32, greetings: VecDeque<Value>) {
        let Mailbox { held, pid: last, client_cuts, cut_off, .. } = std::mem::take(self);
        let held = if last.is_none() { held } else { Vec::new() };
        *self = Mailbox { held, pid: Some(pid), greetings, client_cuts, cut_off, ..Mailbox::default() };
    }

    pub fn end(&mut self) {
        (self.is_down, self.input, self.held) = (true, VecDeque::new(), Vec::new());
    }

    /// Adds a message to those that wait.
    ///
    /// # Errors
    /// If too many wait for a node that runs: the end of a sentence about the node.
    pub fn deliver(&mut self, line: &[u8]) -> Result<Passage, String> {
        let waiting = self.input.len() + self.held.len();
        // A paused node must be left room for the time after its pause.
        if self.is_down || waiting > WAITING_BYTES_MAX / 2 && self.pid.is_some_and(is_stopped) {
            return Ok(Passage::Undeliverable);
        }
        if waiting > WAITING_BYTES_MAX {
            let (most, line) = (WAITING_BYTES_MAX >> 20, quote(line));
            return Err(format!(
                "has over {most} MiB of unread messages, such as {line}; it does not read them, or gets too many"
            ));
        }
        match self.has_printed {
            true => self.input.extend(line),
            false => self.held.extend(line),
        }
        Ok(Passage::Forwarded)
    }

    /// Notes that the node has printed a line, and lets it have the messages that were held.
    pub fn note_line(&mut self) {
        (self.has_printed, self.has_reacted) = (true, self.is_asked);
        self.input.extend(std::mem::take(&mut self.held));
    }

    /// Returns why the node is not ready for clients, if it is not.
    pub fn delay(&self) -> Option<String> {
        if self.pid.is_none() || self.is_down {
            return Some("its standard output is closed".to_owned());
        }
        let request = self.greetings.front()?["type"].as_str().unwrap_or_default();
        Some(match &self.refusal {
            Some(answer) => format!("it has answered `{request}` with {answer}, and not with `{request}_ok`"),
            None => format!("it has not answered `{request}`"),
        })
    }

    pub fn is_silent(&self) -> bool {
        !self.is_down && self.refusal.is_none() && (!self.greetings.is_empty() || self.is_asked && !self.has_reacted)
    }
}
