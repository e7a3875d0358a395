//! Runs the health checks of nodes again, and decides when one has failed for too long. A check that begins before the end
//! of a fault proves nothing against its node, because the fault may have hit the check itself.

use super::Cluster;
use crate::{lock, span::Span, world::ProcessState};
use std::{
    fs, thread,
    time::{Duration, Instant},
};
use tokio::time::timeout;

/// The least pause between two checks of a node. Its role may have a schedule with a longer one.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The least number of intervals for which checks may fail. A service may need a request to find each broken connection.
const INTERVALS_MIN: u32 = 10;
/// A check may wait on a connection that a fault has broken, or just be slow. So this time doubles whenever it runs out.
const FIRST_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a node without a health check has to run after it has failed under a supervisor.
const STEADY: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct Health {
    /// When the last check began, if it has succeeded.
    passed: Option<Instant>,
    /// Whether that check took longer than it should.
    is_slow: bool,
    was_ever_ready: bool,
    failing_since: Option<Instant>,
    /// The time of a restart after which the node has not become ready, while the fault only waited for it.
    unready_since: Option<Instant>,
    /// The number of checks without a fault that have run out of time since the last quick success.
    timeouts: u32,
    overdue: Option<Unhealthy>,
    checks: Vec<Check>,
}

#[derive(Clone)]
pub(crate) struct Check {
    pub begun: Instant,
    pub ended: Instant,
    pub error: Option<String>,
}

/// A node whose checks have failed for the whole limit, without a fault in that time.
#[derive(Clone)]
pub(crate) struct Unhealthy {
    pub node: String,
    pub since: Instant,
    pub limit: Duration,
    /// The error of the last check.
    pub error: String,
    pub last_output: String,
}

impl Cluster {
    /// Returns how long the checks of a node may fail after a fault. It may have to do all that its first start did.
    pub fn health_limit(&self) -> Duration {
        self.restart_limit().max(self.start_limit())
    }

    /// As [`Cluster::health_limit`], with the time that the schedule of this node's check needs.
    pub(crate) fn health_limit_of(&self, node: &str) -> Duration {
        self.health_limit().max(self.check_interval(node) * INTERVALS_MIN)
    }

    fn check_interval(&self, node: &str) -> Duration {
        self.role_spec(node).check_interval().unwrap_or(CHECK_INTERVAL)
    }

    /// Returns how long to wait for a node that may take `limit` to get ready. Its next check may come later than that.
    pub(crate) fn time_to_notice(&self, node: &str, limit: Duration) -> Duration {
        self.role_spec(node).health_schedule.map_or(limit, |schedule| schedule.time_to_notice(limit))
    }

    fn time_to_next_check(&self, node: &str) -> Duration {
        self.system.capabilities().inspector.time_to_next_check(self.spec(node))
    }

    /// Waits until the schedule of a node allows its next check, or until a node has crashed.
    pub(crate) async fn await_next_check(&self, node: &str) {
        loop {
            let left = self.time_to_next_check(node);
            if left.is_zero() || self.has_crashed_node() || self.has_completed(node) {
                return;
            }
            // A restart begins a new schedule.
            self.sleep(left.min(CHECK_INTERVAL)).await;
        }
    }

