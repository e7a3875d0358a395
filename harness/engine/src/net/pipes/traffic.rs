//! The record of a network of pipes: its counts, its last messages, and the mistakes of its nodes.

use super::{message, router::Place};
use crate::{net::Passage, test::SERVICES};
use std::{
    collections::{BTreeMap, VecDeque},
    time::{Duration, Instant},
};

/// The number of messages that are kept, and the bytes of each.
const KEPT_MAX: usize = 200_000;
const BYTES_KEPT: usize = 320;
/// The resolution of the times by which messages are late, and the longest that is told apart.
const LATE_STEP: Duration = Duration::from_micros(100);
const LATE_STEPS: u32 = 10_000;
/// An idle machine wakes a thread sooner than this after its time.
const STALL_MIN: Duration = Duration::from_millis(2);

#[derive(Clone, Debug, Default)]
pub struct Traffic {
    /// The number of messages whose `src` or `dest` is a client, and that of all others.
    pub of_clients: u64,
    pub of_servers: u64,
    /// The median time by which a message has exceeded its latency, rounded up. `None` if none had a latency.
    pub late: Option<Duration>,
    /// The first mistake of each node that has made one, the earliest first.
    pub mistakes: Vec<Mistake>,
    /// A sentence about the first request that a service has not answered.
    pub(crate) ignored: Option<String>,
    /// The periods in which the thread of the pipes did not keep up, in their order.
    pub(crate) stalls: Vec<(Instant, Instant)>,
    /// The reason why that thread has ended before its time. All other fields are then empty.
    pub failure: Option<String>,
}

/// A node's violation of the protocol, or of a limit of the network.
#[derive(Clone, Debug)]
pub struct Mistake {
    pub node: usize,
    pub moment: Instant,
    pub sentence: String,
}

/// A message, when it arrived or was lost.
#[derive(Clone, Debug)]
pub struct Passed {
    /// The position among all messages that have arrived or were lost.
    pub number: usize,
    pub moment: Instant,
    pub from: String,
    pub to: String,
    pub passage: Passage,
    /// The body, or its beginning.
    pub body: String,
}

#[derive(Default)]
pub(super) struct Journal {
    pub names: Vec<String>,
    pub traffic: Traffic,
    /// The number of messages that were late by each number of steps.
    late: BTreeMap<u32, u64>,
    kept: VecDeque<Kept>,
    /// The number of messages that are no longer kept.
    forgotten: usize,
}

type Kept = (Instant, [Place; 2], Passage, Vec<u8>);

impl Journal {
    pub fn new(names: &[String]) -> Journal {
        Journal { names: names.to_vec(), ..Journal::default() }
    }

    pub fn name(&self, place: Place) -> String {
        match place {
            Place::Node(node) => self.names[node].clone(),
            Place::Client(client) => format!("c{client}"),
            Place::Service(service) => SERVICES[service].to_owned(),
        }
    }

    /// Notes a mistake, unless the node has made one before. `said` follows the name of the node.
    pub fn blame(&mut self, node: usize, said: &str) {
        if self.traffic.mistakes.iter().all(|mistake| mistake.node != node) {
            let sentence = format!("{} {said}", self.names[node]);
            self.traffic.mistakes.push(Mistake { node, moment: Instant::now(), sentence });
        }
    }

    pub fn note_late(&mut self, time: Duration) {
        let steps = time.as_nanos().div_ceil(LATE_STEP.as_nanos()).min(LATE_STEPS.into());
        *self.late.entry(steps as u32).or_default() += 1;
    }

    /// Notes that work which was due at one time was done at another, if that is late. Returns whether it is.
    pub fn note_stall(&mut self, due: Instant, done: Instant) -> bool {
        let is_late = done > due + STALL_MIN;
        self.traffic.stalls.extend(is_late.then_some((due, done)));
        is_late
    }

    pub fn keep(&mut self, moment: Instant, ends: [Place; 2], passage: Passage, line: &[u8]) {
        let oldest = if self.kept.len() == KEPT_MAX { self.kept.pop_front() } else { None };
        self.forgotten += usize::from(oldest.is_some());
        let mut start = oldest.map(|(.., start)| start).unwrap_or_default();
        line[..line.len().min(BYTES_KEPT)].clone_into(&mut start);
        self.kept.push_back((moment, ends, passage, start));
    }

    pub fn traffic(&self) -> Traffic {
        let (all, mut sum) = (self.late.values().sum::<u64>(), 0);
        let median = self.late.iter().find(|(_, count)| {
            sum += **count;
            2 * sum > all
        });
        Traffic { late: median.map(|(steps, _)| LATE_STEP * *steps), ..self.traffic.clone() }
    }

    /// See [`super::Post::passed`].
    pub fn passed(&self, node: Option<usize>, (start, end): (Instant, Instant), most: usize) -> Vec<Passed> {
        let during = (self.forgotten..).zip(&self.kept).filter(|(_, (moment, ..))| (start..=end).contains(moment));
        let wanted = during.filter(|(_, (_, ends, ..))| node.is_none_or(|node| ends.contains(&Place::Node(node))));
        let passed = |(number, (moment, [from, to], passage, line)): (usize, &Kept)| Passed {
            number,
            moment: *moment,
            from: self.name(*from),
            to: self.name(*to),
            passage: *passage,
            body: message::body(line),
        };
        wanted.take(most).map(passed).collect()
    }
}
