//! Runs the saved tests at the end of a search, from their files and with new seeds, as the user will. How often a single run
//! fails decides how many runs the test gets, and whether the user can rely on it.
//!
//! These runs are no trials: they add no coverage and no finding.

use super::{
    draft::Draft,
    saved::{self, TEST},
};
use crate::{
    exit::{Exit, Failure},
    search::{Identity, Observed, SavedTest, Search, budget::TRIAL_PARTS, ending::evidence_of},
    seed,
    series::{Outcome, Proposal, Series, Strategy},
    statistics::Rate,
    words::plural,
};
use std::{
    collections::BTreeMap,
    fs,
    path::PathBuf,
    time::{Duration, Instant},
};

/// A form of a test is run until it has failed so often, or has had the greatest number of runs.
const FAILURES_WANTED: u32 = 4;
const RUNS_MAX: u32 = 16;
/// A form that has never failed in so many runs is given up.
const VAIN_RUNS_MAX: u32 = 6;
/// The greatest number of runs for all tests of a search whose budget is a number of trials.
const ALL_RUNS_MAX: u32 = 64;

fn failures_wanted(draft: &Draft) -> u32 {
    if draft.is_stored_case() { 1 } else { FAILURES_WANTED }
}

/// The runs of a test with one number of rounds.
#[derive(Clone, Copy, Default)]
struct Form {
    rounds: u32,
    failed: Rate,
    failed_otherwise: u32,
}

/// The test of one case.
struct Candidate {
    number: u32,
    position: usize,
    folder: PathBuf,
    draft: Draft,
    /// The form that the file has at present, and the one before it.
    form: Form,
    earlier: Option<Form>,
    running: u32,
    begun: u32,
    /// Whether no further run can begin.
    is_closed: bool,
}

impl Candidate {
    /// Returns whether the form needs another run even if all that are running fail.
    fn needs_run(&self) -> bool {
        let Rate { shown, trials } = self.form.failed;
        let most = if shown == 0 { VAIN_RUNS_MAX } else { RUNS_MAX };
        !self.is_closed && shown + self.running < failures_wanted(&self.draft) && trials + self.running < most
    }

    /// Turns to longer runs if the short ones have ended, and are not enough.
    fn lengthen(&mut self) {
        let has_ended = self.running == 0 && !self.is_closed && !self.needs_run();
        if has_ended
            && self.earlier.is_none()
            && !self.draft.runs(self.form.rounds, self.form.failed).is_reliable
            && let Some(rounds) = self.draft.more_rounds()
        {
            self.earlier = Some(self.form);
            self.form = Form { rounds, ..Form::default() };
        }
    }

    /// Returns the form that fails more surely, or `None` if none has been run.
    fn best(&self) -> Option<Form> {
        let forms = self.earlier.into_iter().chain([self.form]).filter(|form| form.failed.trials > 0);
        forms.max_by(|one, other| one.failed.interval().0.total_cmp(&other.failed.interval().0))
    }
}

struct Rehearsal<'a, 'b> {
    search: &'a Search<'b>,
    candidates: Vec<Candidate>,
    /// The position of the candidate of each run, by its folder.
    running: BTreeMap<PathBuf, usize>,
    begun: u32,
    /// `None` if the budget is a number of trials.
    end: Option<Instant>,
}

impl Rehearsal<'_, '_> {
    /// Returns the next run of a candidate, unless it would outlast the time.
    fn run_of(&self, candidate: &Candidate) -> Result<Option<Proposal>, Failure> {
        let Candidate { folder, draft, form, .. } = candidate;
        let space = self.search.variants.first();
        let cost = self.search.cost(&saved::trial(&draft.test, &draft.round, form.rounds));
        if self.end.is_some_and(|end| Instant::now() + cost > end) {
            return Ok(None);
        }
        draft.write(space, folder, form.rounds, Rate::default())?;
        let seed = seed::derive(self.search.state.seed, &format!("saved test/{}", self.begun));
        match space.planner.saved_test(&folder.join(TEST), seed) {
            Ok((mut test, faults)) => {
                test.out = self.search.trials_folder().join(format!("saved-{}", self.begun));
                test.shares_machine = true;
                Ok(Some(Proposal::new("saved test", (test, faults))))
            }
            Err(error) => {
                self.search.say(&format!("the saved test of finding {} cannot be run: {error}", candidate.number));
                Ok(None)
            }
        }
    }
}

impl Strategy for Rehearsal<'_, '_> {
    type Error = Failure;

    fn propose(&mut self) -> Result<Option<Proposal>, Failure> {
        if self.end.is_none() && self.begun >= ALL_RUNS_MAX {
            return Ok(None);
        }
        loop {
            // The findings take turns, and their further symptoms come last.
            let waiting = self.candidates.iter().enumerate().filter(|(_, candidate)| candidate.needs_run());
            let next = waiting.min_by_key(|(_, candidate)| (candidate.position > 0, candidate.begun));
            let Some((index, candidate)) = next else { return Ok(None) };
            let run = self.run_of(candidate)?;
            let candidate = &mut self.candidates[index];
            let Some(run) = run else {
                candidate.is_closed = true;
                continue;
            };
            candidate.running += 1;
            candidate.begun += 1;
            self.begun += 1;
            self.running.insert(run.test.out.clone(), index);
            return Ok(Some(run));
        }
    }

    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Failure> {
        let index = self.running.remove(&proposal.test.out).expect("it was proposed");
        let candidate = &mut self.candidates[index];
        candidate.running -= 1;
        if outcome.is_interrupted() {
            // The other tests of its finding would probably use up their time in the same way.
            let number = candidate.number;
            self.candidates.iter_mut().filter(|other| other.number == number).for_each(|other| other.is_closed = true);
        } else {
            let has_shown = shows(&candidate.draft.observed, proposal, outcome);
            candidate.form.failed.add(has_shown);
            if !has_shown && !matches!(outcome.exit, Exit::Valid | Exit::Nothing) {
                candidate.form.failed_otherwise += 1;
            }
            candidate.lengthen();
        }
        let _absent = fs::remove_dir_all(&proposal.test.out);
        Ok(())
    }

