//! Warnings about runs that tested less than it seems, although no check failed.

use super::facts::Facts;
use crate::{
    checker,
    checker::{Aftermath, AvailabilityRule, CheckResult, Checker, Record, Situation, SituationKind, Stats},
    history::{MISMATCH, Operation, Outcome},
    nemesis,
    outcome::CallError,
    runner::workload::actors::kind_of,
    test::CommandKind,
    words::{duration_of, plural},
};
use std::collections::BTreeMap;

/// Refusals explain a low rate if clients have spent this share of their time on waits after them, or more.
const WAITING_SHARE: f64 = 0.25;

/// Returns the warnings about the load, the faults and the machine.
pub(crate) fn all(facts: &Facts, record: &Record, stats: &Stats) -> Vec<String> {
    let test = &facts.sources.test;
    let mut warnings = facts.warnings.clone();
    warnings.extend(stopped(&checker::standstills(record)));
    let is_cut_short = facts.traffic.as_ref().is_some_and(|traffic| !traffic.mistakes.is_empty());
    warnings.extend(slow(kind_of(test).rate(test).filter(|_| !is_cut_short), stats, &record.operations));
    warnings.extend(unclear(&record.operations).filter(|_| record.faults.is_empty()));
    warnings.extend(nemesis::warnings(&record.faults));
    let exits = facts.crashes();
    let crashes = Vec::from_iter(exits.iter().map(|exit| (&exit.node, facts.clock.time(exit.noticed))));
    let stops = record.stops.iter().filter(|(node, time, _)| !crashes.contains(&(node, *time)));
    warnings.extend(announced(&Vec::from_iter(stops.cloned())));
    warnings
}

/// Returns a remark if the last outage was longer than a fail-over may take, but only with its time after the load.
pub(crate) fn late_service(
    results: &BTreeMap<String, CheckResult>,
    aftermath: Option<&Aftermath>,
    record: &Record,
) -> Option<String> {
    let outage = AvailabilityRule::last_outage(results.get(AvailabilityRule.name())?, aftermath?.served_after_ms?)?;
    (outage > record.fail_over + record.client_start).then(|| {
        format!("the load ended during an outage of {}, so only a longer test can judge it", duration_of(outage))
    })
}

/// Returns the number of refusals with each error, and the share of the clients' time that they have waited after them.
fn refusals(operations: &[Operation]) -> BTreeMap<&str, (usize, f64)> {
    let mut refusals = BTreeMap::<&str, (usize, f64)>::new();
    let (mut last_of_process, mut total) = (BTreeMap::new(), 0.0);
    for operation in operations {
        total += operation.end_time.map_or(0, |end| end.saturating_sub(operation.call_time)) as f64;
        let error = operation.error.as_deref().filter(|error| operation.outcome == Outcome::Fail && *error != MISMATCH);
        error.inspect(|error| refusals.entry(error).or_default().0 += 1);
        if let Some((Some(end), error)) = last_of_process.insert(operation.process, (operation.end_time, error)) {
            let wait = operation.call_time.saturating_sub(end) as f64;
            total += wait;
            error.inspect(|error| refusals.entry(error).or_default().1 += wait);
        }
    }
    refusals.values_mut().for_each(|(_, wait)| *wait /= total.max(1.0));
    refusals
}

/// Returns a warning if clients completed less than half of the requested operations per second. A client waits after
/// a refusal, so long waits are named as the reason.
pub(crate) fn slow(asked: Option<f64>, stats: &Stats, operations: &[Operation]) -> Option<String> {
    let (asked, rate) = (asked.filter(|asked| stats.rate < asked / 2.0)?, stats.rate);
    let errors = refusals(operations);
    let refused: usize = errors.values().map(|(count, _)| count).sum();
    let waiting: f64 = errors.values().map(|(_, share)| share).sum();
    let mut nodes = operations.iter().filter_map(|operation| operation.node.as_ref());
    let has_one_node = nodes.next().is_some_and(|first| nodes.all(|node| node == first));
    let advice = if has_one_node { "" } else { ". If only the leader serves, let the client follow it" };
    Some(match errors.into_iter().max_by_key(|(_, (count, _))| *count) {
        Some((error, _)) if waiting >= WAITING_SHARE => format!(
            "{} % of the operations were refused, most often with `{error}`. Clients wait after a refusal, and did \
             {rate:.0} operations a second, not {asked}{advice}",
            100 * refused / operations.len()
        ),
        _ => format!("the workload did {rate:.0} operations a second, and not the {asked} that --rate asks for"),
    })
}

