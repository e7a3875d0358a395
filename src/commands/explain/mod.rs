//! `whitewater explain`: says what happened in a run, and why.

mod pauses;
mod replays;

use crate::{Failure, cli::ExplainOptions, exit::Exit};
use harness::store::{RunDir, folder_of, missing};
use reports::{Explanation, Question, text::from_here, wrap::beside};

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
    let name = from_here(&options.run).display().to_string();
    let read =
        || Explanation::read(&run, &question, &name).map_err(|error| Failure::bad_input(format!("{name}: {error}")));
    let mut explanation = read()?;
    let budget = options.budget.map(|budget| budget.0);
    let replayed = match explanation.awaits_replays(budget.is_some()) {
        _ if options.key.is_some() => None,
        Some(subject) => Some(replays::find_cause(&run, subject, budget)),
        None => explanation.awaits_fewer_pauses(budget.is_some()).then(|| pauses::find_pauses(&run, budget)),
    };
    if let Some(replayed) = replayed {
        match replayed {
            Ok(()) => explanation = read()?,
            Err(failure) if failure.exit == Exit::Interrupted => return Ok(Exit::Interrupted),
            Err(failure) => eprint!("{}", beside("warning: ", &format!("no cause was proved: {}", failure.text))),
        }
    }
    options.format.print(&explanation, || explanation.text())?;
    Ok(Exit::Valid)
}
