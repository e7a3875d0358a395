//! Maelstrom's demands on the outcomes of requests: each type succeeds at least once, and `echo` succeeds always.

use super::{Stalls, is_refusal};
use crate::{
    checker::{CheckResult, Record, Verdict, Violation, WitnessOperation},
    history::{Operation, Outcome},
    nemesis::{FaultKind, Need},
    outcome::UNEXPECTED,
};
use std::collections::BTreeMap;

pub(super) const NAME: &str = "answers";
/// A correct store may refuse fewer requests than this by chance, because the key is missing or has another value.
const REFUSALS_MIN: usize = 20;

/// Returns a result if a demand was not met.
pub(super) fn judge(record: &Record, stalls: &Stalls) -> Option<CheckResult> {
    // Maelstrom has no fault that takes a node from its clients.
    let cuts_clients = |fault| FaultKind::of(fault).is_some_and(|kind| kind.needs == Need::ClientLinks);
    let is_cut_off = record.faults.iter().any(|fault| !fault.nodes_down.is_empty() || cuts_clients(fault));
    let mut types: BTreeMap<&str, Vec<&Operation>> = BTreeMap::new();
    record.operations.iter().for_each(|operation| types.entry(&operation.f).or_default().push(operation));
    let (mut violations, mut doubts) = (Vec::new(), Vec::new());
    for (kind, tries) in types {
        let failed = Vec::from_iter(tries.iter().copied().filter(|it| it.outcome != Outcome::Ok || is_refusal(it)));
        // Maelstrom's clients do without the list of offsets, and accept a transaction with other steps than they sent.
        let is_changed = |it: &&Operation| it.error.as_deref().is_some_and(|error| error.contains(UNEXPECTED));
        let is_exempt = kind == "list_committed_offsets" || kind == "txn" && failed.iter().any(is_changed);
        if failed.is_empty() || is_exempt || is_cut_off || failed.len() < tries.len() && kind != "echo" {
            continue;
        }
        let shown = failed.iter().find(|operation| !stalls.explain(operation));
        let error = shown.unwrap_or(&failed[0]).error.as_deref().unwrap_or("the key does not exist");
        let summary = match tries.len() {
            all if all == failed.len() => format!("no `{kind}` succeeded ({all} tried): {error}"),
            all => format!("{} of {all} `{kind}` requests did not succeed: {error}", failed.len()),
        };
        match shown {
            None => doubts.push(format!("{summary}, but this machine was busy enough to cause that")),
            Some(_) if failed.len() < REFUSALS_MIN && failed.iter().all(|it| is_refusal(it)) => {
                doubts.push(format!("{summary}; that may be chance, so raise --rate or --time-limit"));
            }
            Some(shown) => {
                let demand = if kind == "echo" { "each request succeeds" } else { "a request of each type succeeds" };
                let explanation = vec![format!("Maelstrom demands that {demand} in this workload.")];
                let shown = vec![WitnessOperation::of(shown, format!("{kind} {}", shown.input))];
                violations.push(Violation::shown("Successful Request", (kind, "nil"), summary, explanation, shown));
            }
        }
    }
    let result = CheckResult::of(violations, [], || doubts.join("; "));
    match result.verdict {
        Verdict::Valid => (!doubts.is_empty()).then_some(CheckResult { verdict: Verdict::Unknown, ..result }),
        _ => Some(result),
    }
}

#[cfg(test)]
mod tests {
    use super::{
        super::tests::{MS, record},
        *,
    };
    use crate::history::{Fault, MISMATCH};

    fn verdict(operations: &[(&str, Option<&str>)]) -> Option<Verdict> {
        judge(&record(operations), &Stalls::default()).map(|result| result.verdict)
    }

    #[test]
    fn each_type_has_to_succeed_once_and_echo_always() {
        let (timeout, invalid) = (Some("timeout"), Some(Verdict::Invalid));
        assert_eq!(verdict(&[("add", None), ("add", timeout), ("read", None)]), None);
        assert_eq!(verdict(&[("add", None), ("read", timeout)]), invalid);
        assert_eq!(verdict(&[("echo", None), ("echo", None)]), None);
        assert_eq!(verdict(&[("echo", None), ("echo", Some("error 11: later"))]), invalid);
        assert_eq!(verdict(&[("cas", Some(MISMATCH)); 3]), Some(Verdict::Unknown));
        assert_eq!(verdict(&[("cas", Some(MISMATCH)); REFUSALS_MIN]), invalid);
    }

    #[test]
    fn a_node_is_not_blamed_for_a_busy_machine_or_for_its_kill() {
        let mut record = record(&[("echo", None), ("echo", Some("timeout"))]);
        let verdict = |record: &Record, stall_ms| judge(record, &Stalls(vec![(0, stall_ms * MS)])).map(|it| it.verdict);
        assert_eq!([100, 4900].map(|ms| verdict(&record, ms)), [Verdict::Invalid, Verdict::Unknown].map(Some));
        record.faults.push(Fault { nodes_down: vec!["n0".to_owned()], started: Some(0), ..Fault::default() });
        assert_eq!(verdict(&record, 0), None);
    }
}
