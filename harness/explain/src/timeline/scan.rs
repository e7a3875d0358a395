//! Finds byte strings in the payloads of a timeline, also if a program sends or writes one in several parts.

use super::{Action, Event, FileCall, FileNumber, FlowId};
use memchr::memmem::Finder;
use std::{collections::BTreeMap, ops::Range};

/// The number of bytes that an excerpt has on each side of a string.
const CONTEXT: usize = 40;

pub struct Scanner {
    /// Each with the position of its subject.
    strings: Vec<(usize, Finder<'static>)>,
    /// The number of bytes that are kept of each source.
    overlap: usize,
    tails: BTreeMap<Source, Tail>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Sent(FlowId),
    Received(FlowId),
    Written(FileNumber),
    Read(FileNumber),
    Printed(u32),
}

#[derive(Default)]
struct Tail {
    bytes: Vec<u8>,
    end: u64,
}

pub struct Found {
    pub subject: usize,
    /// The place in the flow or in the file.
    pub range: Range<u64>,
    pub excerpt: String,
    /// The byte before it and the one after it, as far as they are known.
    pub neighbours: [Option<u8>; 2],
}

impl Scanner {
    /// Each subject has several forms, none of which is empty.
    pub fn new<'a>(subjects: impl Iterator<Item = &'a [Vec<u8>]>) -> Scanner {
        let forms = subjects.enumerate().flat_map(|(subject, forms)| forms.iter().map(move |form| (subject, form)));
        let strings = Vec::from_iter(forms.map(|(subject, form)| (subject, Finder::new(form).into_owned())));
        let overlap = strings.iter().map(|(_, finder)| finder.needle().len().saturating_sub(1)).max().unwrap_or(0);
        Scanner { strings, overlap, tails: BTreeMap::new() }
    }

    /// Calls `report` for each string that ends in the payload of this event.
    pub fn scan(&mut self, event: &Event, mut report: impl FnMut(Found)) {
        let start_of = |flow: FlowId| (!flow.is_stream()).then_some(0);
        let (source, offset, bytes) = match &event.action {
            Action::Send(flow, bytes) => (Source::Sent(flow.id), start_of(flow.id), bytes),
            Action::Receive(flow, bytes) => (Source::Received(flow.id), start_of(flow.id), bytes),
            Action::File { file, call: FileCall::Write { offset, bytes }, .. } => {
                (Source::Written(*file), Some(*offset), bytes)
            }
            Action::File { file, call: FileCall::Read { offset, bytes }, .. } => {
                (Source::Read(*file), Some(*offset), bytes)
            }
            Action::Print(bytes) => (Source::Printed(event.process), None, bytes),
            Action::Close(flow) => {
                self.tails.remove(&Source::Sent(flow.id));
                self.tails.remove(&Source::Received(flow.id.reversed()));
                return;
            }
            _ => return,
        };
        let tail = self.tails.entry(source).or_default();
        if let Some(end) = offset.filter(|offset| *offset != tail.end) {
            *tail = Tail { bytes: Vec::new(), end };
        }
        let old = tail.bytes.len();
        let all = [&tail.bytes[..], bytes].concat();
        for (subject, finder) in &self.strings {
            let length = finder.needle().len();
            let mut from = (old + 1).saturating_sub(length);
            while let Some(start) = finder.find(&all[from..]).map(|distance| from + distance) {
                let shown = start.saturating_sub(CONTEXT).max(old.min(start))..all.len().min(start + length + CONTEXT);
                let offset = tail.end + start as u64 - old as u64;
                report(Found {
                    subject: *subject,
                    range: offset..offset + length as u64,
                    excerpt: excerpt(&all[shown]),
                    neighbours: [all[..start].last().copied(), all.get(start + length).copied()],
                });
                from = start + 1;
            }
        }
        *tail =
            Tail { bytes: all[all.len().saturating_sub(self.overlap)..].to_vec(), end: tail.end + bytes.len() as u64 };
    }
}

/// Returns bytes as text, with a dot for each that is no printable ASCII.
pub fn excerpt(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| if matches!(byte, b' '..=b'~') { char::from(*byte) } else { '·' }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, prelude::*};

    proptest! {
        #[test]
        fn each_occurrence_is_found_once_however_the_bytes_are_split(
            parts in vec(vec(0..2_u8, 0..6), 0..12),
            forms in vec(vec(0..2_u8, 1..5), 1..3),
        ) {
            let mut scanner = Scanner::new(forms.chunks(1));
            let mut found = Vec::new();
            for part in &parts {
                let event = Event { time: 0, process: 1, stack: 0, action: Action::Print(part.clone().into()) };
                scanner.scan(&event, |it| found.push((it.subject, it.range.start as usize)));
            }
            found.sort_unstable();
            let whole = parts.concat();
            let places = (0..forms.len()).flat_map(|subject| (0..whole.len()).map(move |start| (subject, start)));
            let expected = places.filter(|(subject, start)| whole[*start..].starts_with(&forms[*subject]));
            prop_assert_eq!(found, Vec::from_iter(expected));
        }
    }
}
