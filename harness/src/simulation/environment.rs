//! The environment variables of a deterministic run. They are inputs, but their values may be secrets, which a run's folder
//! must neither contain nor help to guess.

use crate::pattern::matches;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    env,
};

/// Shells, terminals, Cargo and CI services set these, to other values each time. The programs of a test do not get them.
const VOLATILE: &str = "_ PWD OLDPWD SHLVL TMPDIR HOSTNAME TERM TERM_* COLORTERM COLUMNS LINES LS_COLORS *DISPLAY WINDOWID TMUX* STY \
    SSH_* XDG_* DBUS_* VSCODE_* INVOCATION_ID JOURNAL_STREAM CARGO CARGO_* RUSTUP_* RUST_RECURSION_COUNT OUT_DIR NEXTEST* \
    GITHUB_* RUNNER_* ACTIONS_* CI CI_* SLURM_* WHITEWATER_CALLS";
/// The values of these are saved, and a replay uses them again.
const SAVED: &str = "PATH HOME USER LOGNAME SHELL LANG TZ LD_LIBRARY_PATH PYTHONPATH PYTHONHOME VIRTUAL_ENV JAVA_HOME CLASSPATH \
    NODE_PATH GEM_PATH GOROOT RUST_BACKTRACE LC_ALL LC_COLLATE LC_CTYPE LC_MESSAGES LC_MONETARY LC_NUMERIC LC_TIME";
/// The variable with which the executable of a Rust test acts as this program. The supervisor needs it in any case.
const OWN: &str = "WHITEWATER_*";

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Environment {
    saved: BTreeMap<String, String>,
    /// The names of the other variables.
    #[serde(default)]
    unsaved: BTreeSet<String>,
    /// Earlier versions had these names here, each with a hash of its value. It is empty in new runs.
    hashed: BTreeMap<String, u16>,
}

fn is_in(patterns: &str, name: &str) -> bool {
    patterns.split_whitespace().any(|pattern| matches(pattern, name))
}

impl Environment {
    /// Returns the variables of this process, or those that an earlier run had.
    pub fn new(earlier: Option<&Environment>) -> Environment {
        let mut new =
            Environment { saved: earlier.map(|it| it.saved.clone()).unwrap_or_default(), ..Environment::default() };
        for (name, value) in env::vars_os() {
            let (name, value) = (name.to_string_lossy().into_owned(), value.to_string_lossy().into_owned());
            match earlier {
                _ if is_in(VOLATILE, &name) => {}
                Some(earlier) if !earlier.names().any(|known| *known == name) && !is_in(OWN, &name) => {}
                None if is_in(SAVED, &name) => _ = new.saved.insert(name, value),
                _ => _ = new.unsaved.insert(name),
            }
        }
        new
    }

    /// Returns the variables for the programs, with the present values of those that are not saved.
    pub fn variables(&self) -> BTreeMap<std::ffi::OsString, std::ffi::OsString> {
        let saved = self.saved.iter().map(|(name, value)| (name.into(), value.into()));
        let present = self.names().filter_map(|name| Some((name.into(), env::var_os(name)?)));
        // A file that the first run has compiled would change the second one.
        saved.chain(present).chain([("PYTHONDONTWRITEBYTECODE".into(), "1".into())]).collect()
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
        let new = Environment::new(Some(&older));
        assert!(new.hashed.is_empty() && new.variables().contains_key(std::ffi::OsStr::new("PATH")));
        assert_eq!(Vec::from_iter(new.missing_since(&older)), ["GONE_SINCE"]);
    }
}
