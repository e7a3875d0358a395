//! Control runs repeat a test without its faults, to show whether these have caused a failure.
//!
//! | the test has | its control run keeps | if that does not fail in the same way |
//! | --- | --- | --- |
//! | a program that could not start after a fault | the faults that start programs | the system has lost a file, and the failure counts |
//! | an action or a change of the members that has stopped working | the same | the system has not recovered |
//! | any of the `doubts` | no fault | the same |
//!
//! If the last checks may have hidden a failure, a control run keeps all faults, and postpones these checks instead.

mod doubts;
mod failures;

use crate::{
    checker::Results,
    exit::{Exit, Failure},
    launch::MissingModule,
    nemesis::PlannedFault,
    runner::{Observer, RunEvent, SetupProgress},
    shrink::cut::{beginning_before, retained},
    store::{RunDir, replace_json},
    test::{Ability, KeepData, RunSpec, Test},
    verdict::{Evidence, Gap, GapKind, Harm, RetryOutcome, Trouble, TroubleKind, Weight},
};
use doubts::{Control, Doubts, needs_postponed_checks};
use failures::Without;
use std::{
    fs,
    sync::Arc,
    time::{Duration, Instant},
};

/// Without faults, programs start at other times. So the control run goes on for this long after the time of the failure.
const MARGIN: Duration = Duration::from_secs(5);
/// The folder, within that of the test, for the control runs.
const FOLDER: &str = "control";
const PASSED: &str = "no program failed to start in a control run without faults, so the rule `set-up` excuses none";

type Ended = Result<(Results, RunDir), Failure>;

/// Lets `run` carry out a test, and then its control run if it needs one.
///
/// # Errors
/// Those of `run`, and a mistake in the set-up.
pub async fn run<F: Future<Output = Ended>>(
    test: RunSpec,
    faults: Vec<PlannedFault>,
    observer: Option<Arc<dyn Observer>>,
    run: impl Fn(RunSpec, Vec<PlannedFault>, Option<Arc<dyn Observer>>) -> F,
) -> Ended {
    run_with_controls(test, faults, observer, &run).await
}

async fn run_with_controls<F: Future<Output = Ended>>(
    test: RunSpec,
    faults: Vec<PlannedFault>,
    observer: Option<Arc<dyn Observer>>,
    run: &impl Fn(RunSpec, Vec<PlannedFault>, Option<Arc<dyn Observer>>) -> F,
) -> Ended {
    let tell = |event| observer.iter().for_each(|observer| observer.observe(&event));
    let until_verdict = observer.clone().map(|observer| Arc::new(UntilVerdict(observer)) as Arc<dyn Observer>);
    let (mut results, folder) = run(test.clone(), faults.clone(), until_verdict).await?;
    let mut evidence = Evidence::read(&folder, &results);
    let before = evidence.clone();
    let begin = |reason: &str, without: Without| {
        tell(RunEvent::Warning(format!("{reason}, so the test runs again {}", without.words())));
    };
    if let Some(since) = evidence.failed_start {
        begin("a program may have failed to start after a fault", Without::Faults);
        let (control, faults) = plan(test.clone(), &faults, since, &folder);
        let nodes = control.node_names();
        let ended = run(control, faults, None).await;
        let uninstalled = evidence.missing_module.clone().filter(|module| {
            ended.as_ref().is_ok_and(|(_, run)| !nodes.iter().any(|node| module.may_be_in(&run.node_data(node))))
        });
        let shown = ended.as_ref().map(|(results, folder)| Evidence::read(folder, results));
        add(shown, uninstalled, since, &mut evidence);
        end(ended, Without::Faults, &folder, &mut evidence, &mut results);
    }
    let doubts = Doubts::of(&test, &evidence);
    if let Some(reason) = doubts.reason()
        && !evidence.is_interrupted
    {
        begin(reason, Without::Faults);
        // A leak needs as many requests as the test has made.
        let needed_ms = (Duration::from_nanos(doubts.time) + MARGIN).as_millis() as u64;
        let time_limit_ms = if doubts.time > 0 { needed_ms.max(test.time_limit_ms) } else { test.time_limit_ms };
        let (mut control, _) =
            plan(test.with(|base| Test { pacing: None, time_limit_ms, ..base }), &[], u64::MAX, &folder);
        control.abilities_to_repeat.clone_from(&doubts.suspects);
        let control = end(run(control, Vec::new(), None).await, Without::Faults, &folder, &mut evidence, &mut results);
        doubts.decide(&test, control.as_ref(), &mut evidence, &mut results);
    }
    let suspects = evidence.retries.iter().filter(|retry| retry.outcome == RetryOutcome::Suspect);
    let requests =
        Vec::from_iter(suspects.map(|retry| retry.ability.clone()).filter(|it| matches!(it, Ability::Request { .. })));
    if !requests.is_empty() && !evidence.is_interrupted {
        begin("something did not work again after the faults", Without::Faults);
        // One action may rightly make another impossible.
        let (mut control, kept) = plan(test.clone(), &faults, u64::MAX, &folder);
        control.abilities_to_repeat.clone_from(&requests);
        if let Some(control) =
            end(run(control, kept, None).await, Without::Faults, &folder, &mut evidence, &mut results)
        {
            evidence.decide_suspects(&requests, &control.evidence.retries);
        }
    }
    if needs_postponed_checks(&test, &evidence) {
        begin("the last checks may have hidden a failure", Without::EarlyChecks);
        let mut control = test.with(|base| Test { walk: None, out: folder.path().join(FOLDER), ..base });
        control.postpones_last_checks = true;
        let ended = Box::pin(run_with_controls(control, faults.clone(), None, run)).await;
        if let Some(control) = end(ended, Without::EarlyChecks, &folder, &mut evidence, &mut results) {
            evidence.decide_unobserved(&control.evidence, test.deterministic);
            evidence.doubt_by_checks(&control.evidence, &mut results);
        }
    }
    if evidence != before {
        let closed = Vec::from_iter(before.gaps.iter().filter(|gap| !evidence.gaps.contains(gap)));
        results.warnings.retain(|warning| closed.iter().all(|gap| gap.sentence != *warning));
        evidence.conclude(&mut results);
        replace_json(&folder.evidence(), &evidence).map_err(Failure::trouble)?;
        replace_json(&folder.results(), &results).map_err(Failure::trouble)?;
        if Exit::of(&results) == Exit::BadInput {
            return Err(Failure::bad_input(results.reason));
        }
    }
    tell(RunEvent::Finished { results: Box::new(results.clone()), directory: folder.path().to_owned() });
    Ok((results, folder))
}

