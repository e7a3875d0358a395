//! Partitions. To undo the fault, the links are restored. The evidence is the number of messages that were dropped on
//! them.

use super::*;
use crate::{history::Link, net::grudge::Shape};

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "partition",
    summary: "cut links between nodes; messages on them are dropped",
    needs: Need::Links,
    parameters: &[],
    aims: Aims::Links(&{
        use Shape::{Bridge, Halves, Leader, LeaderMinority, MajoritiesRing, One, OneWay, Pair};
        [Halves, One, Leader, OneWay, Bridge, MajoritiesRing, LeaderMinority, Pair]
    }),
    processes: Processes::Untouched,
    purposes: &[(Any, 8.0), (Removal, 8.0), (Cut, 1.0), (PartialCut, 1.0), (Absence, 3.0)],
    traits: Traits { fails_over: true, is_quiet: true, strikes: &[(5, Whom::It), (10, Whom::Leader)], ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let network = context.cluster.links();
    let Some((chosen, planned)) = context.choose_links(planned, fault).await else { return };
    fault.kind = chosen.shape.to_owned();

    let before = network.all_counters();
    fault.started = Some(context.now());
    fault.links_cut = context.with_spares(fault);
    network.cut(&fault.links_cut);
    fault.evidence.effect = Effect::Indeterminate;
    fault.evidence.note = format!("{} links cut{}", fault.links_cut.len(), chosen.note);
    context.keep_in_force(&planned, fault).await;
    let (mended, left): (Vec<Link>, Vec<Link>) =
        fault.links_cut.iter().cloned().partition(|link| context.mends_link(link));
    network.restore(&mended);
    fault.healed = left.is_empty().then(|| context.now());

    let after = network.all_counters();
    let felt = LinkEvidence { what: "messages", how: "dropped", count: |link| link.messages_dropped };
    rule::weigh(fault, &felt, &before, &after);
    let bytes = fault.links_cut.iter().map(|link| after[link].bytes_dropped - before[link].bytes_dropped).sum();
    fault.evidence.numbers.insert("bytes_dropped".to_owned(), bytes);
    fault.evidence.numbers.insert("links_cut".to_owned(), fault.links_cut.len() as u64);
    if fault.evidence.effect == Effect::Indeterminate {
        fault.evidence.note = format!("no node sent anything on the {} links that were cut", fault.links_cut.len());
    }
    fault.evidence.note += &left_note(&left);
    fault.evidence.note += &chosen.note;
}
