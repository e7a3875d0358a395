//! The group of a partition. It has one owner in each generation, and its committed offset is that of the last commit.
//!
//! A history need not show the commits that a library makes by itself. These never go beyond the records that were polled.

use super::{
    findings::{Findings, Shown},
    log::Log,
    partition::{At, Step},
    read::quoted,
};
use crate::{
    history::{Outcome, ProcessId},
    property::Property,
};
use rustc_hash::{FxHashMap, FxHashSet};

/// The time in which a consumer has the partition.
#[derive(Clone, Copy)]
struct Tenure {
    assigned: At,
    generation: Option<i64>,
    /// Its last operation that concerns the partition, up to the one in which it has given it up.
    last: At,
    /// The offset after the last record that it has polled and kept.
    position: Option<i64>,
}

/// A commit that has not failed.
struct Commit {
    at: At,
    offset: i64,
    is_acknowledged: bool,
    /// A library retries a commit without telling, and the first request may arrive after later commits.
    may_arrive_again: bool,
    /// Set if an owner has made it to give the partition back.
    handover: Option<Tenure>,
    /// The highest offset of this commit and the earlier ones.
    highest: i64,
}

impl Commit {
    fn new(at: At, offset: i64, outcome: Outcome) -> Commit {
        let is_acknowledged = outcome == Outcome::Ok;
        Commit { at, offset, is_acknowledged, may_arrive_again: false, handover: None, highest: offset }
    }
}

/// A read of the committed offset, the first record of a consumer that has begun there, or the commit of a consumer.
struct Sighting {
    /// The operations during which the offset was read.
    first: At,
    last: At,
    offset: i64,
    generation: Option<i64>,
    is_poll: bool,
    /// The position of its step in the partition.
    step: usize,
}

#[derive(Default)]
struct Group {
    tenures: Vec<Tenure>,
    commits: Vec<Commit>,
    sightings: Vec<Sighting>,
    /// For each step, the highest offset that the group may have committed because of it.
    reaches: Vec<i64>,
}

pub fn check<'a>(log: &Log<'a>, findings: &mut Findings<'a>) {
    let group = Group::of(log);
    group.check_owners(log, findings);
    let (mut reached, mut done, mut since) = (i64::MIN, 0, 0);
    for sighting in &group.sightings {
        // A consumer may commit a lower offset than before.
        if !matches!(log.partition.steps[sighting.step].1, Step::Commit { .. }) {
            group.check_floor(log, sighting, findings);
        }
        reached = group.reaches[done..sighting.step].iter().copied().fold(reached, i64::max);
        done = sighting.step;
        group.check_ceiling(log, sighting, (reached, since), findings);
        if sighting.is_poll {
            since = log.history.operations[sighting.first].call_time;
        }
    }
}

