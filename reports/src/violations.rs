//! The order and the titles with which reports show violations.

use whitewater_engine::runner::PROCESS_LIVENESS;
use whitewater_model::{
    checker::{Results, Violation, judge::is_gate, property::Naming},
    test::Commands,
};

/// Returns the violations of all checkers with the names of the checkers, the earliest first. Missed gates come last,
/// because they are less serious than safety violations.
pub fn violations(results: &Results) -> Vec<(&str, &Violation)> {
    let mut all = Vec::new();
    for (checker, result) in &results.checkers {
        all.extend(result.violations.iter().map(|violation| (checker.as_str(), violation)));
    }
    all.sort_by_key(|(checker, violation)| (is_gate(checker), violation.place()));
    all
}

/// Returns the program that has failed, if the property only says that it should not.
pub fn failed_program(property: &str) -> Option<&str> {
    property.strip_prefix(Commands::PROPERTY).or((property == PROCESS_LIVENESS).then_some("a node"))
}

/// Returns a title such as `check.sh failed` or `Linearizability`.
pub fn title(property: &str) -> String {
    failed_program(property).map_or_else(|| property.to_owned(), |program| format!("{program} failed"))
}

/// Returns a statement such as `Linearizability violated` or `G2 found`.
pub(crate) fn statement(property: &str) -> String {
    format!("{property} {}", verb(property))
}

pub(crate) fn verb(property: &str) -> &'static str {
    match Naming::of(property) {
        Naming::Guarantee => "violated",
        Naming::Anomaly => "found",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::checker::{CheckResult, Witness};

    #[test]
    fn a_guarantee_is_violated_and_an_anomaly_is_found() {
        let said = ["Linearizability", "Election Safety", "Lost Write", "G2", "G-single-realtime"].map(statement);
        let expected = [
            "Linearizability violated",
            "Election Safety violated",
            "Lost Write found",
            "G2 found",
            "G-single-realtime found",
        ];
        assert_eq!(said, expected);
    }

    #[test]
    fn the_earliest_comes_first_whoever_found_it_and_gates_last() {
        let violation = |time| Violation {
            property: String::new(),
            summary: String::new(),
            explanation: Vec::new(),
            time,
            witness: Witness::None,
        };
        let found = |times: &[Option<u64>]| CheckResult {
            violations: times.iter().map(|&time| violation(time)).collect(),
            ..CheckResult::default()
        };
        let checkers = [
            ("availability", found(&[Some(10)])),
            ("linearizability", found(&[None, Some(30)])),
            ("raft-safety", found(&[Some(20), Some(40)])),
        ];
        let checkers = checkers.map(|(name, result)| (name.to_owned(), result)).into();
        let results = Results { checkers, ..Results::default() };
        let order: Vec<_> = violations(&results).iter().map(|(name, violation)| (*name, violation.time)).collect();
        let expected = [
            ("raft-safety", Some(20)),
            ("linearizability", Some(30)),
            ("raft-safety", Some(40)),
            ("linearizability", None),
            ("availability", Some(10)),
        ];
        assert_eq!(order, expected);
    }
}
