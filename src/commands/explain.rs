//! `whitewater explain`: says what happened in a run, and why.

use crate::{Failure, cli::ExplainOptions, exit::Exit};
use harness::store::{RunDir, folder_of, missing};
use reports::{Explanation, Question, text::from_here};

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
    let explanation = Explanation::read(&run, &question, &name);
    let explanation = explanation.map_err(|error| Failure::bad_input(format!("{name}: {error}")))?;
    options.format.print(&explanation, || explanation.text())?;
    Ok(Exit::Valid)
}
