//! Restores the record of a finished run from its directory.

use crate::{
    checker::Record,
    nemesis::Schedule,
    runner::workload::traces::Traces,
    store::{Recorded, RunDir},
    test::Test,
};
use std::{fs, time::Duration};

/// Returns the record that the checkers of the workload received when the run was judged. `recorded` is the history
/// that was read from the run's directory.
///
/// # Errors
/// If the run's schedule cannot be read.
pub fn record_of(run: &RunDir, test: &Test, mut recorded: Recorded) -> Result<Record, String> {
    let named = |error: &dyn std::fmt::Display| format!("schedule.json: {error}");
    let schedule = fs::read(run.schedule()).map_err(|error| named(&error))?;
    let schedule: Schedule = serde_json::from_slice(&schedule).map_err(|error| named(&error))?;
    let mut traces = Traces::of(test, run);
    traces.read(u64::MAX);
    Ok(Record {
        faults: schedule.faults.into_iter().filter_map(|fault| fault.outcome).collect(),
        traces: traces.into_lines(u64::MAX),
        epoch: schedule.epoch.unwrap_or_default(),
        ..of_history(test, &mut recorded)
    })
}

/// Returns the parts of a record that follow from the test and its history. It takes the operations.
pub(crate) fn of_history(test: &Test, recorded: &mut Recorded) -> Record {
    Record {
        operations: std::mem::take(&mut recorded.operations),
        event_count: recorded.events,
        end: recorded.end,
        ..of_test(test)
    }
}

pub(crate) fn of_test(test: &Test) -> Record {
    Record {
        nodes: test.node_names(),
        spares: test.spare_names(),
        quorums: test.quorums(),
        stops: test.stops.clone(),
        election_timeout: Duration::from_millis(test.election_timeout_ms_max),
        fail_over: test.fail_over(),
        operation_timeout: test.give_up_after(),
        client_start: test.client_start(),
        ..Record::default()
    }
}
