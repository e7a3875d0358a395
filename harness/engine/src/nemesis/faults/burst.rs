//! Bursts: clients send further operations besides those of their rate. A test can so keep its load low until a moment that
//! matters. The evidence is the number of operations that idle clients have taken.

use super::*;

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "burst",
    summary: "let clients send more operations than their rate allows",
    needs: Need::Rate,
    parameters: &[Parameter {
        name: "operations",
        summary: "the number of further operations, which are spread evenly over the fault",
        allowed: Domain::Count(1, 1_000_000),
        drawn: Domain::Count(30, 200),
    }],
    aims: Aims::Nodes(&[All]),
    processes: Processes::Untouched,
    purposes: &[(Any, 0.5), (Load, 1.0)],
    traits: Traits { words: Words::Shown("raised the load"), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let (all, extra) = (planned.parameters.count("operations"), &context.cluster.activity.extra_operations);
    (fault.target, fault.nodes) = (All.name().to_owned(), context.cluster.nodes().to_vec());
    context.begin(fault, "under way");
    let (gap_ns, mut taken) = ((planned.end_ns - planned.start_ns) / all, 0);
    let offer = async {
        // While all clients are busy, the operations that are due wait for them.
        while taken < all {
            let due = planned.start_ns + taken * gap_ns;
            if due > context.now() && !context.wait_until(due).await {
                break;
            }
            extra.offer().await;
            taken += 1;
        }
    };
    tokio::select! {
        () = offer => {}
        () = context.await_end(planned, fault) => {}
    }
    fault.healed = Some(context.now());
    fault.evidence.effect = if taken > 0 { Effect::Installed } else { Effect::Indeterminate };
    fault.evidence.numbers.insert("operations".to_owned(), taken);
    fault.evidence.note = format!("clients sent {taken} of {all} further operations");
}
