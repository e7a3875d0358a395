//! The section of the HTML page about violations: the claim, the explanation, and the evidence as a drawing and as a
//! table.

use super::{
    event, prose,
    timeline::{gradients, timeline},
};
use crate::{
    run::Run,
    text::{at, at_exactly, between, clip},
    timeline::Evidence,
    violations::title,
};
use maud::{Markup, html};
use whitewater_model::checker::{Violation, Witness, WitnessEvent, WitnessOperation};

/// The greatest length of a key, or of the list of keys of a cycle.
const KEY: usize = 120;
/// The greatest number of rows in a table of evidence.
const ROWS: usize = 200;

/// A violation with its position among all, and the name of its checker.
type Found<'a> = (usize, &'a str, &'a Violation);

/// Returns the section, which is empty if there is no violation. Violations of the same property are grouped, and only
/// the first one of all is unfolded. `reason` is the sentence at the top of the page.
pub fn section(run: &Run, reason: &str) -> Markup {
    let mut groups: Vec<Vec<Found>> = Vec::new();
    for (position, (checker, violation)) in run.violations().into_iter().enumerate() {
        let is_related = |group: &&mut Vec<Found>| group[0].1 == checker && group[0].2.property == violation.property;
        match groups.iter_mut().find(is_related) {
            Some(group) => group.push((position, checker, violation)),
            None => groups.push(vec![(position, checker, violation)]),
        }
    }
    html! {
        @if !groups.is_empty() {
            section #violations {
                h2 { "What was violated" }
                (gradients())
                @for group in &groups {
                    (shown(run, group[0], reason))
                    @if group.len() > 1 { details.related {
                        summary { (group.len() - 1) " more: " (title(&group[0].2.property)) }
                        @for found in &group[1..] { (shown(run, *found, reason)) }
                    } }
                }
            }
        } @else if run.is_invalid() {
            section #violations {
                h2 { "What was violated" }
                p { "A checker found a violation but kept no witness; its summary is below." }
            }
        }
    }
}

fn shown(run: &Run, (position, checker, violation): Found, reason: &str) -> Markup {
    html! {
        @if position == 0 {
            article.violation id=(anchor(position)) { (one(run, checker, violation, reason.contains(&violation.summary))) }
        } @else {
            details.violation id=(anchor(position)) {
                summary { (title(&violation.property)) @if let Some(time) = violation.time { " at " (at(time)) } ": " (prose(&run.labels.apply(&violation.summary))) }
                (one(run, checker, violation, true))
            }
        }
    }
}

/// Returns the HTML id of the violation at this position.
pub fn anchor(position: usize) -> String {
    format!("violation-{}", position + 1)
}

fn one(run: &Run, checker: &str, violation: &Violation, is_summary_shown: bool) -> Markup {
    // A sentence about a failed program is followed by its output.
    let has_output = crate::violations::failed_program(&violation.property).is_some();
    let own = if has_output { violation.explanation.len().min(1) } else { violation.explanation.len() };
    let (sentences, output) = violation.explanation.split_at(own);
    // Without a witness, the sentences may be the output of a program.
    let label = |sentence: &String| {
        if violation.witness == Witness::None { sentence.clone() } else { run.labels.apply(sentence) }
    };
    html! {
        h3 { "✗ " (title(&violation.property)) " " small { "found by " (checker)
            @if let Some(time) = violation.time { ", at " (at(time)) } } }
        @if !is_summary_shown { p.accusation { (prose(&run.labels.apply(&violation.summary))) } }
        @match sentences {
            [] => {}
            [only] => { p { (prose(&run.labels.apply(only))) } }
            _ => { ol { @for sentence in sentences { li { (prose(&label(sentence))) } } } }
        }
        @if !output.is_empty() { pre { (output.join("\n")) } }
        @match &violation.witness {
            Witness::Operations { key, initial, minimal, operations, order, .. } => {
                p.hint {
                    @if !initial.is_empty() { "Key " code { (clip(key, KEY)) } ", at first " code { (initial) } ". " }
                    @if *minimal { "All of these operations are needed to prove the violation." }
                    @else if order.edges.is_empty() { "Whether each of these operations is needed was not established." } }
                @if let Some(evidence) = Evidence::of(&violation.witness) { (timeline(run, evidence)) }
                (operation_table(run, operations))
            }
            Witness::Nodes { events } if events.iter().all(|event| event.message().is_some()) => (super::messages::proof(events)),
            Witness::Nodes { events } => (event_table(events)),
            Witness::None => {}
        }
    }
}

fn operation_table(run: &Run, operations: &[WitnessOperation]) -> Markup {
    let is_in_history = |it: &WitnessOperation| run.operations.last().is_none_or(|last| it.index <= last.call);
    let named = operations.iter().any(WitnessOperation::is_transaction);
    html! {
        div.scroll { table {
            thead { tr { @if named { th { "Name" } } th.number { "Event" } th.number { "Process" } th { "Operation" } th { "Outcome" }
                th.number { "Invoked" } th.number { "Completed" } th.number { "Took" } th { "Node" } } }
            tbody { @for operation in operations.iter().take(ROWS) { tr {
                @if named { td { strong { (operation.name.as_deref().unwrap_or("–")) } } }
                td.number { @if is_in_history(operation) { (event(operation.index)) } @else { "–" } }
                td.number { (operation.process) }
                td { code { (operation.text) } }
                td { (operation.outcome) }
                td.number { (at_exactly(operation.start)) }
                td.number { @match operation.end { Some(end) => (at_exactly(end)), None => "never" } }
                td.number { @match operation.end { Some(end) => (between(operation.start, end)), None => "–" } }
                td { (run.labels.label(operation.node.as_deref().unwrap_or("–"))) }
            } } }
        } }
        @if operations.len() > ROWS { p.hint { (operations.len() - ROWS) " more operations are in results.json." } }
    }
}

fn event_table(events: &[WitnessEvent]) -> Markup {
    html! {
        div.scroll { table {
            thead { tr { th.number { "Time" } th { "Node" } th { "Says" } th { "Where" } } }
            tbody { @for event in events.iter().take(ROWS) { tr {
                td.number { (at_exactly(event.time)) }
                td { strong { (event.node) } }
                td { (event.text) }
                td { code { "nodes/" (event.node) "/trace.jsonl:" (event.line) } }
            } } }
        } }
        @if events.len() > ROWS { p.hint { (events.len() - ROWS) " more lines are in results.json." } }
    }
}
