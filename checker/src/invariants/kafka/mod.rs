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
//! | `copy` | transactions that commit offsets consume each record once |
//! | `findings` | the violations, with their proofs |

mod copy;
mod findings;
mod group;
mod log;
mod partition;
mod position;
mod read;
mod transaction;

use crate::{Budget, CheckResult, Checker, Record};
use findings::Findings;
use log::Log;
use partition::History;

/// The checker for logs with groups and transactions. By default, it demands idempotent producers, and consumers that read only
/// committed records.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Kafka {
    /// Whether a retry may store a record again, or behind one that was sent later without waiting for it.
    may_repeat: bool,
    /// Whether a poll may show the records of an open or aborted transaction.
    reads_uncommitted: bool,
}

impl Kafka {
    pub const NAME: &str = "kafka";
    pub const READ_UNCOMMITTED: Kafka = Kafka { may_repeat: false, reads_uncommitted: true };
    #[doc(hidden)]
    pub const MAY_REPEAT: Kafka = Kafka { may_repeat: true, reads_uncommitted: false };
    pub const AT_LEAST_ONCE: Kafka = Kafka { may_repeat: true, reads_uncommitted: true };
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
        for partition in &history.partitions {
            let log = Log::check(&history, partition, &mut findings);
            position::check(&log, &mut findings);
            group::check(&log, &mut findings);
            copy::check(&log, &mut findings);
            sent += partition.sends.len() as u64;
            shown += partition.sends.iter().filter(|send| send.reader.is_some()).count() as u64;
            unread += log.unread;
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
