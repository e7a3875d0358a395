//! The section about the restarts and disk faults before a violation, with a picture of the file operations.

use crate::{
    explanation::{Crash, Incident, Mark, Step, StepKind},
    text::at_exactly,
};
use maud::{Markup, html};
use whitewater_model::{
    disk::{FileOperation, RecordedCall},
    labels::NodeLabels,
};

/// The sizes of the picture, in pixels: the names of the files, a step, a file, and the rows above and below the files.
const NAMES_WIDTH: usize = 230;
const STEP_WIDTH: usize = 58;
const LANE_HEIGHT: usize = 46;
const MARGIN: usize = 22;
const NAME_LETTERS: usize = 28;
/// The number of frames of a central step that are not folded.
const FRAMES_MAX: usize = 6;

pub fn section(crash: &Crash, labels: &NodeLabels) -> Markup {
    let node = &labels.label(&crash.node);
    html! {
        section #crash {
            h2 { "What happened to " (node) " and its files" }
            @if !crash.steps.is_empty() {
                div.scroll { (picture(&crash.steps, node)) }
                p.hint { "The steps are in their order, but not to scale. Those with a dashed outline were lost, or did not succeed. Filled ones among them are the proved cause." }
                (table(&crash.steps, node))
            }
            @for hint in &crash.hints { p.hint { (super::prose(hint)) } }
            h3 { "Restarts and disk faults before the violation" }
            @for (position, it) in crash.incidents.iter().enumerate() { (incident(it, node, position == crash.focus)) }
        }
    }
}

fn incident(incident: &Incident, node: &str, is_open: bool) -> Markup {
    let output = [("Last output before", &incident.last_lines), ("First output after", &incident.first_lines)];
    html! {
        @if output.iter().all(|(_, lines)| lines.is_empty()) { p { (incident.describe(node)) } } @else {
            details open[is_open] {
                summary { (incident.describe(node)) }
                dl.terms { @for (name, lines) in output { @if !lines.is_empty() {
                    dt { (name) }
                    dd { @for line in lines { div { code { (line) } } } }
                } } }
            }
        }
    }
}

fn class(step: &Step) -> &'static str {
    match (step.kind, step.mark) {
        (StepKind::Acknowledgement, _) => "acknowledged",
        (StepKind::Down, _) => "down",
        (StepKind::Gap, _) => "gap",
        (_, Some(Mark::Cause)) => "lost cause",
        (_, Some(_)) => "lost",
        (_, None) => "stored",
    }
}

fn table(steps: &[Step], node: &str) -> Markup {
    html! {
        div.scroll { table.steps {
            thead { tr { th.number { "Step" } th.number { "Time" } th { "What happened" } th { "Where" } } }
            tbody { @for (position, step) in steps.iter().enumerate() { tr class=(class(step)) {
                td.number { (position + 1) }
                td.number { @if step.kind == StepKind::Gap { "…" } @else { (at_exactly(step.time)) } }
                td.fact { (step.told(node).text) }
                td { (frames(step)) }
            } } }
        } }
    }
}

/// Shows the first frames of the program, and folds the others.
fn frames(step: &Step) -> Markup {
    let own = step.frames.iter().take_while(|frame| !frame.is_runtime).count();
    let (shown, folded) = step.frames.split_at(own.min(if step.is_central { FRAMES_MAX } else { 1 }));
    html! {
        @if !step.frames.is_empty() { details {
            summary { @if shown.is_empty() { "in the runtime" }
                @for (position, frame) in shown.iter().enumerate() { @if position > 0 { br; } code { (frame) } } }
            @for frame in folded { div { code { (frame) } } }
        } }
    }
}

/// Draws a row for each file, and a column for each step.
fn picture(steps: &[Step], node: &str) -> Markup {
    // Each file is named after its last operation.
    let mut files: Vec<&FileOperation> = Vec::new();
    for operation in steps.iter().flat_map(|step| &step.operation) {
        match files.iter_mut().find(|known| known.file == operation.file) {
            Some(known) => *known = operation,
            None => files.push(operation),
        }
    }
    let y = |lane: usize| MARGIN + lane * LANE_HEIGHT + LANE_HEIGHT / 3;
    let bottom = MARGIN + files.len() * LANE_HEIGHT;
    let width = NAMES_WIDTH + steps.len() * STEP_WIDTH;
    html! {
        svg.files width=(width) height=(bottom + MARGIN) role="img" aria-label="The steps of the table below, by file" {
            @for (lane, file) in files.iter().enumerate() {
                text.name x=(NAMES_WIDTH - 8) y=(y(lane) + 4) { title { (file.path) } (short_name(&file.path)) }
                line.lane x1=(NAMES_WIDTH) x2=(width) y1=(y(lane)) y2=(y(lane)) {}
            }
            @for (position, step) in steps.iter().enumerate() {
                @let x = NAMES_WIDTH + position * STEP_WIDTH + STEP_WIDTH / 2;
                g class=(class(step)) {
                    title { (step.told(node).text) }
                    text.number x=(x) y="12" { (position + 1) }
                    @match (&step.operation, step.kind) {
                        (Some(operation), _) => {
                            @let lane = files.iter().position(|file| file.file == operation.file).unwrap_or(0);
                            (symbol(&operation.call, x, y(lane)))
                        }
                        (None, StepKind::Gap) => { text x=(x) y=(bottom + 14) { "…" } }
                        (None, kind) => {
                            line x1=(x) x2=(x) y1=(MARGIN - 4) y2=(bottom) {}
                            text x=(x) y=(bottom + 14) { @if kind == StepKind::Down { "down" } @else { "ack" } }
                        }
                    }
                }
            }
        }
    }
}

/// Returns a path without its middle, if it is too long for the picture.
fn short_name(path: &str) -> String {
    let letters = Vec::from_iter(path.chars());
    match letters.len().checked_sub(NAME_LETTERS) {
        _ if path == "." => "the data directory".to_owned(),
        None | Some(0) => path.to_owned(),
        Some(surplus) => {
            let (start, end) = (&letters[..NAME_LETTERS / 2], &letters[NAME_LETTERS / 2 + surplus + 1..]);
            format!("{}…{}", String::from_iter(start), String::from_iter(end))
        }
    }
}

/// Draws a change of bytes as a box, a sync as a bar, and a change of a name as a circle.
fn symbol(call: &RecordedCall, x: usize, y: usize) -> Markup {
    let bytes = html! { rect x=(x - 14) y=(y - 7) width="28" height="14" {} };
    let sync = html! { rect.sync x=(x - 3) y=(y - 11) width="6" height="22" {} };
    let name = html! { circle cx=(x) cy=(y) r="8" {} };
    let (shape, word) = match call {
        RecordedCall::Write { .. } => (bytes, "write"),
        RecordedCall::Truncate { .. } => (bytes, "truncate"),
        RecordedCall::Allocate { .. } => (bytes, "allocate"),
        RecordedCall::Sync | RecordedCall::SyncAll => (sync, "sync"),
        RecordedCall::Create => (name, "create"),
        RecordedCall::Link => (name, "link"),
        RecordedCall::Rename { .. } => (name, "rename"),
        RecordedCall::Delete => (name, "delete"),
        RecordedCall::SetAttribute => (name, "attribute"),
        RecordedCall::Other => (bytes, "change"),
    };
    html! { (shape) text x=(x) y=(y + 24) { (word) } }
}
