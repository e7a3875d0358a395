//! Collects the places at which the bytes of each subject appear in a timeline, and what becomes of each copy in a file.

use super::subject::Subject;
use std::{collections::BTreeMap, ops::Range};
use whitewater_explain::timeline::{
    Action, Event, FileCall, FileNumber, Flow, Found, Parties, Party, Scanner, in_data, is_for_whitewater, readable,
};
use whitewater_model::disk::{Extent, FileOperation, FileRecord, RecordedCall};

/// The greatest number of sightings of a subject that are kept for each party.
const SIGHTINGS_MAX: usize = 3000;

#[derive(Clone)]
pub(super) struct Sighting {
    pub time: u64,
    pub party: Party,
    pub process: u32,
    pub stack: u64,
    pub excerpt: String,
}

/// Bytes that a program has sent or received.
pub(super) struct Transfer {
    pub seen: Sighting,
    pub flow: Flow,
    offset: u64,
    /// For sent bytes: the readable text of the call.
    pub text: String,
    /// For sent bytes: when a program has read them, and whose it is.
    pub read: Option<(u64, Party)>,
}

pub(super) struct FileCopy {
    pub seen: Sighting,
    pub file: FileNumber,
    pub path: String,
    pub range: Range<u64>,
    /// Whether the file is in a data directory, and each write to it so far was behind the earlier ones.
    pub is_in_log: bool,
    /// The end of the first sync that has covered it, and whether that has succeeded.
    pub sync: Option<(Sighting, bool)>,
    pub end: Option<(Sighting, Removal)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Removal {
    Deleted,
    Truncated,
    Overwritten,
    /// The disk has undone the creation of the file, or a rename or a link.
    NameLost,
    /// The disk has lost the write, or a part of it.
    Lost {
        is_whole: bool,
    },
}

impl Removal {
    pub fn is_by_disk(self) -> bool {
        matches!(self, Removal::Lost { .. } | Removal::NameLost)
    }
}

#[derive(Default)]
pub(super) struct Trail {
    pub sent: Vec<Transfer>,
    pub received: Vec<Transfer>,
    pub copies: Vec<FileCopy>,
    /// Each with the path of the file.
    pub reads: Vec<(Sighting, String)>,
    pub prints: Vec<Sighting>,
    /// The sightings before the operation began, which belong to something else.
    pub early: u64,
    pub left_out: u64,
    start: u64,
    counts: BTreeMap<Party, usize>,
}

#[derive(Default)]
struct FileState {
    written_end: u64,
    is_rewritten: bool,
    /// The copies that it still has, each by its subject and its position there. Those from `synced` on have had no sync.
    copies: Vec<[usize; 2]>,
    synced: usize,
}

pub(super) struct Tracker {
    scanner: Scanner,
    trails: Vec<Trail>,
    files: BTreeMap<FileNumber, FileState>,
}

impl Tracker {
    pub fn new(subjects: &[Subject]) -> Tracker {
        let trail = |subject: &Subject| Trail {
            start: subject.operation.map_or(0, |write| write.call_time),
            ..Trail::default()
        };
        Tracker {
            scanner: Scanner::new(subjects.iter().map(|subject| &subject.forms[..])),
            trails: subjects.iter().map(trail).collect(),
            files: BTreeMap::new(),
        }
    }

    /// The time of the event counts from `epoch`, but that of the beginning of a sync does not.
    pub fn observe(&mut self, event: &Event, parties: &Parties, epoch: u64, is_meant: impl Fn(&Found) -> bool) {
        let Event { time, process, stack, .. } = *event;
        let seen = Sighting { time, party: parties.of(process), process, stack, excerpt: String::new() };
        match &event.action {
            Action::File { path, .. } if is_for_whitewater(path) => return,
            Action::File { file, call, .. } => self.change(*file, call, &seen),
            Action::Sync { device, file, range, begun, is_done, .. } => {
                let files = [*device, file.unwrap_or(0)]..=[*device, file.unwrap_or(u64::MAX)];
                let covers = |copy: &FileCopy| {
                    copy.seen.time + epoch <= *begun
                        && range.as_ref().is_none_or(|range| range.contains(&(copy.range.end - 1)))
                };
                for (_, state) in self.files.range_mut(files) {
                    state.sync(&mut self.trails, covers, &(seen.clone(), *is_done));
                }
            }
            _ => {}
        }
        let Tracker { scanner, trails, files } = self;
        scanner.scan(event, |found| {
            if is_meant(&found) {
                trails[found.subject].add(found, &seen, &event.action, files);
            }
        });
    }

