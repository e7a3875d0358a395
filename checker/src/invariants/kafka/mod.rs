//! Checks what the producers and consumers of a log like Kafka's have seen. A key is a partition, and each value is sent to it
//! at most once. The subscribers of a partition are one group. The operations are those of Jepsen's Kafka workload, with further
//! steps for rebalances, commits and audits; `docs/reference/kafka.md` lists them.
//!
//! Offsets may have gaps, because markers and aborted records take some. So a rule accuses a gap only if a record is known in it.
//! Transactions may interleave their writes, as they do in Kafka.
//!
//! | file | job |
//! | --- | --- |
//! | `partition`, `read` | the steps of all operations, sorted by their partitions |
//! | `transaction` | which transactions have committed, and their cycles |
//! | `log` | the record at each offset: invented, aborted, doubled, reordered and lost ones |
//! | `position` | each consumer reads on where it has stopped |
//! | `group` | a partition has one owner, who begins at the committed offset |
//! | `coverage` | some member of a group gets each record |
//! | `copy` | transactions that commit offsets consume each record once |
//! | `findings` | the violations, with their proofs |

mod copy;
mod coverage;
mod findings;
mod group;
mod log;
mod partition;
mod position;
mod read;
mod transaction;

use crate::{Budget, CheckResult, Checker, Record, parallel};
use findings::Findings;
use log::Log;
use partition::{History, Partition};

/// The checker for logs with groups and transactions. By default, it demands idempotent producers, and consumers that read only
/// committed records.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Kafka {
    /// Whether a retry may store a record again.
    may_repeat: bool,
    /// Whether a retry may store a record behind one that was sent later without waiting for it.
    may_reorder: bool,
    /// Whether a poll may show the records of an open or aborted transaction.
    reads_uncommitted: bool,
}

impl Kafka {
    pub const NAME: &str = "kafka";
    pub const READ_UNCOMMITTED: Kafka = Kafka { may_repeat: false, may_reorder: false, reads_uncommitted: true };
    #[doc(hidden)]
    pub const MAY_REPEAT: Kafka = Kafka { may_repeat: true, may_reorder: false, reads_uncommitted: false };
    pub const AT_LEAST_ONCE: Kafka = Kafka { may_repeat: true, may_reorder: true, reads_uncommitted: true };
}

impl Checker for Kafka {
    fn name(&self) -> &'static str {
        Kafka::NAME
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let mut history = match History::read(&record.operations, *self) {
            Ok(history) => history,
            Err(reason) => return CheckResult::unfit(reason),
        };
        transaction::decide_fates(&mut history);
        let mut findings = Findings::new(&history);
        transaction::check_cycles(&history, &mut findings);
        let (mut sent, mut shown, mut unread) = (0, 0, 0);
        let partitions = Vec::from_iter(&history.partitions);
        let judged = parallel::map(&partitions, |partition| check_partition(&history, partition));
        for (partition, (own, own_unread)) in partitions.into_iter().zip(judged) {
            findings.append(own);
            sent += partition.sends.len() as u64;
            shown += partition.sends.iter().filter(|send| send.reader.is_some()).count() as u64;
            unread += own_unread;
        }
        let keys = history.partitions.len() as u64;
        let counts = [("keys", keys), ("messages", sent), ("read", shown), ("unread", unread)];
        let (violations, allowed) = findings.finish();
        let result = CheckResult::of(violations, counts, || {
            format!("no record was lost or skipped, and the offsets fit ({shown} of {sent} records were read)")
        });
        let reason = format!("{unread} of the acknowledged records may be lost: no poll or audit has reached them");
        result.unknown_if(unread > 0, reason).not_judged_unless(shown > 0, "no record was read").allowing(allowed)
    }
}

/// Returns the findings of a partition, and the number of its acknowledged records that no read has reached.
fn check_partition<'a>(history: &'a History<'a>, partition: &'a Partition<'a>) -> (Findings<'a>, u64) {
    let mut findings = Findings::new(history);
    let log = Log::check(history, partition, &mut findings);
    position::check(&log, &mut findings);
    group::check(&log, &mut findings);
    coverage::check(&log, &mut findings);
    copy::check(&log, &mut findings);
    (findings, log.unread)
}
