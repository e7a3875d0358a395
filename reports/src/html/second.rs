//! Draws the second around the first violation on one time axis, as SVG: the faults, what each node was, and which
//! operations of the key it answered.

use super::{data::unit, timeline::round};
use crate::{
    axis::TimeAxis,
    explanation::Records,
    fault_row::{FaultRow, in_row},
    lane::{Lane, State},
    run::Run,
    text::{at, clip, plural},
};
use maud::{Markup, html};
use std::collections::BTreeSet;
use whitewater_model::checker::{Witness, WitnessEvent, WitnessOperation};

/// The length of time before and after the violation, in ns. What led to it comes before it.
pub const BEFORE: u64 = 750_000_000;
pub const AFTER: u64 = 250_000_000;
/// The drawings, of which the width of the window selects one: the class, the width and the left edge of the time axis.
const DRAWINGS: [(&str, f64, f64); 2] = [("wide", 1072.0, 96.0), ("narrow", 376.0, 74.0)];
const ROW: f64 = 18.0;
/// The estimated width of a letter. The browser chooses the font.
const LETTER: f64 = 6.9;
/// The width for each commit index.
const COMMIT: f64 = 96.0;
/// The greatest number of operations that are drawn as evidence.
const ACCUSED: usize = 60;

/// An operation that a node answered, or a step of its protocol.
struct Mark<'a> {
    /// The node, which is empty if it is not recorded.
    node: &'a str,
    start: u64,
    /// The end, or `None` if the operation may take effect at any later time.
    end: Option<u64>,
    text: &'a str,
    outcome: &'a str,
    /// The position of an operation in the history.
    event: Option<u64>,
    /// Whether it belongs to the proof, and not only to the context.
    is_accused: bool,
}

struct Drawing<'a> {
    run: &'a Run,
    records: &'a Records<'a>,
    marks: &'a [Mark<'a>],
    axis: TimeAxis,
}

/// Returns the section, which is empty if there is no violation with a time.
pub fn section(run: &Run, records: &Records) -> Markup {
    let violation = run.violations().first().map(|(_, violation)| *violation);
    let Some((time, violation)) = violation.and_then(|violation| Some((violation.time?, violation))) else {
        return html! {};
    };
    let marks = marks(&violation.witness);
    let (start, end) = (time.saturating_sub(BEFORE), time.saturating_add(AFTER));
    if marks.is_empty() && run.lanes.is_empty() {
        return html! {};
    }
    let is_outside = |mark: &&Mark| mark.is_accused && (mark.start > end || mark.end.is_some_and(|end| end < start));
    let outside = marks.iter().filter(is_outside).count();
    html! {
        section #second {
            h2 { "The second around the violation" }
            @for (class, width, left) in DRAWINGS {
                @let axis = TimeAxis::new(start, end, left, width - 8.0);
                (Drawing { run, records, marks: &marks, axis }.draw(class, width, time))
            }
            @if !run.is_one_machine() { p.hint { "From top to bottom: the faults, and for each node its role" @if run.has_terms() { " and term" }
                @if matches!(violation.witness, Witness::Nodes { .. }) { ", its commit index, and the steps that prove the violation. " }
                @else if records.are_nodes_assumed { ". The clients do not say which node answered. " }
                @else { ", its commit index, and the operations that it answered. Those that prove the violation have names; grey are others of the same key. " }
                @if outside > 0 { (plural(outside as u64, "operation of the proof is", "operations of the proof are")) " outside this second." } } }
        }
    }
}

fn marks<'a>(witness: &'a Witness) -> Vec<Mark<'a>> {
    let operation = |operation: &'a WitnessOperation, is_accused| Mark {
        node: operation.node.as_deref().unwrap_or_default(),
        start: operation.start,
        end: operation.end,
        text: &operation.text,
        outcome: &operation.outcome,
        event: Some(operation.index),
        is_accused,
    };
    let step = |WitnessEvent { node, time, text, .. }: &'a WitnessEvent| Mark {
        node,
        start: *time,
        end: Some(*time),
        text,
        outcome: "ok",
        event: None,
        is_accused: true,
    };
    match witness {
        Witness::Operations { operations, context, .. } => {
            let others = context.iter().filter(|one| operations.iter().all(|accused| accused.index != one.index));
            let accused = operations.iter().take(ACCUSED).map(|one| operation(one, true));
            accused.chain(others.map(|one| operation(one, false))).collect()
        }
        Witness::Nodes { events } => events.iter().take(ACCUSED).map(step).collect(),
        Witness::None => Vec::new(),
    }
}

