//! Actions of an operator, such as a compaction. There is nothing to undo. The evidence is that the system has confirmed the
//! action.

use super::*;
use crate::{
    nemesis::plan::role::{ACTION, aim_of},
    world::ProcessState,
};

/// A time that no run reaches, in ns.
const NEVER_NS: u64 = u64::MAX / 4;

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "action",
    summary: "do what an operator does, such as a compaction or a snapshot",
    needs: Need::Actions,
    parameters: &[ACTION],
    aims: Aims::Nodes(&[One]),
    processes: Processes::Untouched,
    purposes: &[(Any, 3.0), (Operation, 8.0)],
    traits: Traits {
        words: Words::Shown("ran {name} at {nodes}"),
        gaps: Some(failed_actions),
        is_added_later: true,
        ..Traits::NONE
    },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let (cluster, actions) = (context.cluster, context.cluster.system().spec().actions.clone());
    let named = planned.parameters.name(ACTION.name).map(|name| actions.iter().find(|action| action.name == name));
    let Some(action) = named.unwrap_or_else(|| actions.get(planned.random as usize % actions.len().max(1))) else {
        fault.evidence.note = "the system has no such action".to_owned();
        return;
    };
    fault.summary.clone_from(&action.name);
    fault.parameters.insert(ACTION.name.to_owned(), action.name.as_str().into());
    let is_aimed = planned.aim != Aim::Named || !planned.nodes.is_empty();
    let planned = PlannedFault { aim: if is_aimed { planned.aim } else { aim_of(action) }, ..planned.clone() };
    let of_role = action.role.as_ref().and_then(|role| cluster.test().nodes_of(role));
    let of_role = of_role.unwrap_or_else(|| cluster.test().first_nodes());
    let runs = |node: &str| of_role.iter().any(|name| name == node) && cluster.state(node) == ProcessState::Running;
    let is_at_leader = planned.aim == Aim::Nodes(Leader) && planned.nodes.is_empty();
    if is_at_leader {
        // A follower would refuse the action.
        let end_ns = context.now() + cluster.test().fail_over().as_nanos() as u64;
        while !cluster.leader().await.is_some_and(|(leader, _)| runs(&leader)) {
            if context.now() >= end_ns || !context.wait_until(context.now() + POLL_NS).await {
                fault.evidence.note = "no leader was known".to_owned();
                return;
            }
        }
    }
    // A leader that is being removed is reserved, and still takes actions.
    let is_free = |node: &str| is_at_leader || !context.reservations.is_held(node, Reservation::Killed);
    let chosen = context.choose_awaited("ran", |node| runs(node) && is_free(node), &planned, fault).await;
    let Some(Choice { planned, nodes, mut notes }) = chosen else { return };
    // A node that has just been started may not be ready.
    join_all(nodes.iter().map(|node| cluster.wait_answering(node, cluster.test().fail_over()))).await;

    let started = context.now();
    context.begin(fault, "");
    let acts = join_all(
        nodes.iter().map(|node| cluster.system().capabilities().operator.act(&action.name, cluster.spec(node))),
    );
    let outcomes = tokio::select! {
        outcomes = acts => outcomes,
        _ = context.wait_until(NEVER_NS) => {
            notes.push("the workload ended before the action did".to_owned());
            Vec::new()
        }
    };
    let (done, ms) = (outcomes.iter().flatten().count() as u64, (context.now() - started) / 1_000_000);
    for (node, outcome) in nodes.iter().zip(outcomes) {
        notes.extend(outcome.err().map(|error| format!("{node}: {}", error.to_string().replace('\n', " "))));
    }
    if done > 0 {
        fault.evidence.effect = Effect::Installed;
    }
    fault.evidence.numbers.extend([("succeeded".to_owned(), done), ("took ms".to_owned(), ms)]);
    fault.evidence.note = format!("succeeded on {done} of {} nodes after {ms} ms", nodes.len());
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
    // Many systems go on with the work after they have confirmed it.
    context.await_end(&planned, fault).await;
    fault.healed = Some(context.now());
}

/// Returns a sentence for each action that was tried, and never succeeded.
fn failed_actions(faults: &[Fault], _: &[String]) -> Vec<String> {
    let tried = || faults.iter().filter(|fault| fault.nemesis == FAMILY.name && fault.started.is_some());
    let name = |fault: &Fault| fault.parameters.get(ACTION.name).and_then(|name| name.as_str()).map(str::to_owned);
    let last: std::collections::BTreeMap<_, _> = tried().filter_map(|fault| Some((name(fault)?, fault))).collect();
    let has_succeeded = |action: &String| {
        tried().any(|it| it.evidence.effect == Effect::Installed && name(it).as_ref() == Some(action))
    };
    let failed = last.into_iter().filter(|(action, _)| !has_succeeded(action));
    failed.map(|(action, fault)| format!("the action {action} was not tested: it {}", fault.evidence.note)).collect()
}