    fn change(&mut self, file: FileNumber, call: &FileCall, seen: &Sighting) {
        let state = self.files.entry(file).or_default();
        let (range, removal) = match call {
            FileCall::Create => return *state = FileState::default(),
            FileCall::Write { offset, bytes } if *offset >= state.written_end => {
                return state.written_end = offset + bytes.len() as u64;
            }
            FileCall::Write { offset, bytes } => (*offset..offset + bytes.len() as u64, Removal::Overwritten),
            FileCall::Truncate { length } => (*length..u64::MAX, Removal::Truncated),
            FileCall::Delete => (0..u64::MAX, Removal::Deleted),
            FileCall::Read { .. } | FileCall::Rename { .. } => return,
        };
        state.is_rewritten |= removal == Removal::Overwritten;
        state.written_end = match removal {
            Removal::Overwritten => state.written_end.max(range.end),
            _ => state.written_end.min(range.start),
        };
        state.synced = 0;
        state.copies.retain(|&[subject, position]| {
            let copy = &mut self.trails[subject].copies[position];
            let is_hit = range.start < copy.range.end && copy.range.start < range.end;
            // Whitewater builds the files anew after a power failure.
            if is_hit && seen.party == copy.seen.party {
                copy.end = Some((seen.clone(), removal));
            }
            !is_hit
        });
    }

    pub fn finish(mut self, parties: &mut Parties) -> Vec<Trail> {
        self.trails.iter().for_each(|trail| trail.find_proxies(parties));
        self.trails.iter_mut().for_each(|trail| trail.pair(parties));
        self.trails
    }
}

impl FileState {
    fn sync(&mut self, trails: &mut [Trail], covers: impl Fn(&FileCopy) -> bool, sync: &(Sighting, bool)) {
        let open = &self.copies[self.synced..];
        for &[subject, position] in open {
            let copy = &mut trails[subject].copies[position];
            if copy.sync.is_none() && covers(copy) {
                copy.sync = Some(sync.clone());
            }
        }
        self.synced +=
            open.iter().take_while(|[subject, position]| trails[*subject].copies[*position].sync.is_some()).count();
    }
}

impl Trail {
    fn add(&mut self, found: Found, seen: &Sighting, action: &Action, files: &mut BTreeMap<FileNumber, FileState>) {
        if seen.time < self.start {
            return self.early += 1;
        }
        let count = self.counts.entry(seen.party).or_default();
        if *count == SIGHTINGS_MAX {
            return self.left_out += 1;
        }
        *count += 1;
        let Found { subject, range, excerpt, .. } = found;
        let seen = Sighting { excerpt, ..seen.clone() };
        match action {
            Action::Send(flow, bytes) => {
                self.sent.push(Transfer { text: readable(bytes), seen, flow: *flow, offset: range.start, read: None })
            }
            Action::Receive(flow, _) => {
                self.received.push(Transfer { text: String::new(), seen, flow: *flow, offset: range.start, read: None })
            }
            Action::File { path, call: FileCall::Read { .. }, .. } => self.reads.push((seen, short(path))),
            Action::File { file, path, .. } => {
                let state = files.entry(*file).or_default();
                state.copies.push([subject, self.copies.len()]);
                let is_in_log = !state.is_rewritten && in_data(path).is_some();
                self.copies.push(FileCopy {
                    seen,
                    file: *file,
                    path: short(path),
                    range,
                    is_in_log,
                    sync: None,
                    end: None,
                });
            }
            _ => self.prints.push(seen),
        }
    }

    /// The timeline names the two connections of a proxy only once their link is healthy. Otherwise, their bytes show them.
    fn find_proxies(&self, parties: &mut Parties) {
        let is_of_proxy = |other: &&Transfer| other.seen.party == Party::Clients && other.flow.id.is_from_opener();
        for taken in self.received.iter().filter(is_of_proxy) {
            let is_next =
                |other: &&Transfer| other.seen.time >= taken.seen.time && other.seen.excerpt == taken.seen.excerpt;
            let is_free =
                |other: &&Transfer| other.seen.process == taken.seen.process && !parties.is_from_proxy(other.flow.id);
            if parties.arrival(taken.flow.id) == taken.flow.id
                && let Some(passed) = self.sent.iter().filter(is_of_proxy).filter(is_next).find(is_free)
            {
                parties.add_relay(taken.flow.id, passed.flow.id);
            }
        }
    }