    fn deadline(&self, _proposal: &Proposal) -> Option<Instant> {
        self.end
    }

    fn cpu_limit(&self, proposal: &Proposal) -> Option<Duration> {
        // Nodes may exchange messages without a pause, which takes almost no virtual time.
        let limit = (self.search.cost(proposal) * TRIAL_PARTS).max(self.search.budget.total() / TRIAL_PARTS);
        if proposal.test.deterministic { Some(limit) } else { None }
    }
}

/// Returns whether a run has failed with this finding. After another failure, a repair would not let the test pass.
fn shows(wanted: &Observed, proposal: &Proposal, outcome: &Outcome) -> bool {
    let Some(results) = &outcome.results else { return false };
    let evidence = evidence_of(outcome, outcome.folder.as_ref().unwrap_or(&proposal.test.out));
    let is_wanted = |observed: &Observed| {
        // The message of a command often quotes data that changes with the seed.
        let is_same_command = matches!(wanted.identity, Identity::Command { .. }) && wanted.symptom == observed.symptom;
        is_same_command || wanted.identity.covers(&observed.identity) || observed.identity.covers(&wanted.identity)
    };
    Observed::of(&evidence, results, proposal.test.variant.as_deref()).iter().any(is_wanted)
}

/// Returns the number and the position of each case whose test has yet to be run.
fn due_cases(search: &Search<'_>) -> Vec<(u32, usize)> {
    let mut due = Vec::new();
    for finding in &search.state.findings {
        for (position, case) in finding.cases.iter().enumerate() {
            if search.runs_saved_tests && !case.is_accepted && finding.saved_test(position).is_none() {
                due.push((finding.number, position));
            }
        }
    }
    due
}

/// Estimates the time for the runs of the tests that this search has written, if every other run fails.
pub(in crate::search) fn expected_time(search: &Search<'_>) -> Duration {
    let mut time = Duration::ZERO;
    for finding in search.state.findings.iter().filter(|finding| search.runs_saved_tests && !finding.is_accepted) {
        if let Some(draft) = search.triage.drafts.of(finding.first()) {
            time += search.cost(&saved::trial(&draft.test, &draft.round, 1)) * 2 * failures_wanted(draft);
        }
    }
    time.div_f64(search.used_jobs())
}

/// Runs the tests of the findings that are not accepted, and notes how often each has failed.
pub(in crate::search) fn run(search: &mut Search<'_>, series: &mut Series) -> Result<(), Failure> {
    let mut candidates = Vec::new();
    for (number, position) in due_cases(search) {
        let observed = search.state.finding(number).cases[position].observed.clone();
        // The search that this one continues has written the file.
        if search.triage.drafts.of(&observed).is_none() {
            search.save_first_test(number, position)?;
        }
        candidates.push(Candidate {
            number,
            position,
            folder: search.state.finding(number).folder(&search.folder, position),
            draft: search.triage.drafts.of(&observed).expect("its test was saved").clone(),
            form: Form { rounds: 1, ..Form::default() },
            earlier: None,
            running: 0,
            begun: 0,
            is_closed: false,
        });
    }
    if candidates.is_empty() {
        return Ok(());
    }
    search.say(&format!("running {} with other seeds", plural(candidates.len() as u64, "saved test", "saved tests")));
    // In a real run, the load of other runs could cause a missed limit.
    let needs_quiet =
        |Candidate { draft, .. }: &Candidate| !draft.test.deterministic && !draft.observed.symptom.is_safety();
    series.jobs = Some(if candidates.iter().any(needs_quiet) { 1 } else { search.used_jobs() as usize });
    let end = search.budget.end_of_saved_tests();
    let mut rehearsal = Rehearsal { search, candidates, running: BTreeMap::new(), begun: 0, end };
    series.run(&mut rehearsal)?;
    let candidates = rehearsal.candidates;
    candidates.iter().try_for_each(|candidate| conclude(search, candidate))
}

/// Writes the best form of a test, and notes its runs in its finding.
fn conclude(search: &mut Search<'_>, candidate: &Candidate) -> Result<(), Failure> {
    let Candidate { number, position, folder, draft, .. } = candidate;
    let untried = Form { rounds: draft.known_rounds(), ..Form::default() };
    let Form { rounds, failed, failed_otherwise } = candidate.best().unwrap_or(untried);
    draft.write(search.variants.first(), folder, rounds, failed)?;
    let finding = search.state.finding(*number);
    if *position == 0 {
        finding.rounds = rounds;
    }
    if failed.trials > 0 {
        let runs = draft.runs(rounds, failed);
        let (case, is_reliable) = (*position, runs.is_reliable);
        finding.saved_tests.push(SavedTest { case, failed, failed_otherwise, runs: runs.count, is_reliable });
    }
    Ok(())
}
