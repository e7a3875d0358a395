//! Kills. To undo the fault, the node is started again with the same data, which is complete when the node answers. The
//! evidence is the wait status of the killed process, and the ID of the new one.

use super::*;
use crate::{
    disk::NodeDisk,
    system::StopProcess,
    test::MAIN_PROCESS,
    world::{Ended, ProcessState, WorldError},
};
use std::os::unix::process::ExitStatusExt;

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "kill",
    summary: "kill nodes with SIGKILL, and start them again",
    needs: Need::Processes,
    parameters: &[PROCESS],
    aims: Aims::Nodes(&[Leader, Leader, One, One, Minority, Majority, All]),
    processes: Processes::Killed,
    purposes: &[(Any, 4.0), (Removal, 4.0), (Restart, 4.0), (Absence, 1.0), (LastRestart, 1.0)],
    traits: Traits {
        fails_over: true,
        is_quiet: true,
        at_call: Some(AtCall::Kill),
        strikes: &[(1, Whom::It), (2, Whom::All), (7, Whom::Leader)],
        ..Traits::NONE
    },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

/// The name of the evidence, after that of a node, for the time from its restart to its answer. Results store it, so it
/// must not change.
pub const ANSWERING_AFTER: &str = "answering after ms";

/// How long to wait for an answer before checking whether another fault has hit the node.
pub(super) const ANSWER_STEP: Duration = Duration::from_millis(100);

/// The outcome of bringing a node back.
pub(super) enum Return {
    /// The node answers. `pid` is its process, and `after` the time from its start to its answer.
    Answering { pid: u32, after: Duration },
    /// Another fault has hit the node or keeps it down. Contains a note on that.
    Held(String),
    /// The node stays as it is at the end of the run. Contains a note on that.
    Left(String),
    /// The node did not start or does not answer.
    Failed(String),
}

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let cluster = context.cluster;
    // Roles are chosen among the nodes that live. `all` means every node, even if other faults have killed some of
    // them.
    let is_eligible =
        |node: &str| planned.aim == Aim::Nodes(All) || !context.reservations.is_held(node, Reservation::Killed);
    let mut notes = Vec::new();
    let nodes = context.choose(is_eligible, planned, fault, &mut notes).await;
    if nodes.is_empty() {
        fault.evidence.note = "every node was dead already, or about to die of another fault".to_owned();
        return;
    }

    fault.started = Some(context.now());
    nodes.iter().for_each(|node| context.reservations.take(node, Reservation::Killed));
    let process = planned.parameters.name(PROCESS.name);
    process.inspect(|process| fault.summary += &format!(" ({process})"));
    let kill = |node| match process {
        Some(MAIN_PROCESS) if cluster.role_spec(node).stop_process == StopProcess::Main => cluster.kill(node),
        Some(process) => cluster.kill_process(node, process),
        None => cluster.kill(node),
    };
    // That failure comes as soon as the node is dead, and removes what only a kill would leave.
    let unpowered = Vec::from_iter(nodes.iter().filter(|node| cluster.disk(node).is_some_and(NodeDisk::is_power_due)));
    let kills = join_all(nodes.iter().map(|node| kill(node))).await;
    let killed = weigh(fault, kills, &mut notes);
    let is_down = |node: &&String| process.is_some() || cluster.state(node) == ProcessState::Dead;
    fault.nodes_down = nodes.iter().filter(is_down).cloned().collect();
    fault.evidence.effect = if killed > unpowered.len() as u64 { Effect::Installed } else { Effect::Indeterminate };
    // The summary of a run shows the first part of the note as the reason for a missing effect.
    let void = unpowered.iter().map(|node| format!("{node} lost its power, too, so its kill does not count; "));
    fault.evidence.note = format!("{}{killed} of {} processes killed by SIGKILL", String::from_iter(void), nodes.len());
    context.keep_in_force(planned, fault).await;

    bring_all_back(context, &nodes, fault, &mut notes).await;
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
}

