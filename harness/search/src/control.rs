//! The control run, which decides why a program could not start after a fault. If it cannot start without the faults either,
//! the set-up has a mistake. Otherwise the system has lost or damaged a file, and the failure counts.
//!
//! It also decides whether a command that hangs after the faults is meant to end, and whether something that has stopped
//! working can be repeated at all. The same goes for a node that keeps exiting with 0.

use crate::{
    checker::Results,
    exit::{Exit, Failure},
    history::Outcome,
    launch::MissingModule,
    nemesis::PlannedFault,
    runner::{Observer, RunEvent, SetupProgress},
    shrink::cut::{beginning_before, retained},
    store::{RunDir, replace_json},
    test::{Ability, HEALTH, KeepData, RunSpec, Test},
    verdict::{
        Accusation, End, Evidence, Gap, GapKind, Harm, Identity, Origin, RetryOutcome, Rule, Topic, Trouble,
        TroubleKind, Weight, has_outcome,
    },
};
use std::{
    fs,
    sync::Arc,
    time::{Duration, Instant},
};

/// Without faults, programs start at other times. So the control run goes on for this long after the time of the failure.
const MARGIN: Duration = Duration::from_secs(5);
const BEGINNING: &str = "a program may have failed to start after a fault, so the test runs again without faults";
const PASSED: &str = "no program failed to start in a control run without faults, so the rule `set-up` excuses none";

const OVERDUE: &str = "a command did not end after the faults, so the test runs again without faults";
const LOOPING: &str = "a node keeps exiting with 0 after the faults, so the test runs again without faults";
const SUSPECT: &str = "something did not work again after the faults, so the test runs again without faults";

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
    let tell = |event| observer.iter().for_each(|observer| observer.observe(&event));
    let until_verdict = observer.clone().map(|observer| Arc::new(UntilVerdict(observer)) as Arc<dyn Observer>);
    let (mut results, folder) = run(test.clone(), faults.clone(), until_verdict).await?;
    let mut evidence = Evidence::read(&folder, &results);
    if let Some(since) = evidence.failed_start {
        tell(RunEvent::Warning(BEGINNING.to_owned()));
        let (control, faults) = plan(test.clone(), &faults, since, &folder);
        let out = control.out.clone();
        let nodes = control.node_names();
        let ended = run(control, faults, None).await;
        let uninstalled = evidence.missing_module.clone().filter(|module| {
            ended.as_ref().is_ok_and(|(_, run)| !nodes.iter().any(|node| module.may_be_in(&run.node_data(node))))
        });
        add(ended.map(|(results, folder)| Evidence::read(&folder, &results)), uninstalled, since, &mut evidence);
        let _absent = fs::remove_dir_all(out);
    }
    let overdue = evidence.overdue_commands();
    if !overdue.is_empty() {
        tell(RunEvent::Warning(OVERDUE.to_owned()));
        let (control, _) = plan(test.with(|base| Test { pacing: None, ..base }), &[], u64::MAX, &folder);
        let out = control.out.clone();
        let ended = run(control, Vec::new(), None).await;
        overdue.iter().for_each(|command| judge_hang(command, &ended, &mut evidence, &mut results));
        let _absent = fs::remove_dir_all(out);
    }
    let has_loop = evidence.gaps.iter().any(|gap| looping_node(gap).is_some()) && !evidence.is_interrupted;
    if has_loop {
        tell(RunEvent::Warning(LOOPING.to_owned()));
        let time_limit_ms = evidence.ends.iter().map(|end| end.time / 1_000_000).fold(test.time_limit_ms, u64::max);
        let (control, _) = plan(test.with(|base| Test { pacing: None, time_limit_ms, ..base }), &[], u64::MAX, &folder);
        let out = control.out.clone();
        if let Ok((ended, control)) = run(control, Vec::new(), None).await {
            judge_loops(&test, &Evidence::read(&control, &ended), &mut evidence, &mut results);
        }
        let _absent = fs::remove_dir_all(out);
    }
    let suspects = evidence.retried(RetryOutcome::Suspect);
    let (requests, commands): (Vec<_>, Vec<_>) =
        suspects.iter().cloned().partition(|it| matches!(it, Ability::Request { .. }));
    // One action may rightly make another impossible, but it must not break a driver.
    for (abilities, kept) in [(requests, &faults[..]), (commands, &[])] {
        if abilities.is_empty() || evidence.is_interrupted {
            continue;
        }
        tell(RunEvent::Warning(SUSPECT.to_owned()));
        let (mut control, kept) = plan(test.clone(), kept, u64::MAX, &folder);
        control.abilities_to_repeat.clone_from(&abilities);
        let out = control.out.clone();
        if let Ok((ended, control)) = run(control, kept, None).await {
            judge_suspects(&abilities, &Evidence::read(&control, &ended), &mut evidence, &mut results);
        }
        let _absent = fs::remove_dir_all(out);
    }
    if evidence.failed_start.is_some() || has_loop || !overdue.is_empty() || !suspects.is_empty() {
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
    let mut control = test.with(|base| Test {
        time_limit_ms: test.time_limit_ms.min(length.as_millis() as u64),
        end_after_faults_ms: None,
        fail_fast: false,
        keep_data: KeepData::Always,
        walk: None,
        out: folder.path().join("control"),
        ..base
    });
    // It decides a verdict, and no later run checks it.
    control.branching = None;
    (control, beginning_before(&kept, length))
}

