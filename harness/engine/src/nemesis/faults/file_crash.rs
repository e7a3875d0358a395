//! Crashes of any program at a step of its work with files: a node dies just before a sync or a rename takes effect. What it
//! has written before is not lost. To undo the fault, the node is started again. The evidence is the wait status of the
//! process. If no node reaches the step in time, the fault has no effect.

use super::*;
use crate::{
    disk::{DiskAction, DiskStep, NodeDisk},
    world::OwnEnd,
};
use std::os::unix::process::ExitStatusExt;

/// How long a node may take to die after it has reached the step.
const DEATH_TIMEOUT: Duration = Duration::from_secs(10);
const PARAMETERS: &[Parameter] = &[FILE, PASSING];

pub(super) const FAMILY: Family = Family {
    name: "file-crash",
    summary: "kill nodes just before they sync or rename a file",
    kinds: &[&BEFORE_SYNC, &BEFORE_RENAME],
};

const BEFORE_SYNC: FaultKind = FaultKind {
    name: "before-sync",
    summary: "nodes die just before they sync a file, and are started again",
    needs: Need::ServedDisk,
    parameters: PARAMETERS,
    aims: crash::AIMS,
    processes: Processes::Killed,
    purposes: &[(Any, 1.0), (Restart, 1.0)],
    traits: Traits { cause: Some(kill::FAMILY.name), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, DiskAction::Sync)),
};

const BEFORE_RENAME: FaultKind = FaultKind {
    name: "before-rename",
    summary: "nodes die just before they rename a file, and are started again; the new name counts",
    // Many programs seldom rename files.
    aims: Aims::Nodes(&[All]),
    purposes: &[(Any, 1.0)],
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, DiskAction::Rename)),
    ..BEFORE_SYNC
};

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault, action: DiskAction) {
    let Some(Choice { planned, nodes, mut notes }) = context.choose_listeners(planned, fault).await else { return };
    let cluster = context.cluster;
    let (file, passing) = (planned.parameters.files("file").to_owned(), planned.parameters.count("passing"));
    fault.summary += &format!(" of {file}");
    let (step, armed) = (DiskStep { action, file, passing }, context.now());
    let mut victims = Vec::new();
    context.expect_deaths(&nodes);
    for node in &nodes {
        if let (Some(life), Some(disk)) = (cluster.life(node), cluster.disk(node)) {
            disk.kill_at(step.clone());
            victims.push(Victim { node: node.clone(), life });
        }
    }
    // All nodes have the same time to reach the step.
    let limit = Duration::from_nanos(planned.end_ns.saturating_sub(context.now())) * 2 / 3;
    let ends = join_all(victims.iter().map(|victim| cluster.await_end_of(&victim.node, victim.life, limit))).await;
    let mut dead = Vec::new();
    for (Victim { node, life }, end) in victims.iter().zip(ends) {
        let is_revoked = cluster.disk(node).is_none_or(NodeDisk::do_not_kill);
        let end = match end {
            None if !is_revoked => cluster.await_end_of(node, *life, DEATH_TIMEOUT).await,
            end => end,
        };
        match end {
            Some(end) if end.status.signal() == Some(9) => dead.push(node.clone()),
            Some(end) => notes.push(format!("{node} ended otherwise ({})", end.status)),
            None if is_revoked => cluster.no_longer_expect(node, OwnEnd::Killed),
            None => notes.push(format!("{node} lives")),
        }
    }
    fault.evidence.note = format!("{} of {} nodes died in that step", dead.len(), nodes.len());
    let first = dead.iter().map(|node| cluster.disk(node).and_then(NodeDisk::last_failure)).min().flatten();
    let started = first.map_or(armed, |time| context.now().saturating_sub(time.elapsed().as_nanos() as u64).max(armed));
    crash::conclude(context, (&planned, fault), started, (&nodes, dead), notes).await;
}
