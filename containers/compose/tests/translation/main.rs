//! Translates small projects in temporary folders.

mod properties;
mod refusals;
mod resolution;
mod roles;

use serde_json::Value;
use std::{collections::BTreeMap, fs, path::PathBuf};
use tempfile::TempDir;
use whitewater_compose::{Error, Translation, translate};

/// A project with the name `shop`.
struct Project {
    parent: TempDir,
    variables: BTreeMap<String, String>,
}

impl Project {
    fn new(compose: impl AsRef<[u8]>) -> Project {
        Project { parent: TempDir::new().expect("a folder"), variables: BTreeMap::new() }.file("compose.yaml", compose)
    }

    fn of_services(services: &[&str]) -> Project {
        Project::new(format!("services:\n  {}", services.join("\n  ")))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.parent.path().join("Shop").join(name)
    }

    fn file(self, name: &str, content: impl AsRef<[u8]>) -> Project {
        fs::create_dir_all(self.path(name).parent().expect("a parent")).expect("a folder");
        fs::write(self.path(name), content).expect("a file");
        self
    }

    fn variable(mut self, name: &str, value: &str) -> Project {
        self.variables.insert(name.to_owned(), value.to_owned());
        self
    }

    fn result(&self) -> Result<Translation, Error> {
        translate(&self.path("compose.yaml"), &self.variables)
    }

    fn translation(&self) -> Translation {
        self.result().unwrap_or_else(|error| panic!("{error}"))
    }

    fn system(&self) -> Value {
        toml::from_str(&self.translation().text).expect("TOML")
    }

    fn role(&self, name: &str) -> Value {
        let mut system = self.system();
        if system["node"]["role"] == name { system["node"].take() } else { system["roles"][name].take() }
    }

    #[track_caller]
    fn assert_refused(&self, expected: &str) {
        let message = self.result().expect_err(expected).to_string();
        assert!(message.contains(expected), "{expected} is not in: {message}");
    }

    #[track_caller]
    fn assert_warns(&self, expected: &str) {
        let warnings = self.translation().warnings;
        assert!(warnings.iter().any(|warning| warning.contains(expected)), "{warnings:?}");
    }
}
