//! Reordering: messages arrive after others that were sent later on the same connection.
//!
//! Links are impaired if messages may be held back for longer than a quarter of the shortest election timeout.

use super::*;
use crate::{net::Rule, span::Span};

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "reorder",
    summary: "hold messages back, so that later ones arrive first",
    needs: Need::Links,
    parameters: &[
        rule::probability(0.05, 0.5),
        Parameter {
            name: "within",
            summary: "the longest time that a message is held back",
            allowed: Domain::Time(Duration::ZERO, Duration::from_secs(60)),
            drawn: Domain::Time(Duration::from_millis(1), Duration::from_millis(200)),
        },
    ],
    aims: Aims::Links(SHAPES),
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0), (Slowing, 2.0)],
    traits: Traits { varies: Some(("within", Variation::Spread)), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(rule::inject(context, planned, fault, effect)),
}]);

fn effect(parameters: &Parameters, test: &Test) -> LinkEffect {
    let probability = parameters.number("probability");
    let within = parameters.time("within");
    LinkEffect {
        rule: Rule::Reorder { probability, within },
        phrase: format!("reorder {} within {}", rule::percent(probability), Span(within)),
        felt: LinkEvidence { what: "messages", how: "reordered", count: |link| link.messages_reordered },
        impairs: rule::is_late(test, within),
    }
}
