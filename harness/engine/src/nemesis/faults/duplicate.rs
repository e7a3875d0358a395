//! Duplicates: messages arrive twice. They never impair links, because twice the number of messages is no significant
//! load.

use super::*;
use crate::net::Rule;

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "duplicate",
    summary: "send messages twice; the copy may arrive later than other messages",
    needs: Need::Links,
    parameters: &[rule::probability(0.05, 1.0)],
    aims: Aims::Links(SHAPES),
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0), (Slowing, 0.4)],
    traits: Traits::NONE,
    inject: |context, planned, fault| Box::pin(rule::inject(context, planned, fault, effect)),
}]);

fn effect(parameters: &Parameters, _: &Test) -> LinkEffect {
    let probability = parameters.number("probability");
    LinkEffect {
        rule: Rule::Duplicate { probability },
        phrase: format!("duplicate {}", rule::percent(probability)),
        felt: LinkEvidence { what: "messages", how: "duplicated", count: |link| link.messages_duplicated },
        impairs: false,
    }
}
