//! Power failures: a node is killed, and of the data that it had not synced, none or only a part reaches the disk. The
//! power fails during a sync, when there is data to lose. To undo the fault, the node is started again. The evidence is
//! the wait status of the process, and how much data was not synced, according to the disk that the harness serves or to
//! the node's last line on standard error. A dependency keeps all its data, and loses only its connections.

use super::{kill::bring_all_back, *};
use crate::{
    cluster::Cluster,
    disk::{NodeDisk, Unsynced},
    system::{InnerFault, InnerRequest, Loss, NodePart},
    words::duration_of,
    world::{Ended, OwnEnd},
};
use std::os::unix::process::ExitStatusExt;

/// The name of the evidence, after that of a node, that its power failure had nothing to lose.
const STORED_NOTHING: &str = "stored nothing";

const PARAMETERS: &[Parameter] = &[Parameter {
    name: "sync",
    summary: "the number of the sync in which the power fails; 1 is the first after the fault began, and 0 means at once",
    allowed: Domain::Count(0, 1_000_000),
    drawn: Domain::Count(1, 20),
}];
/// How long to wait until a node reaches the given sync. After that, the power fails immediately.
const SYNC_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a node may take to die when the power fails immediately.
const DEATH_TIMEOUT: Duration = Duration::from_secs(10);
/// The evidence names a node whose power fails so much later than that of the first one.
const LATE: Duration = Duration::from_millis(50);
/// How often to check whether a power failure is complete.
const STEP: Duration = Duration::from_millis(1);

pub(super) const FAMILY: Family = Family {
    name: "power",
    summary: "cut the power of nodes; data that was not synced is lost: all of it, the last part, or random parts",
    kinds: &[&WHOLE, &TORN, &SUBSET],
};

const WHOLE: FaultKind = FaultKind {
    name: "whole",
    summary: "the power of nodes fails; all data that was not synced is lost",
    needs: Need::Power,
    parameters: PARAMETERS,
    aims: Aims::Nodes(&[Leader, Leader, One, One, Minority, Majority, All]),
    processes: Processes::Killed,
    purposes: &[(Any, 2.0), (PowerLoss, 4.0), (Restart, 2.0), (Removal, 0.4), (LastRestart, 1.0)],
    traits: Traits {
        loses_unsynced: true,
        at_call: Some(AtCall::WholeLoss),
        strikes: &[(3, Whom::It), (4, Whom::All)],
        varies: Some(("sync", Variation::Countdown)),
        words: Words::Down("cut the power of {nodes}"),
        gaps: Some(unused_disks),
        ..Traits::NONE
    },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, Loss::Whole)),
};

const TORN: FaultKind = FaultKind {
    name: "torn",
    summary: "the power of nodes fails; only the first part of the data that was not synced is kept",
    purposes: &[(Any, 1.0), (PowerLoss, 1.0), (Restart, 1.0)],
    traits: Traits { strikes: &[(9, Whom::It)], at_call: None, ..WHOLE.traits },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, Loss::Torn(planned.random))),
    ..WHOLE
};

