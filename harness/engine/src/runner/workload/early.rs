//! The search for violations while clients still work, for `--fail-fast`.

use super::traces::Traces;
use crate::{
    checker::{
        Budget, Checker, OnPrefix, Record,
        judge::{ask, is_gate},
        raft_safety,
    },
    lock,
    runner::{
        Clients, Clock,
        check::{assertions, integrity, judging, logs, raft_messages, record::of_test},
        test_run::TestRun,
        watch::FaultLog,
    },
    store::RunDir,
    system::LogRules,
    test::Test,
    verdict::{Evidence, Gap, GapKind, INTEGRITY, LOGS, PROCESSES, Weight},
};
use std::{
    collections::BTreeSet,
    future::pending,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};
use tokio::{task::spawn_blocking, time::sleep};

const PAUSE_MIN: Duration = Duration::from_millis(500);
/// A pause is this many times as long as the check before it.
const PAUSE_PER_CHECK: u32 = 10;
/// In a simulation, each operation or line of a check adds this to the pause after it.
const PAUSE_PER_ITEM: Duration = Duration::from_millis(1);
/// A fault is recorded a little after it takes effect, and the report of a crash comes line by line. So a violation has to
/// be there again after this time.
const CONFIRMATION: Duration = Duration::from_millis(250);
/// A search that needs more is left to the end of the run.
const BUDGET: Budget = Budget { steps: 5_000_000, bytes: 128 << 20 };

/// The reason for which the workload was stopped.
pub(crate) struct EarlyStop {
    /// In ns since the start of the workload.
    time: u64,
    found: Found,
}

struct Found {
    checker: &'static str,
    summary: String,
}

/// The checks whose cost grows with the length of the run.
struct PrefixChecks {
    /// The traces, as far as they have been judged; `None` if the system writes none.
    traces: Option<Traces>,
    checkers: Vec<Box<dyn Checker>>,
    log_rules: LogRules,
    run: RunDir,
    /// The number of operations and lines of output in the last check.
    items: u64,
}

impl PrefixChecks {
    fn find(&mut self, mut record: Record) -> Option<Found> {
        self.items = record.operations.len() as u64;
        // The traces come first, because the internal error explains more than its consequences for clients.
        if let Some(traces) = &mut self.traces {
            traces.read(record.epoch + record.end);
            if let Some(summary) = traces.violation() {
                return Some(Found { checker: raft_safety::NAME, summary });
            }
            record.traces = traces.starts_and_roles();
        }
        for checker in &self.checkers {
            let violations = ask(&**checker, &record, BUDGET).violations;
            if let Some(violation) = violations.into_iter().find(|it| checker.on_prefix().includes(it)) {
                return Some(Found { checker: checker.name(), summary: violation.summary });
            }
        }
        let (lines, summary) = logs::so_far(&self.log_rules, &self.run, &[record.nodes, record.spares].concat());
        self.items += lines;
        Some(Found { checker: LOGS, summary: summary? })
    }
}

