//! The order of restarts. A supervisor starts its node at once. Any other node is started by an operator, who first waits
//! for the roles in its `depends_on`, as `docker compose up` does.

use super::{Cluster, reservation::Reservation, restarts::Stage};
use crate::{
    lock,
    system::{Condition, SystemSpec},
    world::ProcessState,
};
use std::time::{Duration, Instant};

impl Cluster {
    /// Waits until a dead node may be started again. While `is_patient` returns true, another fault may keep a needed node
    /// down for any time.
    pub(crate) async fn await_needed(&self, node: &str, is_patient: &(dyn Fn() -> bool + Sync)) {
        if self.role_spec(node).is_supervised() {
            return;
        }
        let mut needs = Vec::new();
        collect_needs(self.system.spec(), self.test.role_name(node), &mut needs);
        for (role, condition) in needs {
            for other in self.test.nodes_of(role).unwrap_or_default().iter().filter(|other| !self.is_job(other)) {
                self.await_condition(node, other, condition, is_patient).await;
            }
        }
    }

    /// The wait has a limit, because `other` may in turn need `node`, as the members of a quorum do.
    async fn await_condition(
        &self,
        node: &str,
        other: &str,
        condition: Condition,
        is_patient: &(dyn Fn() -> bool + Sync),
    ) {
        let (mut since, limit) = (self.now(), self.time_to_notice(other, self.restart_limit()));
        while self.state(node) == ProcessState::Dead && self.now() - since < limit {
            if [Reservation::Killed, Reservation::Paused].iter().any(|kind| self.reservations.is_held(other, *kind)) {
                if is_patient() {
                    since = self.now();
                }
            } else if !self.is_on_its_way(other, condition).await {
                return;
            }
            lock(&self.activity.last_awaited).insert(other.to_owned(), self.now());
            self.sleep(self.poll_pause(since)).await;
        }
    }

    /// Returns whether a node has not met a condition since its last start, and may still do so.
    async fn is_on_its_way(&self, node: &str, condition: Condition) -> bool {
        if self.is_due(node) {
            return true;
        }
        let is_starting = *self.activity.restarts.follow(node).borrow() == Stage::Started;
        if condition == Condition::Started || !is_starting || self.state(node) != ProcessState::Running {
            return false;
        }
        self.wait_answering(node, Duration::ZERO).await.is_err()
    }

    /// Returns the time from which the limit for a restart counts. A node may need those that have waited for it.
    pub(crate) fn unhindered_since(&self, node: &str, start: Instant) -> Instant {
        lock(&self.activity.last_awaited).get(node).map_or(start, |awaited| start.max(*awaited))
    }
}

/// Adds the roles for which a role waits, also through others. Each comes after those for which it waits itself.
fn collect_needs<'a>(spec: &'a SystemSpec, role: &str, needs: &mut Vec<(&'a str, Condition)>) {
    for (other, condition) in &spec.role(Some(role)).depends_on {
        if !needs.contains(&(other, *condition)) {
            collect_needs(spec, other, needs);
            needs.push((other, *condition));
        }
    }
}