    /// Runs the check of a node once. Before [its time](Cluster::await_next_check), it takes the answer of the last one.
    pub(crate) async fn check_health(&self, node: &str) -> Result<(), String> {
        let (begun, limit) = (self.now(), self.health_limit_of(node));
        let timeouts = lock(&self.health).get(node).map_or(0, |health| health.timeouts);
        let patience = (FIRST_TIMEOUT * 2_u32.saturating_pow(timeouts)).min(limit);
        let patience = self.enforced_timeout(node).map_or(patience, |time| time.min(patience));
        let answer = timeout(patience, self.ask_health(node)).await;
        let last_heal = self.activity.last_heal();
        let is_calm = *self.activity.faults.borrow() == 0 && last_heal <= Some(begun);

        let mut all = lock(&self.health);
        let health = all.entry(node.to_owned()).or_default();
        let error = match answer {
            Ok(Ok(())) => {
                (health.passed, health.failing_since) = (Some(begun), None);
                health.checks.push(Check { begun, ended: self.now(), error: None });
                health.unready_since = None;
                health.is_slow = self.now() - begun > self.role_spec(node).health_timeout.unwrap_or(FIRST_TIMEOUT);
                if self.now() - begun < FIRST_TIMEOUT {
                    health.timeouts = 0;
                }
                return Ok(());
            }
            Ok(Err(error)) => error,
            Err(_) => {
                health.timeouts += u32::from(is_calm);
                format!("its check `ready` did not end within {}", Span(patience))
            }
        };
        health.passed = None;
        health.checks.push(Check { begun, ended: self.now(), error: Some(error.clone()) });
        let first_failure = *health.failing_since.get_or_insert(begun);
        let since = last_heal.map_or(first_failure, |heal| heal.max(first_failure));
        let since = health.unready_since.filter(|start| !self.activity.has_fault_after(*start)).unwrap_or(since);
        if is_calm && begun >= since + limit && health.overdue.is_none() {
            let last_output = self.last_output(node);
            health.overdue = Some(Unhealthy { node: node.to_owned(), since, limit, error: error.clone(), last_output });
        }
        Err(error)
    }

    /// Returns the checks of a node, without those of its starts.
    pub(crate) fn health_checks(&self, node: &str) -> Vec<Check> {
        lock(&self.health).get(node).map(|health| health.checks.clone()).unwrap_or_default()
    }

    /// Runs the check of a node if it is due. Returns whether one has failed since the last fault, if there was a fault.
    pub(crate) async fn has_failed_check_in_calm(&self, node: &str) -> bool {
        let Some(heal) = self.activity.last_heal() else { return false };
        let is_recent = self.health_checks(node).last().is_some_and(|last| last.ended + CHECK_INTERVAL > self.now());
        if !is_recent && self.time_to_next_check(node).is_zero() {
            let _is_recorded = self.check_health(node).await;
        }
        self.health_checks(node).iter().any(|check| check.begun >= heal && check.error.is_some())
    }

    /// In a real run, the start of a check and the other work of the machine take time that the service is not to blame for.
    fn enforced_timeout(&self, node: &str) -> Option<Duration> {
        let stated = self.role_spec(node).health_timeout?;
        if self.test.deterministic {
            return Some(stated);
        }
        Some(stated.saturating_add(FIRST_TIMEOUT).saturating_mul(load_per_processor()))
    }

    pub(super) fn note_ready(&self, node: &str) {
        let mut all = lock(&self.health);
        let health = all.entry(node.to_owned()).or_default();
        health.was_ever_ready = true;
        health.unready_since = None;
    }

    pub(super) fn was_ever_ready(&self, node: &str) -> bool {
        lock(&self.health).get(node).is_some_and(|health| health.was_ever_ready)
    }

    /// Notes that a fault has waited in vain for a node since its restart. If nothing else has hindered the node for the whole
    /// limit, it does not get that time again.
    pub(crate) fn note_unready(&self, node: &str, since: Instant) {
        let activity = &self.activity;
        let is_only_fault = *activity.faults.borrow() == 1 && activity.last_heal() <= Some(since);
        let was_up = |other: &String| self.state(other) == ProcessState::Running && self.begun(other) <= since;
        let are_others_up =
            self.nodes().iter().all(|other| other == node || was_up(other) || self.has_completed(other));
        if is_only_fault && are_others_up && self.now() >= since + self.health_limit_of(node) {
            lock(&self.health).entry(node.to_owned()).or_default().unready_since = Some(since);
        }
    }

