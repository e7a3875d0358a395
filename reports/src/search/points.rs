//! Shows the crash points of a search in files and in messages, with their tries.

use crate::{
    html::prose,
    text::{count, plural},
};
use maud::{Markup, html};
use std::collections::BTreeSet;
use whitewater_search::search::{PointRow, State};

/// A fault, and the number of its tries at a point.
type Way = (&'static str, fn(&PointRow) -> u64);

pub(super) struct Table<'a> {
    pub label: &'static str,
    heading: &'static str,
    nouns: [&'static str; 2],
    ways: &'static [Way],
    rows: Vec<&'a PointRow>,
}

pub(super) fn tables(state: &State) -> impl Iterator<Item = Table<'_>> {
    let files = Table {
        label: "points",
        heading: "Crash points",
        nouns: ["crash point", "crash points"],
        ways: &[
            ("a kill", |row| row.kills),
            ("a power failure", |row| row.power_failures),
            ("an error", |row| row.errors),
        ],
        rows: state.coverage.points.rows().collect(),
    };
    let messages = Table {
        label: "messages",
        heading: "Messages",
        nouns: ["kind of message", "kinds of messages"],
        ways: &[
            ("a kill", |row| row.kills),
            ("a pause", |row| row.pauses),
            ("a long delay", |row| row.holds),
            ("a broken connection", |row| row.breaks),
        ],
        rows: state.coverage.messages.rows().collect(),
    };
    [files, messages].into_iter().filter(|table| !table.rows.is_empty())
}

impl Table<'_> {
    pub fn sentence(&self) -> String {
        let mut text = format!("{}: ", plural(self.rows.len() as u64, self.nouns[0], self.nouns[1]));
        for (position, (fault, tries)) in self.ways.iter().enumerate() {
            let tried = count(self.rows.iter().filter(|row| tries(row) > 0).count() as u64);
            text += &format!("{tried} {}with {fault}, ", if position == 0 { "tried " } else { "" });
        }
        format!("{text}{} not at all", count(self.rows.iter().filter(|row| !row.is_tried()).count() as u64))
    }

    pub fn section(&self) -> Markup {
        let (tried, untried): (Vec<&PointRow>, Vec<_>) = self.rows.iter().partition(|row| row.is_tried());
        html! {
            h2 { (self.heading) }
            p { (self.sentence()) "." }
            @if !untried.is_empty() { details {
                summary { "Not tried" }
                @for point in BTreeSet::from_iter(untried.iter().map(|row| row.point.to_string())) { div { (prose(&point)) } }
            } }
            @if !tried.is_empty() { details {
                summary { "Tried, with a row for each context of a call" }
                table.events {
                    tr { th { (self.nouns[0]) } @for (fault, _) in self.ways { th.number { "with " (fault) } } }
                    @for row in tried {
                        tr {
                            td { (prose(&row.point.to_string())) @if let Some(variant) = &row.variant { " (" (variant) ")" } }
                            @for (_, tries) in self.ways { td.number { (tries(row)) } }
                        }
                    }
                }
            } }
        }
    }
}
