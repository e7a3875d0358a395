//! Reads the file of `--system`, which is TOML or a Compose file. A test has its text as TOML in both cases.

use crate::{images, toml_text::TRANSLATED};
use std::{
    collections::BTreeMap,
    env,
    path::{Path, PathBuf},
};
use whitewater_compose::{Translation, is_compose_file};
use whitewater_model::{store::read_text, test::SystemFile};

/// Reads the file at an absolute path, and unpacks its images.
pub(crate) fn read(path: PathBuf) -> Result<SystemFile, String> {
    let source = translate(&path)?;
    let pinned = images::pin(source.text, path.parent().unwrap_or(Path::new("/")), &source.build_commands);
    // An unset variable may be the cause of a wrong name.
    let warnings = String::from_iter(source.warnings.iter().map(|warning| format!("\nwarning: {warning}")));
    let text = pinned.map_err(|error| error + &warnings)?;
    Ok(SystemFile { path, text })
}

/// Returns whether a file still says what a run has saved. The names of its images may mean other ones by now.
pub fn has_text(path: &Path, saved: &str) -> bool {
    translate(path).is_ok_and(|source| images::without_pins(&source.text) == images::without_pins(saved))
}

pub(crate) fn translate(path: &Path) -> Result<Translation, String> {
    let text = read_text(path).map_err(|error| error.to_string())?;
    // A system file may have any name.
    if !is_compose_file(path) || text.parse::<toml::Table>().is_ok_and(|table| !table.is_empty()) {
        return Ok(Translation { text, notes: Vec::new(), warnings: Vec::new(), build_commands: BTreeMap::new() });
    }
    let variables = env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let translation = whitewater_compose::translate(path, &variables.collect()).map_err(|error| error.to_string())?;
    Ok(Translation { text: format!("{TRANSLATED}{}", translation.text), ..translation })
}