const SUBSET: FaultKind = FaultKind {
    name: "subset",
    summary: "the power of nodes fails; random parts of what was not synced are kept, as far as the file system allows it",
    traits: Traits { strikes: &[(6, Whom::It)], at_call: Some(AtCall::PartialLoss), ..WHOLE.traits },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, Loss::Subset(planned.random))),
    ..TORN
};

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault, loss: Loss) {
    let Some(Choice { planned, nodes, mut notes }) = context.choose_listeners(planned, fault).await else { return };
    let cluster = context.cluster;
    let begun = context.now();
    context.expect_deaths(&nodes);
    let victim = |node: &String| Some(Victim { node: node.clone(), life: cluster.life(node)? });
    let has_dependency = nodes.iter().any(|node| cluster.is_dependency(node));
    let (victims, patience) = match if has_dependency { 0 } else { planned.parameters.count("sync") } {
        0 => (nodes.iter().filter_map(victim).collect(), Duration::ZERO),
        sync => {
            let failure = InnerFault::PowerFailure { loss, at_sync: Some(sync) };
            (context.inject_inside(&nodes, &failure, &mut notes).await, SYNC_TIMEOUT)
        }
    };
    let ends = join_all(victims.iter().map(|victim| die(context, victim, loss, (begun, patience)))).await;
    let first = *fault.started.insert(ends.iter().map(|(time, _)| *time).min().unwrap_or(begun));
    let mut failures = 0;
    for (victim, (time, end)) in victims.iter().zip(ends) {
        match end {
            Some(Ended { status, .. }) if status.signal() == Some(9) => {
                failures += 1;
                let delay = Duration::from_nanos(time - first);
                notes.extend(
                    (delay >= LATE).then(|| format!("{} lost its power {} later", victim.node, duration_of(delay))),
                );
                enter_losses(cluster, victim, loss, fault, &mut notes).await;
                fault.nodes_down.push(victim.node.clone());
            }
            Some(Ended { status, .. }) => {
                notes.push(format!("{} ended by itself at that moment ({status})", victim.node))
            }
            None => notes.push(format!("{} lives", victim.node)),
        }
    }
    let is_unused = |node: &&str| cluster.disk(node).is_some_and(|disk| !disk.has_data());
    let unused: Vec<&str> = fault.nodes_down.iter().map(String::as_str).filter(is_unused).collect();
    // A store without data is probably described wrongly. Among several roles, some need no files.
    let may_lack_files = |node: &str| cluster.test().roles.len() > 1 || cluster.is_dependency(node);
    let idle = unused.iter().filter(|node| !may_lack_files(node)).count();
    fault.evidence.effect = if failures > idle as u64 { Effect::Installed } else { Effect::Indeterminate };
    fault.evidence.numbers.insert("power_failures".to_owned(), failures);
    let bytes: u64 =
        nodes.iter().filter_map(|node| fault.evidence.numbers.get(&format!("{node} bytes not synced"))).sum();
    fault.evidence.numbers.insert("bytes_not_synced".to_owned(), bytes);
    fault.evidence.note = format!("the power of {failures} of {} nodes failed", nodes.len());
    if !has_dependency {
        fault.evidence.note += &format!(", with {bytes} bytes not synced");
    }
    if !unused.is_empty() {
        fault.evidence.numbers.extend(unused.iter().map(|node| (format!("{node} {STORED_NOTHING}"), 1)));
        let said = format!(
            "{} stored nothing in the data folder, {{data}}, or in an unshared volume once it was ready, so the power failure had nothing to lose",
            unused.join(" ")
        );
        fault.evidence.note = format!("{said}; {}", fault.evidence.note);
    }
    context.keep_in_force(&planned, fault).await;

    // Cancel the fault in nodes that have not died, so that they do not die later.
    for living in Vec::from_iter(nodes.iter().filter(|node| !fault.nodes_down.contains(node)).filter_map(victim)) {
        if context.take_back(&living, NodePart::Disk).await.is_ok() && cluster.life(&living.node) == Some(living.life) {
            cluster.no_longer_expect(&living.node, OwnEnd::Killed);
        }
    }
    bring_all_back(context, &nodes, fault, &mut notes).await;
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
}

/// Returns a sentence that names the nodes whose power failures never had anything to lose.
fn unused_disks(faults: &[Fault], nodes: &[String]) -> Vec<String> {
    let is_unused = |node: &&String| {
        let failures = faults.iter().filter(|fault| fault.nemesis == FAMILY.name && fault.nodes_down.contains(node));
        let mut are_idle =
            failures.map(|fault| fault.evidence.numbers.contains_key(&format!("{node} {STORED_NOTHING}")));
        are_idle.next() == Some(true) && are_idle.all(|is_idle| is_idle)
    };
    let nodes = Vec::from_iter(nodes.iter().filter(is_unused).map(String::as_str)).join(" ");
    let sentence = format!(
        "{nodes} stored nothing in the data folder, {{data}}, or in an unshared volume once it was ready, so power failures had nothing to lose"
    );
    if nodes.is_empty() { Vec::new() } else { vec![sentence] }
}

