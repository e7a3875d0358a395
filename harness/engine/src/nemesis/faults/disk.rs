//! Slow, failing and full disks. To undo the fault, the disk is made to work again, and nodes that terminated because
//! of it are restarted (later ones: `cluster/stop.rs`).
//! The evidence is what the node or its disk counted (delayed or failed syncs, refused writes), or that its
//! process has ended.

use super::{kill::bring_all_back, *};
use crate::{
    system::{InnerFault, InnerRequest, NodePart},
    world::{Ended, OwnEnd},
};
use std::collections::BTreeMap;

/// The value of the parameter `refuses` with which all writes fail.
const EVERY_WRITE: &str = "every-write";
const WRITES_REFUSED: &str = "writes_refused";
/// How often a node is asked whether the fault has had an effect.
const STEP: Duration = Duration::from_millis(50);
const WORDS: Words = Words::Shown("hit the disk of {nodes}");

pub(super) const FAMILY: Family = Family {
    name: "disk",
    summary: "the disks of nodes are slow, fail, are full, or damage what is stored",
    kinds: &[&SLOW_SYNC, &FAIL_SYNC, &FULL, &at_rest::BIT_FLIP, &at_rest::TRUNCATE, &at_rest::WIPE, &fail_call::KIND],
};

const SLOW_SYNC: FaultKind = FaultKind {
    name: "slow-sync",
    summary: "each sync of a node's disk takes longer",
    needs: Need::Disk,
    parameters: &[Parameter {
        name: "delay",
        summary: "the additional time",
        allowed: Domain::Time(Duration::from_millis(1), Duration::from_secs(60)),
        drawn: Domain::Time(Duration::from_millis(5), Duration::from_millis(500)),
    }],
    aims: Aims::Nodes(&[Leader, Leader, One, Minority, Majority, All]),
    processes: Processes::MayEnd,
    purposes: &[(Any, 1.0), (Slowing, 8.0)],
    traits: Traits { varies: Some(("delay", Variation::Delay)), words: WORDS, ..Traits::NONE },
    inject: |context, planned, fault| {
        let slow = InnerFault::SlowSyncs(planned.parameters.time("delay"));
        Box::pin(inject(context, planned, fault, slow, "syncs_delayed"))
    },
};

const FULL: FaultKind = FaultKind {
    name: "full",
    summary: "a node's disk is full",
    parameters: &[Parameter::new(
        "refuses",
        "which writes fail: those that make a file longer, or all",
        Domain::Words(&["growth", EVERY_WRITE]),
    )],
    purposes: &[(Any, 2.0), (DiskError, 1.0)],
    traits: Traits { words: WORDS, ..Traits::NONE },
    inject: |context, planned, fault| {
        let full = InnerFault::FullDisk { fails_all_writes: planned.parameters.word("refuses") == EVERY_WRITE };
        Box::pin(inject(context, planned, fault, full, WRITES_REFUSED))
    },
    ..SLOW_SYNC
};

