//! The search for violations while clients still work, for `--fail-fast`.

use super::traces::Traces;
use crate::{
    checker::{
        AtLeastOnce, Budget, ChangeStream, Checker, Jobs, Linearizability, Record, Verdict,
        judge::ask,
        promise::{Eventual, Sequential},
        raft_safety,
    },
    history::{Fault, Operation},
    nemesis::Schedule,
    store::RunDir,
    system::Profile,
    test::{Commands, Test},
    workload::Workload,
};
use std::{fs, path::PathBuf};

/// A repeated check of what has happened so far.
pub(crate) struct Early {
    /// The traces, as far as they have been judged; `None` if the system writes none.
    traces: Option<Traces>,
    /// The checkers whose violations remain violations whatever happens later.
    checkers: Vec<Box<dyn Checker>>,
    /// The file that has the faults so far. They end sessions.
    schedule: PathBuf,
}

impl Early {
    /// Creates a check for a run of this test.
    pub(crate) fn new(test: &Test, run: &RunDir, workload: &dyn Workload, profile: &Profile) -> Early {
        let mut checkers = workload.checkers();
        let names = [
            Linearizability::default().name(),
            Sequential::NAME,
            Eventual::NAME,
            AtLeastOnce::NAME,
            ChangeStream::NAME,
            Jobs::NAME,
            Commands::NAME,
        ];
        checkers.retain(|checker| names.contains(&checker.name()));
        Early { traces: profile.has_trace.then(|| Traces::of(test, run)), checkers, schedule: run.schedule() }
    }

    fn faults(&self) -> Vec<Fault> {
        let schedule = fs::read(&self.schedule).ok().and_then(|text| serde_json::from_slice::<Schedule>(&text).ok());
        schedule.into_iter().flat_map(|schedule| schedule.faults).filter_map(|fault| fault.outcome).collect()
    }

    /// Returns the first violation found, if there is one. `now` is the current time or an earlier one, on the
    /// machine's clock. Only the new part of the traces is judged, but all operations.
    pub(crate) fn look(&mut self, now: u64, operations: Vec<Operation>) -> Option<String> {
        // The traces come first, because the internal error explains more than its consequences for clients.
        if let Some(traces) = &mut self.traces {
            traces.read(now);
            if let Some(violation) = traces.violation() {
                return Some(format!("{}: {violation}", raft_safety::NAME));
            }
        }
        // The workload goes on, so no operation is a final read.
        let record = Record { operations, faults: self.faults(), workload_end: u64::MAX, ..Record::default() };
        self.checkers.iter().find_map(|checker| {
            let result = ask(&**checker, &record, Budget::default());
            (result.verdict == Verdict::Invalid).then(|| {
                let summary = result.violations.first().map_or(&result.summary, |violation| &violation.summary);
                format!("{}: {summary}", checker.name())
            })
        })
    }
}
