//! Judges what programs have left in the folder of a run that has ended without results.

use super::{assertions, logs};
use crate::{
    checker::{self, Record, Results, Verdict},
    store::{RunDir, save_json},
    system::LogRules,
    test::Test,
    verdict::{Evidence, Gap, GapKind, LOGS, Weight},
};
use std::{fs, io};

/// Adds the assertions and the output of the nodes to the evidence, which says why the run has ended. Saves and returns the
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
    let printed = logs::judge(rules, run, &test.node_names(), &mut evidence);
    let mut results = Results { version: 1, reproduce: test.reproduce.clone(), ..Results::default() };
    for (checker, judged) in [(checker::assertions::NAME, reported), (LOGS, printed)] {
        if let Some(judged) = judged.filter(|judged| judged.result.verdict == Verdict::Invalid) {
            evidence.add(checker, &judged);
            results.checkers.insert(checker.to_owned(), judged.result);
        }
    }
    if evidence.standing().is_empty() && !evidence.is_interrupted {
        return Ok(None);
    }
    let history = GapKind::Undecided { checker: crate::verdict::RECORD.to_owned() };
    evidence.gaps.push(Gap::new(history, Weight::Unknown, "no operation was judged, because the run ended before"));
    evidence.conclude(&mut results);
    fs::File::options().create(true).append(true).open(run.history())?;
    save_json(&run.evidence(), &evidence)?;
    save_json(&run.results(), &results)?;
    Ok(Some(results))
}
