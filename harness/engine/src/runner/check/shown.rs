//! Determines whether a run has tested the requested nemeses. A nemesis is tested if at least one of its faults took
//! effect and operations succeeded during that fault. If its faults stop all nodes, it is tested if data survived one.

use crate::{
    checker::{Record, Remark, is_served, outlived},
    history::{Effect, Fault, Operation, Outcome},
    runner::workload::actors::kind_of,
    test::Test,
    verdict::{Gap, GapKind},
};
use std::collections::BTreeMap;

/// A kind of operation that was tried less often may have failed by chance.
const TRIES_MIN: usize = 10;
/// The same for a kind that has worked before, and whose last tries may have met conflicts.
const VAIN_TRIES_MIN: usize = 30;

/// When at least one operation must have begun and succeeded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Service {
    /// During a fault of each nemesis, because the user named each one. If all faults of a nemesis are brief, this is
    /// not required: clients may not find the new leader before such a fault ends.
    DuringEach,
    /// During any fault. With many nemeses at a time, few operations can succeed.
    DuringAny,
    /// At any time. Faults from a schedule may be intended to leave no node that can serve.
    Ever,
}

/// Returns a remark for each nemesis that was not tested, with the reason.
pub(crate) fn untested(nemeses: &[String], needed: Service, record: &Record) -> Vec<Gap> {
    let felt: Vec<&Fault> = record.faults.iter().filter(|fault| fault.evidence.effect == Effect::Installed).collect();
    let has_any = needed == Service::DuringAny && felt.iter().any(|fault| is_met(fault, record));
    let of = |nemesis: &String| {
        let mut felt = felt.iter().filter(|fault| fault.nemesis == *nemesis).peekable();
        if felt.peek().is_none() {
            let kind = GapKind::IdleNemesis { nemesis: nemesis.clone() };
            return Some(Gap::remark(kind, format!("no fault of nemesis {nemesis} took effect"), false));
        }
        let is_tested = match needed {
            Service::DuringEach => {
                felt.clone().all(|fault| is_brief(fault, record))
                    || felt.clone().any(|fault| is_met(fault, record))
                    || felt.all(|fault| stops_all(fault, record)) && outlived(record).0 > 0
            }
            Service::DuringAny => has_any,
            Service::Ever => true,
        };
        let sentence = format!("no operation succeeded during a fault of nemesis {nemesis}");
        (!is_tested).then(|| Gap::remark(GapKind::Faults, sentence, false))
    };
    nemeses.iter().filter_map(of).collect()
}

/// Returns a sentence for each kind of operation that never succeeded, and whether it was tried often enough to say that the
/// run has proved nothing.
pub fn never_succeeded(record: &Record) -> Vec<(String, bool)> {
    without_success(record, &[], false)
}

/// The same for a run of this test. It has also proved nothing if a function of its workload never succeeded, however
/// seldom it was tried.
pub fn untested_operations(record: &Record, test: &Test) -> Vec<(String, bool)> {
    if !kind_of(test).shows_service() {
        // The checker of commands knows which of them are needed.
        return Vec::new();
    }
    let is_strict = test.conventions().needs_each_function;
    without_success(record, if test.rate == Some(0.0) { &[] } else { &test.functions }, is_strict)
}

