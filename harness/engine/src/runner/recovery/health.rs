//! The checker `health`: after the faults, the health check of each service has to succeed again.

use super::{
    Recovery, damage,
    measure::{
        Measure,
        health::{HealthLoad, ability},
    },
    restart_loop, unless_interrupted,
};
use crate::{
    checker::{CheckResult, Violation, Witness},
    cluster::{
        Cluster,
        health::{CHECK_INTERVAL, Unhealthy},
    },
    future::join_all,
    mask::plain,
    runner::{Clock, RunError, check::facts::Progress},
    span::Span,
    verdict::{Gap, Identity, Judged, Origin, RetryOutcome, Shortfall, Topic},
    words::{plural, role_name},
};
use std::{future::ready, time::Duration};

const LINES_QUOTED: usize = 8;

/// Returns those of these nodes that have to be healthy after the faults.
fn demanded(cluster: &Cluster, nodes: &[String]) -> Vec<String> {
    let is_demanded = |node: &&String| {
        let role = cluster.role_spec(node);
        let has_to = cluster.test().checks_only_health() || role.must_regain_health && role.can_repeat_check();
        has_to && !cluster.has_completed(node)
    };
    nodes.iter().filter(is_demanded).cloned().collect()
}

/// Waits for those of these nodes whose health is demanded. Returns whether one is accused.
pub(super) async fn check(cluster: &Cluster, nodes: &[String], clock: Clock, progress: &mut Progress) -> bool {
    let is_only_check = cluster.test().checks_only_health();
    let demanded = demanded(cluster, nodes);
    let answers = join_all(demanded.iter().map(|node| observe(cluster, node))).await;
    let unhealthy = Vec::from_iter(answers.into_iter().filter_map(Result::err));

    for node in &demanded {
        let role = cluster.test().role_name(node).to_owned();
        let topic = if cluster.has_stopped_in_calm(node) {
            Topic::StillRestarting { role }
        } else if cluster.has_slow_check(node) {
            Topic::SlowHealthCheck { role }
        } else {
            continue;
        };
        progress.gaps.push(Gap::skipped(topic, ""));
    }

    for node in nodes.iter().filter(|node| cluster.role_spec(node).health_schedule.is_some_and(|it| it.is_too_rare())) {
        let gap = Gap::skipped(Topic::RareHealthCheck { role: cluster.test().role_name(node).to_owned() }, "");
        if !progress.gaps.contains(&gap) {
            progress.gaps.push(gap);
        }
    }

    // A service may need the one that has the damage.
    let has_damage =
        damage::excuses_all(cluster, Shortfall::Unhealthy) || cluster.nodes().iter().any(|node| !nodes.contains(node));
    let is_accused = !unhealthy.is_empty() && !has_damage;
    if unhealthy.is_empty() && !has_damage && !cluster.has_crashed_node() {
        let services = nodes.iter().filter(|node| is_only_check || cluster.role_spec(node).must_regain_health);
        let loops = join_all(services.map(|node| restart_loop::find(cluster, node))).await;
        progress.gaps.extend(loops.into_iter().flatten());
    }
    let judged = match unhealthy.first() {
        Some(Unhealthy { node, error, .. }) if has_damage => {
            let gap = Gap::skipped(Topic::HealthAfterDamage, &format!(" ({node}: {})", last_line(error)));
            let result = CheckResult::not_judged(gap.sentence.clone());
            progress.gaps.push(gap);
            result.into()
        }
        None if !cluster.unexpected_exits().is_empty() => {
            CheckResult::not_judged("a node has crashed".to_owned()).into()
        }
        _ => {
            let found = unhealthy.iter().map(|unhealthy| violation(unhealthy, cluster, clock)).collect();
            let count = demanded.len() as u64;
            Judged::of(found, [("nodes", count)], || {
                format!("the last check has succeeded for {}", plural(count, "node", "nodes"))
            })
        }
    };
    // Beside a workload, a success must not count as a judgement of its operations.
    progress.health = (is_only_check || is_accused).then_some(judged);
    is_accused
}

