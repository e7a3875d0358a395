//! Tells which faults have hit a call.

use super::{
    scene::Scene,
    steps::PROMPT,
    traffic::{Call, caught_by},
};
use crate::explanation::{
    effect::{hits, is_of_disk},
    story::Delivery,
};
use whitewater_model::history::{Fault, Processes};

/// A shorter delay, in ns, is below the usual timeouts.
const DELAY_MIN: u64 = 100_000_000;

/// One of the calls that belong to a piece of work.
pub(super) struct Link<'a> {
    /// Its position among all calls.
    pub position: usize,
    pub call: &'a Call<'a>,
    /// False if it only follows a call of that work in the same process.
    pub is_own: bool,
    /// The time of the next call of its process.
    pub next: Option<u64>,
}

/// Returns each fault that has hit one of the links, with the position of the first one that it has hit.
pub(super) fn faults_at(links: &[Link], calls: &[Call], scene: &Scene) -> Vec<(u64, usize)> {
    let mut faults = Vec::new();
    for fault in scene.records.effective((0, scene.until)) {
        let caught = caught_by(fault, calls);
        let link = match links.iter().position(|link| Some(link.position) == caught) {
            Some(link) => Some(link),
            None => links.iter().position(|link| link.is_held_up_by(fault, scene) || link.is_ended_by(fault, scene)),
        };
        faults.extend(link.map(|link| (fault.id, link)));
    }
    faults
}

impl Link<'_> {
    /// Returns whether one of its messages was late or lost under a fault on its way, or its reply under a slow disk.
    fn is_held_up_by(&self, fault: &Fault, scene: &Scene) -> bool {
        let Some(start) = fault.started else { return false };
        let period = start.saturating_sub(PROMPT)..=fault.healed.unwrap_or(u64::MAX);
        let Call { request, reply, .. } = self.call;
        let ends = self.call.ends(scene).map(|party| scene.parties.name(party));
        let mut links = fault.links_cut.iter().chain(&fault.links);
        let is_on_way = links.any(|link| ends.contains(&&*link.from) && ends.contains(&&*link.to))
            || ends.iter().any(|node| stops(fault, node, scene));
        if is_on_way {
            let is_held_up = |delivery| matches!(delivery, Delivery::Unread(_) | Delivery::Late { delay: DELAY_MIN.. });
            return self.call.messages().any(|sent| period.contains(&sent.time) && is_held_up(sent.delivery(scene)));
        }
        let is_slow = reply.is_some_and(|reply| reply.time - request.time >= DELAY_MIN);
        self.is_own && is_slow && period.contains(&request.time) && is_of_disk(fault) && hits(fault, ends[1])
    }

    /// Returns whether a fault has stopped its sender before that went on, or its receiver before that replied.
    fn is_ended_by(&self, fault: &Fault, scene: &Scene) -> bool {
        let Some(start) = fault.started else { return false };
        let Call { request, reply, .. } = self.call;
        let is_last_call = (request.time..self.next.unwrap_or(u64::MAX)).contains(&start);
        let is_recent = start < reply.unwrap_or(request).time + scene.records.recently();
        if !self.is_own || !is_last_call || !is_recent {
            return false;
        }
        let is_first_stop = |node: &str| {
            stops(fault, node, scene) && scene.records.life(node).restarts((request.time, start)).is_empty()
        };
        let [sender, receiver] = self.call.ends(scene).map(|party| scene.parties.name(party));
        is_first_stop(sender) || (reply.is_none() && is_first_stop(receiver))
    }
}

fn stops(fault: &Fault, node: &str, scene: &Scene) -> bool {
    let is_down = fault.started.is_some_and(|start| scene.records.life(node).is_down(start + PROMPT));
    let is_of_nodes = fault.links_cut.is_empty() && fault.links.is_empty();
    is_of_nodes && hits(fault, node) && (is_down || fault.processes() == Processes::Stopped)
}
