//! Decides the transactions whose outcome their clients did not learn, and finds those that have read each other.

use super::{
    findings::Findings,
    partition::{At, History},
};
use crate::{
    history::{EventIndex, Outcome},
    property::Property,
};

/// A transaction has committed if one of its records was read as committed. It has aborted if the audits lack all of them.
pub fn decide_fates(history: &mut History<'_>) {
    // For each operation that has sent: whether an audit has looked for each of its records.
    let mut is_audited = vec![None; history.operations.len()];
    // For each operation: the end of the first read of one of its records.
    let mut first_reads = vec![EventIndex::MAX; history.operations.len()];
    for (key, partition) in history.partitions.iter().enumerate() {
        for (position, send) in partition.sends.iter().enumerate() {
            if let Some(end) = history.proof_of(partition, send).map(|proof| history.end(proof))
                && (end < first_reads[send.at] || history.shown_sends[send.at].is_none())
            {
                first_reads[send.at] = end;
                history.shown_sends[send.at] = Some((key, position));
            }
            let has_later_audit = partition.audit.as_ref().is_some_and(|(audit, _)| *audit > send.at);
            *is_audited[send.at].get_or_insert(true) &= has_later_audit;
        }
    }
    for (at, is_audited) in is_audited.into_iter().enumerate() {
        if history.fates[at] != Outcome::Info {
            continue;
        }
        if history.shown_sends[at].is_some() {
            history.fates[at] = Outcome::Ok;
        } else if history.is_transaction(at) && is_audited == Some(true) {
            history.fates[at] = Outcome::Fail;
        }
    }
}

/// One operation has polled a record of another one.
#[derive(Clone, Copy)]
struct Read {
    writer: At,
    reader: At,
    partition: usize,
    send: usize,
}

/// A transaction commits after its polls, and only then can its records be polled. So these reads have no cycle.
pub fn check_cycles<'a>(history: &'a History<'a>, findings: &mut Findings<'a>) {
    if history.promise.reads_uncommitted {
        return;
    }
    let (own, others): (Vec<Read>, Vec<Read>) =
        reads_between_transactions(history).into_iter().partition(|read| read.writer == read.reader);
    let steps = |read: &Read| {
        let partition = &history.partitions[read.partition];
        let mut polled = partition.polled().filter(|(at, record)| *at == read.reader && record.send == Some(read.send));
        let (at, record) = polled.next().expect("the read comes from this record");
        [partition.shown_send(&partition.sends[read.send]), partition.shown_read(at, record)]
    };
    for read in &own {
        findings.accuse(&history.partitions[read.partition], Property::PrecommittedRead, || {
            ("a transaction has polled its own record, before it could commit".to_owned(), steps(read).to_vec())
        });
    }
    if let Some(cycle) = find_cycle(&others, history.operations.len()) {
        findings.accuse(&history.partitions[cycle[0].partition], Property::G1c, || {
            let what = format!("each of {} transactions has polled a record of the next one, in a circle", cycle.len());
            (what, cycle.iter().flat_map(steps).collect())
        });
    }
}

fn reads_between_transactions(history: &History<'_>) -> Vec<Read> {
    let mut reads = Vec::<Read>::new();
    for (position, partition) in history.partitions.iter().enumerate() {
        for (reader, record) in partition.polled().filter(|(at, _)| history.is_transaction(*at)) {
            let Some(send) = record.send else { continue };
            let writer = partition.sends[send].at;
            let is_known = reads.last().is_some_and(|last| (last.writer, last.reader) == (writer, reader));
            if history.is_transaction(writer) && !is_known {
                reads.push(Read { writer, reader, partition: position, send });
            }
        }
    }
    reads
}

/// Repeatedly removes each transaction whose records no remaining transaction has polled. Each remaining transaction then has a
/// remaining reader, so a walk from writer to reader ends in a cycle.
fn find_cycle(reads: &[Read], operations: usize) -> Option<Vec<Read>> {
    let mut reads = reads.to_vec();
    crate::sort::by_number(&mut reads, |read| read.reader as u64);
    let mut readers = vec![0_usize; operations];
    for read in &reads {
        readers[read.writer] += 1;
    }
    let mut unread = Vec::from_iter((0..operations).filter(|at| readers[*at] == 0));
    while let Some(at) = unread.pop() {
        let first = reads.partition_point(|read| read.reader < at);
        for read in reads[first..].iter().take_while(|read| read.reader == at) {
            readers[read.writer] -= 1;
            if readers[read.writer] == 0 {
                unread.push(read.writer);
            }
        }
    }
    reads.retain(|read| readers[read.reader] > 0);
    let mut at = reads.first()?.writer;
    let mut next = vec![None; operations];
    for read in reads {
        next[read.writer] = Some(read);
    }
    let mut path = Vec::new();
    while let Some(read) = next[at].take() {
        path.push(read);
        at = read.reader;
    }
    let start = path.iter().position(|read| read.writer == at).expect("the walk ends where it has been");
    Some(path.split_off(start))
}
