//! Cuts between clients and nodes, while the nodes still reach each other. To undo the fault, the connections are
//! allowed again. The evidence is the number of connections that were cut, and of bytes that were dropped.
//!
//! A leader that clients cannot reach remains the leader, because its peers can reach it, so no client is served. The
//! leader may also change at any time. While such a fault is in force, no service is therefore demanded of any node.

use super::*;

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "clients",
    summary: "cut the connections between clients and nodes; the nodes still reach each other",
    needs: Need::ClientLinks,
    parameters: &[],
    // Clients that are cut off from the leader are not served, so their operations reveal little. Other targets are
    // therefore drawn as well, and together more often.
    aims: Aims::Nodes(&[Leader, Leader, One, One, Minority, Majority]),
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0), (Silence, 1.0)],
    traits: Traits { words: Words::Always("cut the clients off from {nodes}"), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let links = context.cluster.links();
    let lives = |node: &str| context.lives(node);
    let Some(Choice { planned, nodes, mut notes }) = context.choose_awaited("lived", lives, planned, fault).await
    else {
        return;
    };
    if nodes.iter().any(|node| !links.can_cut_clients(node)) {
        fault.evidence.note = "clients reach the nodes without a proxy of ours".to_owned();
        return;
    }
    fault.links_impaired = links.counters().into_keys().collect();
    let before = links.client_counters(&nodes);
    fault.started = Some(context.now());
    links.cut_clients(&nodes);
    fault.evidence.effect = Effect::Indeterminate;
    fault.evidence.note = format!("clients cut off from {} nodes", nodes.len());
    context.keep_in_force(&planned, fault).await;
    let (mended, left): (Vec<String>, Vec<String>) = nodes.iter().cloned().partition(|node| context.mends(node));
    links.restore_clients(&mended);
    fault.healed = left.is_empty().then(|| context.now());
    left.iter().for_each(|node| notes.push(format!("clients are left cut off from {node}")));

    let after = links.client_counters(&nodes);
    let connections = after.connections_cut - before.connections_cut;
    let bytes = after.bytes_dropped - before.bytes_dropped;
    fault.evidence.effect = if bytes > 0 { Effect::Installed } else { Effect::Indeterminate };
    fault.evidence.note = format!("{connections} connections of clients cut, {bytes} bytes dropped");
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
    fault.evidence.numbers.insert("client_connections_cut".to_owned(), connections);
    fault.evidence.numbers.insert("client_bytes_dropped".to_owned(), bytes);
}
