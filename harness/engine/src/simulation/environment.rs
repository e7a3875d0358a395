//! The environment variables of a deterministic run. They are inputs, but their values may be secrets, which a run's folder
//! must neither contain nor help to guess.

use super::{
    host,
    project::{self, Project},
};
use crate::{pattern::matches, test::User};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    ffi::OsString,
    path::{Path, PathBuf},
};

/// Shells, terminals, Cargo and CI services set these, to other values each time. The programs of a test do not get them.
const VOLATILE: &str = "_ PWD OLDPWD SHLVL TMPDIR HOSTNAME TERM TERM_* COLORTERM COLUMNS LINES LS_COLORS *DISPLAY WINDOWID TMUX* STY \
    SSH_* XDG_* DBUS_* VSCODE_* INVOCATION_ID JOURNAL_STREAM CARGO CARGO_* RUSTUP_* RUST_RECURSION_COUNT OUT_DIR NEXTEST* \
    GITHUB_* RUNNER_* ACTIONS_* CI CI_* SLURM_* WHITEWATER_CALLS WHITEWATER_CACHE WHITEWATER_IMAGES";
/// The values of these are saved, and a replay uses them again.
const SAVED: &str = "PATH HOME USER LOGNAME SHELL LANG TZ LD_LIBRARY_PATH PYTHONPATH PYTHONHOME VIRTUAL_ENV JAVA_HOME CLASSPATH \
    NODE_PATH GEM_PATH GOROOT RUST_BACKTRACE LC_ALL LC_COLLATE LC_CTYPE LC_MESSAGES LC_MONETARY LC_NUMERIC LC_TIME \
    LANGUAGE RUST_LOG PYTHONHASHSEED PYTHONIOENCODING PYTHONWARNINGS PYENV_VERSION GODEBUG GOGC GOMAXPROCS GOMEMLIMIT \
    GOTRACEBACK NODE_ENV MALLOC_* GLIBC_TUNABLES ASAN_OPTIONS LSAN_OPTIONS TSAN_OPTIONS UBSAN_OPTIONS";
/// A value that is one of these words is no secret.
const SWITCHES: [&str; 9] = ["", "0", "1", "true", "false", "yes", "no", "on", "off"];
/// The variable with which the executable of a Rust test acts as this program. The supervisor needs it in any case.
const OWN: &str = "WHITEWATER_*";

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Environment {
    saved: BTreeMap<String, String>,
    /// The names of the other variables.
    #[serde(default)]
    unsaved: BTreeSet<String>,
    /// The made-up values that some of these have in this run.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    placeholders: BTreeMap<String, String>,
    /// The folders of the first run's machine that the saved values name.
    #[serde(default)]
    pub folders: BTreeSet<PathBuf>,
    /// Earlier versions had these names here, each with a hash of its value. It is empty in new runs.
    hashed: BTreeMap<String, u16>,
}

fn is_in(patterns: &str, name: &str) -> bool {
    patterns.split_whitespace().any(|pattern| matches(pattern, name))
}

/// Returns whether a value is a switch or the path of a file. Many runtimes start in another way if such a variable is set.
fn is_harmless(value: &str) -> bool {
    SWITCHES.iter().any(|word| value.eq_ignore_ascii_case(word)) || value.starts_with('/') && Path::new(value).exists()
}

/// Returns a list such as `PATH` with the paths that the folders of the project have in a simulation.
fn with_paths_inside(value: &str, project: Option<&Project>) -> String {
    let Some(project) = project else { return value.to_owned() };
    Vec::from_iter(value.split(':').map(|part| project.inside(Path::new(part)).display().to_string())).join(":")
}

impl Environment {
    /// Returns the variables of this process, or those that an earlier run had.
    pub fn new(earlier: Option<&Environment>, project: Option<&Project>) -> Environment {
        let Environment { saved, folders, .. } = earlier.cloned().unwrap_or_default();
        let mut new = Environment { saved, folders, ..Environment::default() };
        for (name, value) in env::vars_os() {
            let (name, value) = (name.to_string_lossy().into_owned(), value.to_string_lossy().into_owned());
            match earlier {
                _ if is_in(VOLATILE, &name) => {}
                Some(earlier) if !earlier.names().any(|known| *known == name) && !is_in(OWN, &name) => {}
                None if name == "HOME" => _ = new.saved.insert(name, value),
                None if is_in(SAVED, &name) || is_harmless(&value) && !is_in(OWN, &name) => {
                    _ = new.saved.insert(name, with_paths_inside(&value, project))
                }
                _ => _ = new.unsaved.insert(name),
            }
        }
        if earlier.is_none() {
            let paths = new.saved.values().flat_map(env::split_paths);
            new.folders = paths.filter(|path| path.is_absolute() && path.is_dir()).collect();
        }
        new
    }

