//! The section that says what the run proves: the operations that succeeded during each kind of fault, the situations that
//! did not occur, and what has changed since the last valid run of the same plan.

use crate::{previous::Previous, run::Run, text::count};
use maud::{Markup, html};
use std::collections::BTreeMap;
use whitewater_model::checker::{Results, Situation, SituationKind};

/// The greatest number of situations whose table is unfolded at first.
const UNFOLDED: usize = 12;

/// Returns the section.
pub fn section(run: &Run) -> Markup {
    let Some(results) = run.results.as_ref().filter(|results| !results.coverage.is_empty()) else { return html! {} };
    let never = results.coverage.iter().filter(|one| one.count == 0);
    let never: Vec<String> = never.map(|one| crate::glossary::situation(&one.name)).collect();
    let previous = Previous::find(run);
    html! {
        section #coverage {
            h2 { "What the run proves" }
            (served(results))
            p { (results.coverage.len() - never.len()) " of " (results.coverage.len()) " situations came up."
                @if !never.is_empty() { " About what did not, the verdict says nothing: " (super::prose(&never.join(", "))) "." } }
            @if never.len() < results.coverage.len() {
                details open[results.coverage.len() <= UNFOLDED && never.is_empty()] {
                    summary { "Every situation" }
                    (situations(results, previous.as_ref()))
                }
            }
            @if let (Some(previous), Some(test)) = (&previous, &run.test) {
                h3 { "Since the last valid run of this plan" }
                div.scroll { table.narrow {
                    thead { tr { th { "Measured" } th.number { "Then" } th.number { "Now" } } }
                    tbody { @for change in previous.changes(test, results) { tr {
                        td { (change.what) }
                        td.number { (change.before) }
                        td.number { (change.now) }
                    } } }
                } }
                p.hint { "The other run is " code { (previous.name) } ". Two runs also differ by chance; "
                    code { "compare" } " tells real differences in groups of runs." }
            } @else {
                p.hint { "The folder of this run contains no earlier valid run of the same test." }
            }
        }
    }
}

/// Returns a table of the operations that succeeded during each kind of fault.
fn served(results: &Results) -> Markup {
    let mut kinds: BTreeMap<&str, BTreeMap<&str, u64>> = BTreeMap::new();
    for situation in &results.coverage {
        if let SituationKind::Served { function, nemesis } = situation.kind() {
            kinds.entry(nemesis).or_default().insert(function, situation.count);
        }
    }
    let number = |counts: &BTreeMap<&str, u64>, what: &str| match counts.get(what) {
        Some(0) | None => html! { td.number.doubt { "none" } },
        Some(number) => html! { td.number { (count(*number)) } },
    };
    html! {
        @if kinds.values().flat_map(BTreeMap::values).any(|count| *count > 0) {
            div.scroll { table.narrow {
                thead { tr { th { "Successful during" } th.number { "Reads" } th.number { "Writes" } } }
                tbody { @for (kind, counts) in &kinds { tr { td { (kind) } (number(counts, "read")) (number(counts, "write")) } } }
            } }
        }
    }
}

fn situations(results: &Results, previous: Option<&Previous>) -> Markup {
    let times =
        |number: u64| html! { @if number > 0 { td.number { (count(number)) } } @else { td.number.doubt { "never" } } };
    let before = |situation: &Situation, previous: &Previous| {
        previous.results.coverage.iter().find(|one| one.name == situation.name).map_or(0, |one| one.count)
    };
    html! {
        div.scroll { table {
            thead { tr { th { "Situation" } th.number { "How often" } @if previous.is_some() { th.number { "Last valid run" } } th { "Counted" } } }
            tbody { @for situation in &results.coverage { tr {
                td { (super::prose(&crate::glossary::situation(&situation.name))) }
                (times(situation.count))
                @if let Some(previous) = previous { (times(before(situation, previous))) }
                td { (super::prose(&situation.summary)) }
            } } }
        } }
    }
}
