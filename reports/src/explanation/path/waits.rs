//! Says since when a process that hangs has waited, and for what.

use super::scene::Scene;
use crate::text::{at, plural};
use std::collections::BTreeMap;
use whitewater_explain::timeline::{Action, Event, Flow, FlowId, Parties, Party, WaitingThread, excerpt};

const SENTENCES_MAX: usize = 6;
const EXCERPT_BYTES: usize = 48;

/// The processes whose waits bear on a failure.
#[derive(Clone, Copy)]
pub(super) enum Stuck {
    /// This one with its descendants.
    Family(u32),
    /// The threads of nodes that wait at a connection which they have opened, and which the other side has lost.
    HalfOpen,
}

pub(super) struct Waits {
    stuck: Stuck,
    /// A process that was killed before this time has no part in the failure.
    since: u64,
    states: BTreeMap<u32, State>,
    /// The time and the beginning of the last bytes that were sent on each open connection.
    last_sent: BTreeMap<FlowId, (u64, String)>,
}

struct State {
    threads: Vec<WaitingThread>,
    forgotten: Vec<Flow>,
    last_sent: BTreeMap<FlowId, (u64, String)>,
}

impl Waits {
    pub fn new(stuck: Stuck, since: u64) -> Waits {
        Waits { stuck, since, states: BTreeMap::new(), last_sent: BTreeMap::new() }
    }

    pub fn observe(&mut self, Event { time, process, action, .. }: &Event, parties: &Parties) {
        match action {
            Action::Send(flow, bytes) => {
                self.last_sent.insert(flow.id, (*time, excerpt(&bytes[..bytes.len().min(EXCERPT_BYTES)])));
            }
            Action::Close(flow) => _ = self.last_sent.remove(&flow.id),
            Action::Wait { threads, forgotten } if *time >= self.since => {
                let mut forgotten = forgotten.clone();
                let threads = match self.stuck {
                    Stuck::Family(root) if parties.descends_from(*process, root) => threads.clone(),
                    Stuck::HalfOpen if parties.of(*process) != Party::Clients => {
                        forgotten.retain(|flow| flow.id.is_from_opener());
                        threads
                            .iter()
                            .filter(|thread| thread.flow.is_some_and(|flow| forgotten.contains(&flow)))
                            .cloned()
                            .collect()
                    }
                    _ => return,
                };
                let flows = threads.iter().flat_map(|thread| &thread.flow).chain(&forgotten);
                let last_sent =
                    flows.filter_map(|flow| Some((flow.id, self.last_sent.get(&flow.id)?.clone()))).collect();
                self.states.entry(*process).or_insert(State { threads, forgotten, last_sent });
            }
            _ => {}
        }
    }

    pub fn sentences(&self, scene: &Scene) -> Vec<String> {
        let threads = self.states.values().flat_map(|state| &state.threads);
        let sources = scene.sources(threads.map(|thread| thread.stack));
        let mut sentences = Vec::new();
        // A parent mostly waits for its child.
        for (process, state) in self.states.iter().rev() {
            let mut name = format!("`{}`", scene.parties.program(*process).escape_debug());
            if let node @ Party::Node(_) = scene.parties.of(*process) {
                name += &format!(" on {}", scene.label_at(node, scene.until));
            }
            let is_awaited = |flow: &Flow| state.threads.iter().any(|thread| thread.flow == Some(*flow));
            for flow in state.forgotten.iter().filter(|flow| !is_awaited(flow)) {
                sentences.push(format!("{name} still had {}", state.describe(*flow, scene)));
            }
            let mut threads = Vec::from_iter(&state.threads);
            threads.sort_by_key(|thread| thread.flow.is_none());
            for WaitingThread { thread, call, since, flow, stack } in threads {
                let who = if state.threads.len() > 1 || thread != process {
                    format!("Thread {thread} of {name}")
                } else {
                    name.clone()
                };
                let place = sources
                    .get(stack)
                    .and_then(|all| all.first())
                    .map(|line| format!(" at {line}"))
                    .unwrap_or_default();
                let end = flow.map_or(".".to_owned(), |flow| format!(", on {}", state.describe(flow, scene)));
                let since = at(since.saturating_sub(scene.epoch));
                sentences.push(format!("{who} had waited in {call}{place} since {since}{end}"));
            }
        }
        let more = sentences.len().saturating_sub(SENTENCES_MAX) as u64;
        sentences.truncate(SENTENCES_MAX);
        sentences.extend((more > 0).then(|| format!("{} left out.", plural(more, "other wait is", "other waits are"))));
        if !matches!(self.stuck, Stuck::Family(_)) && !sentences.is_empty() {
            sentences.push("An unused connection looks the same.".to_owned());
        }
        sentences
    }
}

impl State {
    /// Returns the end of a sentence about a connection.
    fn describe(&self, flow: Flow, scene: &Scene) -> String {
        let peer = scene
            .parties
            .receiver(flow)
            .map_or_else(|| flow.to.ip().to_string(), |party| scene.label_at(party, scene.until).to_string());
        let mut text = format!("a connection to port {} of {peer}", flow.to.port());
        text += if self.forgotten.contains(&flow) { ", which that side no longer had." } else { "." };
        text.extend(
            self.last_sent
                .get(&flow.id)
                .map(|(time, bytes)| format!(" It last sent `{bytes}` there, at {}.", at(*time))),
        );
        text
    }
}
