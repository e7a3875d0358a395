//! The record at each offset of a partition, as acknowledgements, polls and the audit show it.

use super::{
    findings::{Findings, Shown},
    partition::{At, History, Partition, Polled, Sent, ValueKey},
    read::quoted,
};
use crate::{history::Outcome, property::Property};
use rustc_hash::FxHashMap;

pub struct Log<'a> {
    pub history: &'a History<'a>,
    pub partition: &'a Partition<'a>,
    /// The records that each consumer has to get, by their offsets. Each was read, and its send has not failed.
    records: Vec<Entry<'a>>,
    /// The number of acknowledged records of which no read shows whether they are there.
    pub unread: u64,
}

/// A record, with the operation that shows it at its offset.
#[derive(Clone, Copy)]
pub struct Entry<'a> {
    pub record: Polled<'a>,
    at: At,
    is_read: bool,
}

impl<'a> Log<'a> {
    pub fn check(history: &'a History<'a>, partition: &'a Partition<'a>, findings: &mut Findings<'a>) -> Log<'a> {
        let mut log = Log { history, partition, records: Vec::new(), unread: 0 };
        for (at, record) in partition.reads() {
            log.check_origin(at, record, findings);
        }
        let entries = log.entries(findings);
        let places = log.places(&entries, findings);
        log.check_senders(&places, findings);
        log.check_real_time(&entries, &places, findings);
        log.check_losses(findings);
        let is_due = |send: &Sent<'_>| send.reader.is_some() && history.fate(send) != Outcome::Fail;
        log.records = entries;
        log.records.retain(|entry| entry.is_read && entry.record.send.is_some_and(|at| is_due(&partition.sends[at])));
        log
    }

    /// Returns the records from one offset on, and before another.
    pub fn between(&self, first: i64, end: i64) -> &[Entry<'a>] {
        if first >= end {
            return &[];
        }
        let [first, end] = [first, end].map(|offset| self.records.partition_point(|it| it.record.offset < offset));
        &self.records[first..end]
    }

    /// Returns the offset after the last record that each consumer has to get.
    pub fn end(&self) -> i64 {
        self.records.last().map_or(0, |last| last.record.offset.saturating_add(1))
    }

    pub fn shown(&self, entry: &Entry<'_>) -> Shown {
        match entry.record.send {
            Some(send) if !entry.is_read => self.partition.shown_send(&self.partition.sends[send]),
            _ => self.partition.shown_read(entry.at, &entry.record),
        }
    }

    fn check_origin(&self, at: At, record: &Polled<'a>, findings: &mut Findings<'a>) {
        let Log { history, partition, .. } = *self;
        let Some(send) = record.send.map(|position| &partition.sends[position]) else {
            return self.accuse_foreign(at, record, findings);
        };
        let proof = |what: &str| {
            let steps = vec![partition.shown_send(send), partition.shown_read(at, record)];
            (format!("{} was read {what}", quoted(record.value)), steps)
        };
        let has_failed = send.own_outcome.unwrap_or(history.operations[send.at].outcome) == Outcome::Fail;
        let is_audit = partition.audit.as_ref().is_some_and(|(audit, _)| *audit == at);
        if history.is_before(at, send.at) {
            findings.accuse(partition, Property::ImpossibleValue, || proof("before a client began to send it"));
        } else if has_failed && history.promise.reads_uncommitted && !is_audit && send.own_outcome.is_none() {
            findings.allow("aborted_reads");
        } else if has_failed {
            findings.accuse(partition, Property::G1a, || proof("although its send had failed or was aborted"));
        }
    }

    fn accuse_foreign(&self, at: At, record: &Polled<'a>, findings: &mut Findings<'a>) {
        let sent_to =
            |other: &'a Partition<'a>| Some((other, &other.sends[*other.by_value.get(&ValueKey::of(record.value))?]));
        let mut elsewhere = self.history.partitions.iter().filter_map(sent_to);
        let (value, read) = (|| quoted(record.value), || self.partition.shown_read(at, record));
        // A value that many partitions have says nothing about its source.
        match (elsewhere.next(), elsewhere.next()) {
            (Some((other, send)), None) if !self.history.is_before(at, send.at) => {
                findings.accuse(self.partition, Property::MisroutedMessage, || {
                    let what = format!("{} was read, which was sent only to `{}`", value(), other.name);
                    (what, vec![other.shown_send(send), read()])
                });
            }
            _ => findings.accuse(self.partition, Property::ImpossibleValue, || {
                (format!("{} was read, which no client had sent there", value()), vec![read()])
            }),
        }
    }

    /// Returns each pair of an offset and a value once, by their offsets.
    fn entries(&self, findings: &mut Findings<'a>) -> Vec<Entry<'a>> {
        let mut all = Vec::from_iter(self.partition.reads().map(|(at, it)| Entry { record: *it, at, is_read: true }));
        for (position, send) in self.partition.sends.iter().enumerate() {
            if let (Some(offset), Outcome::Ok) = (send.offset, self.history.fate(send)) {
                let record = Polled { offset, value: send.value, send: Some(position) };
                all.push(Entry { record, at: send.at, is_read: false });
            }
        }
        all.sort_by_key(|entry| entry.record.offset);
        all.dedup_by(|Entry { record: next, .. }, Entry { record: kept, .. }| {
            (next.offset, next.send) == (kept.offset, kept.send) && (next.send.is_some() || next.value == kept.value)
        });
        for [one, other] in all.array_windows().filter(|[one, other]| one.record.offset == other.record.offset) {
            findings.accuse(self.partition, Property::InconsistentOffset, || {
                let [first, second] = [one, other].map(|entry| quoted(entry.record.value));
                let what = format!("offset {} has both {first} and {second}", one.record.offset);
                (what, vec![self.shown(one), self.shown(other)])
            });
        }
        all
    }

    /// Returns the first entry of each send.
    fn places<'b>(&self, entries: &'b [Entry<'a>], findings: &mut Findings<'a>) -> Vec<Option<&'b Entry<'a>>> {
        let mut places = vec![None; self.partition.sends.len()];
        for entry in entries {
            let Some(send) = entry.record.send else { continue };
            let first: &Entry<'_> = places[send].get_or_insert(entry);
            if first.record.offset == entry.record.offset {
                continue;
            }
            if self.history.promise.may_repeat {
                findings.allow("duplicates");
                for copy in [first, entry] {
                    self.check_copy(copy, findings);
                }
                continue;
            }
            findings.accuse(self.partition, Property::DuplicatedMessage, || {
                let (value, [one, other]) = (quoted(entry.record.value), [first, entry].map(|it| it.record.offset));
                (
                    format!("{value} has both offset {one} and offset {other}"),
                    vec![self.shown(first), self.shown(entry)],
                )
            });
        }
        places
    }

    /// A record may have several copies, but each one that was seen has to stay.
    fn check_copy(&self, copy: &Entry<'a>, findings: &mut Findings<'a>) {
        let Log { history, partition, .. } = *self;
        let Some((audit, records)) = &partition.audit else { return };
        let Polled { offset, value, .. } = copy.record;
        if history.is_before(copy.at, *audit) && records.binary_search_by_key(&offset, |it| it.offset).is_err() {
            findings.accuse(partition, Property::LostMessage, || {
                let lacking = (*audit, format!("audit {} → no offset {offset}", partition.name));
                let what = format!("{} had offset {offset}, but the audit lacks it there", quoted(value));
                (what, vec![self.shown(copy), lacking])
            });
        }
    }

    /// A log only grows, so a record comes behind each one whose offset was acknowledged before its send began.
    fn check_real_time(&self, entries: &[Entry<'a>], places: &[Option<&Entry<'a>>], findings: &mut Findings<'a>) {
        let Log { history, partition, .. } = *self;
        // Among the records at lower offsets, the one whose send began last.
        let mut latest = None::<(&Sent<'_>, &Entry<'_>)>;
        for entry in entries {
            let Some(position) = entry.record.send else { continue };
            let send = &partition.sends[position];
            let is_first = places[position].is_some_and(|first| first.record.offset == entry.record.offset);
            let is_acknowledged = send.offset.is_some() && history.operations[send.at].outcome == Outcome::Ok;
            if let Some((later, lower)) = latest.filter(|(_, lower)| lower.record.offset < entry.record.offset)
                && is_first
                && is_acknowledged
                && history.is_before(send.at, later.at)
            {
                findings.accuse(partition, Property::OrderOfOffsets, || {
                    let [first, second] = [send, later].map(|send| quoted(send.value));
                    let [high, low] = [entry, lower].map(|entry| entry.record.offset);
                    let what = format!("{first} had offset {high} before {second} was sent, but that got offset {low}");
                    (what, vec![partition.shown_send(send), partition.shown_send(later), self.shown(lower)])
                });
            }
            if latest.is_none_or(|(later, _)| later.at < send.at) {
                latest = Some((send, entry));
            }
        }
    }

    /// The records of one producer keep their order. One whose own outcome is unknown may arrive at any time.
    fn check_senders(&self, places: &[Option<&Entry<'a>>], findings: &mut Findings<'a>) {
        let Log { history, partition, .. } = *self;
        let mut highest = FxHashMap::default();
        for (send, place) in partition.sends.iter().zip(places) {
            let Some(place) = *place else { continue };
            if send.own_outcome.is_some() || history.fates[send.at] == Outcome::Fail {
                continue;
            }
            let process = history.operations[send.at].process;
            let (before, higher) = *highest.entry(process).or_insert((send, place));
            if higher.record.offset <= place.record.offset {
                highest.insert(process, (send, place));
            } else if before.at == send.at && history.promise.may_reorder {
                findings.allow("reordered_sends");
            } else {
                findings.accuse(partition, Property::OrderOfOffsets, || {
                    let [first, second] = [before, send].map(|send| quoted(send.value));
                    let [high, low] = [higher, place].map(|entry| entry.record.offset);
                    let what = format!(
                        "process {process} sent {first} before {second}, but their offsets are {high} and {low}"
                    );
                    (
                        what,
                        vec![
                            partition.shown_send(before),
                            partition.shown_send(send),
                            self.shown(higher),
                            self.shown(place),
                        ],
                    )
                });
            }
        }
    }

    /// An audit shows all that is lost. Without one, a record is lost if the polls have gone past it.
    fn check_losses(&mut self, findings: &mut Findings<'a>) {
        let Log { history, partition, .. } = *self;
        // The records with which the polls have come further than before.
        let mut furthest = Vec::<(At, &Polled<'_>)>::new();
        for (at, record) in partition.polled().filter(|(_, record)| record.send.is_some()) {
            if furthest.last().is_none_or(|(_, last)| last.offset < record.offset) {
                furthest.push((at, record));
            }
        }
        for (position, send) in partition.sends.iter().enumerate().filter(|(_, send)| !send.is_audited) {
            let is_due = history.fate(send) == Outcome::Ok;
            // An application may commit the rest of a transaction, if it knows of the failure.
            if !is_due && history.is_transaction(send.at) && history.fates[send.at] == Outcome::Ok {
                findings.allow("failed_sends_of_committed_transactions");
            }
            let reader =
                send.reader.filter(|_| !history.promise.reads_uncommitted && history.fate(send) != Outcome::Fail);
            let audit = partition.audit.as_ref().map(|(audit, _)| *audit).filter(|audit| {
                is_due && self.is_due_before(send, *audit) || reader.is_some_and(|poll| history.is_before(poll, *audit))
            });
            if let Some(audit) = audit {
                let lacking = || (audit, format!("audit {} → no {}", partition.name, quoted(send.value)));
                self.accuse_loss(position, ("the audit lacks it", lacking), findings);
            } else if is_due && send.reader.is_none() {
                let later =
                    send.offset.and_then(|offset| furthest.get(furthest.partition_point(|it| it.1.offset <= offset)));
                let sent = history.operations[send.at].call_time;
                match later.filter(|(at, _)| !history.may_hide_records(sent, *at)) {
                    Some(&(at, record)) => {
                        let evidence = "no poll shows it, although one shows a later offset";
                        self.accuse_loss(position, (evidence, || partition.shown_read(at, record)), findings);
                    }
                    None => self.unread += 1,
                }
            }
        }
    }

    /// Returns whether a record that has to be in the log was there when an audit began.
    fn is_due_before(&self, send: &Sent<'_>, audit: At) -> bool {
        let history = self.history;
        let proof = history.shown_sends[send.at].and_then(|(key, other)| history.partitions[key].sends[other].reader);
        history.is_before(send.at, audit) || proof.is_some_and(|read| read == audit || history.is_before(read, audit))
    }

    fn accuse_loss(&self, position: usize, evidence: (&str, impl FnOnce() -> Shown), findings: &mut Findings<'a>) {
        let Log { history, partition, .. } = *self;
        let (send, (words, read)) = (&partition.sends[position], evidence);
        let is_acknowledged = history.operations[send.at].outcome == Outcome::Ok && send.own_outcome.is_none();
        let sibling = history.shown_sends[send.at].filter(|_| send.reader.is_none());
        let is_torn = sibling.is_some() && history.is_transaction(send.at);
        let property = if is_torn { Property::TornTransaction } else { Property::LostMessage };
        findings.accuse(partition, property, || {
            let mut steps = vec![partition.shown_send(send), read()];
            let reason = match sibling {
                Some((key, other)) if is_torn || !is_acknowledged => {
                    let of_other = &history.partitions[key];
                    steps.extend([of_other.shown_send(&of_other.sends[other]), of_other.shown_reader(other)]);
                    format!("was sent together with {}, which was read", quoted(of_other.sends[other].value))
                }
                _ if send.reader.is_some() => {
                    steps.push(partition.shown_reader(position));
                    "was polled".to_owned()
                }
                _ if history.is_transaction(send.at) => "was sent in a transaction whose commit succeeded".to_owned(),
                _ => "was acknowledged".to_owned(),
            };
            (format!("{} {reason}, but {words}", quoted(send.value)), steps)
        });
    }
}
