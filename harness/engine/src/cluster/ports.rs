//! Nodes without a health check. A running process may be a server that is still starting, so the first start waits until
//! they are quiet. The ports on which they listen by then are demanded from then on.

use super::Cluster;
use crate::{
    lock,
    threads::is_busy,
    world::{ProcessState, WorldError, service_ports},
};
use std::{collections::BTreeSet, io, time::Duration};

/// To list the ports of a node, the kernel goes through the connections of the whole machine.
pub(super) const SAMPLE_INTERVAL: Duration = Duration::from_millis(200);
/// The number of samples in a row that show a node at work. An idle one wakes up now and then, too.
const BUSY_SAMPLES: u32 = 3;
/// How long a node has to be quiet if it listens, if it does not, and if it does not although it exposes a port.
const QUIET_WITH_PORT: Duration = Duration::from_secs(1);
const QUIET_WITHOUT_PORT: Duration = Duration::from_secs(3);
const QUIET_BEFORE_EXPOSED_PORT: Duration = Duration::from_secs(10);

/// The state of a starting node in its last samples.
#[derive(Default)]
struct Observed {
    ports: BTreeSet<u16>,
    busy_samples: u32,
    has_completed: bool,
}

impl Cluster {
    /// Waits until those of these nodes that lack a health check are all quiet, because one may be waiting for another. The
    /// start limit ends the wait. Returns the time until their ports last changed.
    pub(super) async fn settle(&self, nodes: &[String]) -> Result<Duration, WorldError> {
        let unchecked = nodes.iter().filter(|node| self.role_spec(node).lacks_health_check);
        let mut watched = Vec::from_iter(unchecked.map(|node| (node, Observed::default())));
        let start = self.now();
        let (mut last_change, mut last_work) = (start, start);
        loop {
            let mut quiet = Duration::ZERO;
            for (node, observed) in &mut watched {
                let is_dead = self.state(node) == ProcessState::Dead;
                observed.has_completed |= self.has_completed(node) || self.is_between_rounds(node);
                if observed.has_completed {
                    continue;
                }
                if is_dead && !self.is_due(node) {
                    return Err(self.ended(node));
                }
                let ports = self.ports(node);
                if ports != observed.ports {
                    last_change = self.now();
                    observed.ports = ports;
                }
                observed.busy_samples = if self.is_at_work(node) { observed.busy_samples + 1 } else { 0 };
                if is_dead || observed.busy_samples >= BUSY_SAMPLES {
                    last_work = self.now();
                }
                quiet = quiet.max(quiet_time(&observed.ports, &self.role_spec(node).exposed_ports));
            }
            if self.now() >= (last_change.max(last_work) + quiet).min(start + self.start_limit()) {
                return Ok(last_change - start);
            }
            self.sleep(SAMPLE_INTERVAL).await;
        }
    }

    fn is_at_work(&self, node: &str) -> bool {
        self.pids(node).into_iter().any(is_busy)
    }

    pub(super) fn learn_ports(&self) {
        let unchecked = self.nodes().iter().filter(|node| self.role_spec(node).lacks_health_check);
        *lock(&self.first_ports) = unchecked.map(|node| (node.clone(), self.ports(node))).collect();
    }

    /// Returns the ports that are demanded of a node in place of a health check.
    pub fn first_ports(&self, node: &str) -> BTreeSet<u16> {
        lock(&self.first_ports).get(node).cloned().unwrap_or_default()
    }

    fn ports(&self, node: &str) -> BTreeSet<u16> {
        self.pid(node).map(|pid| service_ports(pid, &self.role_spec(node).exposed_ports)).unwrap_or_default()
    }

    pub(super) fn check_ports(&self, node: &str) -> io::Result<()> {
        let first = self.first_ports(node);
        if first.is_empty() {
            return Ok(());
        }
        let open = self.ports(node);
        let missing = Vec::from_iter(first.difference(&open).filter(|port| !self.is_taken_over(**port)));
        // A program may choose another port at each start.
        if missing.len() <= open.difference(&first).count() {
            return Ok(());
        }
        Err(io::Error::other(format!("it does not listen on port {}, as it did after its first start", missing[0])))
    }

    /// Returns whether a node has opened this port since the first start, as a standby does when it becomes active.
    fn is_taken_over(&self, port: u16) -> bool {
        let first_ports = lock(&self.first_ports).clone();
        first_ports.iter().any(|(node, first)| !first.contains(&port) && self.ports(node).contains(&port))
    }
}

fn quiet_time(open: &BTreeSet<u16>, exposed: &[u16]) -> Duration {
    match (open.is_empty(), exposed.is_empty()) {
        (false, _) => QUIET_WITH_PORT,
        (true, true) => QUIET_WITHOUT_PORT,
        (true, false) => QUIET_BEFORE_EXPOSED_PORT,
    }
}
