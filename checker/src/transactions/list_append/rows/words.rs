//! Describes the anomalies and the dependencies of steps on rows.

use super::{Meaning, overlooking};
use crate::transactions::anomaly::Anomaly;
use crate::transactions::explain::{self, finding};
use crate::transactions::findings::Finding;
use crate::transactions::graph::reason;
use crate::transactions::history::rows::RowStep;
use crate::transactions::history::{History, Op};
use crate::transactions::list_append::Lists;

pub fn deleted_twice(history: &History, key: u32, deleters: [u32; 2]) -> Finding {
    let name = history.key_text(key);
    let summary = format!("T1 and T2 both deleted the row {name}");
    let because = format!("All appends to {name} were over before either began, so the second had no row to delete.");
    finding(Anomaly::DuplicateDeletion, key, deleters.into(), summary, because)
}

/// Describes an answer that no order explains. `failed` is a failed transaction that appended to the row.
pub fn wrong(history: &History, anomaly: Anomaly, id: u32, step: RowStep, failed: Option<u32>) -> Finding {
    let (name, found) = (history.key_text(step.key), history.found_text(step));
    let mut transactions = vec![id];
    let (summary, because) = match anomaly {
        Anomaly::Internal => return explain::internal(history, anomaly, id, step.key),
        Anomaly::PredicateMismatch => (
            format!("T1 selected {name} with {}, which does not fit its predicate", history.selected_text(id, step)),
            format!("The row must have one of the keys that T1 asked for, and a length of at least {}.", step.length),
        ),
        Anomaly::AbortedRead => {
            transactions.extend(failed);
            (
                format!("T1 {found}, to which T2 appended although it failed"),
                format!("Each other transaction that appended to {name} failed."),
            )
        }
        Anomaly::FutureRead => (
            format!("T1 {found} before it created it itself"),
            format!("No other transaction appended to {name} before T1."),
        ),
        _ => (format!("T1 {found}, which no transaction created"), format!("No transaction appends to {name}.")),
    };
    finding(anomaly, step.key, transactions, summary, because)
}

impl Lists<'_> {
    /// As [`Lists::why`], for the dependencies that steps on rows add.
    pub fn why_by_rows(&self, (from, to): (u32, u32), why: u8, (one, other): (&str, &str)) -> Option<(u32, String)> {
        let history = self.history;
        let is_seen = why & reason::WR != 0;
        let (reader, writer, names) = if is_seen { (to, from, (other, one)) } else { (from, to, (one, other)) };
        for (index, &step) in history.rows(reader).iter().enumerate() {
            let (row, meaning) = (self.row(step.key), self.meaning(reader, index));
            let fits = match meaning {
                Meaning::Exists { creator } if why == reason::WR => creator == Some(writer),
                Meaning::DeletedOrStale => why == reason::WR | reason::REALTIME && row.deleter == Some(writer),
                _ if why != overlooking(step) => false,
                Meaning::Exists { .. } => row.deleter == Some(writer),
                Meaning::Before(version) => history.version_of(version).writer == writer,
                Meaning::BeforeUnread => row.unread.contains(&writer),
                _ => false,
            };
            if fits {
                return Some((step.key, self.step_reason(step, meaning, is_seen, names)));
            }
        }
        let is_deleted = |op: &&Op| history.rows(to).iter().any(|step| step.key == op.key() && step.has_deleted());
        history.ops(from).iter().filter(is_deleted).find_map(|&op| {
            let name = history.key_text(op.key());
            let did = match (op, why) {
                (Op::Write { version, .. }, reason::WW) => format!("appended {} to", history.version_text(version)),
                (Op::List { start, len, .. }, reason::RW) => {
                    format!("read {} from", history.list_text(history.elements(start, len)))
                }
                _ => return None,
            };
            Some((op.key(), format!("{one} {did} {name} before {other} deleted that row")))
        })
    }

    /// Says why a step came after a write (`is_seen`), or before it.
    pub fn step_reason(
        &self,
        step: RowStep,
        meaning: Meaning,
        is_seen: bool,
        (reader, writer): (&str, &str),
    ) -> String {
        let rest = match meaning {
            Meaning::Exists { .. } if is_seen => format!("which {writer} created"),
            Meaning::Exists { .. } => format!("which {writer} deleted"),
            Meaning::DeletedOrStale => {
                format!("so it saw {writer}'s deletion: such a row had been committed before {reader} began")
            }
            Meaning::Before(version) => {
                let element = self.history.version_text(version);
                format!("so it missed {writer}'s append of {element}, which is element {} of that row", step.length)
            }
            _ => format!("so it missed {writer}'s append, after which there was such a row"),
        };
        format!("{reader} {}, {rest}", self.history.found_text(step))
    }
}
