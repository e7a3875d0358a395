//! How a violation becomes a finding: it is compared with the known ones, saved, shrunk and replayed.

use crate::{
    checker::Results,
    exit::Failure,
    history::{Effect, Fault},
    nemesis::{PlannedFault, Round, StruckStep},
    search::{
        Accepted, Attempt, Case, Observed, Reduction, Search,
        triage::{
            draft::Draft,
            saved::{self, trial},
        },
    },
    series::Proposal,
    shrink::{features::FeatureReduction, in_named_calls},
    statistics::Rate,
    store::{RunDir, Subject, read_json},
    test::{RunSpec, Test},
    verdict::save_subject,
    words::plural,
};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    mem,
    path::{Path, PathBuf},
    time::Duration,
};

/// A candidate is tried only if so many trials of its length fit into the rest of the share, one after the other.
const LAST_TRIALS: f64 = 2.5;
/// The numbers of the last answers before a violation that are tried alone.
const LAST_SUSPECTS: [usize; 2] = [1, 3];

/// Each finding keeps a run. So of the lines and messages in one trial, only so many become findings: of those that are
/// not accepted, and of those that one entry accepts.
pub const MESSAGES_MAX: usize = 100;
pub(in crate::search) const ACCEPTED_MAX: usize = 3;

/// A run, and the source of trials for which its new findings count.
#[derive(Clone, Copy)]
pub(in crate::search) struct SourcedRun<'a> {
    pub folder: &'a Path,
    pub source: Option<&'a str>,
}

/// A finding while it is shrunk and replayed.
pub(in crate::search) struct Shrinking {
    pub(super) test: RunSpec,
    pub(super) reduction: Reduction,
    pub(super) features: FeatureReduction,
}

/// Returns the positions of the faults that never began in the run with these results.
fn never_begun(round: &Round, results: &Results) -> Vec<usize> {
    let is_skipped = |planned: &PlannedFault| {
        results.faults.iter().any(|it| it.id == planned.id && it.kind == planned.kind.name && it.started.is_none())
    };
    (0..round.faults.len()).filter(|position| is_skipped(&round.faults[*position])).collect()
}

/// Returns the parts that are likely to be enough, of faults that have answered requests. Dozens of these wait from the start of
/// a trial, so only the record tells which of them were near the violation.
fn suspects(round: &Round, results: &Results, headline: &str, time: Option<u64>) -> Vec<Vec<usize>> {
    let position = |fault: &Fault| {
        round.faults.iter().position(|it| it.id == fault.id && it.kind.name == fault.kind && it.answer().is_some())
    };
    let part = |faults: &[&Fault]| Vec::from_iter(BTreeSet::from_iter(faults.iter().copied().filter_map(position)));
    let mut near = Vec::from_iter(in_named_calls(&results.faults, headline).into_iter().map(|(fault, _)| fault));
    let mut parts = vec![part(&near)];
    // The checks after the load may see the effect of any fault.
    if let Some(time) = time.filter(|time| near.is_empty() && Duration::from_nanos(*time) < round.length) {
        near.extend(results.faults.iter().filter(|fault| fault.started.is_some_and(|start| start <= time)));
    }
    near.sort_by_key(|fault| Reverse(fault.started));
    parts.extend(LAST_SUSPECTS.iter().filter_map(|count| near.get(..*count)).map(part));
    parts.retain(|part| !part.is_empty());
    parts
}

fn steps_before(struck: &[(u64, StruckStep)], observed: &Observed) -> BTreeSet<StruckStep> {
    // The faults of a run have not caused what its control run has shown.
    let has_faults = !observed.signature.nemeses.is_empty();
    let before = struck.iter().filter(|(start, _)| has_faults && observed.time.is_none_or(|time| *start <= time));
    before.map(|(_, step)| step.clone()).collect()
}

/// Leaves out the lines and messages of a trial that are too many to list. Returns whether any of them is not accepted.
pub(in crate::search) fn thin_out(violations: &mut Vec<Observed>, features: &[String], accepted: &Accepted) -> bool {
    let (mut open, mut of_entries) = (0, BTreeMap::<usize, usize>::new());
    violations.retain(|observed| {
        if !observed.identity.has_message() {
            return true;
        }
        let counts = accepted.covering(observed, features).into_iter();
        let least = counts.map(|entry| *of_entries.entry(entry).and_modify(|it| *it += 1).or_insert(1)).min();
        open += usize::from(least.is_none());
        least.map_or(open <= MESSAGES_MAX, |count| count <= ACCEPTED_MAX)
    });
    open > MESSAGES_MAX
}

