//! Explains the terms in a result that a new user cannot know.

use crate::headline::Headline;
use whitewater_model::checker::{CheckResult, Results, SituationKind, judge::ALLOWED};

/// The names of anomalies, as properties of violations and as counts.
const ANOMALIES: [(&str, &str); 16] = [
    ("G0", "transactions overwrote each other's writes in a cycle"),
    ("G1a", "a transaction read what a failed transaction wrote"),
    ("G1b", "a transaction read a value that its writer replaced before it committed"),
    ("G1c", "transactions read or overwrote each other's writes in a cycle"),
    ("G-single", "a transaction missed a write of another one that it depends on (read skew)"),
    ("G-nonadjacent", "transactions saw the writes of others in orders that contradict each other (as in a long fork)"),
    ("G2-item", "transactions each changed what another one had read, so none can be first (write skew)"),
    ("G-single-predicate", "a predicate missed a write of a transaction that its own one depends on (a phantom)"),
    ("G-nonadjacent-predicate", "transactions saw rows appear or disappear in orders that contradict each other"),
    ("G2", "transactions each changed what another one had read or searched for (write skew with a phantom)"),
    ("stale-read", "a transaction missed a commit that had happened before it began"),
    ("non-monotonic-view", "a statement missed a commit that had happened before an earlier statement"),
    ("fractured-read", "a transaction saw one write of another one, and missed a second"),
    ("no-order", "each possible order of the transactions contradicts some read"),
    ("internal", "a read contradicts the earlier reads or writes of its own transaction"),
    ("keys not linearizable", "some answers for these keys were old, or in no single order"),
];

const ALLOWED_MEANS: &str = "this happened as often as the number says, and the promise of the system permits it";
const GATE_MEANS: &str = "no checker of safety found a violation, but a limit for service or cost was missed";

/// Returns a sentence for each term that these results use, such as `G1a: a transaction read …`.
pub fn of_checkers<'a>(results: impl IntoIterator<Item = &'a CheckResult>) -> Vec<String> {
    let (mut allowed, mut found) = (Vec::new(), Vec::new());
    for result in results {
        allowed.extend(result.counts.keys().filter_map(|name| Some(name.strip_prefix(ALLOWED)?.replace('_', " "))));
        found.extend(result.violations.iter().map(|violation| violation.property.clone()));
    }
    let first = (!allowed.is_empty()).then(|| format!("allowed: {ALLOWED_MEANS}"));
    let is_used = |term: &str| allowed.iter().chain(&found).any(|name| is_form_of(name, term));
    let used = ANOMALIES.iter().filter(|(term, _)| is_used(term));
    first.into_iter().chain(used.map(|(term, meaning)| format!("{term}: {meaning}"))).collect()
}

/// As [`of_checkers`], with the verdict of the run.
pub(crate) fn of_run(results: &Results) -> Vec<String> {
    let word = Headline::new(results).word;
    let gate = (word == crate::headline::GATE_FAILED).then(|| format!("{word}: {GATE_MEANS}"));
    of_checkers(results.checkers.values()).into_iter().chain(gate).collect()
}

/// A cycle that needs the order of a process, or real time, has a suffix.
fn is_form_of(name: &str, term: &str) -> bool {
    name.strip_prefix(term).is_some_and(|suffix| ["", "-process", "-realtime"].contains(&suffix))
}

/// Returns the name of a situation as readers see it. The name in the results must stay as it is.
pub fn situation(name: &str) -> String {
    match SituationKind::named(name) {
        SituationKind::AcrossFault { nemesis } => format!("operation open as a fault of {nemesis} began or ended"),
        _ if name == "faults overlapped" => "two faults at once".to_owned(),
        _ => name.to_owned(),
    }
}

/// Returns the name of a checker's count as readers see it. The checker `availability` counts only the outages that
/// violate its rule, while the rest of a report shows all.
pub(crate) fn count(name: &str) -> &str {
    match name {
        "outages" => "outages_over_the_limit",
        "longest_outage_ms" => "longest_outage_over_the_limit_ms",
        "looks" => "inspections",
        name => name,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::checker::Violation;

    #[test]
    fn only_the_terms_that_a_run_uses_are_explained() {
        let terms = |results: &Results| -> Vec<String> {
            of_run(results).iter().map(|line| line.split(':').next().unwrap_or_default().to_owned()).collect()
        };
        let mut results = Results::default();
        assert_eq!(terms(&results), [""; 0]);
        results.exit_code = 3;
        results.verdict = whitewater_model::checker::Verdict::Valid;
        let cycle = Violation::shown("G-nonadjacent-realtime", ("k", "nil"), String::new(), Vec::new(), Vec::new());
        let counts = [("allowed_keys_not_linearizable".to_owned(), 2)].into();
        results.checkers.insert("any".into(), CheckResult { counts, violations: vec![cycle], ..Default::default() });
        assert_eq!(terms(&results), ["allowed", "G-nonadjacent", "keys not linearizable", "GATE FAILED"]);
    }
}
