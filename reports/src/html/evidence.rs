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
    checker::judge::NOT_JUDGED,
    history::{Effect, Fault},
};

/// The greatest number of faults in the table.
const FAULTS: usize = 500;
/// The greatest length of a table that is unfolded at first.
const UNFOLDED: usize = 12;

/// Returns the section with the results of the checkers.
pub fn checkers(run: &Run) -> Markup {
    let Some(results) = &run.results else { return html! {} };
    html! {
        section #checkers {
            h2 { "What was checked" }
            div.scroll { table {
                thead { tr { th { "Verdict" } th { "Checker" } th { "Found" } th { "Counts" } } }
                tbody {
                    @for (name, result) in run.checkers() { tr {
                        td class={ "verdict " (ink(result).class()) } { (sign(result)) " " (word(result)) }
                        td { code { (name) } }
                        td { @if result.violations.is_empty() { (super::prose(&found(result))) } @else { a href="#violations" { "see above" } } }
                        td.counts { @for (name, number) in result.counts.iter().filter(|(name, number)| *name != NOT_JUDGED && **number > 0) { span { (words(crate::glossary::count(name))) " " b { (count(*number)) } } " " } }
                    } }
                    @if results.checkers.is_empty() { tr { td colspan="4" { "No checker was selected." } } }
                }
            } }
        }
    }
}

/// Returns the section with the faults, first by nemesis and then one by one, with the evidence of their effects.
pub fn faults(run: &Run) -> Markup {
    let families = FaultSummary::of(&run.faults);
    html! {
        section #faults {
            h2 { "What was done to the system" }
            @if families.is_empty() {
                p { "No fault was injected." }
            } @else {
                div.scroll { table {
                    thead { tr { th { "Nemesis" } th { "Effect" } th { "Evidence" } th { "In doubt" } } }
                    tbody { @for family in &families { tr {
                        td { strong { (family.nemesis) } }
                        td class={ "verdict " (if family.installed > 0 { "good" } else { "doubt" }) } {
                            (if family.installed > 0 { "✓" } else { "?" }) " " (family.effect()) }
                        td { (family.evidence()) }
                        td { (family.doubt()) }
                    } } }
                } }
                @let cost = proxies(run.results.as_ref().and_then(|results| results.proxies));
                @if !cost.is_empty() { p.hint { "The proxies through which the nodes reach each other " (cost) "." } }
                @let left = left_broken(run.results.as_ref().and_then(|results| results.aftermath.as_ref()));
                @if !left.is_empty() { p { "Left broken in the end: " (left) "." } }
                details open[run.faults.len() <= UNFOLDED] {
                    summary { "Every fault (" (count(run.faults.len() as u64)) ")" }
                    (fault_table(&run.faults))
                }
            }
        }
    }
}

fn fault_table(faults: &[Fault]) -> Markup {
    html! {
        div.scroll { table {
            thead { tr { th.number { "Began" } th.number { "Lasted" } th { "Fault" } th { "Target" } th { "Effect" } th { "Evidence" } } }
            tbody { @for fault in faults.iter().take(FAULTS) { tr {
                td.number { (fault.started.map_or_else(|| "never".to_owned(), at)) }
                td.number { (lasted(fault)) }
                td { @if fault.summary.starts_with(&fault.nemesis) { (fault.summary) }
                    @else { (fault.nemesis) @if fault.kind != fault.nemesis { " " (fault.kind) } br; code { (fault.summary) } }
                    @if !fault.parameters.is_empty() { br; small { (parameters(fault)) } } }
                td { (fault.target) @if !fault.nodes.is_empty() { br; small { (fault.nodes.join(" ")) } } }
                (effect(fault.evidence.effect))
                td { (super::prose(&fault.evidence.note)) (numbers(fault)) }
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
        Effect::Installed => ("good", "✓ installed"),
        Effect::Skipped => ("muted", "– skipped"),
        Effect::Indeterminate => ("doubt", "? not shown"),
    };
    html! { td class={ "verdict " (class) } { (text) } }
}

/// Returns the detailed evidence of a fault, folded, because there may be a number for each link.
fn numbers(fault: &Fault) -> Markup {
    let numbers = &fault.evidence.numbers;
    html! {
        @if !numbers.is_empty() {
            details.numbers {
                summary { (plural(numbers.len() as u64, "number", "numbers")) }
                @for (name, number) in numbers { span { (words(name)) " " b { (count(*number)) } } " " }
            }
        }
    }
}