/// Waits until a node is healthy. A service may notice a fault only after it is over, so without a workload it also has to be
/// healthy when the time for its recovery has passed.
async fn observe(cluster: &Cluster, node: &str) -> Result<(), Unhealthy> {
    if cluster.test().checks_only_health() {
        let recovery = Duration::from_millis(cluster.test().recovery_ms);
        let end = cluster.activity.last_heal().map_or(cluster.now() + CHECK_INTERVAL, |heal| heal + recovery);
        while cluster.now() < end && !cluster.has_crashed_node() && !cluster.has_unhealthy_node() {
            cluster.await_health(node).await?;
            if cluster.has_passed_since(node, end) {
                return Ok(());
            }
            cluster.sleep(CHECK_INTERVAL).await;
        }
    }
    cluster.await_health(node).await
}

fn violation(unhealthy: &Unhealthy, cluster: &Cluster, clock: Clock) -> (Violation, Origin) {
    let Unhealthy { node, since, limit, error, last_output } = unhealthy;
    let role = role_name(cluster.test().role_name(node));
    let limit = Span(Duration::from_secs(limit.as_secs()));
    let mut explanation = vec![format!(
        "each check of {role} failed for {limit}, while no fault was in force; if it only needs longer, raise --recovery"
    )];
    explanation.extend(error.lines().map(plain));
    if !last_output.trim().is_empty() {
        explanation.push(format!("the last output of {role}:"));
        let mut lines = Vec::from_iter(last_output.trim_end().lines().map(plain));
        lines.dedup();
        explanation.extend(lines.split_off(lines.len().saturating_sub(LINES_QUOTED)));
    }
    let violation = Violation {
        property: format!("Health of {role}"),
        summary: format!(
            "{node} ({}) stayed unhealthy for {limit} (--recovery): {}",
            cluster.test().role_name(node),
            last_line(error)
        ),
        explanation,
        time: Some(clock.time(*since)),
        witness: Witness::None,
    };
    let identity = Identity::of_health(&violation.property, error);
    (violation, Origin { said: error.clone(), ..Origin::new(identity, Some(node)) })
}

pub(super) fn last_line(error: &str) -> String {
    plain(error.trim_end_matches([':', ' ', '\n']).lines().next_back().unwrap_or_default())
}

impl Recovery<'_> {
    /// A check may be rare, and so a node whose checks have all succeeded since the last fault needs no further one.
    pub(super) async fn measure_health(&mut self) -> Result<(), RunError> {
        let (run, cluster, clock) = (self.run, self.run.cluster, self.clients.clock);
        let is_decided = self.progress.retries.iter().any(|retry| retry.outcome == RetryOutcome::Failed);
        if !self.failures.is_empty() || is_decided || !run.are_undone(&self.progress.faults) || run.is_interrupted() {
            return Ok(());
        }
        let asked = &run.test.abilities_to_repeat;
        let mut nodes = demanded(cluster, &self.core.names);
        nodes.retain(|node| cluster.role_spec(node).can_repeat_check());
        let has_failed = join_all(nodes.iter().map(|node| cluster.has_failed_check_in_calm(node)));
        let mut has_failed = unless_interrupted(&run.interrupt, has_failed).await.unwrap_or_default().into_iter();
        nodes.retain(|node| has_failed.next() == Some(true) || asked.contains(&ability(cluster, node)));
        let Some(limit) = nodes.iter().map(|node| cluster.health_limit_of(node)).max() else { return Ok(()) };
        // Beside a workload, the checks begin only after it.
        let idle = if run.test.checks_only_health() { clock.now() } else { 0 };
        let calm = &self.calm(idle, limit);
        let measure = Measure { load: &HealthLoad { cluster, nodes, clock, calm }, calm, clock, asked };
        if let Some(retries) = unless_interrupted(&run.interrupt, measure.take(ready(Vec::new()))).await {
            self.progress.retries.extend(retries.map_err(|error| run.history_error(error))?);
        }
        Ok(())
    }
}