/// Returns a warning about unknown outcomes in a run without faults. Except for timeouts, they point to a mistake in a client.
fn unclear(operations: &[Operation]) -> Option<String> {
    let timeout = CallError::Timeout.to_string();
    // Such a script may ask for another start.
    let is_last_check = |it: &Operation| CommandKind::is(&it.f, &[CommandKind::Finally, CommandKind::Eventually]);
    let unknown = operations.iter().filter(|it| it.outcome == Outcome::Info && !is_last_check(it));
    let errors = Vec::from_iter(unknown.filter_map(|it| it.error.as_deref()).filter(|error| **error != timeout));
    let operations = plural(errors.len() as u64, "operation", "operations");
    Some(format!("without any fault, {operations} had an unknown outcome, the first with: {}", errors.first()?))
}

/// Returns a warning if the machine stood still in these intervals, in ns.
pub(crate) fn stopped(standstills: &[(u64, u64)]) -> Option<String> {
    let total: u64 = standstills.iter().map(|(from, to)| to - from).sum();
    let seconds = total as f64 / 1e9;
    (total > 0).then(|| {
        format!("this machine stood still for {seconds:.1} s, which does not count as an outage; its disk or CPUs were overloaded")
    })
}

/// Returns a warning if no value from before a fault was read after it. In that case, lost data would not have been
/// noticed.
pub(crate) fn forgetful(coverage: &[Situation]) -> Option<String> {
    let survival = coverage.iter().find(|situation| situation.kind() == SituationKind::Survival)?;
    (survival.count == 0).then(|| {
        "after the faults, clients read no value from before them, so that lost data would not have been noticed"
            .to_owned()
    })
}

/// Returns a warning if nodes have stopped after they announced it, or under a supervisor.
pub(crate) fn announced(stops: &[(String, u64, u64)]) -> Option<String> {
    let ((node, time, _), count) = (stops.first()?, stops.len());
    Some(format!("{node} stopped at {:.1} s, as its system file allows (such stops: {count})", *time as f64 / 1e9))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn less_than_half_of_the_rate_is_slow() {
        let slow = |asked, rate| slow(asked, &Stats { rate, ..Stats::default() }, &[]);
        let said = "the workload did 610 operations a second, and not the 2000 that --rate asks for";
        assert_eq!(slow(Some(2000.0), 610.4).as_deref(), Some(said));
        assert_eq!(slow(Some(2000.0), 1000.0), None);
        assert_eq!(slow(None, 1.0), None, "as many as they can");
    }

    fn operation(error: Option<&str>) -> Operation {
        Operation {
            process: 0,
            f: "cas".into(),
            input: serde_json::Value::Null.into(),
            outcome: if error.is_some() { Outcome::Fail } else { Outcome::Ok },
            output: serde_json::Value::Null.into(),
            error: error.map(Into::into),
            found: None,
            node: None,
            call: 0,
            ret: Some(1),
            call_time: 0,
            end_time: Some(1),
        }
    }

    #[test]
    fn an_unknown_outcome_is_named_unless_it_is_a_timeout() {
        let unknown = |error: &str| Operation { outcome: Outcome::Info, ..operation(Some(error)) };
        let harmless = [operation(Some("not the leader")), unknown(&CallError::Timeout.to_string())];
        assert_eq!(unclear(&harmless), None);
        let said = unclear(&[&harmless[..], &[unknown("it has ended"), unknown("again")]].concat()).expect("a warning");
        assert!(said.ends_with("2 operations had an unknown outcome, the first with: it has ended"), "{said}");
    }

    #[test]
    fn long_waits_after_refusals_are_named_instead_of_the_rate() {
        let with_length = |errors: [Option<&str>; 3], length| {
            let timed =
                |(call_time, error)| Operation { call_time, end_time: Some(call_time + length), ..operation(error) };
            let operations = Vec::from_iter([0, 10, 20].into_iter().zip(errors).map(timed));
            slow(Some(500.0), &Stats { rate: 90.0, ..Stats::default() }, &operations).expect("a warning")
        };
        assert!(with_length([Some("conflict"); 3], 9).contains("--rate"), "the operations themselves are slow");
        let said = |errors| with_length(errors, 1);
        let refused = said([Some("not the leader"), Some("not the leader"), None]);
        assert!(refused.starts_with("66 % of the operations were refused, most often with `not the leader`"));
        assert!(!refused.contains("--rate") && said([Some(MISMATCH), Some(MISMATCH), None]).contains("--rate"));
    }

    #[test]
    fn the_time_in_which_the_machine_stood_still_is_added_up() {
        let said = stopped(&[(1_000_000_000, 3_000_000_000), (5_000_000_000, 6_500_000_000)]).expect("a warning");
        assert!(said.starts_with("this machine stood still for 3.5 s"), "{said}");
        assert_eq!(stopped(&[]), None);
    }

    #[test]
    fn where_no_value_outlived_a_fault_it_is_said() {
        let survival = |count| Situation { name: SituationKind::Survival.name(), summary: String::new(), count };
        assert!(forgetful(&[survival(0)]).is_some_and(|said| said.contains("lost data would not")));
        assert_eq!(forgetful(&[survival(1)]), None);
        assert_eq!(forgetful(&[]), None, "there were no faults");
    }
}
