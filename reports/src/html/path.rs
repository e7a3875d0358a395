//! Draws the path of a write: a line for each node, a row for each step, and arrows for messages.

use super::prose;
use crate::{
    explanation::{Path, PathStep, PathStepKind as Kind, Paths, Story},
    text::{at, at_exactly},
};
use maud::{Markup, html};
use whitewater_explain::timeline::Party;

/// The greatest width of all lines together, and the distance between two, in pixels.
const WIDTH_MAX: usize = 420;
const DISTANCE_MAX: usize = 72;
/// The height in its row at which a step is drawn.
const LEVEL: usize = 13;

/// The nodes that have a line, after the clients.
struct Lines<'a> {
    names: Vec<&'a str>,
    distance: usize,
}

pub fn story(story: &Story) -> Markup {
    html! { section #story {
        h2 { (prose(&story.heading())) }
        ol { @for step in &story.steps { li class=(if step.fault.is_some() { "fault" } else { class(step.kind) }) {
            time { (at(step.time)) }
            span { (prose(&step.text)) @if let Some(detail) = step.detail() { br; small { code { (detail) } } } }
        } } }
        p.hint { (prose(&story.notes.join(" "))) }
    } }
}

/// `nodes` get a line even if the bytes never came there. The facts of the first path are at the top of the page.
pub fn section(id: &str, paths: &Paths, nodes: &[String]) -> Markup {
    html! {
        @if !paths.paths.is_empty() || !paths.notes.is_empty() { section id=(id) {
            @for (position, path) in paths.paths.iter().enumerate() {
                @if position == 0 {
                    h2 { "The path of " code { (path.title) } }
                    (picture(path, nodes))
                } @else { details {
                    summary { "The path of " code { (path.title) } }
                    p { (prose(&path.facts.join(" "))) }
                    (picture(path, nodes))
                } }
            }
            p.hint { (prose(&paths.notes.join(" "))) }
        } }
        @for exchange in paths.exchanges.iter().map(|it| &it.path) { details {
            summary { "The messages around " (prose(&exchange.title)) }
            (picture(exchange, nodes))
        } }
    }
}

fn picture(path: &Path, nodes: &[String]) -> Markup {
    let mut names = Vec::from_iter(
        path.steps.iter().flat_map(|step| [&step.from, &step.to]).flatten().chain(nodes).map(String::as_str),
    );
    names.sort_by_key(|name| (*name != Party::CLIENTS, name.len(), *name));
    names.dedup();
    let lines = Lines { distance: DISTANCE_MAX.min(WIDTH_MAX / names.len().max(1)), names };
    let width = lines.distance * lines.names.len();
    html! {
        @if !path.steps.is_empty() { div.scroll.path { table {
            thead { tr {
                th.number { "Time" }
                th.lines { svg width=(width) height="16" { @for name in &lines.names { text x=(lines.x(name)) y="12" { (name) } } } }
                th { "Step; open it for its bytes and its source lines" }
            } }
            tbody { @for step in &path.steps { tr class=(class(step.kind)) {
                td.number { (at_exactly(step.time)) }
                td.lines { svg width=(width) aria-hidden="true" { (lines.draw(step)) } }
                td { (words(step)) }
            } } }
        } } }
        p.hint { (prose(&path.notes.join(" "))) }
    }
}

fn words(step: &PathStep) -> Markup {
    html! {
        @if step.excerpt.is_none() && step.source.is_empty() { (prose(&step.text)) } @else { details {
            summary { (step.text) @if let Some(place) = step.source.first() { " " small { (place) } } }
            @for line in step.excerpt.iter().chain(step.source.iter().skip(1)) { div { code { (line) } } }
        } }
    }
}

fn class(kind: Kind) -> &'static str {
    match kind {
        Kind::UnreadMessage | Kind::Loss => "lost",
        Kind::Outcome => "outcome",
        Kind::Answer => "answer",
        Kind::Context => "context",
        Kind::Message | Kind::Write | Kind::Sync | Kind::Read | Kind::Print => "seen",
    }
}

impl Lines<'_> {
    fn x(&self, name: &str) -> usize {
        self.distance / 2 + self.distance * self.names.iter().position(|other| *other == name).unwrap_or(0)
    }

    fn draw(&self, step: &PathStep) -> Markup {
        let [from, to] = [&step.from, &step.to].map(|name| name.as_deref().map(|name| self.x(name)));
        let cross = |x: usize| html! { path d=(format!("M{x} {LEVEL}m-5-5l10 10m0-10l-10 10")) {} };
        html! {
            @for name in &self.names { line.life x1=(self.x(name)) x2=(self.x(name)) y1="0" y2="100%" {} }
            @match (from, to.filter(|to| Some(*to) != from), step.kind) {
                (None, ..) => {}
                (Some(from), Some(to), kind) => {
                    @let back = if to < from { to + 9 } else { to.saturating_sub(9) };
                    line x1=(from) x2=(back) y1=(LEVEL) y2=(LEVEL) {}
                    @if kind == Kind::UnreadMessage { (cross(back)) }
                    @else { polygon points=(format!("{to},{LEVEL} {back},{} {back},{}", LEVEL - 4, LEVEL + 4)) {} }
                }
                (Some(x), None, Kind::Loss) => (cross(x)),
                (Some(x), None, kind @ (Kind::Write | Kind::Sync)) => {
                    rect.filled[kind == Kind::Sync] x=(x.saturating_sub(5)) y=(LEVEL - 5) width="10" height="10" {}
                }
                (Some(x), None, _) => { circle cx=(x) cy=(LEVEL) r="3.5" {} }
            }
        }
    }
}
