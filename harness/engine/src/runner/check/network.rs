//! The check of Whitewater's own network.

use crate::{
    checker::{CheckResult, Verdict},
    history::{Fault, Link},
    nemesis::UNEXPLAINED,
    runner::watch::Scans,
    test::{NetworkKind, Test},
    verdict::NETWORK,
};

/// Returns whether a checker's result says nothing about a test: one machine has no peer that it could reach past the switch.
#[doc(hidden)]
pub fn is_irrelevant(test: &Test, checker: &str, result: &CheckResult) -> bool {
    test.is_one_machine() && checker == NETWORK && result.verdict == Verdict::Valid
}

/// Judges whether the simulated network worked as reported. If it did not, the results that depend on it are uncertain,
/// and no violation is reported.
pub(crate) fn judge(kind: NetworkKind, faults: &[Fault], scans: &Scans) -> CheckResult {
    let (carrier, it) = match kind {
        NetworkKind::Proxies => ("proxies", "them"),
        NetworkKind::Sandbox => ("switch", "it"),
        NetworkKind::Pipes => ("pipes", "them"),
    };
    let is_doubtful = |fault: &&Fault| fault.evidence.numbers.get(UNEXPLAINED).is_some_and(|count| *count > 0);
    let has_balance = faults.iter().any(|fault| fault.evidence.numbers.contains_key(UNEXPLAINED));
    let (doubtful, Scans { count, leaks, error }) = (faults.iter().find(is_doubtful), scans);
    let (verdict, summary) = match (doubtful, leaks.first()) {
        (_, Some(Link { from, to })) => (
            Verdict::Unknown,
            format!(
                "{from} has a connection to {to} that bypasses the proxies, so that a cut between them has no effect"
            ),
        ),
        (Some(fault), None) => (Verdict::Unknown, format!("{}: {}", fault.summary, fault.evidence.note)),
        (None, None) => {
            let scanned = match error {
                None => format!("no node bypassed {it} (checked {count} times)"),
                Some(error) => format!("whether a node bypassed {it} is not known: {error}"),
            };
            (Verdict::Valid, format!("the {carrier} worked; {scanned}"))
        }
    };
    let counts = [("looks", *count), ("connections_past_the_proxies", leaks.len() as u64)];
    let counts = counts.map(|(name, count)| (name.to_string(), count)).into();
    let (is_looked_at, unseen) = (*count > 0 || has_balance, summary.clone());
    CheckResult { verdict, summary, counts, ..CheckResult::default() }.not_judged_unless(is_looked_at, &unseen)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Evidence;
    use std::collections::BTreeMap;

    #[test]
    fn leaks_and_corruption_that_nobody_rejected_leave_the_verdict_open() {
        let fault = |unexplained| {
            let numbers = BTreeMap::from([(UNEXPLAINED.to_string(), unexplained)]);
            Fault { evidence: Evidence { numbers, ..Evidence::default() }, ..Fault::default() }
        };
        let scans = Scans { count: 3, ..Scans::default() };
        assert_eq!(judge(NetworkKind::Proxies, &[fault(0), Fault::default()], &scans).verdict, Verdict::Valid);
        assert_eq!(judge(NetworkKind::Proxies, &[fault(0), fault(1)], &scans).verdict, Verdict::Unknown);
        let leaks = [Link { from: "n1".to_string(), to: "n2".to_string() }].into();
        let result = judge(NetworkKind::Proxies, &[], &Scans { leaks, ..scans });
        assert_eq!(result.verdict, Verdict::Unknown);
        assert!(
            result.summary.starts_with("n1 has a connection to n2 that bypasses the proxies"),
            "{}",
            result.summary
        );
    }
}
