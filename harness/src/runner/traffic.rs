//! Judges nodes on pipes by their messages: whether they keep the protocol, and the limits that their file states.

use super::{Clock, exit::NETWORK};
use crate::{
    checker::{Broadcast, CheckResult, LIMITS, Record, Verdict, Violation, Witness, availability},
    net::{Mistake, Traffic},
    span::Span,
    test::Limits,
};
use std::{collections::BTreeMap, time::Duration};

/// The name of the result that reports the mistakes of nodes.
pub(super) const PROTOCOL: &str = "protocol";
/// If the median message is later than this, the figures say more about the machine than about the nodes.
const LATE_MAX: Duration = Duration::from_millis(5);

type Results = BTreeMap<String, CheckResult>;

/// Adds the results that follow from the messages to those of the checkers.
pub(super) fn judge(traffic: &Traffic, limits: &Limits, (record, clock): (&Record, Clock), results: &mut Results) {
    let Traffic { of_clients, of_servers, late, mistakes } = traffic;
    let violation =
        |Mistake { moment, sentence, .. }: &Mistake| accuse("Protocol", sentence.clone(), Some(clock.time(*moment)));
    let protocol =
        CheckResult::of(mistakes.iter().map(violation).collect(), [], || "each line was a message".to_owned());
    results.insert(PROTOCOL.to_owned(), protocol);

    // In Maelstrom, a commit is a part of the poll before it.
    let operations = record.operations.iter().filter(|operation| operation.f != "commit_offsets").count() as u64;
    let [servers, all] = [*of_servers, of_servers + of_clients].map(|count| count as f64 / operations.max(1) as f64);
    let mut summary = match operations {
        0 => format!("{of_servers} messages between servers"),
        _ => format!("messages per operation: {servers:.2} between servers, {all:.2} with those of clients"),
    };
    let mut counts =
        vec![("messages_of_servers", *of_servers), ("messages_of_clients", *of_clients), ("operations", operations)];
    counts.extend(late.map(|late| ("late_us_median", late.as_micros() as u64)));
    if let Some(late) = late.filter(|late| *late > LATE_MAX) {
        summary += &format!("; this machine was busy, and the median message was {} late", Span(late));
    }
    let counts = counts.into_iter().map(|(name, count)| (name.to_owned(), count)).collect();
    results
        .insert(NETWORK.to_owned(), CheckResult { verdict: Verdict::Valid, summary, counts, violations: Vec::new() });

    let figures = figures(limits, servers, record, results);
    if !figures.is_empty() {
        let missed =
            figures.iter().filter(|(.., is_kept)| !is_kept).map(|(name, text, _)| accuse(name, text.clone(), None));
        let all = || Vec::from_iter(figures.iter().map(|(_, text, _)| text.as_str())).join("; ");
        results.insert(LIMITS.to_owned(), CheckResult::of(missed.collect(), [], all));
    }
}

/// Returns the name of each limit, a sentence with its figure, and whether it was kept.
fn figures(limits: &Limits, messages: f64, record: &Record, results: &Results) -> Vec<(&'static str, String, bool)> {
    let mut figures = Vec::new();
    if let Some(least) = limits.availability.filter(|_| !record.operations.is_empty()) {
        let share = availability(record, Duration::from_secs(3600)).success;
        let [percent, needed] = [share, least].map(|share| (share * 1e5).floor() / 1e3);
        figures.push((
            "Availability",
            format!("{percent} % of the operations succeeded (limit: {needed} %)"),
            share >= least,
        ));
    }
    if let Some(most) = limits.messages_per_operation {
        let text = format!("servers sent {messages:.2} messages per operation (limit: under {most})");
        figures.push(("Messages per Operation", text, messages < most));
    }
    let latencies =
        [("median", Broadcast::MEDIAN, limits.median_latency), ("longest", Broadcast::MAX, limits.max_latency)];
    for (which, count, most) in latencies {
        let Some(Span(most)) = most else { continue };
        let ms = results.get(Broadcast::NAME).and_then(|result| result.counts.get(count));
        let figure = ms.map_or("not known".to_owned(), |ms| format!("{ms} ms"));
        let text = format!("the {which} stable latency is {figure} (limit: under {})", Span(most));
        figures.push(("Stable Latency", text, ms.is_some_and(|ms| Duration::from_millis(*ms) < most)));
    }
    figures
}

fn accuse(property: &str, summary: String, time: Option<u64>) -> Violation {
    Violation { property: property.to_owned(), summary, explanation: Vec::new(), time, witness: Witness::None }
}
