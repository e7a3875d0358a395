//! Judges nodes on pipes by their messages: whether they keep the protocol, and the limits that their file states.

mod answers;
mod stalls;

use crate::{
    checker::{Broadcast, CheckResult, LIMITS, Record, Verdict, Violation, Witness, property::Property},
    history::{MISMATCH, Operation, Outcome},
    net::{Mistake, Traffic},
    runner::Clock,
    span::Span,
    test::Conventions,
    verdict::{NETWORK, Origin},
};
use stalls::Stalls;
use std::{collections::BTreeMap, time::Duration};

/// The name of the result that reports the mistakes of nodes.
pub(crate) const PROTOCOL: &str = "protocol";
/// If the median message is later than this, the figures say more about the machine than about the nodes.
const LATE_MAX: Duration = Duration::from_millis(5);

type Results = BTreeMap<String, CheckResult>;

/// A figure of a run, compared with its limit.
struct Figure {
    name: &'static str,
    sentence: String,
    /// Unknown if the limit was missed by no more than the delays of this machine explain.
    verdict: Verdict,
}

fn verdict(is_kept: bool, may_be_kept: bool) -> Verdict {
    match (is_kept, may_be_kept) {
        (true, _) => Verdict::Valid,
        (false, true) => Verdict::Unknown,
        (false, false) => Verdict::Invalid,
    }
}

/// Adds the results that follow from the messages to those of the checkers. `is_whole` tells whether the run had neither
/// an interruption, nor a failure of the harness, nor a crash of a node.
pub(crate) fn judge(
    (traffic, is_whole): (&Traffic, bool),
    conventions: &Conventions,
    (record, clock): (&Record, Clock),
    results: &mut Results,
) {
    let Traffic { of_clients, of_servers, late, mistakes, ignored, stalls, failure } = traffic;
    if let Some(failure) = failure {
        results.insert(PROTOCOL.to_owned(), CheckResult::not_judged(failure.clone()));
        return;
    }
    let violation =
        |Mistake { moment, sentence, .. }: &Mistake| accuse("Protocol", sentence.clone(), Some(clock.time(*moment)));
    let protocol = CheckResult::of(mistakes.iter().map(violation).collect(), [], || match ignored {
        Some(ignored) => format!("each line was a message, but {ignored}, and sent no answer"),
        None => "each line was a message".to_owned(),
    });
    results.insert(PROTOCOL.to_owned(), protocol);

    let operations = record.operations.iter().filter(is_counted).count() as u64;
    let [servers, all] = [*of_servers, of_servers + of_clients].map(|count| count as f64 / operations.max(1) as f64);
    let mut summary = match operations {
        0 => format!("{of_servers} messages between servers"),
        _ => format!("messages per operation: {servers:.2} between servers, {all:.2} with those of clients"),
    };
    let mut counts =
        vec![("messages_of_servers", *of_servers), ("messages_of_clients", *of_clients), ("operations", operations)];
    counts.extend(late.map(|late| ("late_us_median", late.as_micros() as u64)));
    if let Some(late) = late.filter(|late| *late > LATE_MAX) {
        summary += &format!("; this machine was busy, and the median message was {} ms late", late.as_millis());
    }
    let counts = counts.into_iter().map(|(name, count)| (name.to_owned(), count)).collect();
    results
        .insert(NETWORK.to_owned(), CheckResult { verdict: Verdict::Valid, summary, counts, violations: Vec::new() });

    let stalls = Stalls(stalls.iter().map(|(from, to)| (clock.time(*from), clock.time(*to))).collect());
    let figures = figures(conventions, servers, (record, &stalls), results);
    results.extend(limits(&figures).map(|result| (LIMITS.to_owned(), result)));
    if conventions.demands_answers && is_whole && mistakes.is_empty() {
        results.extend(answers::judge(record, &stalls).map(|result| (answers::NAME.to_owned(), result)));
    }
}

