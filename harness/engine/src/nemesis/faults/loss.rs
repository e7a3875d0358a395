//! Losses: single messages do not arrive.
//!
//! Links are impaired if more than one message in ten is lost. Up to that share, an unnecessary election requires the
//! loss of three consecutive heartbeats, which has a probability of at most one in a thousand.

use super::*;
use crate::net::Rule;

/// Up to this probability, lost messages are repeated in time.
const IMPAIRS_ABOVE: f64 = 0.1;

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "loss",
    summary: "drop single messages",
    needs: Need::Links,
    parameters: &[rule::probability(0.01, 0.5)],
    aims: Aims::Links(SHAPES),
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0), (Slowing, 4.0)],
    traits: Traits {
        may_act_as: Some(partition::FAMILY.name),
        varies: Some(("probability", Variation::Share)),
        ..Traits::NONE
    },
    inject: |context, planned, fault| Box::pin(rule::inject(context, planned, fault, effect)),
}]);

fn effect(parameters: &Parameters, _: &Test) -> LinkEffect {
    let probability = parameters.number("probability");
    LinkEffect {
        rule: Rule::Loss { probability },
        phrase: format!("loss {}", rule::percent(probability)),
        felt: LinkEvidence { what: "messages", how: "lost", count: |link| link.messages_lost },
        impairs: probability > IMPAIRS_ABOVE,
    }
}