impl Search<'_> {
    /// Counts the violations of a run. Each new symptom keeps the run.
    pub(in crate::search) fn note(&mut self, violations: Vec<Observed>, run: SourcedRun<'_>) -> Result<(), Failure> {
        let (mut counted, now_s) = (BTreeSet::new(), self.budget.now_s());
        let features = read_json::<RunSpec>(&RunDir::new(run.folder).test()).map(|it| it.features).unwrap_or_default();
        let struck = if violations.is_empty() { Vec::new() } else { self.struck_steps(run.folder) };
        for observed in violations {
            let steps = steps_before(&struck, &observed);
            let (number, position) = self.state.note(observed, (&features, &steps), run.source, now_s);
            let finding = self.state.finding(number);
            finding.trials += u64::from(counted.insert(number));
            let Some(position) = position else { continue };
            self.keep_run(run.folder, number, position)?;
            let headline = self.state.finding(number).headline(&self.folder, position);
            let news = if position == 0 { "" } else { " has a new symptom" };
            self.say(&format!("finding {number}{news}: {headline}"));
            self.save_first_test(number, position)?;
            self.join(number)?;
        }
        if counted.is_empty() { Ok(()) } else { self.save() }
    }

    /// Returns the steps at which the faults of a run have struck, each with its time.
    fn struck_steps(&self, run: &Path) -> Vec<(u64, StruckStep)> {
        let Ok((_, round)) = self.variants.first().planner.recorded(run) else { return Vec::new() };
        let results: Results = read_json(&RunDir::new(run).results()).unwrap_or_default();
        let struck = |planned: &PlannedFault| {
            let fault =
                results.faults.iter().find(|fault| fault.id == planned.id && fault.kind == planned.kind.name)?;
            fault.started.filter(|_| fault.evidence.effect != Effect::Skipped).zip(planned.struck_step())
        };
        round.faults.iter().filter_map(struck).collect()
    }

    fn folder_of(&mut self, number: u32, position: usize) -> PathBuf {
        self.state.finding(number).folder(&self.folder, position)
    }

    /// Makes a run that of a case.
    fn keep_run(&mut self, run: &Path, number: u32, position: usize) -> Result<(), Failure> {
        let folder = self.folder_of(number, position);
        saved::keep_run(run, &folder)?;
        if position == 0 {
            self.state.finding(number).repeats_branch = false;
        }
        let Observed { symptom, summary, identity, .. } = &self.state.finding(number).cases[position].observed;
        let subject = Subject { checker: symptom.checker.clone(), summary: summary.clone() };
        save_subject(&RunDir::new(folder.join(saved::RUN)), subject, identity).map_err(Failure::trouble)
    }

    /// Saves the test of a case, and lets it be shrunk if it is the first one of its finding. In a real trial, the
    /// machine's load could cause a missed limit. A case of SQL has been reduced by its trial.
    pub(in crate::search) fn save_first_test(&mut self, number: u32, position: usize) -> Result<(), Failure> {
        let folder = self.folder_of(number, position);
        let (test, round) = self.recorded(&folder)?;
        let headline = self.state.finding(number).headline(&self.folder, position);
        let observed = &self.state.finding(number).cases[position].observed;
        if let Some(case) = observed.identity.stored_case(&RunDir::new(folder.join(saved::RUN))) {
            let test = test.with_only_cases(vec![case]);
            let round = Round { faults: Vec::new(), length: Duration::from_millis(test.time_limit_ms) };
            return self.save_test((number, position), &test, (&round, 1));
        }
        if !observed.symptom.is_safety() && !test.deterministic {
            return self.save_test((number, position), &test, (&round, 1));
        }
        // The time of an outage is its start, and it needs the time after that.
        let seen_ns = observed.time.filter(|_| observed.symptom.is_safety());
        let results: Results = read_json(&RunDir::new(folder.join(saved::RUN)).results()).unwrap_or_default();
        let (never_begun, suspects) = (never_begun(&round, &results), suspects(&round, &results, &headline, seen_ns));
        let mut reduction = Reduction::without(&round, seen_ns, &never_begun, &suspects);
        reduction.is_exact = test.deterministic;
        self.save_test((number, position), &test, (&reduction.best.round, reduction.best.rounds))?;
        if position == 0 {
            self.triage
                .shrinking
                .insert(number, Shrinking { features: FeatureReduction::new(&test.features), test, reduction });
        }
        Ok(())
    }

    pub(super) fn save_test(
        &mut self,
        (number, position): (u32, usize),
        test: &RunSpec,
        (round, rounds): (&Round, u32),
    ) -> Result<(), Failure> {
        // The replays of a missed limit had more time to recover.
        let test = test.with(|base| Test { recovery_ms: self.usual_recovery_ms(test), ..base });
        let (folder, finding) = (self.folder_of(number, position), self.state.finding(number));
        let results: Results = read_json(&RunDir::new(folder.join(saved::RUN)).results()).unwrap_or_default();
        let draft = Draft::new(finding.cases[position].observed.clone(), test, (round, rounds), &results.faults);
        let rounds = draft.known_rounds();
        if position == 0 {
            (finding.faults, finding.rounds) = (round.faults.len(), rounds);
        }
        finding.saved_tests.retain(|saved| saved.case != position);
        draft.write(self.variants.first(), &folder, rounds, Rate::default())?;
        self.triage.drafts.keep(draft, &self.state.findings);
        Ok(())
    }

    /// Returns the next trial of a finding, if one fits into the rest of the share.
    pub(in crate::search) fn next_attempt(&mut self) -> Option<(u32, Attempt, Proposal)> {
        let left = self.share_left();
        let open = self.state.findings.iter().filter(|finding| !finding.is_accepted);
        let attempts = open.filter_map(|finding| {
            let Shrinking { test, reduction, .. } = self.triage.shrinking.get(&finding.number)?;
            // The replays need their time after the last candidate. A suspect is worth more than they are.
            let trials = if reduction.next_suspect().is_some() { 1.0 } else { LAST_TRIALS };
            let has_time = |it: &Attempt| self.cost(&trial(test, &it.round, it.rounds)).mul_f64(trials) <= left;
            let attempt = reduction.next(false)?;
            let attempt = if has_time(&attempt) { attempt } else { reduction.next(true)? };
            let mut trial = trial(test, &attempt.round, attempt.rounds);
            // With the same seed, a simulation stays the same up to the first fault that it lacks.
            if !reduction.is_exact {
                trial.test.seed = self.next_seed();
            }
            (self.cost(&trial) <= left).then_some((finding.number, attempt, trial))
        });
        let (number, attempt, trial) =
            attempts.min_by_key(|(number, ..)| self.triage.shrinking[number].reduction.begun())?;
        self.triage.shrinking.get_mut(&number)?.reduction.begin(&attempt);
        Some((number, attempt, trial))
    }

    /// Notes the violations in a trial of a finding.
    pub(in crate::search) fn end_attempt(
        &mut self,
        (number, attempt): (u32, Attempt),
        is_judged: bool,
        mut violations: Vec<Observed>,
        run: SourcedRun<'_>,
    ) -> Result<(), Failure> {
        // The finding may have turned out to be another one meanwhile.
        let Some(mut shrinking) = self.triage.shrinking.remove(&number) else { return self.note(violations, run) };
        let (reduction, first) = (&mut shrinking.reduction, self.state.finding(number).first().clone());
        let shown = violations.iter().filter(|it| first.identity.is_shown_by(&it.identity));
        let shown = shown.min_by_key(|it| !it.is_like(&first));
        let (shown, is_replay) = (shown.cloned(), attempt.is_replay);
        if is_replay && !reduction.is_exact {
            shrinking.features.end(&shrinking.test.features, shown.as_ref().is_some_and(|it| it.is_like(&first)));
        }
        reduction.note_verdict(&attempt, is_judged);
        if let (true, Some(shown)) = (reduction.end(attempt, shown.is_some()), shown) {
            self.replace_first(number, shown, run.folder)?;
        }
        let finding = self.state.finding(number);
        let is_news = !mem::replace(&mut finding.is_shrunk, reduction.is_shrunk()) && finding.is_shrunk;
        finding.replays = is_replay.then_some(reduction.replays);
        // A candidate can also show that other nemeses are a cause of their own.
        violations.retain(|it| finding.position(it).is_none() || !is_replay && !finding.first().explains(it));
        if is_news {
            let faults = plural(reduction.best.round.faults.len() as u64, "fault", "faults");
            let rounds = match reduction.best.rounds {
                1 => String::new(),
                rounds => format!(" in each of {rounds} rounds"),
            };
            let need =
                if reduction.best.round.faults.is_empty() { "no fault" } else { &format!("at most {faults}{rounds}") };
            self.say(&format!("finding {number} needs {need}"));
        }
        self.save_test((number, 0), &shrinking.test, (&reduction.best.round, reduction.best.rounds))?;
        self.triage.shrinking.insert(number, shrinking);
        self.join(number)?;
        self.save()?;
        self.note(violations, run)
    }

    /// Makes a smaller run the first case of a finding. If its symptom is another one, the earlier run stays, too.
    pub(super) fn replace_first(&mut self, number: u32, observed: Observed, run: &Path) -> Result<(), Failure> {
        let steps = steps_before(&self.struck_steps(run), &observed);
        let finding = self.state.finding(number);
        finding.steps = steps;
        let position = finding.position(&observed).unwrap_or(finding.cases.len());
        let earlier = mem::replace(&mut finding.cases[0], Case::new(observed));
        if position > 0 {
            let [from, to] = [0, position].map(|position| finding.folder(&self.folder, position));
            saved::relocate(&from, &to)?;
            finding.saved_tests.retain(|saved| saved.case != position && saved.case != 0);
            match finding.cases.get_mut(position) {
                Some(case) => *case = earlier,
                None => finding.cases.push(earlier),
            }
        }
        self.keep_run(run, number, 0)
    }

    /// Joins the findings that this one explains, or that explain it.
    pub(super) fn join(&mut self, number: u32) -> Result<(), Failure> {
        for (gone, kept) in saved::join(&mut self.state, &self.folder, number)? {
            self.say(&format!("finding {gone} is the same as finding {kept}"));
            self.triage.shrinking.remove(&gone);
        }
        Ok(())
    }
}
