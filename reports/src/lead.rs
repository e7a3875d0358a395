//! The main statement about a failure, and the command that tells more.

use crate::{
    explanation::{Explanation, Question, Row},
    run::Run,
    text::from_here,
};
use std::panic::catch_unwind;
use whitewater_model::{shell::quote, store::RunDir};

pub struct Lead {
    /// A sentence such as `context: n1 answered …`.
    pub cause: Option<String>,
    pub command: String,
}

impl Lead {
    /// Returns `None` if the run cannot be explained. A panic is caught, because the verdict is not printed yet.
    pub fn read(dir: &RunDir) -> Option<Lead> {
        catch_unwind(|| Lead::of(&Run::load(dir).ok()?)).ok().flatten()
    }

    fn of(run: &Run) -> Option<Lead> {
        let name = from_here(run.dir.path()).display().to_string();
        let explanation = Explanation::of(run, &Question::Run, &name).ok()?;
        let cause = explanation.leading_rows().into_iter().find(|row| row.is_main);
        Some(Lead {
            cause: cause.map(|Row { name, text, .. }| format!("{name}: {}", run.labels.apply(&text))),
            command: format!("{} explain {}", run.program(), quote(name)),
        })
    }
}