/// The control run keeps upgrades, actions and changes of members, because only they start their programs.
fn plan(test: RunSpec, faults: &[PlannedFault], failure_ns: u64, folder: &RunDir) -> (RunSpec, Vec<PlannedFault>) {
    let length = Duration::from_nanos(failure_ns) + MARGIN;
    let kept = retained(faults, |position| faults[position].kind.needs.starts_programs());
    let control = test.with(|base| Test {
        time_limit_ms: test.time_limit_ms.min(length.as_millis() as u64),
        end_after_faults_ms: None,
        fail_fast: false,
        keep_data: KeepData::Always,
        walk: None,
        out: folder.path().join(FOLDER),
        ..base
    });
    (control, beginning_before(&kept, length))
}

/// Counts the failures of a control run, and deletes it if it has none. Returns it if it can decide anything.
fn end(
    ended: Ended,
    without: Without,
    test: &RunDir,
    evidence: &mut Evidence,
    results: &mut Results,
) -> Option<Control> {
    let control = ended.ok().map(|(results, run)| (Control { evidence: Evidence::read(&run, &results), results }, run));
    if let Some((control, run)) = &control
        && !test.path().join(without.folder()).exists()
        && failures::adopt(control, without, evidence, results)
        && let Err(error) = fs::rename(run.path(), test.path().join(without.folder()))
    {
        results.warnings.push(format!("the control run was not kept: {error}"));
    }
    let _absent = fs::remove_dir_all(test.path().join(FOLDER));
    let (control, _) = control?;
    evidence.is_interrupted |= control.evidence.is_interrupted;
    if control.evidence.is_interrupted || !control.evidence.troubles.is_empty() {
        return None;
    }
    Some(control)
}

/// Adds the outcome of a control run to the evidence of its test. One that has failed or was interrupted accuses no program.
/// No fault can have destroyed a module that is not among the data of the control run, so that one is `uninstalled`.
fn add(control: Result<Evidence, &Failure>, uninstalled: Option<MissingModule>, since: u64, evidence: &mut Evidence) {
    let obstacle = match control {
        Ok(control) if control.is_interrupted => {
            evidence.is_interrupted = true;
            Some((TroubleKind::Harness, "it was interrupted".to_owned()))
        }
        Ok(control) => control.troubles.into_iter().map(|trouble| (trouble.kind, trouble.sentence)).max(),
        Err(Failure { exit: Exit::BadInput, text }) => Some((TroubleKind::SetUp, text.clone())),
        Err(Failure { text, .. }) => Some((TroubleKind::Harness, text.clone())),
    };
    let harm = Harm::Programs { node: None, since };
    match obstacle.or(uninstalled.map(|module| (TroubleKind::SetUp, module.mistake))) {
        Some((TroubleKind::SetUp, mistake)) => evidence.troubles.push(Trouble::new(TroubleKind::SetUp, harm, mistake)),
        Some((kind, reason)) => {
            let sentence = format!("a program may have failed to start, and the control run did not say why: {reason}");
            evidence.troubles.push(Trouble::new(kind, harm, sentence));
        }
        None => evidence.gaps.push(Gap::new(GapKind::Operations, Weight::Warning, PASSED)),
    }
}

/// Passes on all events but the verdict, which a control run may change.
struct UntilVerdict(Arc<dyn Observer>);

impl Observer for UntilVerdict {
    fn observe(&self, event: &RunEvent) {
        if !matches!(event, RunEvent::Finished { .. }) {
            self.0.observe(event);
        }
    }

    fn observe_setup(&self, progress: &SetupProgress) {
        self.0.observe_setup(progress);
    }

    fn set_open_ended(&self, is_open: bool) {
        self.0.set_open_ended(is_open);
    }

    fn set_time(&self, now: Instant) {
        self.0.set_time(now);
    }
}
