//! Partitions. To undo the fault, the links are restored. The evidence is the number of messages that were dropped on
//! them.

use super::*;
use crate::{
    history::Link,
    net::{LinkCounters, grudge::Shape},
};
use std::collections::BTreeMap;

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

    let before = network.counters();
    fault.started = Some(context.now());
    network.cut(&chosen.links);
    fault.links_cut = chosen.links;
    fault.evidence.effect = Effect::Indeterminate;
    fault.evidence.note = format!("{} links cut{}", fault.links_cut.len(), chosen.note);
    context.keep_in_force(&planned, fault).await;
    let (mended, left): (Vec<Link>, Vec<Link>) =
        fault.links_cut.iter().cloned().partition(|link| context.mends_link(link));
    network.restore(&mended);
    fault.healed = left.is_empty().then(|| context.now());

    let after = network.counters();
    weigh(fault, &before, &after);
    fault.evidence.note += &left_note(&left);
    fault.evidence.note += &chosen.note;
}

/// Records what was dropped while the links were cut.
fn weigh(fault: &mut Fault, before: &BTreeMap<Link, LinkCounters>, after: &BTreeMap<Link, LinkCounters>) {
    let numbers = &mut fault.evidence.numbers;
    let (mut messages, mut bytes, mut links) = (0, 0, 0);
    for link in &fault.links_cut {
        let dropped = after[link].messages_dropped - before[link].messages_dropped;
        messages += dropped;
        bytes += after[link].bytes_dropped - before[link].bytes_dropped;
        links += usize::from(dropped > 0);
        numbers.insert(format!("{link} dropped"), dropped);
    }
    numbers.insert("messages_dropped".to_owned(), messages);
    numbers.insert("bytes_dropped".to_owned(), bytes);
    numbers.insert("links_cut".to_owned(), fault.links_cut.len() as u64);
    let cut = fault.links_cut.len();
    (fault.evidence.effect, fault.evidence.note) = if messages > 0 {
        (Effect::Installed, format!("{messages} messages dropped on {links} of {cut} links"))
    } else {
        (Effect::Indeterminate, format!("nobody sent anything on the {cut} links that were cut"))
    };
}