impl Group {
    fn of(log: &Log<'_>) -> Group {
        let Log { history, partition, .. } = *log;
        let process = |at: At| history.operations[at].process;
        let is_copier = |at: At| history.copiers.contains(&process(at));
        // The members of one group commit in the same way.
        let is_copied = partition.steps.iter().any(|(at, _)| is_copier(*at));
        // The consumers that have polled, and so commit only what they have got.
        let mut readers = FxHashSet::default();
        let mut group = Group::default();
        let mut owners = FxHashMap::<ProcessId, Tenure>::default();
        // The consumers whose next record shows the committed offset.
        let mut starts = FxHashMap::default();
        for (position, (at, step)) in partition.steps.iter().enumerate() {
            let (at, process, fate) = (*at, process(*at), history.fates[*at]);
            let mut reach = i64::MIN;
            owners.entry(process).and_modify(|tenure| tenure.last = at);
            match *step {
                Step::Poll { ref records, .. } => {
                    if let (Some(record), Some(&(first, generation))) = (records.first(), starts.get(&process)) {
                        let offset = record.offset;
                        group.sightings.push(Sighting {
                            first,
                            last: at,
                            offset,
                            generation,
                            is_poll: true,
                            step: position,
                        });
                        starts.remove(&process);
                    }
                    if let (Some(record), false) = (records.last(), is_copier(at)) {
                        reach = record.offset.saturating_add(1);
                        readers.insert(process);
                        let position = (fate == Outcome::Ok && !is_copied).then_some(reach);
                        owners.entry(process).and_modify(|tenure| tenure.position = position);
                    }
                }
                Step::Assigned { generation } => {
                    group
                        .tenures
                        .extend(owners.insert(process, Tenure { assigned: at, generation, last: at, position: None }));
                    starts.insert(process, (at, generation));
                }
                Step::Revoked | Step::Left => {
                    starts.remove(&process);
                    let tenure = owners.remove(&process);
                    if let (Step::Revoked, Some(offset)) = (step, tenure.and_then(|tenure| tenure.position)) {
                        group.add_commit(Commit { handover: tenure, ..Commit::new(at, offset, Outcome::Ok) });
                    }
                    group.tenures.extend(tenure);
                }
                Step::Rewound | Step::Moved => {
                    owners.entry(process).and_modify(|tenure| tenure.position = None);
                    if matches!(step, Step::Rewound) && fate == Outcome::Ok {
                        starts.insert(process, (at, None));
                    } else {
                        starts.remove(&process);
                        readers.remove(&process);
                    }
                }
                Step::Commit { offset, own_outcome } => {
                    let outcome =
                        own_outcome.filter(|own| fate != Outcome::Fail && *own != Outcome::Ok).unwrap_or(fate);
                    if outcome != Outcome::Fail {
                        reach = if readers.contains(&process) { reach } else { offset };
                        let may_arrive_again = own_outcome.is_none() && !history.is_transaction(at);
                        group.add_commit(Commit { may_arrive_again, ..Commit::new(at, offset, outcome) });
                    }
                    if outcome == Outcome::Ok && readers.contains(&process) {
                        group.sightings.push(Sighting::within(at, position, offset));
                    }
                }
                Step::Committed { offset } => {
                    reach = offset;
                    group.sightings.push(Sighting::within(at, position, offset));
                }
            }
            group.reaches.push(reach);
        }
        group.tenures.extend(owners.into_values());
        crate::sort::by_key(&mut group.tenures, |tenure| (tenure.generation, tenure.assigned));
        group
    }

    fn add_commit(&mut self, commit: Commit) {
        let highest = self.commits.last().map_or(commit.offset, |last| last.highest.max(commit.offset));
        self.commits.push(Commit { highest, ..commit });
    }