    /// Returns the variables of this earlier run that this process lacks.
    pub fn unset(&self) -> impl Iterator<Item = &String> {
        self.names().filter(|name| env::var_os(name).is_none())
    }

    /// Gives those variables made-up values of this length.
    pub fn add_placeholders(&mut self, earlier: &Environment, length: usize) {
        for name in earlier.unset() {
            self.unsaved.insert(name.clone());
            self.placeholders.insert(name.clone(), "x".repeat(length));
        }
    }

    /// Adds the folders of the present `PATH` to the saved one, if a program that an earlier run found there is missing.
    /// In any other case, they would only make searches longer, and so change the run.
    pub fn find_missing<'a>(&mut self, earlier_inputs: impl IntoIterator<Item = &'a String>) {
        let Some(saved) = self.saved.get_mut("PATH") else { return };
        let folders = Vec::from_iter(env::split_paths(saved));
        let is_missing = |input: &Path| {
            let is_program = input.parent().is_some_and(|parent| folders.iter().any(|folder| folder == parent));
            is_program && !project::is_inside(input) && !input.exists()
        };
        if earlier_inputs.into_iter().any(|input| is_missing(Path::new(input))) {
            let present = env::var_os("PATH").unwrap_or_default();
            let others = env::split_paths(&present).filter(|folder| !folders.contains(folder));
            saved.extend(others.map(|folder| format!(":{}", folder.display())));
        }
    }

    /// Returns the real home folder of the user who has made the first run.
    pub fn first_home(&self) -> Option<PathBuf> {
        self.saved.get("HOME").map(PathBuf::from)
    }

    /// Returns the variables for the programs, with the present values of those that are not saved.
    pub fn variables(&self, user: User) -> BTreeMap<OsString, OsString> {
        let saved = self.saved.iter().chain(&self.placeholders).map(|(name, value)| (name.into(), value.into()));
        let present = self.names().filter_map(|name| Some((name.into(), env::var_os(name)?)));
        let fixed = [
            ("HOME", host::HOME),
            ("USER", host::login(user)),
            ("LOGNAME", host::login(user)),
            // A file that the first run has compiled would change the second one.
            ("PYTHONDONTWRITEBYTECODE", "1"),
        ];
        saved.chain(present).chain(fixed.map(|(name, value)| (name.into(), value.into()))).collect()
    }

    /// Returns the variables of an earlier run that are now missing.
    pub fn missing_since<'a>(&self, earlier: &'a Environment) -> impl Iterator<Item = &'a String> {
        earlier.names().filter(|name| !self.names().any(|present| present == *name))
    }

    /// Returns the names of the variables whose values are not saved.
    fn names(&self) -> impl Iterator<Item = &String> {
        self.unsaved.iter().chain(self.hashed.keys())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_replay_of_an_older_run_gets_its_variables_and_stores_no_hash() {
        let older = json!({"saved": {}, "hashed": {"PATH": 7, "GONE_SINCE": 8}});
        let older: Environment = serde_json::from_value(older).expect("an environment");
        let new = Environment::new(Some(&older), None);
        assert!(new.hashed.is_empty() && new.variables(User::Root).contains_key(std::ffi::OsStr::new("PATH")));
        assert_eq!(Vec::from_iter(new.missing_since(&older)), ["GONE_SINCE"]);
    }

    #[test]
    fn only_a_missing_variable_gets_a_placeholder() {
        let earlier = json!({"saved": {}, "hashed": {}, "unsaved": ["GONE_SINCE", "PATH"]});
        let earlier: Environment = serde_json::from_value(earlier).expect("an environment");
        let mut new = Environment::new(Some(&earlier), None);
        new.add_placeholders(&earlier, 3);
        let variables = new.variables(User::Root);
        assert_eq!(variables[&OsString::from("GONE_SINCE")], "xxx");
        assert_eq!(variables.get(&OsString::from("PATH")), env::var_os("PATH").as_ref());
    }

    #[test]
    fn only_switches_and_paths_of_files_are_harmless() {
        assert!(["1", "False", "", "/etc"].into_iter().all(is_harmless));
        assert!(!["1234", "hunter2", "/wJalrXUtnFEMI/K7MDENG", "."].into_iter().any(is_harmless));
    }

    #[test]
    fn the_path_of_a_replay_grows_only_if_a_program_is_missing() {
        let path_after = |input: &str| {
            let saved = BTreeMap::from([("PATH".to_owned(), "/ci/bin".to_owned())]);
            let mut environment = Environment { saved, ..Environment::default() };
            environment.find_missing([&input.to_owned()]);
            environment.saved["PATH"].clone()
        };
        assert_eq!(path_after("/ci/lib/libz.so"), "/ci/bin");
        assert!(path_after("/ci/bin/node").starts_with("/ci/bin:/"));
    }
}