    async fn ask_health(&self, node: &str) -> Result<(), String> {
        let state = self.state(node);
        if self.has_completed(node) || self.is_between_rounds(node) {
            return Ok(());
        }
        let last_failure = self.stops().into_iter().rfind(|stop| stop.exit.node == node && !stop.exit.status.success());
        if let Some(stop) = last_failure.filter(|stop| stop.exit.noticed + STEADY > self.now())
            && (state == ProcessState::Dead || !self.role_spec(node).can_repeat_check())
        {
            let said = stop.exit.last_output.trim_end().lines().next_back().unwrap_or_default();
            return Err(format!("it keeps failing ({}): {said}", stop.exit.status));
        }
        if state != ProcessState::Running {
            return Err(format!("it is {state}"));
        }
        self.check_post_start(node).map_err(|error| error.to_string())?;
        let answer = match self.system.capabilities().inspector.health_check(self.spec(node)) {
            Some(check) => check.await,
            None => self.status(self.control_address(node)).await.map(drop),
        };
        answer.and_then(|()| self.check_ports(node)).map_err(|error| error.to_string())
    }

    /// Repeats the check of a node until it succeeds. A node that has crashed ends the wait: that is a violation already,
    /// and the others may need that node.
    ///
    /// # Errors
    /// If the node has stayed unhealthy, now or earlier in the run.
    pub(crate) async fn await_health(&self, node: &str) -> Result<(), Unhealthy> {
        loop {
            if let Some(overdue) = lock(&self.health).get(node).and_then(|health| health.overdue.clone()) {
                return Err(overdue);
            }
            self.await_next_check(node).await;
            if self.has_crashed_node() || self.check_health(node).await.is_ok() {
                return Ok(());
            }
            self.sleep(CHECK_INTERVAL).await;
        }
    }

    /// Waits until all nodes are healthy. A start does not show that: a supervisor may keep restarting a node that fails.
    ///
    /// # Errors
    /// A sentence about the first node that stays unhealthy.
    #[doc(hidden)]
    pub async fn await_all_healthy(&self) -> Result<(), String> {
        for node in self.nodes() {
            if self.check_health(node).await.is_ok() {
                continue;
            }
            self.await_health(node).await.map_err(|Unhealthy { error, last_output, .. }| {
                format!("{node} is not healthy: {error}; its last output:\n{last_output}")
            })?;
        }
        Ok(())
    }

    /// Returns whether a node is down after an end that no rule excuses.
    pub fn has_crashed_node(&self) -> bool {
        self.unexpected_exits().iter().any(|exit| self.state(&exit.node) == ProcessState::Dead)
    }

    /// Returns whether a supervisor has had to restart a node well after the last fault.
    pub(crate) fn has_stopped_in_calm(&self, node: &str) -> bool {
        let Some(heal) = self.activity.last_heal() else { return false };
        self.stops().iter().any(|stop| stop.exit.node == node && stop.exit.noticed > heal + STEADY)
    }

    /// Returns whether the last check of a node has needed more than its timeout, or else than the usual time.
    pub(crate) fn has_slow_check(&self, node: &str) -> bool {
        lock(&self.health).get(node).is_some_and(|health| health.passed.is_some() && health.is_slow)
    }

    pub(crate) fn has_unhealthy_node(&self) -> bool {
        lock(&self.health).values().any(|health| health.overdue.is_some())
    }

    /// Returns whether the last check of a node began at this time or later, and has succeeded.
    pub(crate) fn has_passed_since(&self, node: &str, time: Instant) -> bool {
        lock(&self.health).get(node).is_some_and(|health| health.passed >= Some(time))
    }

    /// Returns whether each node [has passed](Cluster::has_passed_since) since this time. Before the first fault, the check of
    /// its start is enough for a node with a schedule.
    pub(crate) fn is_healthy_since(&self, time: Instant) -> bool {
        let is_before_faults = self.activity.last_heal().is_none();
        self.nodes().iter().all(|node| {
            let is_start_enough = is_before_faults && self.check_interval(node) > CHECK_INTERVAL;
            let since = if is_start_enough { self.begun(node) } else { time };
            self.has_passed_since(node, since) || self.has_completed(node)
        })
    }
}

/// Returns the load average of the last minute for each processor, rounded up, and at least 1.
fn load_per_processor() -> u32 {
    let text = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    let load: f64 = text.split(' ').next().and_then(|load| load.parse().ok()).unwrap_or_default();
    let processors = thread::available_parallelism().map_or(1, usize::from);
    (load / processors as f64).ceil().max(1.0) as u32
}
