//! Orderly stops, as a service manager makes them: all processes of a node or only its main one get a signal, and
//! SIGKILL after a grace period. Unlike a kill, this runs the node's code for a shutdown.
//! The evidence is the wait status, and the ID of the new process.

use super::{kill::bring_all_back, *};
use crate::{span::Span, system::StopProcess, world::Ended};
use nix::sys::signal::Signal;

/// The name of a count in the evidence.
const IN_TIME: &str = "ended_in_time";

const GRACE: Parameter = Parameter {
    name: "grace",
    summary: "the time from the signal until SIGKILL, unless the role has `stop_grace`",
    allowed: Domain::Time(NOTICEABLE, Duration::from_secs(3600)),
    // Docker waits for 10 s.
    drawn: Domain::Time(Duration::from_secs(10), Duration::from_secs(1)),
};

const SIGNALLED: Parameter =
    Parameter { summary: "`main`, to signal only the main process, as in a container", ..PROCESS };

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "stop",
    summary: "ask nodes to shut down, kill those that take too long, and start them again",
    needs: Need::Processes,
    parameters: &[GRACE, SIGNALLED],
    aims: Aims::Nodes(&[Leader, Leader, One, One, Minority, Majority, All]),
    processes: Processes::Killed,
    purposes: &[(Any, 2.0), (Removal, 1.0), (Restart, 1.0)],
    traits: Traits {
        is_graceful: true,
        is_for_servers: true,
        is_added_later: true,
        may_act_as: Some(kill::FAMILY.name),
        words: Words::Down("shut down {nodes}"),
        gaps: Some(gaps),
        ..Traits::NONE
    },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let Some(Choice { planned, nodes, mut notes }) = context.choose_living(planned, fault).await else { return };
    nodes.iter().for_each(|node| context.reservations.take(node, Reservation::Killed));
    fault.nodes_down.clone_from(&nodes);
    context.begin(fault, "under way");

    let grace = planned.parameters.time(GRACE.name);
    let process = planned.parameters.name(SIGNALLED.name).map(|_| StopProcess::Main);
    for node in &nodes {
        if let Some(own) = context.cluster.role_spec(node).stop_grace {
            notes.push(format!("{node} had its `stop_grace` of {}", Span(own)));
        }
    }
    let ends = join_all(nodes.iter().map(|node| shut_down(context, node, process, grace))).await;
    let ends = Vec::from_iter(ends.into_iter().flatten());
    notes.extend(ends.iter().filter_map(remark));
    let stopped = ends.iter().filter(|ended| !ended.is_killed).count();
    fault.evidence.numbers.extend(ends.iter().map(|ended| (format!("{} pid", ended.node), ended.pid.into())));
    fault.evidence.numbers.insert(IN_TIME.to_owned(), stopped as u64);
    fault.evidence.effect = if ends.is_empty() { Effect::Indeterminate } else { Effect::Installed };
    fault.evidence.note = format!("{stopped} of {} nodes ended in time", nodes.len());
    context.await_end(&planned, fault).await;

    bring_all_back(context, &nodes, fault, &mut notes).await;
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
}

/// Returns `None` if the node was not alive. Without `process`, its role says which processes get the signal.
pub(super) async fn shut_down(
    context: &NemesisContext<'_>,
    node: &str,
    process: Option<StopProcess>,
    grace: Duration,
) -> Option<Ended> {
    let cluster = context.cluster;
    let role = cluster.role_spec(node);
    let (signal, grace) = (role.stop_signal.unwrap_or(Signal::SIGTERM), role.stop_grace.unwrap_or(grace));
    let (start, life) = (cluster.now(), cluster.life(node));
    cluster.run_pre_stop(node).await;
    let mut ended = match process.unwrap_or(role.stop_process) {
        StopProcess::All => cluster.end_by(node, signal, grace).await,
        StopProcess::Main => cluster.end_main_by(node, signal, grace).await,
    };
    if let (None, Some(life)) = (&ended, life) {
        // The hook has shut the node down.
        ended = cluster.await_end_of(node, life, Duration::ZERO).await;
    }
    ended.inspect(|ended| cluster.note_hidden_crash(ended, start))
}

fn remark(Ended { node, status, is_killed, .. }: &Ended) -> Option<String> {
    match status.code() {
        _ if *is_killed => Some(format!("{node} was killed before it had shut down")),
        Some(1..) => Some(format!("{node} terminated with {status}")),
        _ => None,
    }
}

fn gaps(faults: &[Fault], _: &[String]) -> Vec<String> {
    let stops = || faults.iter().filter(|it| it.nemesis == FAMILY.name && it.evidence.effect == Effect::Installed);
    let is_in_time = |fault: &Fault| fault.evidence.numbers.get(IN_TIME) > Some(&0);
    let are_all_late = stops().count() > 0 && !stops().any(is_in_time);
    Vec::from_iter(are_all_late.then(|| "no shutdown was complete before SIGKILL; check `stop_signal`".to_owned()))
}
