//! Flapping links, which are cut and restored repeatedly. To undo the fault, they are restored a last time. The
//! evidence is the number of dropped messages.
//!
//! The links are impaired all the time: between two cuts they carry some messages, but no node can rely on them.

use super::*;
use crate::span::Span;

const TIMES: Domain = Domain::Time(Duration::from_millis(1), Duration::from_secs(3600));
const SHORT: Duration = Duration::from_millis(20);
const LONG: Duration = Duration::from_secs(1);

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "flap",
    summary: "cut links again and again for a short time",
    needs: Need::Links,
    parameters: &[
        Parameter {
            name: "down",
            summary: "the time for which they are cut",
            allowed: TIMES,
            drawn: Domain::Time(SHORT, LONG),
        },
        Parameter {
            name: "up",
            summary: "the time between two cuts",
            allowed: TIMES,
            drawn: Domain::Time(LONG, SHORT),
        },
    ],
    aims: Aims::Links(SHAPES),
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0)],
    traits: Traits { cause: Some(partition::FAMILY.name), is_quiet: true, ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let network = context.cluster.links();
    let (down, up) = (planned.parameters.time("down"), planned.parameters.time("up"));
    let phrase = format!("flap {} down {} up", Span(down), Span(up));
    let Some((note, planned)) = rule::begin(context, planned, fault, &phrase, true).await else { return };
    let before = network.all_counters();
    context.tell(fault);
    let links = context.with_spares(fault);
    let mut cuts = 0;
    let wait = |time: Duration| context.wait_until(planned.end_ns.min(context.now() + time.as_nanos() as u64));
    while context.now() < planned.end_ns {
        network.cut(&links);
        cuts += 1;
        let goes_on = wait(down).await;
        network.restore(&links);
        if !goes_on || !wait(up).await {
            break;
        }
    }
    fault.healed = Some(context.now());
    let felt = LinkEvidence { what: "messages", how: "dropped", count: |link| link.messages_dropped };
    rule::weigh(fault, &felt, &before, &network.all_counters());
    fault.evidence.numbers.insert("cuts".to_owned(), cuts);
    fault.evidence.note += &format!(", cut {cuts} times{note}");
}