impl Drawing<'_> {
    fn draw(&self, class: &str, width: f64, violation: u64) -> Markup {
        let TimeAxis { start, end, left, right } = self.axis;
        let (mut parts, mut height) = (Vec::new(), 0.0);
        for row in FaultRow::of(&self.run.faults, self.run.end) {
            if row.windows.iter().any(|window| self.axis.shows(window.start, window.end)) {
                parts.push(self.faults(&row, height));
                height += ROW;
            }
        }
        height += 4.0;
        for node in self.nodes() {
            let (lane, bottom) = self.lane(node, height);
            parts.push(lane);
            height = bottom;
        }
        let ticks = self.axis.ticks(((right - left) / 110.0) as usize);
        let view = format!("0 0 {width} {}", height + 24.0);
        let label = format!("Faults, nodes and operations from {} to {}", at(start), at(end));
        html! {
            div.plot.{ (class) } data-period={ (unit(start)) " " (unit(end)) } data-sides={ (left / width) " " (right / width) } {
                svg.timeline.second viewBox=(view) role="img" aria-label=(label) {
                    @for (time, label) in ticks {
                        @let x = round(self.axis.x(time));
                        line.grid x1=(x) x2=(x) y1="0" y2=(height) {}
                        text.tick x=(x.clamp(left + 14.0, right - 20.0)) y=(height + 16.0) { (label) }
                    }
                    @let x = round(self.axis.x(violation));
                    line.violated x1=(x) x2=(x) y1="0" y2=(height) {}
                    @for part in parts { (part) }
                }
            }
        }
    }

    /// Returns the names of the nodes, and an empty one if a mark belongs to none.
    fn nodes(&self) -> Vec<&str> {
        let mut nodes: Vec<&str> = self.run.lanes.iter().map(|lane| lane.node.as_str()).collect();
        let mut others: BTreeSet<&str> = self.marks.iter().map(|mark| mark.node).collect();
        others.retain(|node| !nodes.contains(node));
        nodes.extend(others);
        nodes
    }

    fn faults(&self, row: &FaultRow, top: f64) -> Markup {
        let visible = row.windows.iter().filter(|window| self.axis.shows(window.start, window.end));
        let starts: Vec<f64> = visible.clone().map(|window| self.axis.x(window.start)).collect();
        html! {
            (name(row.nemesis, self.axis.left, top + 13.0))
            @for (position, window) in visible.enumerate() {
                @let (from, to) = (starts[position], self.axis.x(window.end));
                @let next = starts.get(position + 1).copied().unwrap_or(self.axis.right);
                rect.band x=(round(from)) y=(top + 1.0) width=(round((to - from).max(1.0))) height=(ROW - 3.0) fill=(row.color.hex()) {
                    title { (in_row(window.fault)) } }
                (fitting(&[in_row(window.fault).to_owned()], from, next, top + 13.0))
            }
        }
    }

    /// Draws the lane of a node, and returns its lower edge.
    fn lane(&self, node: &str, top: f64) -> (Markup, f64) {
        let lane = self.run.lanes.iter().find(|lane| lane.node == node);
        let has_log = self.records.logs.iter().any(|log| log.node == node);
        let roles = top + 5.0;
        let commits = roles + if lane.is_some() { ROW } else { 0.0 };
        let marks = commits + if has_log { 15.0 } else { 0.0 };
        let (drawn, bottom) = self.marks(node, marks);
        let markup = html! {
            line.lane x1="0" x2=(self.axis.right) y1=(top) y2=(top) {}
            (name(&self.run.labels.label(if node.is_empty() { "unknown" } else { node }), self.axis.left, roles + 12.0))
            @if let Some(lane) = lane { (self.roles(lane, roles)) }
            @if has_log { (self.commits(node, commits + 10.0)) }
            (drawn)
        };
        (markup, bottom + 4.0)
    }

    fn roles(&self, lane: &Lane, top: f64) -> Markup {
        // Elections are short, so they are drawn over the other states.
        let mut spans: Vec<_> = lane.spans.iter().filter(|span| self.axis.shows(span.start, span.end)).collect();
        spans.sort_by_key(|span| matches!(span.state, State::PreCandidate | State::Candidate));
        html! {
            @for span in spans {
                @let (from, to) = (self.axis.x(span.start), self.axis.x(span.end));
                @let (role, term) = (span.state.name(), span.term);
                g.role.{ (role) } {
                    rect x=(round(from)) y=(top) width=(round((to - from).max(1.5))) height=(ROW - 2.0) { title { (role) @if term > 0 { " in term " (term) } } }
                    @if term == 0 { (fitting(&[role.to_owned()], from, to, top + 12.0)) }
                    @else { (fitting(&[format!("{role} in term {term}"), format!("{role} {term}"), term.to_string()], from, to, top + 12.0)) }
                }
            }
            @for &(start, end) in lane.paused.iter().filter(|(start, end)| self.axis.shows(*start, *end)) {
                @let (from, to) = (self.axis.x(start), self.axis.x(end));
                rect.paused x=(round(from)) y=(top) width=(round(to - from)) height=(ROW - 2.0) { title { "paused" } }
            }
        }
    }

    /// Writes the commit index at regular times, where it has changed.
    fn commits(&self, node: &str, y: f64) -> Markup {
        let TimeAxis { start, end, left, right } = self.axis;
        let count = ((right - left) / COMMIT) as u64;
        let at = |n: u64| start + (end - start) / count * n;
        let known = |time: u64| self.records.log(node, time).map(|log| log.commit);
        let changed = (0..count).filter(|&n| n == 0 || known(at(n)) != known(at(n - 1)));
        html! {
            @for (position, n) in changed.enumerate() { @if let Some(commit) = known(at(n)) {
                text.commit x=(round(self.axis.x(at(n)))) y=(y) { @if position == 0 { "commit " } (commit) }
            } }
        }
    }

    /// Draws the operations and steps of a node, and returns the lower edge. Those that belong to the proof have texts, and
    /// each uses the first row with enough room. The others share the last row.
    fn marks(&self, node: &str, top: f64) -> (Markup, f64) {
        let of_node = |mark: &&Mark| mark.node == node && self.axis.shows(mark.start, mark.end.unwrap_or(u64::MAX));
        let (accused, others): (Vec<&Mark>, Vec<&Mark>) =
            self.marks.iter().filter(of_node).partition(|mark| mark.is_accused);
        let letters = ((self.axis.right - self.axis.left) / 2.0 / LETTER) as usize;
        let (mut parts, mut rows) = (Vec::new(), Vec::<Vec<(f64, f64)>>::new());
        for mark in accused {
            let (from, to) = self.sides(mark);
            let text = match mark.outcome {
                "ok" => clip(mark.text, letters),
                "info" => format!("{} · unknown", clip(mark.text, letters)),
                other => format!("{} · {other}", clip(mark.text, letters)),
            };
            let width = text.chars().count() as f64 * LETTER;
            // The text is on the right of the mark, on its left, or, if the mark is long, on it.
            let mut places = [to + 4.0, from - 4.0 - width, from + 4.0].into_iter();
            let fits = |left: &f64| *left >= self.axis.left && left + width <= self.axis.right;
            let left = places.find(fits).unwrap_or(self.axis.left);
            let taken = (from.min(left) - 4.0, to.max(left + width) + 4.0);
            let is_free = |row: &Vec<(f64, f64)>| row.iter().all(|&(start, end)| taken.1 < start || end < taken.0);
            let row = rows.iter().position(is_free).unwrap_or(rows.len());
            if row == rows.len() {
                rows.push(Vec::new());
            }
            rows[row].push(taken);
            let y = top + row as f64 * 16.0;
            parts.push(html! { (self.mark(mark, y + 2.0)) text x=(round(left)) y=(y + 12.0) { (text) } });
        }
        let last = top + rows.len() as f64 * 16.0;
        let markup = html! {
            @for mark in &others { (self.mark(mark, last + 2.0)) }
            @for part in parts { (part) }
        };
        (markup, if others.is_empty() { last } else { last + 14.0 })
    }

    fn sides(&self, mark: &Mark) -> (f64, f64) {
        let from = self.axis.x(mark.start);
        (from, mark.end.map_or(self.axis.right, |end| self.axis.x(end)).max(from + 3.0))
    }

    fn mark(&self, mark: &Mark, y: f64) -> Markup {
        let (from, to) = self.sides(mark);
        let class = if mark.is_accused { mark.outcome } else { "context" };
        html! {
            g.{ (class) } data-event=[mark.event] {
                title { (mark.text) " (" (mark.outcome) "), " (at(mark.start)) @if let Some(end) = mark.end { " to " (at(end)) } }
                rect x=(round(from)) y=(y) width=(round(to - from)) height="11" {}
            }
        }
    }
}

fn name(name: &str, left: f64, y: f64) -> Markup {
    html! { text.process x=(left - 8.0) y=(y) { (clip(name, 11)) } }
}

/// Writes the first of the texts that fits, or the beginning of the last one.
fn fitting(texts: &[String], from: f64, to: f64, y: f64) -> Markup {
    let room = ((to - from - 8.0) / LETTER).max(0.0) as usize;
    let fits = texts.iter().find(|text| text.chars().count() <= room).cloned();
    let text = fits.or_else(|| texts.last().filter(|_| room > 4).map(|text| clip(text, room)));
    html! { @if let Some(text) = text { text x=(round(from + 4.0)) y=(y) { (text) } } }
}
