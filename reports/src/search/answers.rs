//! Shows the kinds of requests that a search has seen, with the answers that each has had.

use crate::html::prose;
use maud::{Markup, html};
use std::collections::BTreeMap;
use whitewater_search::search::{State, Tally};

pub(super) fn section(state: &State) -> Markup {
    let names = |answers: &BTreeMap<String, Tally>, is_tried: bool| {
        let meant = answers.iter().filter(|(_, tally)| (tally.worked > 0) == is_tried);
        Vec::from_iter(meant.map(|(name, _)| name.as_str())).join(", ")
    };
    html! {
        @if !state.coverage.answers.is_empty() {
            h2 { "Answers to requests" }
            table.events {
                tr { th { "request" } th { "tried" } th { "not tried" } }
                @for (request, answers) in &state.coverage.answers {
                    tr { td { (prose(request)) } td { (names(answers, true)) } td { (names(answers, false)) } }
                }
            }
        }
    }
}
