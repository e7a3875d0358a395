//! One chosen call on a disk fails, and all later ones work. Nodes that stop because of it are started again. The evidence is
//! that a node has made the call.

use super::{kill::bring_all_back, *};
use crate::disk::FileCall;
use nix::errno::Errno;
use std::sync::atomic::Ordering::Relaxed;

pub(super) const KIND: FaultKind = FaultKind {
    name: "fail-call",
    summary: "one write, sync, rename or other call on a node's disk fails",
    needs: Need::ServedDisk,
    parameters: &[CALL, FILE, PASSING, ERROR, DRIVERS],
    aims: Aims::Nodes(&[Leader, One]),
    processes: Processes::MayEnd,
    purposes: &[(Any, 1.0), (DiskError, 1.0)],
    traits: Traits {
        loses_unsynced: true,
        at_call: Some(AtCall::Error),
        words: Words::Shown("let a call on the disk of {nodes} fail"),
        ..Traits::NONE
    },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
};

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let Some(Choice { planned, nodes, mut notes }) = context.choose_listeners(planned, fault).await else { return };
    let name = planned.parameters.word(CALL.name);
    let call = FileCall::ALL.into_iter().find(|call| call.name() == name).expect("only calls are allowed");
    fault.summary += &format!(" ({name} of {})", planned.parameters.files(FILE.name));
    let armed = context.now();
    let times = join_all(nodes.iter().map(|node| fail(context, &planned, node, call))).await;
    let hit = Vec::from_iter(nodes.iter().zip(&times).filter(|(_, time)| time.is_some()).map(|(node, _)| node.clone()));
    let failed = hit.len();
    fault.started = Some(times.into_iter().flatten().min().unwrap_or(armed));
    fault.evidence.effect = if failed > 0 { Effect::Installed } else { Effect::Indeterminate };
    fault.evidence.numbers.insert("calls_failed".to_owned(), failed as u64);
    fault.evidence.note = format!("that call failed at {failed} of {} nodes", nodes.len());
    context.keep_in_force(&planned, fault).await;

    bring_all_back(context, &hit, fault, &mut notes).await;
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
}

/// Lets the call fail, and returns its time, unless the fault ends before.
async fn fail(context: &NemesisContext<'_>, planned: &PlannedFault, node: &str, call: FileCall) -> Option<u64> {
    let disk = context.cluster.disk(node)?;
    let file = planned.parameters.files(FILE.name);
    let next = |times| {
        let held = disk.hold_before(call, file, times);
        async {
            tokio::select! {
                biased;
                hold = held => hold.ok(),
                _ = context.wait_until(planned.end_ns) => None,
            }
        }
    };
    let hold = next(planned.parameters.count(PASSING.name)).await?;
    let time = context.now();
    context.reservations.take(node, Reservation::Killed);
    context.cluster.activity.are_commands_stopped.fetch_or(planned.stops_drivers(), Relaxed);
    match planned.parameters.word(ERROR.name) {
        SHORT if call == FileCall::Write => {
            let rest = next(1);
            hold.cut();
            rest.await.into_iter().for_each(|rest| rest.fail(Errno::ENOSPC));
        }
        // A deletion or a truncation needs no space.
        NO_SPACE | SHORT if !matches!(call, FileCall::Delete | FileCall::Truncate) => hold.fail(Errno::ENOSPC),
        _ => hold.fail(Errno::EIO),
    }
    Some(time)
}