    /// An owner that was expelled does not know so at once, but it then has an older generation than the next one.
    fn check_owners<'a>(&self, log: &Log<'a>, findings: &mut Findings<'a>) {
        let Log { history, partition, .. } = *log;
        for [one, other] in self.tenures.array_windows() {
            let Some(generation) = one.generation.filter(|_| one.generation == other.generation) else { continue };
            let overlaps = history.is_before(one.assigned, other.last) && history.is_before(other.assigned, one.last);
            let [first, second] = [one, other].map(|tenure| history.operations[tenure.assigned].process);
            if overlaps && first != second {
                findings.accuse(partition, Property::TwoOwners, || {
                    let what =
                        format!("the processes {first} and {second} were both its owner in generation {generation}");
                    let assigned = |tenure: &Tenure| {
                        (tenure.assigned, format!("get {} in generation {generation}", partition.name))
                    };
                    let kept = |tenure: &Tenure| (tenure.last, format!("still have {}", partition.name));
                    (what, vec![assigned(one), assigned(other), kept(one), kept(other)])
                });
            }
        }
    }

    /// The offset is not below that of an acknowledged commit, unless a lower one may have come later.
    fn check_floor<'a>(&self, log: &Log<'a>, sighting: &Sighting, findings: &mut Findings<'a>) {
        let Log { history, partition, .. } = *log;
        let begun =
            &self.commits[..self.commits.partition_point(|commit| !history.is_before(sighting.last, commit.at))];
        let is_earlier = |commit: &Commit| {
            // A group gives a partition away only after its owner has given it back.
            let generations = commit.handover.and_then(|tenure| tenure.generation).zip(sighting.generation);
            let is_handover =
                generations.is_some_and(|(old, new)| old < new) && !history.is_before(sighting.first, commit.at);
            is_handover
                || history.was_shown_before(commit.at, sighting.first)
                || history.is_before(commit.at, sighting.first)
        };
        let mut recent = begun.iter().rev().take_while(|commit| commit.highest > sighting.offset);
        let Some(higher) = recent.find(|it| it.is_acknowledged && it.offset > sighting.offset && is_earlier(it)) else {
            return;
        };
        let may_be_later = |commit: &Commit| !commit.is_acknowledged || !history.is_before(commit.at, higher.at);
        if begun.iter().any(|commit| commit.offset <= sighting.offset && may_be_later(commit)) {
            return;
        }
        let is_seen = |it: &Commit| it.offset <= sighting.offset && log.between(it.offset, sighting.offset).is_empty();
        if begun.iter().any(|commit| commit.may_arrive_again && is_seen(commit)) {
            return findings.allow("returns_to_an_earlier_commit");
        }
        let property = if sighting.is_poll { Property::RepeatedMessage } else { Property::CommittedOffset };
        findings.accuse(partition, property, || {
            let (process, offset, name) = (history.operations[higher.at].process, higher.offset, &partition.name);
            let (deed, step) = match higher.handover {
                Some(_) => {
                    (format!("given it back with all before offset {offset} committed"), format!("give {name} back"))
                }
                None => (format!("committed offset {offset}"), format!("commit offset {offset} of {name}")),
            };
            let (seen, mut steps) = sighting.shown(log);
            steps.push((higher.at, step));
            steps.extend(history.shown_fate(higher.at));
            (format!("{seen}, although process {process} had {deed}"), steps)
        });
    }

    /// Accuses a sighting if the group has passed a record that no consumer has polled or committed. `reached` is the highest
    /// offset that the earlier steps allow. An unanswered poll that was open after `since` may have got that record.
    fn check_ceiling<'a>(
        &self,
        log: &Log<'a>,
        sighting: &Sighting,
        (reached, since): (i64, u64),
        findings: &mut Findings<'a>,
    ) {
        let Log { history, partition, .. } = *log;
        let later = partition.steps.iter().zip(&self.reaches).skip(sighting.step);
        let concurrent = later.take_while(|((at, _), _)| !history.is_before(sighting.last, *at));
        let reached = concurrent.filter(|((at, _), _)| *at != sighting.last).map(|(_, it)| *it).fold(reached, i64::max);
        let Some(entry) = log.between(reached, sighting.offset).first() else {
            // Markers and aborted records may fill the log up to there.
            if sighting.offset > reached.max(log.end()) {
                findings.allow("committed_offsets_beyond_the_last_record");
            }
            return;
        };
        if history.may_hide_records(since, sighting.last) {
            return findings.allow("skips_after_a_poll_without_an_answer");
        }
        let property = if sighting.is_poll { Property::SkippedMessage } else { Property::CommittedOffset };
        findings.accuse(partition, property, || {
            let (seen, mut steps) = sighting.shown(log);
            steps.push(log.shown(entry));
            let (value, offset) = (quoted(entry.record.value), entry.record.offset);
            (format!("{seen}, although the group had not consumed {value} at offset {offset}"), steps)
        });
    }
}

impl Sighting {
    fn within(at: At, step: usize, offset: i64) -> Sighting {
        Sighting { first: at, last: at, offset, generation: None, is_poll: false, step }
    }

    fn shown(&self, log: &Log<'_>) -> (String, Vec<Shown>) {
        let (name, offset) = (&log.partition.name, self.offset);
        let (process, step) = (log.history.operations[self.last].process, &log.partition.steps[self.step].1);
        match (step, step.records().first()) {
            (Step::Commit { .. }, _) => {
                let commit = (self.last, format!("commit offset {offset} of {name}"));
                (format!("process {process} committed offset {offset}"), vec![commit])
            }
            (_, Some(record)) => {
                let start = (self.first, format!("begin {name} at its committed offset"));
                (
                    format!("process {process} began at offset {offset}"),
                    vec![start, log.partition.shown_read(self.last, record)],
                )
            }
            (_, None) => {
                let offset = if offset < 0 { "none".to_owned() } else { offset.to_string() };
                let read = (self.last, format!("read the committed offset of {name} → {offset}"));
                (format!("the committed offset was {offset}"), vec![read])
            }
        }
    }
}
