//! Draws messages: a row for each, with an arrow and its body.

use crate::{
    log_line::{fate, messages},
    run::Run,
    text::at_exactly,
};
use maud::{Markup, html};
use whitewater_engine::{net::Passage, runner::MessageLine};
use whitewater_model::{checker::WitnessEvent, test::client_number};

/// The greatest width of all columns together, and that of one.
const WIDTH_MAX: usize = 480;
const COLUMN_MAX: usize = 64;
/// Narrower columns have no room for a name.
const COLUMN_NAMED: usize = 28;
/// The column of all clients.
const CLIENTS: &str = "clients";

fn column(name: &str) -> &str {
    if client_number(name).is_some() { CLIENTS } else { name }
}

/// Returns the section, which is empty if the run has no such messages.
pub fn section(run: &Run) -> Markup {
    let messages = run
        .test
        .as_ref()
        .filter(|test| test.conventions().has_text_messages)
        .map(|_| messages(run))
        .unwrap_or_default();
    if messages.is_empty() {
        return html! {};
    }
    html! {
        section #messages {
            h2 { "The messages around the violation" }
            p.hint { "The first messages from and to the node of each operation in the proof, from the start of that operation on. "
                "Without such operations, the last messages. A dashed arrow is a message that did not arrive." }
            (arrows(&messages))
        }
    }
}

/// Draws the messages that prove a violation.
pub fn proof(events: &[WitnessEvent]) -> Markup {
    let line = |event: &WitnessEvent| {
        let (to, message) = event.message().map(|(to, text)| (to.to_owned(), text.to_owned()))?;
        Some(MessageLine { time: event.time, from: event.node.clone(), to, passage: Passage::Forwarded, message })
    };
    html! {
        (arrows(&Vec::from_iter(events.iter().filter_map(line))))
        p.hint { "Each message is shown as it left its node. It need not have arrived." }
    }
}

fn arrows(messages: &[MessageLine]) -> Markup {
    let mut columns: Vec<&str> = messages.iter().flat_map(|it| [column(&it.from), column(&it.to)]).collect();
    columns.sort_by_key(|name| (*name != CLIENTS, name.len(), *name));
    columns.dedup();
    let Some(step) = WIDTH_MAX.checked_div(columns.len()).map(|step| step.min(COLUMN_MAX)) else { return html! {} };
    let x = |name: &str| step / 2 + step * columns.iter().position(|other| *other == column(name)).unwrap_or(0);
    let width = step * columns.len();
    html! {
        div.scroll.arrows { table {
            thead { tr { th.number { "Time" } th { svg width=(width) height="16" {
                @for name in columns.iter().filter(|_| step >= COLUMN_NAMED) { text x=(x(name)) y="12" { (name) } }
            } } th { "From, to" } th { "Message" } } }
            tbody { @for MessageLine { time, from, to, passage, message } in messages {
                @let (start, end) = (x(from), x(to));
                @let back = if end < start { end + 7 } else { end.saturating_sub(7) };
                tr.lost[*passage != Passage::Forwarded] {
                    td.number { (at_exactly(*time)) }
                    td { svg width=(width) height="22" aria-hidden="true" {
                        @for name in &columns { line.life x1=(x(name)) x2=(x(name)) y1="0" y2="22" {} }
                        line x1=(start) x2=(end) y1="11" y2="11" {}
                        polygon points=(format!("{end},11 {back},7 {back},15")) {}
                    } }
                    td { (from) " → " (to) (fate(*passage)) }
                    td { code { (message) } }
                }
            } }
        } }
    }
}
