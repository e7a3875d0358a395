//! Upgrades: nodes are restarted one after the other with another version of their program, as operators do it. A node is
//! asked to terminate, and the next one follows after it serves again. The evidence is the answer of each new process.
//!
//! The fault is over when the last node serves. It is not undone: each node keeps the new program, also when another
//! fault restarts it.

use super::{
    kill::{ANSWER_STEP, ANSWERING_AFTER, Return, bring_back},
    *,
};

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "upgrade",
    summary: "restart one node after the other with another version of its program",
    needs: Need::NewProgram,
    parameters: &[],
    aims: Aims::Nodes(&[All]),
    processes: Processes::Restarted,
    purposes: &[(Any, 1.0)],
    traits: Traits { is_graceful: true, words: Words::Shown("restarted {nodes}"), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

pub static UPGRADE: FaultKind = FaultKind { ..*FAMILY.kinds[0] };

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let cluster = context.cluster;
    let mut notes = Vec::new();
    let nodes = context.choose(|node| !cluster.is_upgraded(node), planned, fault, &mut notes).await;
    if nodes.is_empty() {
        fault.evidence.note = "every node had the new program already".to_owned();
        return;
    }
    // Which node is down changes all the time, so `nodes_down` stays empty, as for repeated restarts.
    context.begin(fault, "under way");

    // The restarts are spread over the planned time, and take longer if the nodes do.
    let step = planned.end_ns.saturating_sub(planned.start_ns) / nodes.len() as u64;
    let (mut answering, mut has_failed) = (Vec::new(), false);
    for (position, node) in nodes.iter().enumerate() {
        if !context.wait_until(planned.start_ns + position as u64 * step).await {
            notes.push(format!("the workload was over before {}", nodes[position..].join(" ")));
            break;
        }
        match upgrade(context, node, fault, &mut notes).await {
            Ok(true) => answering.push(node.as_str()),
            Ok(false) => {}
            Err(error) => {
                has_failed = true;
                notes.push(error);
                break;
            }
        }
    }

    fault.healed = (!has_failed && !context.leaves()).then(|| context.now());
    // A test must not pass if the new program does not start on every node.
    let is_shown = !has_failed && !answering.is_empty();
    fault.evidence.effect = if is_shown { Effect::Installed } else { Effect::Indeterminate };
    fault.evidence.numbers.insert("answering_again".to_owned(), answering.len() as u64);
    let programs = cluster.test().upgrade_to.iter().map(|(name, path)| format!("{name}={}", path.display()));
    let names = if answering.is_empty() { "no node".to_owned() } else { answering.join(" ") };
    fault.evidence.note = format!("{names} answered again with {}", programs.collect::<Vec<_>>().join(" "));
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
}

/// Restarts a node with the new program. Returns whether it answers.
///
/// # Errors
/// Returns an error if the new program does not start or does not answer.
async fn upgrade(
    context: &NemesisContext<'_>,
    node: &str,
    fault: &mut Fault,
    notes: &mut Vec<String>,
) -> Result<bool, String> {
    context.reservations.take(node, Reservation::Killed);
    // Databases hand over their role and complete their files first.
    let test = context.cluster.test();
    let limit = test.fail_over().max(Duration::from_millis(test.recovery_ms));
    let limit = context.cluster.role_spec(node).stop_grace.unwrap_or(limit);
    match stop::shut_down(context, node, None, limit).await {
        Some(ended) if ended.is_killed => {
            notes.push(format!("{node} was killed because it did not terminate within {limit:?}"))
        }
        Some(ended) if ended.status.code().is_some_and(|code| code != 0) => {
            notes.push(format!("{node} terminated with {}", ended.status))
        }
        _ => {}
    }
    context.cluster.upgrade(node);
    match bring_back(context, node).await {
        Return::Answering { pid, after } => {
            fault.evidence.numbers.insert(format!("{node} pid after"), pid.into());
            fault.evidence.numbers.insert(format!("{node} {ANSWERING_AFTER}"), after.as_millis() as u64);
            serves(context, node).await;
            Ok(true)
        }
        // The other fault starts the node again, with the new program.
        Return::Held(_) => Ok(serves(context, node).await),
        Return::Left(why) => {
            notes.push(why);
            Ok(false)
        }
        Return::Failed(error) => Err(error),
    }
}

/// Waits until a node answers and the cluster has a leader. Returns false if the run was stopped before.
async fn serves(context: &NemesisContext<'_>, node: &str) -> bool {
    let cluster = context.cluster;
    loop {
        if cluster.wait_answering(node, ANSWER_STEP).await.is_ok()
            && (!cluster.profile().names_leader || cluster.leader().await.is_some())
        {
            return true;
        }
        if !context.wait_until(context.now() + POLL_NS).await {
            return false;
        }
    }
}