/// Adds the outcome of a control run to the evidence of its test. One that has failed or was interrupted accuses no program.
/// No fault can have destroyed a module that is not among the data of the control run, so that one is `uninstalled`.
fn add(control: Result<Evidence, Failure>, uninstalled: Option<MissingModule>, since: u64, evidence: &mut Evidence) {
    let obstacle = match control {
        Ok(control) if control.is_interrupted => {
            evidence.is_interrupted = true;
            Some((TroubleKind::Harness, "it was interrupted".to_owned()))
        }
        Ok(control) => control.troubles.into_iter().map(|trouble| (trouble.kind, trouble.sentence)).max(),
        Err(Failure { exit: Exit::BadInput, text }) => Some((TroubleKind::SetUp, text)),
        Err(Failure { text, .. }) => Some((TroubleKind::Harness, text)),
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

fn judge_hang(command: &str, control: &Ended, evidence: &mut Evidence, results: &mut Results) {
    let complete = control.as_ref().ok().filter(|(it, _)| !it.obstacles.interrupted && it.obstacles.trouble.is_none());
    match complete.filter(|(it, _)| it.stats.operations.contains_key(command)) {
        Some((control, _)) if has_outcome(control, command, Outcome::Info) => {}
        Some(_) => evidence.accuse_of_hang(command, results),
        None => {
            let sentence =
                format!("{command} may hang, and the control run did not show whether it ends without faults");
            evidence.gaps.push(Gap::remark(GapKind::Operations, sentence, true));
        }
    }
}

fn looping_node(gap: &Gap) -> Option<&str> {
    match &gap.kind {
        GapKind::Skipped { topic: Topic::RestartLoop { node } } => Some(node),
        _ => None,
    }
}

/// A role is meant to end if one of its nodes does so without faults. A control run that has failed decides nothing.
fn judge_loops(test: &Test, control: &Evidence, evidence: &mut Evidence, results: &mut Results) {
    evidence.is_interrupted |= control.is_interrupted;
    if control.is_interrupted || !control.troubles.is_empty() || !control.accusations.is_empty() {
        return;
    }
    for gap in std::mem::take(&mut evidence.gaps) {
        let Some(node) = looping_node(&gap) else {
            evidence.gaps.push(gap);
            continue;
        };
        results.warnings.retain(|warning| *warning != gap.sentence);
        let role = test.role_name(node);
        let is_of_role = |end: &&End| end.node.as_ref().is_some_and(|other| test.role_name(other) == role);
        if control
            .ends
            .iter()
            .filter(is_of_role)
            .any(|end| end.time > 0 && end.facts.excuse() == Some(Rule::Supervised))
        {
            continue;
        }
        let summary = format!("{}; in a run without faults, it stays up", gap.sentence);
        let identity = Identity::Property { checker: HEALTH.to_owned(), property: format!("Restart loop of {role}") };
        evidence
            .accusations
            .push(Accusation { origin: Origin::new(identity, Some(node)), ..Accusation::not_recovered(summary) });
    }
}

/// A suspect stays one unless the control run has come to try it.
fn judge_suspects(suspects: &[Ability], control: &Evidence, evidence: &mut Evidence, results: &mut Results) {
    evidence.is_interrupted |= control.is_interrupted;
    if control.is_interrupted || !control.troubles.is_empty() {
        return;
    }
    let mut tried = suspects.to_vec();
    tried.retain(|ability| control.retries.iter().any(|retry| retry.ability == *ability));
    let closed = evidence.decide_suspects(&tried, &control.retried(RetryOutcome::Worked));
    results.warnings.retain(|warning| closed.iter().all(|gap| gap.sentence != *warning));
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
