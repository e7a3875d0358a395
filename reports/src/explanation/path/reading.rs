//! The single pass over a timeline.

use super::{
    Clue,
    id::test_parties,
    nearby::Nearby,
    stored,
    subject::Subject,
    traffic::Traffic,
    trail::{Tracker, Trail},
    waits::{Stuck, Waits},
};
use crate::run::Run;
use std::io;
use whitewater_explain::timeline::{self, Action, Found, Parties, Party};
use whitewater_model::store::{RunDir, read_json};

/// The harness notes a hang within this time before or after it kills the process, in ns.
pub(super) const KILL_TIME: u64 = 50_000_000;
/// The type and the major version of the first record of TLS.
const TLS_START: [u8; 2] = [0x16, 3];

/// The values, IDs and processes that the pass looks for.
pub(super) struct Search<'a> {
    pub subjects: &'a [Subject<'a>],
    pub clues: Vec<Clue>,
    /// With the time at which they are examined.
    pub stuck: Option<(Stuck, u64)>,
    pub keeps_messages: bool,
    pub until: u64,
}

pub(super) struct Reading {
    pub parties: Parties,
    pub traffic: Traffic,
    /// One for each subject.
    pub trails: Vec<Trail>,
    /// A short number has no trail, because it is in most files by chance.
    pub clues: Vec<(Clue, Option<Trail>)>,
    pub nearby: Nearby,
    pub waits: Option<Waits>,
    pub has_tls: bool,
    /// The time at which the timeline had reached its greatest size.
    pub full_at: Option<u64>,
}

impl Reading {
    pub fn of(run: &Run, replay: &RunDir, search: Search) -> io::Result<Reading> {
        let epoch = run.epoch.unwrap_or(0);
        let mut reading = Reading {
            parties: Parties::new(run.lives.iter().map(|life| life.node.clone()).collect()),
            traffic: Traffic::default(),
            trails: Vec::new(),
            clues: Vec::new(),
            nearby: Nearby::default(),
            waits: search.stuck.map(|(stuck, time)| Waits::new(stuck, time.saturating_sub(KILL_TIME))),
            has_tls: false,
            full_at: None,
        };
        let test = test_parties(run, &reading.parties);
        let long = Vec::from_iter(search.clues.iter().filter(|clue| !clue.is_ambiguous()));
        let is_whole = |found: &Found| stored::is_whole(long[found.subject], found.neighbours);
        let mut tracker = Tracker::new(search.subjects);
        let mut clue_tracker = Tracker::new(&Vec::from_iter(long.iter().map(|clue| Subject::of_string(&clue.text))));
        for event in timeline::read(&replay.timeline())? {
            let mut event = event?;
            event.time = event.time.saturating_sub(epoch);
            if event.time > search.until.saturating_add(KILL_TIME) {
                break;
            }
            reading.parties.observe(&event);
            if let Some(waits) = &mut reading.waits {
                waits.observe(&event, &reading.parties);
            }
            if event.time > search.until {
                continue;
            }
            let party = reading.parties.of(event.process);
            let may_have_clue = match &event.action {
                Action::Send(_, bytes) => {
                    reading.has_tls |= is_start_of_tls(bytes);
                    test.contains(&party)
                }
                // The files of clients only say what the system should have.
                Action::File { .. } | Action::Sync { .. } => party != Party::Clients,
                Action::Full => {
                    reading.full_at = Some(event.time);
                    false
                }
                _ => false,
            };
            tracker.observe(&event, &reading.parties, epoch, |_| true);
            if may_have_clue && !long.is_empty() {
                clue_tracker.observe(&event, &reading.parties, epoch, is_whole);
            }
            if search.keeps_messages {
                reading.traffic.observe(&event, &reading.parties);
            }
            reading.nearby.observe(event, &reading.parties);
        }

        reading.trails = tracker.finish(&mut reading.parties);
        let mut clue_trails = clue_tracker.finish(&mut reading.parties);
        for (position, life) in run.lives.iter().enumerate() {
            let record = read_json(&replay.node_files(&life.node)).unwrap_or_default();
            for trail in reading.trails.iter_mut().chain(&mut clue_trails) {
                trail.add_losses(Party::Node(position), &record, epoch, reading.full_at.unwrap_or(search.until));
            }
        }
        let mut clue_trails = clue_trails.into_iter();
        for clue in search.clues {
            let trail = if clue.is_ambiguous() { None } else { clue_trails.next() };
            reading.clues.push((clue, trail));
        }
        Ok(reading)
    }
}

fn is_start_of_tls(bytes: &[u8]) -> bool {
    // The rest of the header is a minor version and a length. A ClientHello has the type 1.
    matches!(bytes.strip_prefix(&TLS_START), Some([1..=3, _, _, 1, ..]))
}