fn without_success(record: &Record, demanded: &[String], is_strict: bool) -> Vec<(String, bool)> {
    let mut kinds: BTreeMap<(&str, bool), Vec<&Operation>> = BTreeMap::new();
    for operation in &record.operations {
        let is_reading_transaction = operation.f == "txn" && operation.only_reads();
        kinds.entry((&operation.f, is_reading_transaction)).or_default().push(operation);
    }
    // Transactions that only read do not stand for those that write.
    let untried = demanded.iter().filter(|name| !kinds.contains_key(&(name.as_str(), false))).map(|name| {
        let kind = kind_name((name, false));
        (format!("no {kind} was tried, so none was tested: the run had too few operations"), is_strict)
    });
    let untried = Vec::from_iter(untried);
    let ceased = Vec::from_iter(
        kinds.iter().filter(|_| is_strict).filter_map(|(kind, tries)| ceased(&kind_name(*kind), tries, record)),
    );
    kinds.retain(|_, tries| tries.iter().all(|operation| operation.outcome != Outcome::Ok));
    let sentence = |((function, only_reads), tries): ((&str, bool), Vec<&Operation>)| {
        let kind = kind_name((function, only_reads));
        let (count, error) = (tries.len(), tries.last().and_then(|last| last.error.as_deref()).unwrap_or_default());
        let sentence = format!("no {kind} succeeded ({count} tried), so none was tested: {error}");
        (sentence, count >= TRIES_MIN || is_strict && !only_reads && demanded.iter().any(|name| name == function))
    };
    kinds.into_iter().map(sentence).chain(untried).chain(ceased).collect()
}

fn kind_name((function, only_reads): (&str, bool)) -> String {
    match (function, only_reads) {
        ("txn", true) => "`txn` that only reads".to_owned(),
        ("txn", false) => "`txn` that writes".to_owned(),
        _ => format!("`{function}`"),
    }
}

/// Returns a sentence if one kind of operation has stopped working while others went on. It is decisive if no fail-over
/// explains that.
fn ceased(kind: &str, tries: &[&Operation], record: &Record) -> Option<(String, bool)> {
    let last = tries.iter().filter(|it| is_served(it)).map(|it| it.call_time).max()?;
    let served = record.operations.iter().filter(|it| it.outcome == Outcome::Ok && it.call_time < record.workload_end);
    let period = last + 1..served.map(|it| it.call_time).max()?;
    let vain = |grace: u64| {
        let is_disturbed = |time: u64, fault: &Fault| {
            fault.started.is_some_and(|start| start <= time) && fault.healed.is_none_or(|end| time <= end + grace)
        };
        let is_calm = |time: &u64| *time > last + grace && !record.faults.iter().any(|it| is_disturbed(*time, it));
        Vec::from_iter(tries.iter().filter(|it| period.contains(&it.call_time) && is_calm(&it.call_time)))
    };
    let failed = Some(vain(0)).filter(|failed| failed.len() >= VAIN_TRIES_MIN)?;
    let count = failed.len();
    let (seconds, error) = (last as f64 / 1e9, failed.last()?.error.as_deref().unwrap_or_default());
    let sentence = format!(
        "no {kind} worked after {seconds:.1} s ({count} tried without a fault), although other operations did: {error}"
    );
    Some((sentence, vain(record.fail_over.as_nanos() as u64).len() >= VAIN_TRIES_MIN))
}

/// Returns a decisive remark if each request of a conditional function succeeded. A system without the condition does the same.
pub(crate) fn never_refused(function: &str, record: &Record) -> Option<Remark> {
    let tries = || record.operations.iter().filter(|operation| operation.f == function);
    if tries().next().is_none() || tries().any(|operation| operation.outcome != Outcome::Ok) {
        return None;
    }
    let sentence = format!("no `{function}` was refused ({} tried), so its condition was not tested", tries().count());
    Some(Remark { sentence, example: String::new(), is_decisive: true })
}

/// Returns whether the fault was planned to last less than two election timeouts.
fn is_brief(fault: &Fault, record: &Record) -> bool {
    let (start, end) = fault.planned;
    u128::from(end - start) < 2 * record.election_timeout.as_nanos()
}

/// Returns whether no node was left that could serve.
fn stops_all(fault: &Fault, record: &Record) -> bool {
    !record.nodes.is_empty() && record.nodes.iter().all(|node| fault.nodes_down.contains(node))
}