/// Returns the origins of the violations of the protocol.
pub(crate) fn origins(traffic: &Traffic, result: &CheckResult, record: &Record, clock: Clock) -> Vec<Origin> {
    let origin = |violation: &Violation| {
        let mistake = traffic.mistakes.iter().find(|it| Some(clock.time(it.moment)) == violation.time);
        let node = mistake.and_then(|it| record.nodes.get(it.node)).cloned();
        Origin { node, ..Origin::of_witness(PROTOCOL, violation) }
    };
    result.violations.iter().map(origin).collect()
}

/// In Maelstrom, a commit is a part of the poll before it.
fn is_counted(operation: &&Operation) -> bool {
    operation.f != "commit_offsets"
}

/// Returns whether the node has answered that the key is missing or has another value. To Maelstrom, that is a failure.
fn is_refusal(operation: &Operation) -> bool {
    let is_empty = operation.f == "read" && operation.outcome == Outcome::Ok && operation.output[1].is_null();
    is_empty || operation.error.as_deref() == Some(MISMATCH)
}

fn limits(figures: &[Figure]) -> Option<CheckResult> {
    let with = |verdict| figures.iter().filter(move |figure| figure.verdict == verdict);
    let listed = |verdict| Vec::from_iter(with(verdict).map(|figure| figure.sentence.as_str())).join("; ");
    let missed = with(Verdict::Invalid).map(|figure| accuse(figure.name, figure.sentence.clone(), None));
    let mut result = CheckResult::of(missed.collect(), [], || listed(Verdict::Valid));
    if result.verdict == Verdict::Valid && with(Verdict::Unknown).next().is_some() {
        result.verdict = Verdict::Unknown;
        result.summary = format!("{}, but this machine was busy enough to cause that", listed(Verdict::Unknown));
    }
    (!figures.is_empty()).then_some(result)
}

fn figures(
    conventions: &Conventions,
    messages: f64,
    (record, stalls): (&Record, &Stalls),
    results: &Results,
) -> Vec<Figure> {
    let (limits, mut figures) = (&conventions.limits, Vec::new());
    let counts = |operation: &&Operation| match conventions.counts_final_reads {
        true => is_counted(operation) && (operation.call_time <= record.workload_end || operation.f == "read"),
        false => operation.call_time <= record.workload_end,
    };
    let tried = Vec::from_iter(record.operations.iter().filter(counts));
    if let Some(least) = limits.availability.filter(|_| !tried.is_empty()) {
        let is_served =
            |it: &Operation| if is_refusal(it) { !conventions.counts_refusals } else { it.outcome == Outcome::Ok };
        let share = |counts: &dyn Fn(&Operation) -> bool| {
            tried.iter().filter(|it| counts(it)).count() as f64 / tried.len() as f64
        };
        let (served, excused) = (share(&is_served), share(&|it| is_served(it) || stalls.explain(it)));
        let [percent, needed] = [served, least].map(|share| (share * 1e5).floor() / 1e3);
        let sentence = format!("{percent} % of the operations succeeded (limit: {needed} %)");
        figures.push(Figure {
            name: Property::Availability.name(),
            sentence,
            verdict: verdict(served >= least, excused >= least),
        });
    }
    // While the machine is busy, clients do less, and the timers of the nodes go on.
    let lost = stalls.share(record.workload_end);
    if let Some(most) = limits.messages_per_operation {
        let sentence = format!("servers sent {messages:.2} messages per operation (limit: under {most})");
        let verdict = verdict(messages < most, messages * (1.0 - lost).max(0.25) < most);
        figures.push(Figure { name: "Messages per Operation", sentence, verdict });
    }
    let latencies =
        [("median", Broadcast::MEDIAN, limits.median_latency), ("longest", Broadcast::MAX, limits.max_latency)];
    for (which, count, most) in latencies {
        let Some(Span(most)) = most else { continue };
        let ms = results.get(Broadcast::NAME).and_then(|result| result.counts.get(count));
        let figure = ms.map_or("not known".to_owned(), |ms| format!("{ms} ms"));
        let sentence = format!("the {which} stable latency is {figure} (limit: under {})", Span(most));
        let verdict = ms.map(|ms| Duration::from_millis(*ms)).map_or(Verdict::Invalid, |time| {
            let delay = if count == Broadcast::MAX { stalls.worst(time) } else { time.mul_f64(lost) };
            verdict(time < most, time.saturating_sub(delay) < most)
        });
        figures.push(Figure { name: "Stable Latency", sentence, verdict });
    }
    figures
}

