//! Finds out when this machine stood still, for example because its disk was overloaded. The clients then did not even notice
//! that an operation took too long. What the nodes did not do meanwhile is not their failure.

use crate::Record;
use crate::history::Operation;
use std::time::Duration;

/// How late a client may give up an operation on a busy machine, in ns.
const LATE_MAX: u64 = 1_000_000_000;

/// Returns the intervals in which the machine stood still, in ns and in order.
pub fn standstills(record: &Record) -> Vec<(u64, u64)> {
    let ended = |operation: &Operation| Some((operation.call_time, operation.end_time?));
    // The final reads have longer timeouts.
    let of_workload =
        record.operations.iter().filter(|it| record.workload_end == 0 || it.call_time <= record.workload_end);
    between(&of_workload.filter_map(ended).collect::<Vec<_>>(), record.operation_timeout)
}

/// As [`standstills`], given the start and the end of each operation. In such an interval, no operation begins or ends,
/// although one should have been given up.
fn between(operations: &[(u64, u64)], timeout: Duration) -> Vec<(u64, u64)> {
    let timeout = timeout.as_nanos() as u64;
    if timeout == 0 {
        return Vec::new();
    }
    let mut moments: Vec<u64> = operations.iter().flat_map(|(start, end)| [*start, *end]).collect();
    moments.sort_unstable();
    let silences = moments.windows(2).map(|pair| (pair[0], pair[1]));
    let is_too_long = |(from, to): &(u64, u64)| to - from > timeout.saturating_add(LATE_MAX);
    let is_waited = |(from, to): &(u64, u64)| operations.iter().any(|(start, end)| start <= from && end >= to);
    silences.filter(is_too_long).filter(is_waited).map(|(from, to)| (from + timeout, to)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_that_give_up_much_too_late_show_a_standstill() {
        const MS: u64 = 1_000_000;
        let of = |operations: &[(u64, u64)], timeout| {
            let operations: Vec<_> = operations.iter().map(|(start, end)| (start * MS, end * MS)).collect();
            between(&operations, Duration::from_millis(timeout))
        };
        let operations = [(0, 500), (100, 1500), (3000, 12_500), (3030, 12_510), (20_000, 20_010)];
        assert_eq!(of(&operations, 500), [(3530 * MS, 12_500 * MS)], "later, no client waited");
        assert_eq!(of(&operations, 10_000), []);
        assert_eq!(of(&operations, 0), [], "it is not known how long clients wait");
        assert_eq!(of(&[(0, 10), (20, 4000), (1500, 1600), (3000, 3100)], 500), [], "one client was slow");
    }
}
