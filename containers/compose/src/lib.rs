//! Translates a Compose file into the text of a system file.
//!
//! `resolve` does the work of `docker compose config`, so that the result needs no installed tool. `stack` selects the
//! services that run, checks them against the table in `keys`, and gives them the types of `model`. `system` writes a
//! role for each.

mod error;
mod keys;
mod model;
mod report;
mod resolve;
mod stack;
mod system;

pub use error::{Error, Refusal};

use report::Report;
use stack::Stack;
use std::{collections::BTreeMap, path::Path};

type Variables = BTreeMap<String, String>;
type Mapping = serde_json::Map<String, serde_json::Value>;

/// The key under which a Compose file, and each of its services, has settings of the system file.
const EXTENSION: &str = "x-whitewater";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Translation {
    /// The system file. Its relative paths start at the folder of the Compose file.
    pub text: String,
    /// The conclusions of the translation and the keys that it ignores, each with its reason.
    pub notes: Vec<String>,
    /// The differences from Compose that may matter to a run.
    pub warnings: Vec<String>,
    /// The shell command that builds an image, by the name of the image.
    pub build_commands: BTreeMap<String, String>,
}

/// Decides by the extension of the name.
pub fn is_compose_file(path: &Path) -> bool {
    path.extension().is_some_and(|found| ["yaml", "yml", "json"].iter().any(|known| found.eq_ignore_ascii_case(known)))
}

/// Translates a Compose file. `variables` is the environment in which Compose would run.
///
/// # Errors
/// The first file that cannot be read, or else all keys that are refused.
pub fn translate(path: &Path, variables: &BTreeMap<String, String>) -> Result<Translation, Error> {
    let mut report = Report::default();
    let project = resolve::project(path, variables, &mut report)?;
    let stack = Stack::new(project, &mut report);
    let text = system::write(&stack, &mut report);
    let (notes, warnings) = (report.notes(), report.warnings());
    let refusals = report.into_refusals();
    if !refusals.is_empty() {
        return Err(Error::Refused { refusals });
    }
    Ok(Translation { text, notes, warnings, build_commands: stack.build_commands() })
}
