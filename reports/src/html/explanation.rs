//! The rows of the HTML page that explain the run.

use super::{prose, violation::anchor};
use crate::{
    explanation::{ExplainedViolation, Explanation, Outage, Proof, Row, describe, describe_fault, no_faults},
    text::{at, clip},
    violations::{failed_program, verb},
    wrap::options,
};
use maud::{Markup, html};
use whitewater_model::labels::NodeLabels;

/// The greatest number of faults that are listed.
const FAULTS_MAX: usize = 4;
/// The greatest number of lines with the words of a program.
const SAID_MAX: usize = 8;
/// The greatest length of a key.
const KEY: usize = 60;

/// Returns the rows below the verdict. Like all others, they belong into a `dl`.
pub fn conclusion(explanation: &Explanation) -> Markup {
    html! {
        @if let Some(violation) = &explanation.violation { (self::violation(violation)) }
        (causes(explanation))
        @if let Some(race) = &explanation.known.race { (super::race::row(race)) }
    }
}

pub fn rows(explanation: &Explanation) -> Markup {
    html! {
        @match &explanation.violation { Some(violation) => (faults(violation, &explanation.labels)), None => (causes(explanation)) }
        (statements(explanation.closing_rows(), &explanation.labels))
        @if let Some(certain) = &explanation.certain { dt { "Certain" } dd { (prose(certain)) } }
        @if let Some(proof) = &explanation.proof { (self::proof(proof)) }
        @if !explanation.commands.is_empty() {
            dt { "Next" }
            dd { @for next in &explanation.commands { (command(next.shows, &next.command)) } }
        }
    }
}

pub fn causes(explanation: &Explanation) -> Markup {
    statements([explanation.leading_rows(), explanation.timeline_rows()].concat(), &explanation.labels)
}

fn statements(rows: Vec<Row>, labels: &NodeLabels) -> Markup {
    html! {
        @for Row { name, text, is_main } in rows {
            (term(name))
            @let text = &labels.apply(&text);
            dd { @if is_main { strong { (prose(text)) } } @else { (prose(text)) } }
        }
    }
}

/// Begins a row with the label that the terminal has for it.
fn term(label: &str) -> Markup {
    html! { dt { @if let Some((first, rest)) = label.split_at_checked(1) { (first.to_uppercase()) (rest) } } }
}

fn violation(violation: &ExplainedViolation) -> Markup {
    html! {
        @let program = failed_program(&violation.property);
        (term(if program.is_some() { "failed" } else { verb(&violation.property) }))
        dd { a href={ "#" (anchor(0)) } { (program.unwrap_or(&violation.property))
            @if let Some(time) = violation.time { ", at " (at(time)) } }
            @if let Some(key) = &violation.key { ", on " code { (clip(key, KEY)) } } }
        (circumstances(violation))
    }
}

pub fn circumstances(violation: &ExplainedViolation) -> Markup {
    // The last line of a case tells what is wrong.
    let (name, lines_max) = if violation.is_case() { ("Steps", usize::MAX) } else { ("It said", SAID_MAX) };
    html! {
        @if !violation.said.is_empty() {
            dt { (name) }
            dd { @for line in violation.said.iter().take(lines_max) { div { code { (line) } } } }
        }
        @if let Some(outage) = &violation.outage { (self::outage(outage)) } @else if let Some(node) = &violation.node {
            dt { "Node" }
            dd { (describe(node)) }
        }
    }
}

fn faults(violation: &ExplainedViolation, labels: &NodeLabels) -> Markup {
    html! {
        dt { "Faults" }
        dd { @if violation.faults.is_empty() { (no_faults(violation)) }
            @for fault in violation.faults.iter().take(FAULTS_MAX) { div { (labels.apply(&describe_fault(fault))) } }
            @if violation.faults.len() > FAULTS_MAX { div { "and " (violation.faults.len() - FAULTS_MAX) " more" } } }
    }
}

fn outage(outage: &Outage) -> Markup {
    html! {
        dt { "Outage" }
        dd { (outage.period()) }
        @if let Some(leaders) = outage.who_led() { dt { "Leader" } dd { (leaders) } }
        dt { "Errors" }
        dd { (prose(&outage.what_failed())) }
    }
}

fn proof(proof: &Proof) -> Markup {
    html! {
        @if let Some(outage) = &proof.outage { (self::outage(outage)) }
        @if !proof.served.is_empty() {
            dt { "Succeeded" }
            dd { @for served in &proof.served { div { "during " (served) } } }
        }
        @if !proof.missing.is_empty() {
            dt { "Never seen" }
            dd { a href="#coverage" { (prose(&proof.missing.join(" · "))) } }
        }
    }
}

/// Returns a command with a button that copies it.
pub fn command(shows: &str, command: &str) -> Markup {
    // A screen reader reads the buttons without the commands beside them.
    let name = format!("Copy: {}", if shows.is_empty() { "the command" } else { shows });
    html! {
        div.command {
            @if !shows.is_empty() { span.shows { (shows) } }
            code { @for option in options(command) { span { (option) } " " } }
            button type="button" aria-label=(name) data-copy=(command) { "Copy" }
        }
    }
}
