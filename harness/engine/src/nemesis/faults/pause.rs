//! Pauses. To undo the fault, the process is continued. The evidence is the process state that the kernel reports:
//! stopped at the beginning and at the end of the fault, and running afterwards.

use super::*;
use crate::{threads::is_stopped, world::ProcessState};

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "pause",
    summary: "stop nodes with SIGSTOP, and continue them with SIGCONT",
    needs: Need::Processes,
    parameters: &[PROCESS],
    aims: Aims::Nodes(&[Leader, Leader, Leader, One, One, Minority, Majority]),
    processes: Processes::Stopped,
    purposes: &[(Any, 3.0), (Removal, 2.0), (Pause, 1.0), (Absence, 2.0)],
    traits: Traits {
        fails_over: true,
        is_quiet: true,
        strikes: &[(8, Whom::It)],
        words: Words::Down("stopped {nodes}"),
        ..Traits::NONE
    },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let cluster = context.cluster;
    let Some(Choice { planned, nodes, mut notes }) = context.choose_living(planned, fault).await else { return };

    fault.started = Some(context.now());
    nodes.iter().for_each(|node| context.reservations.take(node, Reservation::Paused));
    let process = planned.parameters.name(PROCESS.name);
    process.inspect(|process| fault.summary += &format!(" ({process})"));
    let pause = |node| process.map_or_else(|| cluster.pause(node), |process| cluster.pause_process(node, process));
    let pauses = join_all(nodes.iter().map(|node| pause(node))).await;
    let mut stopped = Vec::new();
    for (node, outcome) in nodes.iter().zip(pauses) {
        match outcome {
            Ok(pid) => {
                fault.evidence.numbers.insert(format!("{node} pid"), pid.into());
                stopped.push((node, pid));
            }
            Err(error) => notes.push(error.to_string()),
        }
    }
    fault.nodes_down = stopped.iter().map(|(node, _)| (*node).clone()).collect();
    fault.evidence.effect = if stopped.is_empty() { Effect::Indeterminate } else { Effect::Installed };
    fault.evidence.note = format!("{} of {} processes read back as stopped", stopped.len(), nodes.len());
    fault.evidence.numbers.insert("processes_stopped".to_owned(), stopped.len() as u64);
    let since = cluster.now();
    context.keep_in_force(&planned, fault).await;
    if cluster.now() - since < NOTICEABLE {
        fault.evidence.effect = Effect::Indeterminate;
        fault.evidence.note += " for less than a millisecond";
    }

    let is_still = |node: &str, pid| cluster.pids(node).contains(&pid) && is_stopped(pid);
    let still = stopped.iter().filter(|(node, pid)| is_still(node, *pid)).count() as u64;
    let resumes = join_all(nodes.iter().map(|node| bring_back(context, node))).await;
    let (mut running, mut is_healed) = (0, true);
    for outcome in resumes {
        match outcome {
            Ok(None) => running += 1,
            Ok(Some(why)) => notes.push(why),
            Err(error) => {
                is_healed = false;
                notes.push(error);
            }
        }
    }
    fault.healed = is_healed.then(|| context.now());
    fault.evidence.numbers.insert("still_stopped_at_the_end".to_owned(), still);
    fault.evidence.numbers.insert("running_again".to_owned(), running);
    fault.evidence.note += &format!(", {still} still stopped at the end, {running} running again");
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
}

/// Continues a node unless another fault keeps it stopped. Returns a note if the node does not run for such a reason.
async fn bring_back(context: &NemesisContext<'_>, node: &str) -> Result<Option<String>, String> {
    let cluster = context.cluster;
    if !context.mends(node) {
        return Err(format!("{node} is left {}", cluster.state(node)));
    }
    if !context.reservations.release(node, Reservation::Paused) {
        return Ok(Some(format!("{node} stays stopped for another fault")));
    }
    let resumed = match cluster.state(node) {
        ProcessState::Running if !cluster.pids(node).into_iter().any(is_stopped) => return Ok(None),
        ProcessState::Running | ProcessState::Stopped => cluster.resume(node).await,
        ProcessState::Dead | ProcessState::NotStarted => return Ok(Some(format!("{node} was dead by then"))),
    };
    match resumed {
        Ok(_) => Ok(None),
        // Another fault can kill a node while it is stopped.
        Err(_) if context.reservations.is_held(node, Reservation::Killed) => {
            Ok(Some(format!("{node} was killed at that moment")))
        }
        Err(error) => Err(error.to_string()),
    }
}
