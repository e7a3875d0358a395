//! Checks logs of messages with offsets, as in Kafka. Offsets may have gaps. Polls and committed offsets may be old until
//! the time for recovery is over. The check takes time linear in the length of the history, times a logarithm.
//!
//! | operation | value | result |
//! | --- | --- | --- |
//! | `send` | `[key, message]` | `[key, [offset, message]]` |
//! | `poll` | `{key: offset}` | `{key: [[offset, message], …]}` |
//! | `commit_offsets` | `{key: offset}` | the same |
//! | `list_committed_offsets` | `[key, …]` | `{key: offset}` |

mod log;
mod rules;

use super::patience::LastProgress;
use crate::{
    Backlog, Budget, CheckResult, Checker, OnPrefix, Record, Remark, Rounds, Violation, history::Invocation,
    promise::Ending, property::Property, remark::Survivor,
};
use log::{COMMIT, LIST, SEND};
use serde_json::json;
use std::time::Duration;

/// The checker for logs. No message is sent twice to one key.
#[derive(Clone, Copy, Debug, Default)]
pub struct MessageLog {
    /// How long the nodes may lag, from the first final operation on.
    pub recovery: Duration,
}

#[derive(Default)]
struct Judgement<'a> {
    keys: u64,
    messages: u64,
    /// The messages that final polls have shown.
    polled: u64,
    /// The first violation of each key.
    violations: Vec<Violation>,
    /// The operations whose answers the verdict still needs.
    needed: Vec<Invocation>,
    /// The last committed offsets that are older than an acknowledged commit.
    survivors: Vec<Survivor<'a>>,
    /// The questions for those of them that may still catch up.
    wanted: Vec<Invocation>,
}

impl MessageLog {
    pub const NAME: &str = "message-log";
    /// The property that a wrong answer to `list_committed_offsets` violates.
    pub const COMMITTED: &str = Property::CommittedOffset.name();

    fn judge<'a>(&self, record: &'a Record) -> Result<Judgement<'a>, String> {
        let ending = Ending::of(record, self.recovery, |operation| operation.f == SEND || operation.f == COMMIT);
        let logs = Vec::from_iter(log::read(&record.operations)?);
        let polled = Vec::from_iter(logs.iter().flat_map(|log| log.finally_polled(ending).into_values()));
        let progress = LastProgress { time: polled.iter().copied().max(), recovery: self.recovery };
        let mut judgement = Judgement { polled: polled.len() as u64, ..Judgement::default() };
        for log in logs {
            judgement.keys += 1;
            judgement.messages += log.sends.len() as u64;
            match rules::judge(&log, ending, progress) {
                Ok(needed) => judgement.needed.extend(needed),
                Err(violation) => judgement.violations.push(*violation),
            }
            if let Some((list, survivor)) = log.survivor(ending) {
                judgement.survivors.push(survivor);
                judgement.wanted.extend((!ending.is_late(list)).then(|| Invocation::new(LIST, json!([log.key]))));
            }
        }
        Ok(judgement)
    }
}

impl Checker for MessageLog {
    fn name(&self) -> &'static str {
        MessageLog::NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let Judgement { keys, messages, violations, needed, .. } = match self.judge(record) {
            Ok(judgement) => judgement,
            Err(reason) => return CheckResult::unfit(reason),
        };
        let result = CheckResult::of(violations, [("keys", keys), ("messages", messages)], || {
            format!(
                "no message was lost, doubled or skipped, and the committed offsets fit ({messages} in {keys} logs)"
            )
        });
        let reason = format!("{} messages or committed offsets were not read at the end", needed.len());
        let result = result.unknown_if(!needed.is_empty(), reason);
        result.not_judged_unless(messages > 0, "no message was sent")
    }

    fn rounds(&self) -> Rounds {
        Rounds::UntilDecided
    }

    fn further_operations(&self, record: &Record) -> Vec<Invocation> {
        let judgement = self.judge(record).unwrap_or_default();
        if judgement.violations.is_empty() { [judgement.needed, judgement.wanted].concat() } else { Vec::new() }
    }

    fn backlog(&self, record: &Record) -> Backlog {
        Backlog { progress: self.judge(record).unwrap_or_default().polled, ..Backlog::default() }
    }

    fn remarks(&self, record: &Record) -> Vec<Remark> {
        Vec::from_iter(Survivor::remark(&self.judge(record).unwrap_or_default().survivors, "committed offset", record))
    }
}
