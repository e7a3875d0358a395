//! The row of the HTML page about the pauses behind a violation.

use crate::{explanation::Race, text::at_exactly};
use maud::{Markup, html};

pub fn row(race: &Race) -> Markup {
    html! {
        dt { "Pauses" }
        dd {
            (super::prose(&race.summary))
            @for (position, pause) in race.pauses.iter().enumerate() {
                details open[position + 1 == race.pauses.len()] {
                    summary { (at_exactly(pause.start)) ": " (pause.describe()) }
                    @for frame in pause.own_frames() { div { code { (frame) } } }
                    @for sentence in &pause.meanwhile { div { "Meanwhile, " (sentence) "." } }
                }
            }
            @if let Some(hint) = &race.hint { div { (super::prose(hint)) } }
        }
    }
}
