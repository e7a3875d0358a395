//! Duplicates: messages arrive twice. They never impair links, because twice the number of messages is no significant
//! load.

use super::*;
use crate::net::Rule;

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "duplicate",
    summary: "send messages twice; the copy may arrive later than other messages",
    needs: Need::Links,
    parameters: &[Parameter {
        name: "probability",
        summary: "the probability for each message",
        allowed: Domain::Number(0.0, 1.0),
        drawn: Domain::Number(0.05, 1.0),
    }],
    aims: Aims::Links(SHAPES),
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0), (Slowing, 0.4)],
    traits: Traits::NONE,
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let probability = planned.parameters.number("probability");
    let ruling = LinkEffect {
        rule: Rule::Duplicate { probability },
        phrase: format!("duplicate {}", rule::percent(probability)),
        felt: LinkEvidence { what: "messages", how: "duplicated", count: |link| link.messages_duplicated },
        impairs: false,
    };
    rule::inject(context, planned, fault, ruling).await;
}
