//! Chooses the messages around a fault, and the last ones of a program. They show what a system was doing if its failure names
//! nothing that could be followed.

use super::{
    FaultMessages, Path, PathStep,
    inquiry::Scene,
    traffic::{Call, caught_by},
};
use crate::{
    explanation::story::{Delivery, Fact},
    fault_row::{named, short_name},
};
use whitewater_model::{history::Fault, verdict::Origin};

/// The number of calls before a fault, after its start, and at the end of a program.
const CALLS_MAX: usize = 3;

/// For a fault at a message, only the calls of that process count. Otherwise heartbeats are left out.
pub(super) fn around(fault: &Fault, calls: &[Call], scene: &Scene) -> Option<FaultMessages> {
    let start = fault.started?;
    let caught = caught_by(fault, calls).map(|position| &calls[position]);
    let process = caught.map(Call::process);
    let concerns = |call: &&Call| match caught {
        Some(caught) => std::ptr::eq(*call, caught) || call.process() == caught.process() && call.is_readable(),
        None => call.is_readable() && !call.is_routine && fault.nodes.iter().any(|node| call.involves(node, scene)),
    };
    let (before, after) = calls.split_at(calls.partition_point(|call| call.request.time <= start));
    let chosen =
        before.iter().rev().filter(concerns).take(CALLS_MAX).chain(after.iter().filter(concerns).take(CALLS_MAX));
    let mut steps = Vec::from_iter(chosen.flat_map(|call| call.steps(scene, None, false)));
    steps.first()?;
    steps.push(Fact::Fault { id: fault.id, name: short_name(fault), effect: None, until: fault.healed }.at(start));
    steps.sort_by_key(|step| step.time);
    let note = match process {
        Some(it) => format!("Only the messages of `{}` {it} are shown.", scene.parties.program(it).escape_debug()),
        None => "Heartbeats and unreadable messages are left out.".to_owned(),
    };
    let path = Path { title: named(fault), steps, notes: vec![note], ..Path::default() };
    Some(FaultMessages { fault: fault.id, has_clue: false, process, path })
}

/// Returns the last calls of a failed command, or those that have reached a node since its last start.
pub(super) fn last_of(origin: &Origin, is_node: bool, calls: &[Call], scene: &Scene) -> Vec<PathStep> {
    let node = origin.node.as_deref().filter(|_| is_node);
    let start = node.and_then(|node| scene.records.life(node).restarts((0, scene.until)).pop()).unwrap_or(0);
    let is_own = |call: &&Call| match node {
        Some(node) => {
            call.involves(node, scene)
                && matches!(call.request.delivery(scene), Delivery::Usual | Delivery::Late { .. })
        }
        None => origin.process.is_some_and(|process| scene.parties.descends_from(call.process(), process)),
    };
    let own = calls
        .iter()
        .rev()
        .take_while(|call| call.request.time >= start)
        .filter(|call| call.is_readable())
        .filter(is_own);
    // The very last one may have caused the failure, even if it is a heartbeat.
    let telling = own.enumerate().filter(|(position, call)| *position == 0 || !call.is_routine);
    telling.take(CALLS_MAX).flat_map(|(_, call)| call.steps(scene, None, false)).collect()
}