impl TestRun<'_> {
    /// Waits until the events so far show a violation. Without `--fail-fast`, waits forever.
    pub(super) async fn await_violation(&self, clients: &Clients, log: &FaultLog<'_>) -> EarlyStop {
        if !self.test.fail_fast {
            return pending().await;
        }
        let checkers = self.workload.checkers();
        if !checkers.is_empty() && checkers.into_iter().all(|checker| checker.on_prefix() == OnPrefix::Nothing) {
            let name = self.workload.name();
            self.watchers.warn(format!("--fail-fast has no effect on the checkers of {name}, which need a whole run"));
        }
        let found = tokio::select! {
            biased;
            found = self.await_in_prefix(clients, log) => found,
            found = self.await_report(clients.clock, log) => found,
        };
        EarlyStop { time: clients.clock.now(), found }
    }

    /// Waits for a violation of the checks that keep up with the run by themselves.
    async fn await_report(&self, clock: Clock, log: &FaultLog<'_>) -> Found {
        loop {
            sleep(PAUSE_MIN).await;
            if let Some(summary) = raft_messages::failure(self.cluster, clock) {
                return Found { checker: crate::checker::raft_messages::NAME, summary };
            }
            if let Some(summary) = assertions::failure(self.cluster, clock) {
                return Found { checker: crate::checker::assertions::NAME, summary };
            }
            if let Some(summary) =
                self.auditor().and_then(|it| integrity::failure(it.so_far(), self.test, &log.known()))
            {
                return Found { checker: INTEGRITY, summary };
            }
            if let Some(exit) = self.cluster.unexpected_exits().iter().find(|exit| !exit.is_from_outside()) {
                return Found { checker: PROCESSES, summary: exit.summary() };
            }
            if let Some(end) = self.cluster.node_ends().iter().find(|end| end.child.is_some()) {
                return Found { checker: PROCESSES, summary: end.summary() };
            }
        }
    }

    async fn await_in_prefix(&self, clients: &Clients, log: &FaultLog<'_>) -> Found {
        let checks = Arc::new(Mutex::new(self.prefix_checks()));
        let mut unconfirmed = None;
        let mut pause = PAUSE_MIN;
        loop {
            sleep(pause).await;
            let begun = Instant::now();
            let record = self.prefix(clients, log);
            let shared = Arc::clone(&checks);
            let Ok(found) = spawn_blocking(move || lock(&shared).find(record)).await else {
                self.watchers.warn("--fail-fast no longer judges the history, because a check panicked".to_owned());
                return pending().await;
            };
            let checker = found.as_ref().map(|found| found.checker);
            pause = match found {
                Some(found) if checker == unconfirmed => return found,
                Some(_) => CONFIRMATION,
                None if self.test.deterministic => {
                    simulated_pause(lock(&checks).items, Duration::from_nanos(clients.clock.now()))
                }
                None => PAUSE_MIN.max(begun.elapsed() * PAUSE_PER_CHECK),
            };
            unconfirmed = checker;
        }
    }

    fn prefix_checks(&self) -> PrefixChecks {
        let has_trace = self.cluster.profile().has_trace;
        let mut checkers = judging::checkers(&*self.workload, self.test, (!has_trace).then_some(self.run));
        checkers.retain(|checker| checker.on_prefix() != OnPrefix::Nothing);
        PrefixChecks {
            traces: has_trace.then(|| Traces::of(self.test, self.run)),
            checkers,
            log_rules: self.system.spec().log_rules.clone(),
            run: self.run.clone(),
            items: 0,
        }
    }

    fn prefix(&self, clients: &Clients, log: &FaultLog<'_>) -> Record {
        let mut operations = clients.history.so_far();
        // Another node may answer an open operation, which then belongs to another session.
        operations.iter_mut().filter(|operation| operation.ret.is_none()).for_each(|operation| operation.node = None);
        let faults = log.known();
        Record {
            operations,
            stops: self.stops(clients, &faults),
            faults,
            end: clients.clock.now(),
            epoch: clients.clock.epoch(),
            // The workload goes on, so no operation is a final read.
            workload_end: u64::MAX,
            ..of_test(self.test)
        }
    }
}

/// A check takes no virtual time, so the pause follows its size. The cost of all checks then grows only as the run does.
fn simulated_pause(items: u64, elapsed: Duration) -> Duration {
    let by_size = PAUSE_PER_ITEM.saturating_mul(items.try_into().unwrap_or(u32::MAX));
    by_size.min(elapsed / 4).max(PAUSE_MIN)
}

/// Says why `--fail-fast` has stopped a run, or has not. A run that was stopped is never valid.
pub(crate) fn gap(test: &Test, stop: Option<&EarlyStop>, evidence: &Evidence) -> Option<Gap> {
    let failed = Vec::from_iter(BTreeSet::from_iter(evidence.accusations.iter().map(|it| it.checker.as_str())));
    let (weight, sentence) = match stop {
        Some(stop) if failed.is_empty() => {
            (Weight::ProvesNothing, format!("{}; but the whole run does not show that", stop.sentence()))
        }
        Some(stop) => (Weight::Warning, stop.sentence()),
        None if test.fail_fast && !failed.is_empty() => {
            (Weight::Warning, format!("--fail-fast had no effect: {} failed only at the end", failed.join(", ")))
        }
        None => return None,
    };
    Some(Gap::new(GapKind::Operations, weight, sentence))
}

impl EarlyStop {
    pub(super) fn sentence(&self) -> String {
        let Found { checker, summary } = &self.found;
        let cause = if is_gate(checker) { "a missed limit" } else { "a violation" };
        let seconds = self.time as f64 / 1e9;
        format!("the workload was stopped after {seconds:.1} s because of {cause}: {checker}: {summary}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_checks_of_a_long_simulation_cost_a_few_times_the_last_one() {
        let (rate, length) = (500, Duration::from_secs(24 * 3600));
        let (mut now, mut checked) = (PAUSE_MIN, 0);
        while now < length {
            let items = rate * now.as_secs();
            checked += items;
            now += simulated_pause(items, now);
        }
        assert!(checked <= 5 * rate * length.as_secs(), "{checked}");
    }

    #[test]
    fn a_run_that_was_stopped_without_cause_proves_nothing() {
        let stop = EarlyStop { time: 0, found: Found { checker: LOGS, summary: String::new() } };
        let gap = gap(&Test::example(), Some(&stop), &Evidence::default());
        assert_eq!(gap.map(|gap| gap.weight), Some(Weight::ProvesNothing));
    }
}
