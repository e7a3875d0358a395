//! The sections of the HTML page about availability, the numbers of operations, and latencies.

use crate::{
    fault_row::named,
    figures::percentiles,
    operation::is_mismatch,
    outage::Outages,
    run::Run,
    text::{at, count, duration, millis, percent, plural},
};
use maud::{Markup, html};
use std::collections::BTreeMap;
use whitewater_model::{
    checker::{Availability, Stats},
    history::{Fault, Outcome},
};

const ROWS: usize = 300;
const ERRORS: usize = 20;

/// Returns the section about availability.
pub fn availability(run: &Run) -> Markup {
    let Some(results) = run.results.as_ref().filter(|_| !run.is_one_machine()) else { return html! {} };
    let availability = &results.availability;
    if availability.windows.is_empty() {
        return html! { section #availability { h2 { "Availability" } p { "This run has not measured it." } } };
    }
    let longest = availability.gaps.iter().map(|gap| gap.end.saturating_sub(gap.start)).max();
    let over = duration(availability.window);
    let outages = match availability.gaps.len() {
        0 => format!("outage over {over}"),
        1 => format!("the only outage over {over}"),
        many => format!("longest of {many} outages over {over}"),
    };
    let outage = Outages::of(results);
    let recovered = match outage.with_outage {
        0 => "time until service returned: no outage during a fault".to_owned(),
        some => format!(
            "median time until service returned; outages during {some} of {}",
            plural(outage.faults as u64, "fault", "faults")
        ),
    };
    let tile = |value: String, about: String| html! { div.tile { b { (value) } span { (about) } } };
    html! {
        section #availability {
            h2 { "Availability" }
            div.tiles {
                (tile(percent(availability.success), "of operations were carried out".into()))
                (tile(longest.map_or_else(|| "none".into(), duration), outages))
                (tile(outage.recovery.map_or_else(|| "–".into(), duration), recovered))
                (tile(count(results.stats.rate.round() as u64), "completed operations a second".into()))
            }
            (gaps(availability))
            (recoveries(availability, &run.faults))
        }
    }
}

fn gaps(availability: &Availability) -> Markup {
    html! {
        @if !availability.gaps.is_empty() {
            h3 { "Stretches longer than " (duration(availability.window)) " without a success" }
            div.scroll { table.narrow {
                thead { tr { th.number { "From" } th.number { "To" } th.number { "Length" } th.number { "While a majority was healthy" } } }
                tbody { @for gap in availability.gaps.iter().take(ROWS) { tr {
                    td.number { (at(gap.start)) }
                    td.number { (at(gap.end)) }
                    td.number { (duration(gap.end.saturating_sub(gap.start))) }
                    td.number { (duration(gap.majority)) }
                } } }
            } }
            p.hint { "Only time in which a majority of nodes was alive and connected can be held against the cluster." }
        }
    }
}

fn recoveries(availability: &Availability, faults: &[Fault]) -> Markup {
    let name = |id: u64| faults.iter().find(|fault| fault.id == id).map(named);
    html! {
        @if !availability.recoveries.is_empty() {
            details open[availability.recoveries.len() <= 6] {
                summary { "Time to the next success after each fault and each heal" }
                div.scroll { table {
                    thead { tr { th.number { "At" } th { "Event" } th { "Fault" } th.number { "Next success after" } } }
                    tbody { @for recovery in availability.recoveries.iter().take(ROWS) { tr {
                        td.number { (at(recovery.time)) }
                        td { (recovery.edge) }
                        td { (name(recovery.fault).unwrap_or_else(|| format!("fault {}", recovery.fault))) }
                        td.number { (recovery.wait.map_or_else(|| "never".to_owned(), duration)) }
                    } } }
                } }
            }
        }
    }
}

/// Returns the section with the numbers of operations, latencies and errors.
pub fn operations(run: &Run) -> Markup {
    let Some(results) = &run.results else { return html! {} };
    let stats = &results.stats;
    html! {
        section #operations {
            h2 { "Operations and latency" }
            @if stats.operations.is_empty() {
                p { "No operation was recorded." }
            } @else {
                (latency_table(stats))
                p.hint { "Latencies are those of ok operations. A failed one certainly did not happen. An unknown one may have, or is a command that has failed with an excuse." }
            }
            (errors(run))
        }
    }
}

fn latency_table(stats: &Stats) -> Markup {
    let names = percentiles(stats);
    let number =
        |f: &str, outcome: &str| count(stats.operations.get(f).and_then(|f| f.get(outcome)).copied().unwrap_or(0));
    html! {
        div.scroll { table {
            thead { tr { th { "Operation" } th.number { "ok" } th.number { "failed" } th.number { "unknown" }
                @for name in &names { th.number { (name) } } } }
            tbody { @for f in stats.operations.keys() { tr {
                td { code { (f) } }
                td.number { (number(f, "ok")) }
                td.number { (number(f, "fail")) }
                td.number { (number(f, "info")) }
                @for name in &names { td.number {
                    @match stats.latency_ms.get(f).and_then(|f| f.get(*name)) {
                        Some(ms) => { (millis(*ms)) small { " ms" } }
                        None => "–",
                    }
                } }
            } } }
        } }
    }
}

/// Returns a table of the different errors that clients received, with their frequencies.
fn errors(run: &Run) -> Markup {
    let mut errors: BTreeMap<(&str, &str, &str), u64> = BTreeMap::new();
    for operation in &run.operations {
        let (outcome, unnamed) = match operation.outcome {
            Outcome::Ok => continue,
            Outcome::Fail if is_mismatch(operation) => ("fail", "mismatch"),
            Outcome::Fail => ("fail", "no reason given"),
            Outcome::Info => ("info", "the record ends before an answer"),
        };
        let error = match operation.error.as_deref().unwrap_or(unnamed) {
            "mismatch" => "mismatch: it met another value. The client was served, and the charts count it as ok",
            error => error,
        };
        *errors.entry((outcome, &operation.f, error)).or_default() += 1;
    }
    let mut errors: Vec<_> = errors.into_iter().collect();
    errors.sort_by_key(|(_, times)| std::cmp::Reverse(*times));
    html! {
        @if !errors.is_empty() {
            details open[errors.len() <= 8] {
                summary { "Errors of operations (" (errors.len()) " kinds)" }
                div.scroll { table {
                    thead { tr { th.number { "Times" } th { "Outcome" } th { "Operation" } th { "Error" } } }
                    tbody { @for ((outcome, f, error), times) in errors.iter().take(ERRORS) { tr {
                        td.number { (count(*times)) }
                        td { (outcome) }
                        td { code { (f) } }
                        td { (super::prose(error)) }
                    } } }
                } }
            }
        }
    }
}