fn accuse(property: &str, summary: String, time: Option<u64>) -> Violation {
    Violation { property: property.to_owned(), summary, explanation: Vec::new(), time, witness: Witness::None }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::Limits;
    use serde_json::{Value, json};
    use std::sync::Arc;

    pub(crate) const MS: u64 = 1_000_000;

    /// Returns a record of ten seconds. Each operation has its function and its error, and lasts for the first five.
    pub(crate) fn record(operations: &[(&str, Option<&str>)]) -> Record {
        let operation = |(call, (f, error)): (u64, &(&str, Option<&str>))| Operation {
            process: call,
            f: (*f).into(),
            input: Arc::new(Value::Null),
            outcome: error.map_or(Outcome::Ok, |error| if error == "timeout" { Outcome::Info } else { Outcome::Fail }),
            output: Arc::new(json!(["1", 1])),
            error: error.map(Into::into),
            found: None,
            node: Some("n0".into()),
            call,
            ret: Some(call),
            call_time: 0,
            end_time: Some(5000 * MS),
        };
        Record {
            operations: (0..).zip(operations).map(operation).collect(),
            workload_end: 10_000 * MS,
            ..Record::default()
        }
    }

    /// Judges a run with a longest latency of 350 ms, a median of 200 ms and 12 messages per operation.
    fn judged(conventions: &Conventions, record: &Record, stalls_ms: &[(u64, u64)]) -> Verdict {
        let latencies = CheckResult::of(Vec::new(), [(Broadcast::MAX, 350), (Broadcast::MEDIAN, 200)], String::new);
        let stalls = Stalls(stalls_ms.iter().map(|(from, to)| (from * MS, to * MS)).collect());
        let figures = figures(conventions, 12.0, (record, &stalls), &[(Broadcast::NAME.to_owned(), latencies)].into());
        limits(&figures).expect("a limit").verdict
    }

    #[test]
    fn a_limit_is_undecided_only_if_the_stalls_of_the_machine_explain_the_miss() {
        let (record, none) = (record(&[("add", None), ("add", Some("timeout"))]), Limits::default);
        let ms = |ms| Some(Span(Duration::from_millis(ms)));
        let table = [
            (Limits { max_latency: ms(150), ..none() }, 300),
            (Limits { median_latency: ms(150), ..none() }, 2000),
            (Limits { messages_per_operation: Some(10.0), ..none() }, 2000),
            (Limits { availability: Some(1.0), ..none() }, 4000),
        ];
        for (limits, enough) in table {
            let conventions = Conventions { limits, ..Conventions::default() };
            let verdicts =
                [0, enough / 4, enough].map(|ms| judged(&conventions, &record, &[(100, 100 + ms), (9000, 9005)]));
            assert_eq!(verdicts, [Verdict::Invalid, Verdict::Invalid, Verdict::Unknown], "{:?}", conventions.limits);
        }
        let kept = Conventions { limits: Limits { max_latency: ms(400), ..none() }, ..Conventions::default() };
        assert_eq!(judged(&kept, &record, &[(0, 5000)]), Verdict::Valid);
    }

    #[test]
    fn a_refused_cas_lowers_the_availability_only_if_refusals_count() {
        let limits = Limits { availability: Some(1.0), ..Limits::default() };
        let verdicts = [false, true].map(|counts_refusals| {
            let conventions = Conventions { counts_refusals, limits: limits.clone(), ..Conventions::default() };
            judged(&conventions, &record(&[("cas", None), ("cas", Some(MISMATCH))]), &[])
        });
        assert_eq!(verdicts, [Verdict::Valid, Verdict::Invalid]);
    }
}
