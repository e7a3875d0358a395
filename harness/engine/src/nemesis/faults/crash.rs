//! Crashes at a named step: a node dies immediately before or after an action that must never be half done. To undo the
//! fault, the node is started again. The evidence is the wait status of the process, and its last line on standard
//! error, which names the step. If no node reaches the step in time, the fault counts as skipped.

use super::{kill::bring_all_back, *};
use crate::{
    cluster::Cluster,
    system::{
        InnerFault, NodePart,
        crash_point::{CRASH_POINTS, DRAWN_POINTS},
    },
    world::OwnEnd,
};
use std::os::unix::process::ExitStatusExt;

pub(super) const AIMS: Aims = Aims::Nodes(&[Leader, Leader, One, One, Minority, Majority, All]);

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "crash",
    summary: "nodes die when they reach a named step, and are started again",
    needs: Need::CrashPoints,
    parameters: &[
        Parameter {
            name: "point",
            summary: "the step; `whitewater list crash-points` names them",
            allowed: Domain::Words(CRASH_POINTS),
            drawn: Domain::Words(&DRAWN_POINTS),
        },
        Parameter {
            name: "passing",
            summary: "how many times the node reaches the step after the fault began; it dies at the last of them",
            allowed: Domain::Count(1, 1_000_000),
            drawn: Domain::Count(1, 2),
        },
    ],
    aims: AIMS,
    processes: Processes::Killed,
    purposes: &[(Any, 3.0), (Restart, 3.0)],
    traits: Traits { cause: Some(kill::FAMILY.name), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let Some(Choice { planned, nodes, mut notes }) = context.choose_listeners(planned, fault).await else { return };
    let cluster = context.cluster;
    let (point, passing) = (planned.parameters.word("point"), planned.parameters.count("passing"));
    fault.summary += &format!(" at {point}");
    let crash = InnerFault::Crash { step: point.to_owned(), passing };
    let armed = context.now();
    context.expect_deaths(&nodes);
    let living = nodes.iter().filter_map(|node| Some(Victim { node: node.clone(), life: cluster.life(node)? }));
    let living: Vec<Victim> = living.collect();
    let mut victims = context.inject_inside(&nodes, &crash, &mut notes).await;
    // A node that reaches the step immediately dies before it can accept the command.
    let obeys = |node: &str| victims.iter().any(|victim| victim.node == node);
    let silent = living.into_iter().filter(|it| !obeys(&it.node) && cluster.life(&it.node) != Some(it.life));
    let silent: Vec<Victim> = silent.collect();
    victims.extend(silent);
    // All nodes have the same time to reach the step.
    let limit = Duration::from_nanos(planned.end_ns.saturating_sub(context.now())) * 2 / 3;
    let deaths = join_all(victims.iter().map(|victim| dies(cluster, victim, limit, point))).await;
    let mut dead = Vec::new();
    for (victim, has_died) in victims.iter().zip(deaths) {
        match has_died {
            Ok(true) => dead.push(victim.node.clone()),
            Ok(false) => {
                // The node may die at this moment, or later if it does not accept the command.
                let is_off = context.take_back(victim, NodePart::Steps).await.is_ok();
                if cluster.life(&victim.node) != Some(victim.life) {
                    dead.push(victim.node.clone());
                } else if is_off {
                    cluster.no_longer_expect(&victim.node, OwnEnd::Killed);
                }
            }
            Err(note) => notes.push(note),
        }
    }
    fault.evidence.note = format!("{} of {} nodes died at {point}", dead.len(), nodes.len());
    conclude(context, (&planned, fault), armed, (&nodes, dead), notes).await;
}

/// Keeps the dead nodes down until the fault ends, and starts all nodes again. They may be down since the time `armed`.
pub(super) async fn conclude(
    context: &NemesisContext<'_>,
    (planned, fault): (&PlannedFault, &mut Fault),
    armed: u64,
    (nodes, dead): (&[String], Vec<String>),
    mut notes: Vec<String>,
) {
    fault.evidence.numbers.insert("crashes".to_owned(), dead.len() as u64);
    if !dead.is_empty() {
        (fault.started, fault.evidence.effect, fault.nodes_down) = (Some(armed), Effect::Installed, dead);
        context.keep_in_force(planned, fault).await;
    }
    bring_all_back(context, nodes, fault, &mut notes).await;
    // A fault that never began cannot have been undone.
    fault.healed = fault.healed.filter(|_| fault.started.is_some());
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
}

/// Waits until a node has died at the step. Returns false if it still lives after `limit`.
///
/// # Errors
/// Returns an error if the process ended for another reason.
async fn dies(cluster: &Cluster, victim: &Victim, limit: Duration, point: &str) -> Result<bool, String> {
    let Victim { node, life } = victim;
    let Some(ended) = cluster.await_end_of(node, *life, limit).await else { return Ok(false) };
    let stderr = cluster.last_output(node);
    let is_crash =
        cluster.system().capabilities().inner_faults.is_some_and(|faults| faults.has_died_at(point, &stderr));
    match ended.status.signal() {
        Some(9) if is_crash => Ok(true),
        _ => Err(format!("{node} ended otherwise ({})", ended.status)),
    }
}
