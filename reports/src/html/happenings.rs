//! The section with the output of all nodes in one order, with the faults among it. After `explain`, it also has the last
//! messages, connections and file operations before the failure.

use crate::{
    explanation::{Category, Happening},
    fault_row::named,
    operation::Sentence,
    output::Output,
    run::Run,
    text::{at, at_exactly, clip, plural},
};
use maud::{Markup, html};
use std::collections::BTreeSet;
use whitewater_model::history::{Effect, Operation};

/// The greatest numbers of faults and of operations. Those nearest to the violation are taken.
const FAULTS_MAX: usize = 300;
const OPERATIONS_MAX: usize = 200;
const LETTERS_MAX: usize = 160;

/// `violation` is the time and the title of the one that the page explains.
pub fn section(run: &Run, output: &Output, nearby: &[Happening], violation: Option<(u64, String)>) -> Markup {
    if output.lines.is_empty() && nearby.is_empty() {
        return html! {};
    }
    let moment = violation.as_ref().map_or(run.end, |(time, _)| *time);
    let mut added = faults(run, moment);
    if let Some((time, title)) = violation {
        added.extend(operations(run, time));
        added.push(Happening {
            time,
            category: Category::Violation,
            node: String::new(),
            source: String::new(),
            text: title,
        });
    }
    let mut rows = Vec::from_iter(output.lines.iter().chain(nearby).chain(&added));
    rows.sort_by_key(|row| row.time);
    let nodes = BTreeSet::from_iter(rows.iter().map(|row| &row.node).filter(|node| !node.is_empty()));
    let categories = BTreeSet::from_iter(rows.iter().map(|row| row.category).filter(|it| *it != Category::Violation));
    html! {
        section #happenings {
            h2 { "All nodes on one timeline" }
            form.scripted hidden {
                label { "Node " select name="node" { option value="" { "any" } @for node in nodes { option { (run.labels.label(node)) } } } }
                label { "Contains " input name="text" size="18"; }
                @for category in categories {
                    @let is_shown = category <= Category::Output || output.lines.is_empty();
                    label { input type="checkbox" name=(name(category)) checked[is_shown]; " " (name(category)) }
                }
            }
            div.rows tabindex="0" role="region" aria-label="Timeline" { table { tbody { @for row in rows {
                tr class=(name(row.category)) {
                    td { @if row.time == 0 { "set-up" } @else { (at_exactly(row.time)) } }
                    td { (run.labels.label(&row.node)) } td { (row.source) } td { (row.text) }
                }
            } } } }
            p.hint {
                @if output.left_out > 0 { (plural(output.left_out, "more line is", "more lines are")) " only in the folder " code { "nodes" } ". " }
                @if run.faults.len() > FAULTS_MAX { "Only the nearest " (FAULTS_MAX) " faults are here. " }
                @if added.iter().filter(|it| it.category == Category::Operation).count() == OPERATIONS_MAX { "Only the last " (OPERATIONS_MAX) " operations before the violation are here. " }
                @if let Some((first, last)) = nearby.first().zip(nearby.last()) {
                    "Messages, connections and files are those of a replay from " (at(first.time)) " to " (at(last.time))
                    ", with their first bytes; " code { "explain --capture" } " writes all messages."
                }
            }
        }
    }
}

fn name(category: Category) -> &'static str {
    match category {
        Category::Violation => "failure",
        Category::Fault => "faults",
        Category::Output => "output",
        Category::Operation => "operations",
        Category::Message => "messages",
        Category::Connection => "connections",
        Category::File => "storage",
    }
}

fn faults(run: &Run, moment: u64) -> Vec<Happening> {
    let mut faults =
        Vec::from_iter(run.faults.iter().filter(|it| it.started.is_some() && it.evidence.effect != Effect::Skipped));
    faults.sort_by_key(|fault| fault.started.map(|start| start.abs_diff(moment)));
    let edges = faults
        .into_iter()
        .take(FAULTS_MAX)
        .flat_map(|it| [(it.started, "fault begins", it), (it.healed, "fault ends", it)]);
    let rows = edges.filter_map(|(time, edge, fault)| {
        Some(Happening {
            time: time?,
            category: Category::Fault,
            node: String::new(),
            source: edge.to_owned(),
            text: run.labels.apply(&named(fault)),
        })
    });
    rows.collect()
}

fn operations(run: &Run, until: u64) -> impl Iterator<Item = Happening> {
    let row = |operation: &Operation| Happening {
        time: operation.last_time(),
        category: Category::Operation,
        node: operation.node.as_deref().unwrap_or_default().to_owned(),
        source: format!("process {}", operation.process),
        text: format!("{}: {}", operation.outcome.name(), clip(&Sentence::new(operation).to_string(), LETTERS_MAX)),
    };
    run.operations.iter().rev().filter(move |it| it.last_time() <= until).take(OPERATIONS_MAX).map(row)
}