/// Returns whether an operation began and succeeded during this fault.
fn is_met(fault: &Fault, record: &Record) -> bool {
    let Some(from) = fault.started else { return false };
    let to = fault.healed.unwrap_or(u64::MAX);
    let mut succeeded = record.operations.iter().filter(|operation| operation.outcome == Outcome::Ok);
    succeeded.any(|operation| operation.call_time >= from && operation.end_time.is_some_and(|end| end <= to))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Event, EventType, Evidence, Process, pair};
    use std::time::Duration;

    const MS: u64 = 1_000_000;

    fn fault(nemesis: &str, effect: Effect, started: u64, healed: Option<u64>) -> Fault {
        let (evidence, started, healed) =
            (Evidence { effect, ..Evidence::default() }, started * MS, healed.map(|ms| ms * MS));
        let planned = (started, healed.unwrap_or(5000 * MS));
        Fault { nemesis: nemesis.to_owned(), planned, started: Some(started), healed, evidence, ..Fault::default() }
    }

    /// Builds a record from faults and operations. An operation consists of the times of its start and its end, in ms,
    /// and its outcome.
    fn record(faults: Vec<Fault>, operations: &[(u64, u64, EventType)]) -> Record {
        let event = |process, kind, time| Event {
            index: 0,
            time: time * MS,
            process: Process::Client(process),
            kind,
            f: "read".to_owned(),
            value: serde_json::Value::Null,
            error: None,
            found: None,
            node: None,
        };
        let both = |(process, (call, end, kind)): (u64, &(u64, u64, EventType))| {
            [event(process, EventType::Invoke, *call), event(process, *kind, *end)]
        };
        let mut events: Vec<Event> = (0..).zip(operations).flat_map(both).collect();
        events.sort_by_key(|event| event.time);
        (0..).zip(&mut events).for_each(|(index, event)| event.index = index);
        let operations = pair(events).expect("a record in order");
        Record { faults, operations, election_timeout: Duration::from_millis(20), ..Record::default() }
    }

    #[test]
    fn a_nemesis_is_tested_if_a_fault_took_effect_and_clients_were_served_during_it() {
        use EventType::{Fail, Ok};
        let untested = |faults, operations: &[_]| {
            let gaps = untested(&["kill".to_owned()], Service::DuringEach, &record(faults, operations));
            Vec::from_iter(gaps.into_iter().map(|gap| gap.sentence))
        };
        let kill = |effect| fault("kill", effect, 100, Some(200));
        assert_eq!(untested(vec![kill(Effect::Installed)], &[(150, 160, Ok)]), [""; 0]);
        assert_eq!(untested(vec![fault("kill", Effect::Installed, 100, None)], &[(4900, 4999, Ok)]), [""; 0]);

        let unmet = ["no operation succeeded during a fault of nemesis kill"];
        assert_eq!(untested(vec![kill(Effect::Installed)], &[(90, 110, Ok), (150, 160, Fail), (195, 205, Ok)]), unmet);
        // The fault that took effect and the one during which clients were served must be the same.
        let unfelt = fault("kill", Effect::Indeterminate, 600, Some(700));
        assert_eq!(untested(vec![kill(Effect::Installed), unfelt], &[(650, 660, Ok)]), unmet);

        // Two election timeouts are 40 ms.
        let brief = |length: u64| fault("kill", Effect::Installed, 100, Some(100 + length));
        assert_eq!(untested(vec![brief(30), brief(39)], &[(195, 205, Ok)]), [""; 0]);
        assert_eq!(untested(vec![brief(30), brief(40)], &[(195, 205, Ok)]), unmet);

        let unfelt = ["no fault of nemesis kill took effect"];
        assert_eq!(untested(vec![kill(Effect::Indeterminate)], &[(150, 160, Ok)]), unfelt);
        assert_eq!(untested(vec![fault("pause", Effect::Installed, 100, None)], &[(150, 160, Ok)]), unfelt);
    }

    #[test]
    fn a_run_has_proved_nothing_unless_each_function_of_its_workload_succeeded() {
        let gaps = |functions: &[&str], rate, outcome| {
            let test = Test { functions: functions.iter().map(ToString::to_string).collect(), rate, ..Test::example() };
            untested_operations(&record(Vec::new(), &[(1, 2, outcome)]), &test)
        };
        assert_eq!(gaps(&["read"], None, EventType::Ok), []);
        let untried = "no `cas` was tried, so none was tested: the run had too few operations";
        assert_eq!(gaps(&["read", "cas"], None, EventType::Ok), [(untried.to_owned(), true)]);
        assert_eq!(gaps(&["read", "cas"], Some(0.0), EventType::Ok), [], "clients only read at the end");
        assert!(matches!(gaps(&["read"], None, EventType::Fail)[..], [(_, true)]));
        assert!(matches!(gaps(&[], None, EventType::Fail)[..], [(_, false)]));
    }

    #[test]
    fn a_function_that_stops_working_is_named_and_proves_nothing_after_a_fail_over() {
        let gaps = |error: &str, healed, fail_over| {
            let outcome = |ms: u64| if ms > 100 && ms % 2 == 1 { EventType::Fail } else { EventType::Ok };
            let operations = Vec::from_iter((0..400).map(|ms| (ms, ms + 1, outcome(ms))));
            let mut record = record(vec![fault("kill", Effect::Installed, 100, Some(healed))], &operations);
            (record.workload_end, record.fail_over) = (400 * MS, Duration::from_millis(fail_over));
            record
                .operations
                .iter_mut()
                .skip(1)
                .step_by(2)
                .for_each(|it| (it.f, it.error) = ("cas".into(), Some(error.into())));
            Vec::from_iter(
                untested_operations(&record, &Test::example()).into_iter().map(|(_, is_decisive)| is_decisive),
            )
        };
        assert_eq!([gaps("refused", 150, 50), gaps("refused", 150, 300)], [[true], [false]]);
        assert!(gaps("refused", 390, 50).is_empty() && gaps("mismatch", 150, 50).is_empty());
    }

    #[test]
    fn a_condition_is_not_tested_if_each_request_succeeded() {
        let remark =
            |function, last| never_refused(function, &record(Vec::new(), &[(1, 2, EventType::Ok), (3, 4, last)]));
        assert!(remark("read", EventType::Ok).is_some_and(|remark| remark.is_decisive));
        assert_eq!([remark("read", EventType::Fail), remark("cas", EventType::Ok)], [None, None]);
    }

    #[test]
    fn transactions_that_only_read_prove_nothing() {
        let gaps = |step: &str| {
            let mut record = record(Vec::new(), &[(1, 2, EventType::Ok)]);
            record.operations[0].f = "txn".into();
            record.operations[0].input = serde_json::json!([[step, "k", null]]).into();
            untested_operations(&record, &Test { functions: vec!["txn".to_owned()], ..Test::example() })
        };
        let untried = "no `txn` that writes was tried, so none was tested: the run had too few operations";
        assert_eq!(gaps("r"), [(untried.to_owned(), true)]);
        assert_eq!([gaps("w"), gaps("append")], [[], []]);
    }

    #[test]
    fn of_many_nemeses_one_may_leave_nobody_who_could_serve() {
        let nemeses = ["kill".to_owned(), "pause".to_owned()];
        let faults =
            [("kill", 100), ("pause", 300)].map(|(name, at)| fault(name, Effect::Installed, at, Some(at + 50)));
        let untested = |needed, time| {
            let operations = [(time, time + 1, EventType::Ok)];
            untested(&nemeses, needed, &record(faults.to_vec(), &operations)).len()
        };
        assert_eq!([110, 310, 200].map(|time| untested(Service::DuringEach, time)), [1, 1, 2]);
        assert_eq!([110, 310, 200].map(|time| untested(Service::DuringAny, time)), [0, 0, 2]);
        assert_eq!([110, 310, 200].map(|time| untested(Service::Ever, time)), [0; 3]);
    }
}
