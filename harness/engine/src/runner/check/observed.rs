//! Adds the observations of a run to its test.

use crate::{
    history::{Fault, Outcome, Processes},
    runner::{
        Clients,
        check::{facts::Progress, fail_over::Leaders},
        test_run::TestRun,
    },
    span::Span,
    store::replace_json,
    test::{RunSpec, Test},
};
use std::{collections::BTreeSet, time::Duration};

impl TestRun<'_> {
    /// Returns the test with what the run has observed, so that it can be replayed and judged again.
    pub(super) fn as_observed(&self, clients: &Clients, leaders: &Leaders, progress: &Progress) -> RunSpec {
        let stops = self.stops(clients, &progress.faults);
        let mut test = self.test.with(|base| Test { clients: Some(clients.counts.observed()), stops, ..base });
        if test.is_cued() {
            let nemeses = BTreeSet::from_iter(progress.faults.iter().map(|fault| fault.nemesis.clone()));
            (test.nemesis, test.time_limit_ms) =
                (Vec::from_iter(nemeses), progress.workload_end.unwrap_or(0) / 1_000_000);
        }
        if test.pacing.is_none() {
            return test;
        }
        test.time_limit_ms = test.time_limit_ms.max(progress.workload_end.unwrap_or(0) / 1_000_000);
        if self.cluster.profile().states_fail_over || !self.kind.shows_service() {
            return test;
        }
        let successes = clients.history.so_far().into_iter().filter(|operation| operation.outcome == Outcome::Ok);
        let successes: Vec<_> = successes.filter_map(|success| Some((success.call_time, success.end_time?))).collect();
        let slowest = leaders.slowest(&progress.faults, &test.first_nodes(), &successes).unwrap_or_default();
        // The next failover may take a little longer.
        let needed = Duration::from_secs((slowest * 3 / 2).as_secs());
        if needed > test.fail_over() {
            test.fail_over_ms = Some(needed.as_millis() as u64);
            self.watchers.warn(format!(
                "a failover took {:.1} s, so outages of up to {} were allowed; set `fail_over` in the system's file",
                slowest.as_secs_f64(),
                Span(needed)
            ));
        }
        test
    }

    /// Returns the nodes that have stopped or crashed without a fault, with the times of the stop and of the return.
    pub(crate) fn stops(&self, clients: &Clients, faults: &[Fault]) -> Vec<(String, u64, u64)> {
        let announced = self.cluster.stops().into_iter().filter(|stop| stop.is_announced);
        let time = |instant| clients.clock.time(instant);
        let stops = announced.map(|stop| (stop.exit.node, time(stop.exit.noticed), stop.back.map_or(u64::MAX, time)));
        let crashes = self.cluster.unexpected_exits().into_iter().map(|exit| {
            let (node, from) = (exit.node, time(exit.noticed));
            let restarts = faults.iter().filter(|fault| {
                fault.nodes_down.contains(&node)
                    && matches!(fault.processes(), Processes::Killed | Processes::Restarted)
            });
            let back = restarts.filter_map(|fault| fault.healed).filter(|healed| *healed > from).min();
            (node, from, back.unwrap_or(u64::MAX))
        });
        stops.chain(crashes).collect()
    }

    pub(crate) fn revise(&self, test: &RunSpec) {
        if let Err(error) = replace_json(&self.run.test(), test) {
            self.watchers.warn(format!("test.json cannot be written: {error}"));
        }
    }
}