/// Waits until the node has died during a sync. An idle node does not sync, so its power fails after `patience`, or when
/// the time for faults ends. Also returns the last time at which the node is known to have had power.
async fn die(
    context: &NemesisContext<'_>,
    Victim { node, life }: &Victim,
    loss: Loss,
    (begun, patience): (u64, Duration),
) -> (u64, Option<Ended>) {
    let cluster = context.cluster;
    let ended = tokio::select! {
        biased;
        // A timer would let the node run until the next whole millisecond.
        () = std::future::ready(()), if patience.is_zero() => None,
        ended = cluster.await_end_of(node, *life, patience) => ended,
        _ = context.wait_until(context.now() + patience.as_nanos() as u64) => None,
    };
    let now = context.now();
    let time = match cluster.disk(node).map(NodeDisk::last_failure) {
        Some(Some(failure)) => now.saturating_sub(failure.elapsed().as_nanos() as u64).max(begun),
        // A node that injects the fault itself does not say when it has died.
        None if ended.is_some() => begun,
        _ => now,
    };
    if ended.is_some() {
        return (time, ended);
    }
    if let Some(disk) = cluster.disk(node).filter(|_| cluster.is_dependency(node)) {
        disk.keep_all();
    }
    // The node dies instead of answering, so an error is expected.
    let failure = InnerFault::PowerFailure { loss, at_sync: None };
    let _ = cluster.inner_fault(node, &InnerRequest::Inject(failure)).await;
    (time, cluster.await_end_of(node, *life, DEATH_TIMEOUT).await)
}

/// Records how much data was not synced.
async fn enter_losses(cluster: &Cluster, victim: &Victim, loss: Loss, fault: &mut Fault, notes: &mut Vec<String>) {
    let node = &victim.node;
    let numbers = match cluster.disk(node) {
        Some(disk) => match complete(cluster, victim, disk, loss).await {
            Ok(unsynced) => {
                notes.push(match unsynced == Unsynced::default() {
                    _ if cluster.is_dependency(node) => format!("{node} is a dependency, and kept all its data"),
                    true => format!("{node} had synced everything"),
                    false => format!("{node} had not synced {unsynced}"),
                });
                unsynced.numbers().map(|(name, number)| (name.to_owned(), number)).to_vec()
            }
            Err(error) => {
                notes.push(error);
                Vec::new()
            }
        },
        None => {
            let stderr = cluster.last_output(node);
            cluster.system().capabilities().inner_faults.map_or_else(Vec::new, |faults| faults.unsynced(&stderr))
        }
    };
    for (name, number) in numbers {
        fault.evidence.numbers.insert(format!("{node} {name} not synced"), number);
    }
}

/// Waits until the power failure of a disk is complete.
async fn complete(cluster: &Cluster, victim: &Victim, disk: &NodeDisk, loss: Loss) -> Result<Unsynced, String> {
    let (Victim { node, life }, start) = (victim, cluster.now());
    // A change of the members may start the node again, and the disk then forgets its losses.
    while cluster.life(node).is_none_or(|now| now == *life) && cluster.now() - start < DEATH_TIMEOUT {
        // If another fault has ended the node before, its power fails now.
        disk.fail_power(loss, None);
        if let Some(unsynced) = disk.unsynced() {
            cluster.clear_memory(node);
            return unsynced;
        }
        cluster.sleep(STEP).await;
    }
    Err(format!("the losses of {node} are not known, because another fault has started or ended it meanwhile"))
}
