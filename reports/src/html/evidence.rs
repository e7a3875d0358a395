//! The sections of the HTML page about the checkers and the faults.

use crate::{
    fault_row::{FaultSummary, words},
    figures::{left_broken, proxies},
    headline::{found, ink, sign, word},
    run::Run,
    text::{at, count, duration, plain, plural},
};
use maud::{Markup, html};
use serde_json::Value;
use whitewater_model::{
    checker::{CheckResult, Verdict, judge::NOT_JUDGED},
    history::{Effect, Fault},
};

/// The greatest number of faults in the table.
const FAULTS: usize = 500;
/// These checkers test the harness, and not the system.
const OF_WHITEWATER: [&str; 2] = ["network", "record"];

/// Returns the section with the results of the checkers.
pub fn checkers(run: &Run) -> Markup {
    let Some(results) = &run.results else { return html! {} };
    let (own, others): (Vec<_>, Vec<_>) = run
        .checkers()
        .partition(|(name, result)| OF_WHITEWATER.contains(&name.as_str()) && result.verdict == Verdict::Valid);
    html! {
        section #checkers {
            h2 { "What was checked" }
            @if results.checkers.is_empty() { p { "No checker was selected." } } @else { (checker_table(&others)) }
            @if !own.is_empty() { details { summary { "Whitewater's checks of itself" } (checker_table(&own)) } }
        }
    }
}

fn checker_table(checkers: &[(&String, &CheckResult)]) -> Markup {
    html! {
        div.scroll { table {
            thead { tr { th { "Verdict" } th { "Checker" } th { "Found" } } }
            tbody { @for (name, result) in checkers { tr {
                td class={ "verdict " (ink(result).class()) } { (sign(result)) " " (word(result)) }
                td { code { (name) } }
                td { @if result.violations.is_empty() { (super::prose(&found(result))) } @else { a href="#violations" { "see above" } }
                    (numbers(result.counts.iter().filter(|(name, number)| *name != NOT_JUDGED && **number > 0).collect())) }
            } } }
        } }
    }
}

/// Returns the section with the faults, first by nemesis and then one by one, with the evidence of their effects.
pub fn faults(run: &Run) -> Markup {
    let families = FaultSummary::of(&run.faults);
    let has_doubt = families.iter().any(|family| family.installed < family.total());
    html! {
        section #faults {
            h2 { "What was done to the system" }
            @if families.is_empty() {
                p { "No fault was injected." }
            } @else {
                div.scroll { table {
                    thead { tr { th { "Kind of fault" } th { "Effect" } th { @if has_doubt { "In doubt" } } } }
                    tbody { @for family in &families { tr {
                        td { strong { (family.nemesis) } }
                        td class={ "verdict " (if family.installed > 0 { "good" } else { "doubt" }) } {
                            (if family.installed > 0 { "✓" } else { "?" }) " " (family.effect()) }
                        td { (family.doubt()) }
                    } } }
                } }
                @let left = left_broken(run.results.as_ref().and_then(|results| results.aftermath.as_ref()));
                @if !left.is_empty() { p { "Left broken in the end: " (left) "." } }
                details open[has_doubt] {
                    summary { "The evidence of each fault (" (count(run.faults.len() as u64)) ")" }
                    (fault_table(run))
                    @for family in families.iter().filter(|it| !it.evidence().is_empty()) { p.hint { (family.nemesis) " in all: " (family.evidence()) } }
                    @let cost = proxies(run.results.as_ref().and_then(|results| results.proxies));
                    @if !cost.is_empty() { p.hint { "The proxies through which the nodes reach each other " (cost) "." } }
                }
            }
        }
    }
}

fn fault_table(Run { faults, labels, .. }: &Run) -> Markup {
    html! {
        div.scroll { table {
            thead { tr { th.number { "Began" } th.number { "Lasted" } th { "Fault" } th { "Target" } th { "Effect" } th { "Evidence" } } }
            tbody { @for fault in faults.iter().take(FAULTS) { tr {
                td.number { (fault.started.map_or_else(|| "never".to_owned(), at)) }
                td.number { (lasted(fault)) }
                td { @if fault.summary.starts_with(&fault.nemesis) { (fault.summary) }
                    @else { (fault.nemesis) @if fault.kind != fault.nemesis { " " (fault.kind) } br; code { (fault.summary) } }
                    @if !fault.parameters.is_empty() { br; small { (parameters(fault)) } } }
                td { (fault.target) @if !fault.nodes.is_empty() { br; small { (labels.apply(&fault.nodes.join(" "))) } } }
                (effect(fault.evidence.effect))
                td { (super::prose(&fault.evidence.note)) (numbers(fault.evidence.numbers.iter().collect())) }
            } } }
        } }
        @if faults.len() > FAULTS { p.hint { (plural((faults.len() - FAULTS) as u64, "more fault is", "more faults are")) " in schedule.json." } }
    }
}

/// Returns the parameters of a fault, such as `delay 20ms, jitter 5ms`.
fn parameters(fault: &Fault) -> String {
    let parameter = |(name, value): (&String, &Value)| format!("{} {}", words(name), plain(value));
    fault.parameters.iter().map(parameter).collect::<Vec<_>>().join(", ")
}

fn lasted(fault: &Fault) -> String {
    match (fault.started, fault.healed) {
        (Some(started), Some(healed)) => duration(healed.saturating_sub(started)),
        (Some(_), None) => "to the end".into(),
        (None, _) => "–".into(),
    }
}

fn effect(effect: Effect) -> Markup {
    let (class, text) = match effect {
        Effect::Installed => ("good", "✓ took effect"),
        Effect::Skipped => ("muted", "– skipped"),
        Effect::Indeterminate => ("doubt", "? not shown"),
    };
    html! { td class={ "verdict " (class) } { (text) } }
}

fn numbers(numbers: Vec<(&String, &u64)>) -> Markup {
    html! {
        @if !numbers.is_empty() {
            details.numbers {
                summary { "Counters" }
                @for (name, number) in numbers { span { (words(crate::glossary::count(name))) " " b { (count(*number)) } } " " }
            }
        }
    }
}
