//! Executes a plan at the pace of the system under test. The plan gives the faults of each family, their order, and their
//! lengths and gaps. But a fault begins only after the cluster has served again, and most faults at the leader last until
//! another node leads (see [`super::step`]). Meanwhile no other fault begins, because it might prevent the election.
//!
//! The faults are reported with the times that they had in the end. So their schedule is an ordinary one.

use super::{
    FAMILIES, PlannedFault, Sink, are_named,
    run::{NemesisContext, POLL_NS},
    step::{self, Purpose, Step},
};
use crate::{
    cluster::{Cluster, health::CHECK_INTERVAL},
    future::join_all,
    history::Fault,
    test::Pacing,
};
use std::{
    future::pending,
    sync::{
        OnceLock,
        atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
    time::Instant,
};
use tokio::sync::{Mutex, MutexGuard, watch};

/// The length of a fault that lasts until the run is stopped, in ns.
const UNTIL_STOPPED_NS: u64 = 24 * 3600 * 1_000_000_000;

/// The run whose faults are paced.
pub(crate) trait PacedRun: Sync {
    /// Returns the number of operations that have succeeded.
    fn served(&self) -> u64;
    /// Reports the times of a fault: before it begins, and again when its end is known.
    fn timed(&self, fault: &PlannedFault);
    /// Reports that the workload need not go on for the faults.
    fn finish(&self);
}

/// Injects faults as [`super::run`] does, but at the pace of the system. They are numbered in the order of their start.
pub(crate) async fn run_paced(
    plan: &[PlannedFault],
    cluster: &Cluster,
    epoch: Instant,
    stop: watch::Receiver<bool>,
    sink: &dyn Sink,
    run: &dyn PacedRun,
) -> Vec<Fault> {
    let (system, test) = (cluster.system(), cluster.test());
    let of_family = |name| Vec::from_iter(plan.iter().filter(|fault| fault.kind.family().name == name));
    let drawn =
        Vec::from_iter(FAMILIES.iter().map(|family| of_family(family.name)).filter(|faults| !faults.is_empty()));
    let (names_leader, are_named) = (cluster.profile().names_leader, are_named(test, system));
    let families =
        Vec::from_iter(drawn.iter().map(|faults| step::of_family(faults, system, test, names_leader, are_named)));
    let pacer = &Pacer {
        context: NemesisContext::new(plan.len() + families.len(), cluster, epoch, stop, sink),
        run,
        election: Mutex::new(()),
        next_id: AtomicU64::new(0),
        unfinished: AtomicUsize::new(families.len()),
    };
    if test.checks_only_health() && !test.leave_broken {
        return pacer.one_at_a_time(&step::for_health(&drawn, system, test)).await;
    }
    if families.is_empty() {
        run.finish();
    }
    let faults = join_all(families.iter().map(|steps| pacer.family(steps))).await;
    if cluster.test().leave_broken {
        pacer.context.core();
    }
    let mut faults: Vec<Fault> = faults.into_iter().flatten().collect();
    faults.sort_by_key(|fault| fault.id);
    faults
}

struct Pacer<'a> {
    context: NemesisContext<'a>,
    run: &'a dyn PacedRun,
    /// Locked by a fault that waits for a fail-over.
    election: Mutex<()>,
    next_id: AtomicU64,
    /// The number of families that still need the workload.
    unfinished: AtomicUsize,
}

