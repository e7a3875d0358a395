//! `whitewater explain`: says what happened in a run, and why.
//!
//! The replays of a simulation share one budget, and answer the large questions first:
//!
//! 1. `timeline`: what happened to the failing request or value. That takes one replay.
//! 2. `faults`: which faults the violation needs, and on which node.
//! 3. `losses` or `pauses`: which lost changes or which pauses of threads it needs.

mod faults;
mod host;
mod losses;
mod occurrence;
mod original;
mod pauses;
mod timeline;

use crate::{Failure, cli::ExplainOptions, commands::carry_out::render, exit::Exit};
use faults::FewerFaults;
use original::Original;
use reports::{Explanation, Inquiry, OpenQuestions, Question, text::from_here, wrap::beside};
use std::{panic::resume_unwind, path::PathBuf, thread, time::Duration};
use whitewater_model::{
    parallel::threads,
    store::{RunDir, folder_of, missing, read_json},
    verdict::Evidence,
};

/// If lost changes are left to examine, the faults first get only one part in so many of the budget.
const SHARE_OF_FAULTS: u32 = 3;

struct Explainer<'a> {
    run: RunDir,
    name: String,
    question: Question,
    budget: Option<Duration>,
    options: &'a ExplainOptions,
}

pub fn run(options: &ExplainOptions) -> Result<Exit, Failure> {
    let run = RunDir::new(folder_of(&options.run));
    if !run.path().exists() {
        return Err(Failure::bad_input(missing(&options.run)));
    }
    let question = match (&options.at, &options.key) {
        (Some(time), _) => Question::At(u64::try_from(time.0.as_nanos()).unwrap_or(u64::MAX)),
        (None, Some(key)) => Question::Key(key.clone()),
        (None, None) => Question::Run,
    };
    let (run, path) = match control_of(&run, &question) {
        Some(folder) => {
            eprintln!(
                "A second run of this test has shown the failure. This explains that run, in the folder `{}`.",
                folder.display()
            );
            (RunDir::new(run.path().join(&folder)), run.path().join(folder))
        }
        None => (run, options.run.clone()),
    };
    let name = from_here(&path).display().to_string();
    let explainer = Explainer { run, name, question, budget: options.budget.map(|budget| budget.0), options };
    if !options.follow.is_empty() || options.capture.is_some() {
        return explainer.show_payloads().map(|()| Exit::Valid);
    }
    let mut explanation = explainer.read()?;
    if explainer.budget.is_some_and(|budget| !budget.is_zero()) && !explainer.run.simulation().exists() {
        eprintln!("warning: --budget has no effect here: only a deterministic run is replayed");
    }
    let inquiry = Inquiry::of_failure(&explainer.run, &explainer.question);
    let needs_replays = inquiry.is_some() || !explainer.open_questions(&explanation).is_empty();
    if needs_replays && explainer.budget != Some(Duration::ZERO) {
        match explainer.investigate(inquiry, &explanation) {
            Ok(()) => {}
            Err(failure) if failure.exit == Exit::Interrupted => return Ok(Exit::Interrupted),
            Err(failure) => warn("no cause was proved", &failure),
        }
        let investigated = explainer.read()?;
        if investigated.text() != explanation.text() || investigated.details() != explanation.details() {
            render(&explainer.run);
        }
        explanation = investigated;
    }
    options.format.print(&explanation, || {
        if options.verbose { explanation.text() + &explanation.details() } else { explanation.text() }
    })?;
    Ok(Exit::Valid)
}

/// Returns the folder of the control run that has the failure to be explained. The first run has faults that it does not need.
fn control_of(run: &RunDir, question: &Question) -> Option<PathBuf> {
    if !matches!(question, Question::Run) {
        return None;
    }
    let results = read_json(&run.results()).ok()?;
    Some(Evidence::read(run, &results).deciding_control(run)?.folder.clone())
}

/// The timeline needs one CPU, so the others begin with the faults.
fn record_timeline(original: &Original, inquiry: Inquiry, faults: Option<&mut FewerFaults>) -> Result<(), Failure> {
    let (followed, reduced) = thread::scope(|scope| {
        let following = scope.spawn(|| timeline::follow_writes(original, inquiry));
        let reduced = match faults {
            Some(faults) if threads() > 1 => faults.run_round(threads() - 1),
            _ => Ok(()),
        };
        (following.join().unwrap_or_else(|panic| resume_unwind(panic)), reduced)
    });
    match followed {
        Ok(()) => {}
        Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
        Err(failure) => warn("no messages are shown", &failure),
    }
    reduced
}

fn warn(effect: &str, failure: &Failure) {
    eprint!("{}", beside("warning: ", &format!("{effect}: {}", failure.text)));
}

impl Explainer<'_> {
    fn read(&self) -> Result<Explanation, Failure> {
        let Explainer { run, question, name, .. } = self;
        Explanation::read(run, question, name).map_err(|error| Failure::bad_input(format!("{name}: {error}")))
    }

    /// A result that was cut short is taken up again only if the user gives a budget.
    fn open_questions(&self, explanation: &Explanation) -> OpenQuestions {
        match self.question {
            Question::Run => explanation.open_questions(self.budget.is_some()),
            Question::Key(_) | Question::At(_) => OpenQuestions::default(),
        }
    }

    /// Makes the replays whose results the run's folder lacks, and saves these there.
    fn investigate(&self, inquiry: Option<Inquiry>, explanation: &Explanation) -> Result<(), Failure> {
        let original = &Original::open(&self.run, self.options)?;
        let mut faults = self.open_questions(explanation).faults.map(|known| FewerFaults::new(original, known));
        if let Some(inquiry) = inquiry {
            record_timeline(original, inquiry, faults.as_mut())?;
        }
        let budget = original.host.budget;
        let mut open = self.open_questions(&self.read()?);
        if let Some(faults) = &mut faults {
            faults.prefer(&open.direct_faults);
            faults.reduce_until(if open.losses.is_some() { budget / SHARE_OF_FAULTS } else { budget })?;
            open = self.open_questions(&self.read()?);
        }
        if let Some(subject) = &open.losses {
            losses::find_cause(original, subject)?;
        } else if open.pauses {
            pauses::find_pauses(original)?;
        }
        if let Some(faults) = &mut faults {
            faults.prefer(&self.open_questions(&self.read()?).direct_faults);
            faults.reduce_until(budget)?;
        }
        Ok(())
    }

    fn show_payloads(&self) -> Result<(), Failure> {
        let options = self.options;
        if !self.run.simulation().exists() {
            return Err(Failure::bad_input("--follow and --capture need a run of `test --deterministic`"));
        }
        if self.budget == Some(Duration::ZERO) {
            return Err(Failure::bad_input("--follow and --capture need a replay, so --budget cannot be 0"));
        }
        let inquiry = Inquiry::of_strings(&self.run, &options.follow).map_err(Failure::bad_input)?;
        let original = &Original::open(&self.run, options)?;
        let replay = timeline::record_unchanged(original, options.capture.is_some())?;
        if let Some(path) = &options.capture {
            timeline::capture(original, &replay, path)?;
        }
        if options.follow.is_empty() {
            return Ok(());
        }
        let paths = inquiry.answer(&replay.run()).map_err(Failure::trouble)?;
        render(&self.run);
        options.format.print(&paths.paths, || paths.text())
    }
}
