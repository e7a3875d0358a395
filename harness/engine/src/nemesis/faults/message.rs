//! Faults of a single message. They begin when the simulator has caught one, which is also their evidence. TCP keeps its
//! guarantees: no later byte of the connection arrives before that message.

use super::*;
use crate::words::duration_of;
use simulator::message::Fate;

pub(super) const FAMILY: Family = Family {
    name: "message",
    summary: "hold one message back, or break its connection before it arrives; needs --deterministic",
    kinds: &[&LATE, &LOST],
};

const LATE: FaultKind = FaultKind {
    name: "late",
    summary: "one message, and all that follow it on its connection, arrive only when the fault ends",
    needs: Need::SimulatedTcp,
    parameters: &[],
    aims: Aims::Nodes(&[All]),
    processes: Processes::Held,
    purposes: &[(Any, 0.5)],
    traits: Traits {
        message_fate: Some(Fate::Held),
        words: Words::Shown("held back a message on a connection of {nodes}"),
        ..Traits::NONE
    },
    inject: |context, planned, fault| Box::pin(hold(context, planned, fault)),
};

const LOST: FaultKind = FaultKind {
    name: "lost",
    summary: "one message does not arrive, and both ends of its connection get a reset",
    traits: Traits {
        message_fate: Some(Fate::Broken),
        words: Words::Shown("broke a connection of {nodes}"),
        ..Traits::NONE
    },
    inject: |context, planned, fault| Box::pin(async { lose(context, planned, fault) }),
    ..LATE
};

async fn hold(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    fault.nodes.clone_from(&planned.nodes);
    context.begin(fault, "under way");
    context.await_end(planned, fault).await;
    let time = Duration::from_nanos(*fault.healed.insert(context.now()) - planned.start_ns);
    if time >= NOTICEABLE {
        fault.evidence.effect = Effect::Installed;
    }
    fault.evidence.note = format!("the message was held for {}", duration_of(time));
}

fn lose(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    fault.nodes.clone_from(&planned.nodes);
    context.begin(fault, "the message was dropped, and its connection reset");
    fault.evidence.effect = Effect::Installed;
    fault.healed = Some(context.now());
}
