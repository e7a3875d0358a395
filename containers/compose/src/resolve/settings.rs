//! The variables of Compose that change what runs, other than the name of the project and its profiles. The remaining ones
//! concern its output, its builds, or containers of earlier runs.

use super::clean;
use crate::{Report, Variables, report::list};
use std::path::{self, Path, PathBuf};

const DEFAULT_FILES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDE_FILES: [&str; 4] =
    ["compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml"];

/// Returns the files with the variables of the project in `folder`.
pub fn env_files(folder: &Path, environment: &Variables, report: &mut Report) -> Vec<PathBuf> {
    const LISTED: &str = "COMPOSE_ENV_FILES";
    const DISABLED: &str = "COMPOSE_DISABLE_ENV_FILE";
    let listed = Vec::from_iter(text(environment, LISTED).split(',').filter(|name| !name.is_empty()));
    if !listed.is_empty() {
        report.note(None, format!("{} takes the place of .env, as {LISTED} says", list(&listed)));
        return listed.into_iter().map(|name| locate(name, folder)).collect();
    }
    let is_disabled = flag(text(environment, DISABLED)).unwrap_or_else(|| {
        report.refuse(None, DISABLED, "set this variable to true or false");
        false
    });
    if is_disabled {
        report.note(None, format!(".env is not read, as {DISABLED} says"));
        return Vec::new();
    }
    default_env_file(folder).into_iter().collect()
}

pub fn default_env_file(folder: &Path) -> Option<PathBuf> {
    Some(folder.join(".env")).filter(|file| file.is_file())
}

/// Returns the main file, and those that `docker compose up` would merge with it. Their paths start at `folder`.
pub fn files(folder: &Path, main: &Path, variables: &Variables, report: &mut Report) -> Vec<PathBuf> {
    let separator = match text(variables, "COMPOSE_PATH_SEPARATOR") {
        "" => ":",
        separator => separator,
    };
    let listed = Vec::from_iter(text(variables, "COMPOSE_FILE").split(separator).filter(|name| !name.is_empty()));
    if let Some(first) = listed.first() {
        let is_main = |base: &&Path| clean(&base.join(first)) == folder.join(main);
        let current = path::absolute(".").unwrap_or_default();
        if let Some(base) = [folder, &current].into_iter().find(is_main) {
            let paths = listed.iter().map(|name| clean(&base.join(name)));
            return paths.map(|path| path.strip_prefix(folder).unwrap_or(&path).to_owned()).collect();
        }
        report.warn(None, format!("COMPOSE_FILE is ignored, because it does not begin with {}", main.display()));
    }
    let mut files = vec![main.to_owned()];
    if DEFAULT_FILES.map(Path::new).contains(&main) {
        files.extend(OVERRIDE_FILES.iter().map(PathBuf::from).find(|file| folder.join(file).is_file()));
    }
    files
}

/// Returns the character between the parts of the names of images and containers.
pub fn separator(variables: &Variables) -> char {
    let value = text(variables, "COMPOSE_COMPATIBILITY").trim().to_lowercase();
    if value == "y" || flag(&value) == Some(true) { '_' } else { '-' }
}

/// Compose starts at the current folder. A user of Compose would often have changed to that of the project first.
fn locate(name: &str, folder: &Path) -> PathBuf {
    match path::absolute(name) {
        Ok(path) if path.exists() => clean(&path),
        _ => clean(&folder.join(name)),
    }
}

fn text<'a>(variables: &'a Variables, name: &str) -> &'a str {
    variables.get(name).map_or("", String::as_str)
}

fn flag(text: &str) -> Option<bool> {
    match text.to_lowercase().as_str() {
        "1" | "t" | "true" => Some(true),
        "" | "0" | "f" | "false" => Some(false),
        _ => None,
    }
}
