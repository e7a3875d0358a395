//! Chooses the messages of a failure that names no ID: those that faults have hit, and the last one of a crashed node.

use super::{
    FaultMessages, Path, PathStep,
    hit::{Link, faults_at},
    scene::Scene,
    traffic::{Call, caught_by},
};
use crate::{
    explanation::story::{Delivery, Fact},
    fault_row::{named, short_name},
};
use whitewater_model::history::Fault;

/// The number of calls of its process before the message of a fault, and after it.
const NEIGHBOURS: usize = 2;

/// Returns `None` if the fault has not waited for a message.
pub(super) fn around(fault: &Fault, calls: &[Call], scene: &Scene) -> Option<FaultMessages> {
    of_call(fault, caught_by(fault, calls)?, calls, scene)
}

/// Returns the call at this position, which the fault has hit, with its neighbours in the same process.
fn of_call(fault: &Fault, position: usize, calls: &[Call], scene: &Scene) -> Option<FaultMessages> {
    let process = calls[position].process();
    let is_neighbour = |call: &&Call| call.process() == process && call.is_readable();
    let before = calls[..position].iter().rev().filter(is_neighbour).take(NEIGHBOURS);
    let after = calls[position + 1..].iter().filter(is_neighbour).take(NEIGHBOURS);
    let chosen = before.chain([&calls[position]]).chain(after);
    let mut steps = Vec::from_iter(chosen.flat_map(|call| call.steps(scene, None, false)));
    let name = short_name(fault);
    steps.push(Fact::Fault { id: fault.id, name, effect: None, until: fault.healed }.at(fault.started?));
    steps.sort_by_key(|step| step.time);
    let note = format!("Only the messages of `{}` {process} are shown.", scene.parties.program(process).escape_debug());
    let path = Path { title: named(fault), steps, notes: vec![note], ..Path::default() };
    Some(FaultMessages { fault: fault.id, path })
}

/// Returns the messages around the last fault that has hit a call of a failed command.
pub(super) fn of_command(command: u32, calls: &[Call], scene: &Scene) -> Option<FaultMessages> {
    let mut links = Vec::<Link>::new();
    for (position, call) in calls.iter().enumerate() {
        if scene.parties.descends_from(call.process(), command) {
            if let Some(before) = links.last_mut() {
                before.next = Some(call.request.time);
            }
            links.push(Link { position, call, is_own: true, next: None });
        }
    }
    let (id, link) = faults_at(&links, calls, scene).into_iter().max_by_key(|(_, link)| *link)?;
    of_call(scene.records.faults.iter().find(|fault| fault.id == id)?, links[link].position, calls, scene)
}

/// Returns the last call that has reached a crashed node since its last start.
pub(super) fn of_node(node: &str, calls: &[Call], scene: &Scene) -> Vec<PathStep> {
    let start = scene.records.life(node).restarts((0, scene.until)).pop().unwrap_or(0);
    let has_arrived = |call: &Call| matches!(call.request.delivery(scene), Delivery::Usual | Delivery::Late { .. });
    let is_own = |call: &&Call| call.is_readable() && call.involves(node, scene) && has_arrived(call);
    let last = calls.iter().rev().take_while(|call| call.request.time >= start).find(is_own);
    last.map(|call| call.steps(scene, None, false)).unwrap_or_default()
}
