//! The section with the operations. The page contains some of them as a table. The script replaces it by a table of all,
//! with a search.

use super::event;
use crate::{
    operation::{Sentence, latency_ms},
    run::Run,
    text::{at, clip, millis, plural},
};
use maud::{Markup, html};
use std::collections::BTreeSet;

/// The number of operations in the page itself.
const EXCERPT: usize = 30;

/// Returns the section. Without the script, it shows the operations around the first violation, or the first ones if there
/// is none.
pub fn section(run: &Run) -> Markup {
    let time = run.first_violation();
    let middle = time.map_or(0, |time| run.operations.partition_point(|operation| operation.call_time < time));
    let start = middle.saturating_sub(EXCERPT / 2).min(run.operations.len().saturating_sub(EXCERPT));
    let shown = &run.operations[start..run.operations.len().min(start + EXCERPT)];
    let shown_of = format!("{} of {}", shown.len(), plural(run.operations.len() as u64, "operation", "operations"));
    html! {
        section #history {
            h2 { "The operations" }
            (search(run))
            p #found aria-live="polite" {
                @if shown.is_empty() { "The history holds no operation." }
                @else if time.is_some() { (shown_of) ", around the first violation; all are in history.jsonl" }
                @else { (shown_of) ", the first ones; all are in history.jsonl" }
            }
            div #operations-list.scroll tabindex="0" role="region" aria-label="Operations" { table {
                thead { tr { th.number { "Event" } th.number { "Invoked" } th.number { "Took" } th.number { "Process" }
                    th { "Operation" } th { "Outcome" } th { "Node" } } }
                tbody { @for operation in shown { tr id={ "event=" (operation.call) } {
                    td.number { (event(operation.call)) }
                    td.number { (at(operation.call_time)) }
                    td.number { (millis(latency_ms(operation, run.end))) " ms" }
                    td.number { (operation.process) }
                    td { (clip(&Sentence::new(operation).to_string(), 80)) }
                    td { (operation.outcome.name()) @if let Some(error) = &operation.error { ": " (clip(error, 60)) } }
                    td { (operation.node.as_deref().unwrap_or("–")) }
                } } }
            } }
        }
    }
}

/// Returns the form of the search, which needs the script.
fn search(run: &Run) -> Markup {
    let nodes: BTreeSet<&str> = run.operations.iter().filter_map(|operation| operation.node.as_deref()).collect();
    let choice = |name: &str, label: &str, choices: &[&str]| {
        html! { label { (label) select name=(name) { option value="" { "any" } @for choice in choices { option { (choice) } } } } }
    };
    html! {
        form #search.scripted hidden {
            label { "Key" input name="key" size="8"; }
            label { "Process" input name="process" size="6" inputmode="numeric"; }
            (choice("node", "Node", &Vec::from_iter(nodes)))
            (choice("outcome", "Outcome", &["ok", "fail", "info"]))
            label { "Error contains" input name="error" size="14"; }
            button type="reset" { "Clear" }
        }
    }
}