/// Restarts the nodes that this fault holds as killed, and records the outcome in the fault.
pub(super) async fn bring_all_back(
    context: &NemesisContext<'_>,
    nodes: &[String],
    fault: &mut Fault,
    notes: &mut Vec<String>,
) {
    let returns = join_all(nodes.iter().map(|node| bring_back(context, node))).await;
    let (mut answering, mut is_healed) = (0, true);
    for (node, outcome) in nodes.iter().zip(returns) {
        match outcome {
            Return::Answering { pid, after } => {
                answering += 1;
                fault.evidence.numbers.insert(format!("{node} pid after"), pid.into());
                fault.evidence.numbers.insert(format!("{node} {ANSWERING_AFTER}"), after.as_millis() as u64);
            }
            Return::Held(why) => notes.push(why),
            Return::Left(why) | Return::Failed(why) => {
                is_healed = false;
                notes.push(why);
            }
        }
    }
    fault.healed = is_healed.then(|| context.now());
    fault.evidence.numbers.insert("answering_again".to_owned(), answering);
    fault.evidence.note += &format!(", {answering} answering again");
}

/// Records the wait statuses of the processes that were to be killed. Returns how many of them SIGKILL has ended.
fn weigh(fault: &mut Fault, kills: Vec<Result<Ended, WorldError>>, notes: &mut Vec<String>) -> u64 {
    let numbers = &mut fault.evidence.numbers;
    let mut killed = 0;
    for kill in kills {
        match kill {
            Ok(Ended { node, pid, status, .. }) => {
                numbers.insert(format!("{node} pid"), pid.into());
                match status.signal() {
                    Some(9) => killed += 1,
                    _ => notes.push(format!("{node} ended by itself at that moment ({status})")),
                }
                if let Some(signal) = status.signal() {
                    numbers.insert(format!("{node} signal"), signal.unsigned_abs().into());
                }
            }
            Err(error) => notes.push(error.to_string()),
        }
    }
    numbers.insert("processes_killed".to_owned(), killed);
    killed
}

/// Restarts a node after those that it needs, unless another fault keeps it down, and waits until it answers.
pub(super) async fn bring_back(context: &NemesisContext<'_>, node: &str) -> Return {
    let cluster = context.cluster;
    if !context.mends(node) {
        return Return::Left(format!("{node} is left {}", cluster.state(node)));
    }
    cluster.await_needed(node, &|| context.has_planned_time()).await;
    if !context.reservations.release(node, Reservation::Killed) {
        return Return::Held(format!("{node} is left to another fault"));
    }
    let (start, mut is_started) = (cluster.now(), false);
    if let Err(error) = cluster.restart_processes(node) {
        return Return::Failed(error.to_string());
    }
    loop {
        if cluster.has_completed(node) {
            return Return::Held(format!("{node} has exited with 0"));
        }
        // A program may take a moment to end after an error of its disk.
        if !is_started && cluster.state(node) == ProcessState::Dead {
            if let Err(error) = cluster.restart(node) {
                return Return::Failed(error.to_string());
            }
            is_started = true;
        }
        let answer = cluster.wait_answering(node, ANSWER_STEP).await;
        if let (Ok(_), Some(pid)) = (&answer, cluster.pid(node)) {
            return Return::Answering { pid, after: cluster.now() - start };
        }
        if context.reservations.is_held(node, Reservation::Killed) || cluster.state(node) == ProcessState::Stopped {
            return Return::Held(format!("{node} was hit by another fault before it answered"));
        }
        let waited = cluster.now() - cluster.unhindered_since(node, start);
        let is_overdue = waited >= cluster.time_to_notice(node, cluster.restart_limit());
        match answer {
            Ok(_) if is_started => return Return::Held(format!("{node} has exited with 0")),
            Err(error @ WorldError::Ended { .. }) if is_started => return Return::Failed(error.to_string()),
            Err(mut error) if is_overdue => {
                cluster.note_unready(node, start);
                if let WorldError::NotAnswering { limit, .. } | WorldError::NotReady { limit, .. } = &mut error {
                    *limit = cluster.restart_limit();
                }
                return Return::Failed(error.to_string());
            }
            _ => {}
        }
    }
}