impl Pacer<'_> {
    /// Begins each fault when all nodes are healthy, because it might repair what the last one has broken. The steps are
    /// repeated until the time limit.
    async fn one_at_a_time(&self, steps: &[Step]) -> Vec<Fault> {
        let (context, cluster) = (&self.context, self.context.cluster);
        let limit = cluster.test().time_limit_ms * 1_000_000;
        let has_target = |step: &&Step| !step.fault.nodes.iter().any(|node| cluster.has_completed(node));
        let steps = Vec::from_iter(steps.iter().filter(has_target));
        let mut faults = Vec::new();
        for (position, step) in steps.iter().cycle().enumerate() {
            // A service may notice a fault only after it is over.
            let noticed = cluster.now() + CHECK_INTERVAL / 2;
            let is_healthy = self.until(u64::MAX, || cluster.is_healthy_since(noticed)).await;
            let is_due = position == 0 || step.is_required && position < steps.len();
            if !is_healthy || context.is_over() || !is_due && context.now() + step.length_ns > limit {
                break;
            }
            faults.push(self.inject(step, u64::MAX, None).await);
        }
        self.run.finish();
        faults
    }

    async fn family(&self, steps: &[Step]) -> Vec<Fault> {
        let (context, test) = (&self.context, self.context.cluster.test());
        let limit = test.time_limit_ms * 1_000_000;
        // The end of the workload shows whether the cluster recovers, or has the faults that are left in place.
        let end_max = limit - limit / if test.leave_broken { 4 } else { 20 };
        let is_open = test.pacing == Some(Pacing::Open);
        let mut faults = Vec::new();
        for step in steps {
            let is_first = faults.is_empty();
            let fits = |wait_ns| {
                let shortest = if is_first { 0 } else { step.length_ns.min(self.gap_ns()) };
                step.is_required || context.now() + wait_ns + shortest < end_max
            };
            if !fits(step.gap_ns) || !context.sleep_until(context.now() + step.gap_ns).await {
                break;
            }
            // Each family gets a fault, however long the elections of the others take.
            let patience = if step.is_required {
                u64::MAX / 2
            } else if is_first {
                limit / 2
            } else {
                end_max
            };
            let election = tokio::select! {
                biased;
                election = self.election.lock() => Some(election),
                _ = context.sleep_until(patience) => None,
            };
            tokio::select! {
                biased;
                () = context.cluster.activity.await_quiet(false) => {}
                _ = context.sleep_until(end_max) => {}
            }
            if context.is_over() || !fits(0) {
                break;
            }
            faults.push(self.inject(step, if is_open { u64::MAX } else { end_max }, election).await);
            self.await_service(if is_open { u64::MAX } else { end_max }).await;
        }

        let finish = async {
            context.sleep_until(context.now() + self.gap_ns()).await;
            if self.unfinished.fetch_sub(1, Relaxed) == 1 {
                self.run.finish();
            }
        };
        // A family with a single fault, such as that of upgrades, has none to leave in place.
        if test.leave_broken && steps.len() > 1 && !context.is_over() {
            let next = steps[faults.len() % steps.len()].clone();
            let left = Step { length_ns: UNTIL_STOPPED_NS, purpose: Purpose::Plain, ..next };
            faults.push(tokio::join!(self.inject(&left, u64::MAX, None), finish).0);
        } else {
            finish.await;
        }
        faults
    }

    /// Injects a fault now, and undoes it at `end_max` at the latest.
    async fn inject(&self, step: &Step, end_max: u64, election: Option<MutexGuard<'_, ()>>) -> Fault {
        let (context, cluster) = (&self.context, self.context.cluster);
        let patience = self.patience_ns();
        let waits = if step.purpose == Purpose::FailOver { 2 * patience } else { 0 };
        let (id, start_ns) = (self.next_id.fetch_add(1, Relaxed), context.now());
        let end_ns = (start_ns + waits + step.length_ns).min(end_max).max(start_ns + 1);
        let mut planned = PlannedFault { id, start_ns, end_ns, ..step.fault.clone() };
        self.run.timed(&planned);

        let (leaders, ended) = (cluster.leaders().len(), OnceLock::new());
        let end_in_time = async {
            let election = election.filter(|_| step.purpose != Purpose::Plain);
            if step.purpose == Purpose::FailOver {
                if self.until(start_ns + patience, || cluster.leaders().len() > leaders).await {
                    self.await_service(end_ns).await;
                }
                drop(election);
                context.sleep_until(context.now() + step.length_ns).await;
                ended.get_or_init(|| context.now());
                context.end_now(id);
            }
            pending::<!>().await
        };
        let mut fault = tokio::select! {
            fault = context.live(&planned) => fault,
            never = end_in_time => match never {},
        };
        // A fault that is left in place has to outlast the clients in a replay, too.
        let last = context.now() + if context.leaves() { patience } else { 1 };
        planned.end_ns = end_ns.min(ended.get().copied().unwrap_or(last));
        fault.planned.1 = planned.end_ns;
        self.run.timed(&planned);
        fault
    }

    /// Waits until another operation has succeeded, but not longer than a fail-over may take.
    async fn await_service(&self, end_max: u64) {
        let served = self.run.served();
        self.until(end_max.min(self.context.now() + self.patience_ns()), || self.run.served() > served).await;
    }

    /// Waits until a condition is met, the time has come, or the run is stopped. Returns whether it is met.
    async fn until(&self, time_ns: u64, is_met: impl Fn() -> bool) -> bool {
        let context = &self.context;
        while !is_met() && context.now() < time_ns && context.sleep_until(context.now() + POLL_NS).await {}
        is_met()
    }

    /// Returns how long to wait for a fail-over. If the system file lacks `fail_over`, the default may be too short.
    fn patience_ns(&self) -> u64 {
        let cluster = self.context.cluster;
        cluster.test().fail_over().as_nanos() as u64 * if cluster.profile().states_fail_over { 1 } else { 2 }
    }

    /// Returns the mean time between two faults.
    fn gap_ns(&self) -> u64 {
        self.context.cluster.test().nemesis_interval_ms * 1_000_000 / 2
    }
}