const FAIL_SYNC: FaultKind = FaultKind {
    name: "fail-sync",
    summary: "syncs of a node's disk fail; the node has to stop itself",
    parameters: &[Parameter {
        name: "syncs",
        summary: "the number of syncs that fail",
        allowed: Domain::Count(1, 1_000_000),
        drawn: Domain::Count(1, 3),
    }],
    aims: Aims::Nodes(&[Leader, Leader, One, Minority, Majority]),
    traits: Traits { loses_unsynced: true, words: WORDS, ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(fail(context, planned, fault)),
    ..FULL
};

/// Injects a disk fault that a node survives. The node counts the effects of the fault under the name `counted`.
async fn inject(
    context: &NemesisContext<'_>,
    planned: &PlannedFault,
    fault: &mut Fault,
    inner_fault: InnerFault,
    counted: &str,
) {
    let Some(Choice { planned, nodes, mut notes }) = context.choose_listeners(planned, fault).await else { return };
    let before = counts(context, &nodes, counted).await;
    // A program that others wrote may stop when its disk is full.
    let may_stop = |node: &&String| counted == WRITES_REFUSED && context.cluster.disk(node).is_some();
    let may_stop: Vec<String> = nodes.iter().filter(may_stop).cloned().collect();
    // A node that looks for space before it writes feels a full disk without a refusal.
    let seen_full = || -> i64 {
        may_stop.iter().filter_map(|node| context.cluster.disk(node)?.counts().remove("times_seen_full")).sum()
    };
    let seen_full_before = seen_full();
    fault.started = Some(context.now());
    for node in &may_stop {
        context.reservations.take(node, Reservation::Killed);
    }
    let victims = context.inject_inside(&nodes, &inner_fault, &mut notes).await;
    fault.evidence.effect = Effect::Indeterminate;
    fault.evidence.note = format!("{} of {} nodes were told", victims.len(), nodes.len());
    // If another fault ends the process before this fault is over, its counters are lost. They are therefore read in
    // between as well.
    let mut seen = BTreeMap::new();
    tokio::select! {
        () = context.keep_in_force(&planned, fault) => {}
        never = watch(context, &victims, counted, &before, &mut seen) => match never {},
    }

    let after = join_all(victims.iter().map(|victim| context.ask(victim, &InnerRequest::ReadDisk))).await;
    let taken_back = join_all(victims.iter().map(|victim| context.mend(victim, NodePart::Disk))).await;
    let mut sum = 0;
    for (Victim { node, .. }, numbers) in victims.iter().zip(after) {
        let count = match numbers.or_else(|| Some(context.cluster.disk(node)?.counts())) {
            Some(numbers) => since(node, &numbers, counted, &before),
            None => {
                notes.push(format!("{node} was started anew, with a disk that works"));
                seen.get(node).copied().unwrap_or_default()
            }
        };
        fault.evidence.numbers.insert(format!("{node} {counted}"), count);
        sum += count;
    }
    let is_seen = seen_full() > seen_full_before;
    notes.extend(is_seen.then(|| "a node has asked for the free space, and found none".to_owned()));
    if sum > 0 || is_seen {
        fault.evidence.effect = Effect::Installed;
    }
    fault.evidence.numbers.insert(counted.to_owned(), sum);
    fault.evidence.note += &format!(", {sum} {}", counted.replace('_', " "));
    let failed: Vec<String> = taken_back.into_iter().filter_map(Result::err).collect();
    fault.healed = failed.is_empty().then(|| context.now());
    if !may_stop.is_empty() {
        bring_all_back(context, &may_stop, fault, &mut notes).await;
    }
    notes.iter().chain(&failed).for_each(|note| fault.evidence.note += &format!("; {note}"));
}

/// Records for each victim the first count above zero. Runs until it is dropped.
async fn watch(
    context: &NemesisContext<'_>,
    victims: &[Victim],
    counted: &str,
    before: &BTreeMap<String, i64>,
    seen: &mut BTreeMap<String, u64>,
) -> ! {
    loop {
        context.cluster.sleep(STEP).await;
        for Victim { node, life } in victims {
            if seen.contains_key(node) || context.cluster.life(node) != Some(*life) {
                continue;
            }
            let Ok(numbers) = context.cluster.inner_fault(node, &InnerRequest::ReadDisk).await else { continue };
            let count = since(node, &numbers, counted, before);
            if count > 0 && context.cluster.life(node) == Some(*life) {
                seen.insert(node.clone(), count);
            }
        }
    }
}

/// Returns by how much a count of a node exceeds the one in `before`.
fn since(node: &str, numbers: &BTreeMap<String, i64>, counted: &str, before: &BTreeMap<String, i64>) -> u64 {
    let count = numbers.get(counted).copied().unwrap_or_default();
    (count - before.get(node).copied().unwrap_or_default()).max(0).unsigned_abs()
}

/// Returns the current count of each of these nodes that answers.
async fn counts(context: &NemesisContext<'_>, nodes: &[String], counted: &str) -> BTreeMap<String, i64> {
    let asked = join_all(nodes.iter().map(|node| context.cluster.inner_fault(node, &InnerRequest::ReadDisk))).await;
    let count = |numbers: BTreeMap<String, i64>| numbers.get(counted).copied();
    nodes.iter().cloned().zip(asked).filter_map(|(node, numbers)| Some((node, numbers.ok().and_then(count)?))).collect()
}

/// Injects failing syncs, which a node must not survive: the data that it tried to make durable is lost, and it must
/// not continue as if it were durable. The sync of a snapshot may fail without harm, though. Then the node lives on.
async fn fail(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let Some(Choice { planned, nodes, mut notes }) = context.choose_listeners(planned, fault).await else { return };
    let cluster = context.cluster;
    fault.started = Some(context.now());
    // Reserve the nodes immediately, so that no other fault that ends processes chooses them as well.
    for node in &nodes {
        context.reservations.take(node, Reservation::Killed);
        // A disk that the harness serves knows whether the node got an error.
        if cluster.disk(node).is_none() {
            cluster.expect(node, OwnEnd::Failed);
        }
    }
    let before = counts(context, &nodes, "syncs_failed").await;
    let failing = InnerFault::FailingSyncs(planned.parameters.count("syncs"));
    let victims = context.inject_inside(&nodes, &failing, &mut notes).await;
    context.keep_in_force(&planned, fault).await;

    let (mut ended, mut failed) = (0, 0);
    for victim in &victims {
        let Victim { node, life } = victim;
        let has_caused = |end: &Ended| match cluster.disk(node) {
            Some(disk) => since(node, &disk.counts(), "syncs_failed", &before) > 0,
            None => end.status.code().is_some_and(|code| code != 0),
        };
        match context.ask(victim, &InnerRequest::ReadDisk).await {
            Some(numbers) => failed += since(node, &numbers, "syncs_failed", &before),
            None => match cluster.await_end_of(node, *life, Duration::ZERO).await {
                Some(end) if has_caused(&end) => ended += 1,
                Some(end) => notes.push(format!("{node} ended otherwise ({})", end.status)),
                None => notes.push(format!("{node} does not answer")),
            },
        }
        let is_taken_back = context.take_back(victim, NodePart::Disk).await.is_ok();
        // Until the node accepts this command, one of the remaining failures may still end it.
        if is_taken_back && cluster.disk(node).is_none() && cluster.life(node) == Some(*life) {
            cluster.no_longer_expect(node, OwnEnd::Failed);
        }
    }
    fault.evidence.effect = if ended + failed > 0 { Effect::Installed } else { Effect::Indeterminate };
    fault.evidence.numbers.insert("nodes_ended".to_owned(), ended);
    fault.evidence.numbers.insert("syncs_survived".to_owned(), failed);
    fault.evidence.note = format!("{ended} of {} nodes ended because a sync failed", nodes.len());
    if failed > 0 {
        fault.evidence.note += &format!("; nodes went on after {failed} failed syncs");
    }
    bring_all_back(context, &nodes, fault, &mut notes).await;
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
}
