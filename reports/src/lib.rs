//! Renders the reports of a run: lines on the console, charts, a self-contained HTML page, and a JUnit file for
//! continuous integration.
//!
//! Begin with [`Console`], which shows a run's progress as an observer of `harness::runner::run`. After the run,
//! [`summary()`] returns the text with its verdict, [`render`] writes its report, and [`Explanation::read`] explains it.
//!
//! This crate judges nothing. It shows `results.json`, and draws charts from `history.jsonl` and the traces of the
//! nodes. If a chart cannot be drawn, there is a warning, but the verdict does not change. The report of an incomplete
//! run shows the data that exists and says what is missing.

mod axis;
#[doc(hidden)]
pub mod compare;
mod console;
mod deprecated;
mod explanation;
mod fault_row;
mod figures;
#[doc(hidden)]
pub mod glossary;
mod headline;
mod html;
mod junit;
mod lane;
mod lead;
mod life;
mod log_line;
#[doc(hidden)]
pub mod matrix;
mod operation;
mod outage;
mod output;
mod paint;
mod palette;
mod plots;
mod previous;
mod run;
#[doc(hidden)]
pub mod search;
#[doc(hidden)]
pub mod serve;
mod service;
#[doc(hidden)]
pub mod shrink;
mod sql_proof;
mod summary;
#[doc(hidden)]
pub mod text;
mod timeline;
mod verdict;
mod violations;
#[doc(hidden)]
pub mod wrap;
mod write;

pub use console::Console;
#[doc(hidden)]
pub use deprecated::*;
#[doc(hidden)]
pub use explanation::{Clue, Inquiry, OpenQuestions};
pub use explanation::{Explanation, Question};
pub use headline::{Headline, Tone};
#[doc(hidden)]
pub use junit::{Ended, write_all as write_junit};
#[doc(hidden)]
pub use plots::{
    PictureError,
    election::{Curve, Panel, draw as draw_elections},
};
#[doc(hidden)]
pub use summary::brief_summary;
pub use summary::{summary, verdict_line};
#[doc(hidden)]
pub use verdict::BULLET;
#[doc(hidden)]
pub use write::finish_writing;

use std::{io, path::PathBuf};
use whitewater_model::store::RunDir;

/// The files that were rendered.
#[derive(Debug, Default)]
pub struct Rendered {
    /// The HTML page.
    pub html: PathBuf,
    /// The JUnit file.
    pub junit: PathBuf,
    /// The charts that were drawn.
    pub pictures: Vec<PathBuf>,
    /// The problems while reading or drawing, as sentences.
    pub warnings: Vec<String>,
}

/// The reason why a report could not be written.
#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    /// The folder of the run does not exist.
    #[error("{}: no such run directory", path.display())]
    NoRun {
        /// The path where the folder was expected.
        path: PathBuf,
    },
    /// The records of the run do not answer a question.
    #[error("{why}")]
    Unexplained {
        /// The reason.
        why: String,
    },
    /// A file could not be written.
    #[error("{}: {source}", path.display())]
    Write {
        /// The path of the file.
        path: PathBuf,
        source: io::Error,
    },
    /// The JUnit report could not be serialized.
    #[error("{}: {reason}", path.display())]
    Junit {
        /// The path of the file.
        path: PathBuf,
        reason: String,
    },
}

/// Reads the folder of a run and writes its reports into it: `report.html`, `junit.xml` and the charts.
///
/// # Errors
/// If the folder does not exist, or if the page or the JUnit file cannot be written. Charts that cannot be drawn, and
/// files that are missing or damaged, cause only entries in [`Rendered::warnings`].
pub fn render(dir: &RunDir) -> Result<Rendered, ReportError> {
    let mut run = run::Run::load(dir)?;
    let (pictures, failures) = plots::draw(&run);
    run.notes.extend(failures);
    let proofs = sql_proof::Proofs::of(&run);
    html::write(&run, &proofs, &dir.report())?;
    if !proofs.proofs.is_empty() {
        let written = write::atomically(&dir.proof(), sql_proof::text(&proofs).as_bytes());
        written.map_err(|source| ReportError::Write { path: dir.proof(), source })?;
    }
    junit::write(&run, &dir.junit())?;
    Ok(Rendered { html: dir.report(), junit: dir.junit(), pictures, warnings: run.notes })
}
