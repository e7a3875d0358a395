//! Judges what programs have left in the folder of a run that has ended without results.

use super::{assertions, crashes, logs};
use crate::{
    checker::{self, Record, Results, Verdict},
    cluster::Cluster,
    runner::{Clock, record_of, workload::actors::kind_of},
    store::{RunDir, read_history, read_json, replace_json, save_json},
    system::LogRules,
    test::{Commands, Test},
    verdict::{Evidence, Gap, GapKind, Judged, LOGS, PROCESSES, RECORD, Weight},
};
use std::{collections::BTreeMap, fs, io};

/// The file with the crashes so far. It exists only until the run is judged.
const CRASHES: &str = "crashes.json";

/// Saves the crashes so far, which no other file has.
pub(crate) fn note_crashes(cluster: &Cluster, clock: Clock, run: &RunDir) -> io::Result<()> {
    let mut ends = cluster.node_ends();
    ends.retain(|end| !end.crash().is_some_and(|exit| exit.is_from_outside()));
    replace_json(&run.path().join(CRASHES), &crashes::judge(&ends, clock))
}

pub(crate) fn forget_crashes(run: &RunDir) {
    let _absent = fs::remove_file(run.path().join(CRASHES));
}

/// Adds assertions, failed commands, crashes and the output of the nodes to the evidence, which says why the run has ended. Saves and returns the
/// results, unless they would only repeat a trouble.
pub(crate) fn salvage(
    test: &Test,
    run: &RunDir,
    rules: &LogRules,
    mut evidence: Evidence,
) -> io::Result<Option<Results>> {
    let mut reported = assertions::judge(&crate::assertions::left_in(run, &test.node_names()), &Record::default());
    // The files do not say when their lines were written.
    for violation in reported.iter_mut().flat_map(|judged| &mut judged.result.violations) {
        violation.time = None;
        violation.explanation.pop();
    }
    let history = read_history(&run.history(), u64::MAX);
    let workload_end = history.end;
    let record = Record { workload_end, ..record_of(run, test, history).unwrap_or_default() };
    let commands = kind_of(test).failures(&record, &BTreeMap::new(), test);
    let crashes = read_json::<Judged>(&run.path().join(CRASHES)).ok();
    let printed = logs::judge(rules, run, &test.node_names(), &mut evidence);
    let mut results = Results {
        version: 1,
        stats: checker::stats(&record),
        faults: record.faults,
        reproduce: test.reproduce.clone(),
        epoch: record.epoch,
        ..Results::default()
    };
    for (checker, judged) in
        [(checker::assertions::NAME, reported), (Commands::NAME, commands), (PROCESSES, crashes), (LOGS, printed)]
    {
        if let Some(judged) = judged.filter(|judged| judged.result.verdict == Verdict::Invalid) {
            evidence.add(checker, &judged);
            results.checkers.insert(checker.to_owned(), judged.result);
        }
    }
    if evidence.standing().is_empty() && !evidence.is_interrupted {
        return Ok(None);
    }
    let history = GapKind::Undecided { checker: RECORD.to_owned() };
    evidence.gaps.push(Gap::new(history, Weight::Unknown, "the history was not judged, because the run ended before"));
    evidence.conclude(&mut results);
    fs::File::options().create(true).append(true).open(run.history())?;
    save_json(&run.evidence(), &evidence)?;
    save_json(&run.results(), &results)?;
    Ok(Some(results))
}
