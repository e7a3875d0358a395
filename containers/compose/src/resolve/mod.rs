//! Resolves variables, override files, `extends` and `include` into one document.

mod anchors;
pub mod dotenv;
pub mod interpolation;
mod loader;
mod long_form;
mod merge;
mod settings;
pub mod text;
mod yaml;

pub use long_form::clean;
pub use merge::remove;

use crate::{Error, Report, Variables};
use interpolation::{Usage, interpolate};
use loader::Loader;
use serde_json::Value;
use std::path::{Path, PathBuf};

/// The keys at the top of a file that define things by name.
const SECTIONS: [&str; 5] = ["services", "volumes", "networks", "secrets", "configs"];
const PROJECT_NAME: &str = "COMPOSE_PROJECT_NAME";

pub struct Project {
    pub name: String,
    /// It follows `name` in the names of images and containers.
    pub separator: char,
    /// The absolute folder of the main file.
    pub folder: PathBuf,
    /// The main file and those that override it, as the user would write them.
    pub files: Vec<PathBuf>,
    /// Absolute; usually only `.env`.
    pub env_files: Vec<PathBuf>,
    /// The environment, completed by `env_files`.
    pub variables: Variables,
    pub usage: Usage,
    pub document: Value,
}

pub fn project(path: &Path, environment: &Variables, report: &mut Report) -> Result<Project, Error> {
    let absolute = std::path::absolute(path).map_err(|error| Error::Read { path: path.to_owned(), error })?;
    let folder = clean(&absolute.join(".."));
    let env_files = settings::env_files(&folder, environment, report);
    let mut loader = Loader::new(&folder, report);
    let mut variables = loader.variables(&env_files, environment)?;
    let files = settings::files(&folder, Path::new(path.file_name().unwrap_or_default()), &variables, loader.report);
    let name = project_name(&folder, &files, &variables)?;
    variables.insert(PROJECT_NAME.to_owned(), name.clone());
    let document = loader.load(&files, Path::new("."), &variables)?;
    let usage = loader.usage;
    for file in &files[1..] {
        report.note(None, format!("{} is merged in, as by `docker compose up`", file.display()));
    }
    let files = files.iter().map(|file| path.with_file_name(file)).collect();
    Ok(Project {
        name,
        separator: settings::separator(&variables),
        folder,
        files,
        env_files,
        variables,
        usage,
        document,
    })
}

fn project_name(folder: &Path, files: &[PathBuf], variables: &Variables) -> Result<String, Error> {
    let mut names = vec![folder.file_name().unwrap_or_default().to_string_lossy().into_owned()];
    for file in files {
        for document in loader::parse(&folder.join(file))? {
            let written = document.value["name"].as_str().unwrap_or_default();
            // The loader reports a mistake in it.
            names.extend(interpolate(written, &|name| variables.get(name).cloned(), &mut Usage::default()));
        }
    }
    names.extend(variables.get(PROJECT_NAME).cloned());
    let mut name = names.into_iter().rfind(|name| !name.is_empty()).unwrap_or_default().to_lowercase();
    name.retain(|it| it.is_ascii_alphanumeric() || "_-".contains(it));
    Ok(name.trim_start_matches(['_', '-']).to_owned())
}

/// Returns the items of a value that is a list, or a single item.
fn items(value: Value) -> Vec<Value> {
    match value {
        Value::Null => Vec::new(),
        Value::Array(items) => items,
        single => vec![single],
    }
}
