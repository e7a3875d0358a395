//! Chooses and orders the faults that an explanation lists, by the results of replays.

use super::{
    Crash, ExplainedViolation, Records,
    effect::{FaultEffect, hits},
};
use whitewater_model::{
    checker::{Violation, Witness},
    history::{Effect, Fault},
};
use whitewater_search::shrink::NeededFaults;

impl ExplainedViolation {
    /// Lists the faults that were enough in a replay, and drops what blames the others. In that replay, a later fault may have done
    /// the harm of one that was left out. So one stays if a later one is like it or hits its node meanwhile, or if it was in
    /// force at one of the `losses`. The `direct` faults have hit the process that failed. They stay if none of them was
    /// enough, because the replay has then had the failure of another process.
    pub(super) fn keep_faults(
        &mut self,
        records: &Records,
        violation: &Violation,
        needed: &NeededFaults,
        losses: &[u64],
        direct: &[u64],
    ) {
        let until = self.time.unwrap_or(u64::MAX);
        let since = match &violation.witness {
            Witness::Operations { operations, .. } => operations.iter().map(|it| it.start).min().unwrap_or(0),
            _ => 0,
        };
        let is_replaced = |fault: &&Fault| {
            let mut later =
                records.faults.iter().filter(|it| needed.enough.contains(&it.id) && it.started > fault.started);
            let overlaps = |it: &Fault| {
                fault.healed.is_none_or(|end| Some(end) >= it.started) && it.nodes.iter().any(|node| hits(fault, node))
            };
            later.any(|it| it.nemesis == fault.nemesis || fault.evidence.effect == Effect::Installed && overlaps(it))
        };
        let is_harmful = |fault: &&Fault| !fault.links_cut.is_empty() || !fault.nodes_down.is_empty();
        let at_losses = losses.iter().flat_map(|time| records.in_force((*time, *time))).filter(is_harmful);
        let mut kept = needed.enough.clone();
        if !direct.iter().any(|id| kept.contains(id)) {
            kept.extend(direct);
        }
        kept.extend(records.in_force((since, until)).filter(is_replaced).chain(at_losses).map(|fault| fault.id));
        let (enough, needless): (Vec<_>, Vec<_>) =
            records.in_force((0, until)).partition(|fault| kept.contains(&fault.id));
        self.needless = needless.iter().map(|fault| fault.id).collect();
        self.cause.take_if(|cause| cause.fault.is_some_and(|id| self.needless.contains(&id)));
        self.faults.retain(|fault| kept.contains(&fault.id));
        let node = self.node.as_ref().map(|node| node.name.as_str());
        for fault in enough.into_iter().rev() {
            if self.faults.iter().all(|listed| listed.id != fault.id) {
                self.faults.push(FaultEffect::new(records, fault, node));
            }
        }
    }

    /// Puts the last faults that have hit a crashed node first.
    pub(super) fn begin_with_crashed_node(&mut self, records: &Records) {
        let Some(node) = self.node.as_ref().filter(|node| node.has_ended) else { return };
        let last = records.last_hit(&node.name, (0, node.time)).filter(|fault| !self.needless.contains(&fault.id));
        if let Some(last) = last.filter(|last| self.faults.iter().all(|listed| listed.id != last.id)) {
            self.faults.push(FaultEffect::new(records, last, Some(&node.name)));
        }
        self.faults.sort_by_key(|fault| (fault.effect.is_none(), std::cmp::Reverse(fault.started)));
    }

    /// Only the first faults are shown, so those of the incident whose steps are shown come first.
    pub(super) fn put_first(&mut self, records: &Records, crash: &Crash) {
        let time = crash.incidents[crash.focus].time;
        let decisive = Vec::from_iter(records.in_force((time, time)).filter(|fault| hits(fault, &crash.node)));
        self.faults.sort_by_key(|listed| decisive.iter().all(|fault| fault.id != listed.id));
        if let Some(fault) = crash.proved_fault() {
            self.needless.retain(|id| *id != fault.id);
            let listed = self.faults.extract_if(.., |listed| listed.id == fault.id).last();
            self.faults.insert(0, listed.unwrap_or_else(|| fault.clone()));
        }
    }
}
