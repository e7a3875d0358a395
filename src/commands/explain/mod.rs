//! `whitewater explain`: says what happened in a run, and why.

mod faults;
mod host;
mod losses;
mod occurrence;
mod original;
mod pauses;
mod timeline;

use crate::{Failure, cli::ExplainOptions, commands::carry_out::render, exit::Exit};
use original::Original;
use reports::{Explanation, Inquiry, Question, text::from_here, wrap::beside};
use std::{panic::resume_unwind, path::PathBuf, thread, time::Duration};
use whitewater_model::{
    parallel::threads,
    store::{RunDir, folder_of, missing, read_json},
    verdict::Evidence,
};

struct Explainer<'a> {
    run: RunDir,
    name: String,
    question: Question,
    budget: Option<Duration>,
    options: &'a ExplainOptions,
    /// `None` until a replay is needed.
    original: Option<Original>,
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
    let mut explainer =
        Explainer { run, name, question, budget: options.budget.map(|budget| budget.0), options, original: None };
    if !options.follow.is_empty() || options.capture.is_some() {
        return explainer.show_payloads().map(|()| Exit::Valid);
    }
    let mut explanation = explainer.read()?;
    if explainer.budget.is_some_and(|budget| !budget.is_zero()) && !explainer.run.simulation().exists() {
        eprintln!("warning: --budget has no effect here: only a deterministic run is replayed");
    }
    if explainer.budget != Some(Duration::ZERO) {
        match explainer.investigate(&mut explanation) {
            Ok(()) => {}
            Err(failure) if failure.exit == Exit::Interrupted => return Ok(Exit::Interrupted),
            Err(failure) => warn("no cause was proved", &failure),
        }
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

fn warn(effect: &str, failure: &Failure) {
    eprint!("{}", beside("warning: ", &format!("{effect}: {}", failure.text)));
}

impl Explainer<'_> {
    fn read(&self) -> Result<Explanation, Failure> {
        let Explainer { run, question, name, .. } = self;
        Explanation::read(run, question, name).map_err(|error| Failure::bad_input(format!("{name}: {error}")))
    }

    fn original(&mut self) -> Result<&Original, Failure> {
        let original = self.original.take().map_or_else(|| Original::open(&self.run, self.options), Ok)?;
        Ok(self.original.insert(original))
    }

    /// Makes the replays whose results the run's folder lacks. Each kind may make the later ones needless.
    fn investigate(&mut self, explanation: &mut Explanation) -> Result<(), Failure> {
        let has_more_time = self.budget.is_some();
        let seeks_cause = matches!(self.question, Question::Run);
        if let Some(inquiry) = Inquiry::of_failure(&self.run, &self.question) {
            let are_faults_next = seeks_cause
                && explanation.awaits_replays(has_more_time).is_none()
                && !explanation.awaits_fewer_pauses(has_more_time);
            // The search for fewer faults does not need the timeline, so it can use another processor meanwhile.
            let subject = explanation.awaits_fewer_faults(has_more_time).filter(|_| are_faults_next && threads() > 1);
            let original = self.original()?;
            let (followed, reduced) = thread::scope(|scope| {
                let reducing = subject.map(|subject| scope.spawn(|| faults::find_needed(original, subject)));
                let followed = timeline::follow_writes(original, inquiry);
                (followed, reducing.map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic))))
            });
            match followed {
                Ok(()) => {}
                Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
                Err(failure) => warn("no messages are shown", &failure),
            }
            *explanation = self.refresh()?;
            if let Some(reduced) = reduced {
                return reduced;
            }
        }
        if !seeks_cause {
            return Ok(());
        }
        if let Some(subject) = explanation.awaits_replays(has_more_time) {
            losses::find_cause(self.original()?, subject)?;
            *explanation = self.refresh()?;
        } else if explanation.awaits_fewer_pauses(has_more_time) {
            pauses::find_pauses(self.original()?)?;
            *explanation = self.refresh()?;
        }
        if let Some(subject) = explanation.awaits_fewer_faults(has_more_time) {
            faults::find_needed(self.original()?, subject)?;
            *explanation = self.refresh()?;
        }
        Ok(())
    }

    fn refresh(&self) -> Result<Explanation, Failure> {
        render(&self.run);
        self.read()
    }

    fn show_payloads(&mut self) -> Result<(), Failure> {
        let options = self.options;
        if !self.run.simulation().exists() {
            return Err(Failure::bad_input("--follow and --capture need a run of `test --deterministic`"));
        }
        if self.budget == Some(Duration::ZERO) {
            return Err(Failure::bad_input("--follow and --capture need a replay, so --budget cannot be 0"));
        }
        let inquiry = Inquiry::of_strings(&self.run, &options.follow).map_err(Failure::bad_input)?;
        let original = self.original()?;
        let replay = timeline::record_unchanged(original, options.capture.is_some())?;
        options.capture.iter().try_for_each(|path| timeline::capture(original, &replay, path))?;
        if options.follow.is_empty() {
            return Ok(());
        }
        let paths = inquiry.answer(&replay.run()).map_err(Failure::trouble)?;
        render(&self.run);
        options.format.print(&paths.paths, || paths.text())
    }
}
