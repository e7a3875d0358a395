//! Connection resets. There is nothing to undo, because nodes connect again. The evidence is the number of connections
//! that were reset.
//!
//! Links are impaired if the time between two resets is shorter than the longest election timeout, because each reset
//! loses the messages in transit.

use super::*;
use crate::span::Span;

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "reset",
    summary: "reset the connections of links again and again; messages that are on their way are lost",
    needs: Need::Links,
    parameters: &[Parameter {
        name: "every",
        summary: "the time between two resets",
        allowed: Domain::Time(Duration::from_millis(1), Duration::from_secs(3600)),
        drawn: Domain::Time(Duration::from_secs(1), Duration::from_millis(20)),
    }],
    aims: Aims::Links(SHAPES),
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0), (Slowing, 0.4)],
    traits: Traits::NONE,
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let network = context.cluster.links();
    let every = planned.parameters.time("every");
    let impairs = every < Duration::from_millis(context.cluster.test().election_timeout_ms_max);
    let phrase = format!("reset every {}", Span(every));
    let Some((note, planned)) = rule::begin(context, planned, fault, &phrase, impairs).await else { return };
    let before = network.all_counters();
    network.reset(&fault.links);
    context.tell(fault);
    while context.pass(&planned, every).await && context.now() < planned.end_ns {
        network.reset(&fault.links);
    }
    fault.healed = Some(context.now());
    let felt = LinkEvidence { what: "connections", how: "reset", count: |link| link.resets };
    rule::weigh(fault, &felt, &before, &network.all_counters());
    fault.evidence.note += &note;
}