    /// A connection keeps the offsets of its bytes. Otherwise, a receipt belongs to the last message before it.
    fn pair(&mut self, parties: &Parties) {
        self.sent.retain(|message| !parties.is_from_proxy(message.flow.id));
        let mut by_flow = BTreeMap::<_, Vec<&mut Transfer>>::new();
        self.sent.iter_mut().for_each(|sent| by_flow.entry(parties.arrival(sent.flow.id)).or_default().push(sent));
        for receipt in &self.received {
            let is_exact = receipt.flow.id.is_stream() && !parties.is_from_proxy(receipt.flow.id);
            let mut earlier = by_flow.get_mut(&receipt.flow.id).into_iter().flatten();
            let fits = |message: &Transfer| message.read.is_none() && message.seen.time <= receipt.seen.time;
            if let Some(sent) =
                earlier.rfind(|message| fits(message) && (!is_exact || message.offset == receipt.offset))
            {
                sent.read = Some((receipt.seen.time, receipt.seen.party));
            }
        }
    }

    /// Marks the copies whose writes the disk of a node has lost up to a time.
    pub fn add_losses(&mut self, party: Party, record: &FileRecord, epoch: u64, until: u64) {
        for copy in self.copies.iter_mut().filter(|copy| copy.seen.party == party) {
            if let Some((time, removal)) = copy.loss(record, epoch).filter(|(time, _)| *time <= until) {
                copy.end = Some((Sighting { time, stack: 0, excerpt: String::new(), ..copy.seen }, removal));
            }
        }
    }

    /// Returns when a party has read each message, with its sending.
    pub fn arrivals(&self, party: Party) -> impl Iterator<Item = (u64, &Sighting)> {
        self.sent.iter().filter_map(move |sent| Some((sent.read.filter(|(_, to)| *to == party)?.0, &sent.seen)))
    }

    pub fn sightings(&self) -> impl Iterator<Item = &Sighting> {
        let transfers = self.sent.iter().chain(&self.received).map(|transfer| &transfer.seen);
        let in_files = self.copies.iter().map(|copy| &copy.seen).chain(self.reads.iter().map(|(seen, _)| seen));
        transfers.chain(in_files).chain(&self.prints)
    }

    /// Returns the copies that a disk has lost, and those that were the last one of their node when it removed them.
    pub fn losses(&self) -> impl Iterator<Item = (&FileCopy, &Sighting, Removal)> {
        let ended =
            self.copies.iter().filter_map(|copy| copy.end.as_ref().map(|(seen, removal)| (copy, seen, *removal)));
        ended.filter(|(_, seen, removal)| {
            let remains = |other: &FileCopy| other.seen.party == seen.party && other.exists_at(seen.time);
            removal.is_by_disk() || (self.left_out == 0 && !self.copies.iter().any(remains))
        })
    }
}

impl FileCopy {
    /// Returns when the disk has lost the write of this copy, or a name of its file.
    fn loss(&self, record: &FileRecord, epoch: u64) -> Option<(u64, Removal)> {
        // The disk hears of a write before its call returns. The record may lack it, and have a later one at the same place.
        let written = self.seen.time + epoch;
        let next = [self.sync.as_ref().map(|(seen, _)| seen), self.end.as_ref().map(|(seen, _)| seen)];
        let next = next.into_iter().flatten().map(|seen| seen.time + epoch).min().unwrap_or(u64::MAX);
        let later = &record.operations[record.operations.partition_point(|call| call.time < written)..];
        let write = later.iter().take_while(|call| call.time < next).find(|call| {
            matches!(call.call, RecordedCall::Write { offset, length } if (offset..offset + length).contains(&(self.range.end - 1)))
                && self.path.ends_with(&call.path)
        })?;
        let is_name = |call: &FileOperation| {
            call.file == write.file
                && matches!(call.call, RecordedCall::Create | RecordedCall::Link | RecordedCall::Rename { .. })
        };
        record.losses.iter().filter(|loss| loss.time >= write.time).find_map(|loss| {
            let time = loss.time.saturating_sub(epoch);
            let removal = match loss.operations.get(&write.number) {
                Some(extent) if self.exists_at(time) => Removal::Lost { is_whole: *extent == Extent::Whole },
                _ if loss.operations.keys().filter_map(|number| record.operation(*number)).any(is_name) => {
                    Removal::NameLost
                }
                _ => return None,
            };
            Some((time, removal))
        })
    }

    pub fn is_synced_by(&self, time: u64) -> bool {
        self.sync.as_ref().is_some_and(|(sync, is_done)| *is_done && sync.time <= time)
    }

    pub fn exists_at(&self, time: u64) -> bool {
        self.seen.time <= time && self.end.as_ref().is_none_or(|(end, _)| end.time > time)
    }
}

/// Returns a path from the data directory on, if it is in one.
pub(super) fn short(path: &str) -> String {
    in_data(path).unwrap_or(path).escape_debug().to_string()
}
