//! All settings of a run.

use super::{Ability, Test};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use serde_json::value::RawValue;
use std::{
    collections::BTreeMap,
    ops::{Deref, DerefMut},
    path::PathBuf,
};

const SHORT_LOAD_MS: u64 = 1000;
/// Operations a second. With fewer, so short a load may lack a kind of operation, and the run would prove nothing.
const SHORT_LOAD_RATE: f64 = 100.0;

/// The settings of the released [`Test`], and all others. It is saved as `test.json`, and goes whole into simulations,
/// replays and the trials of a search. The default of a new field has to mean what runs without that field did.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, remote = "Self")]
pub struct RunSpec {
    #[serde(flatten, skip_deserializing)]
    pub base: Test,
    /// Set in a control run, which has to show how well these work after its workload.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub abilities_to_repeat: Vec<Ability>,
    /// Set in a run that has to show what the last checks may hide. The load goes on right after the faults, and the scripts
    /// that check come after it. A system's own check is left out, because its history lacks that load.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub postpones_last_checks: bool,
    /// Set in a replay for `explain`, which needs them even if the run is valid.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub saves_file_operations: bool,
    /// A cued trial goes on with this seed from the start of its workload, so that runs with one start differ.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub branch_seed: Option<u64>,
    /// Whether the programs of a simulation may use only one CPU. Their runtimes then make fewer system calls.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_one_cpu: bool,
    /// The names of the [features](crate::features) that the run uses, in alphabetical order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub features: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transactions: Option<Transactions>,
    /// The text of each failed interleaving or small case that this run tries again.
    #[serde(alias = "sql_cases", skip_serializing_if = "Vec::is_empty")]
    pub cases: Vec<String>,
    /// The constructs of each interleaving that has crashed the server in an earlier trial of a search.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub known_crashes: Vec<Vec<String>>,
    #[serde(skip_serializing_if = "SetupUse::is_own")]
    pub setups: SetupUse,
    /// The folder with the kept results of the nodes' setups, as the runner sees it.
    #[serde(skip)]
    pub kept_setups: Option<PathBuf>,
    /// The nemeses that need no effect: those that had none in the failure that this run replays, or those that its schedule
    /// calls optional. It is no input of a simulation.
    #[serde(skip)]
    pub idle_nemeses: Vec<String>,
}

/// The user's own transactions for a SQL database.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Transactions {
    pub folder: PathBuf,
    /// The text of each file, by its name.
    pub files: BTreeMap<String, String>,
}

/// Where the data that a system file's `setup` writes comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SetupUse {
    /// Each node runs its setup.
    #[default]
    Own,
    /// A node gets the data of another run, if its setup allows that.
    Kept,
    /// The run only makes that data.
    Saving,
    /// The same, with other values for all that differs between a copy and its original: the addresses of the nodes, the
    /// inode numbers, and the times of change.
    Varied,
}

impl SetupUse {
    fn is_own(&self) -> bool {
        *self == SetupUse::Own
    }
}

impl RunSpec {
    /// Gives all settings that a [`Test`] lacks their defaults. To derive one run from another, use [`RunSpec::with`].
    pub fn new(base: Test) -> RunSpec {
        RunSpec::default().with(|_| base)
    }

    pub fn example() -> RunSpec {
        RunSpec::new(Test::example())
    }

    /// Returns the test that tries these stored cases. They run after the load, so that can be short.
    pub fn with_only_cases(&self, cases: Vec<String>) -> RunSpec {
        let rate = self.rate.map(|rate| if rate > 0.0 { rate.max(SHORT_LOAD_RATE) } else { rate });
        let test =
            self.with(|base| Test { time_limit_ms: SHORT_LOAD_MS, rate, nemesis: Vec::new(), pacing: None, ..base });
        RunSpec { cases, features: Vec::new(), ..test }
    }

    /// Returns a copy with changes to its [`Test`].
    pub fn with(&self, change: impl FnOnce(Test) -> Test) -> RunSpec {
        let mut copy = self.clone();
        copy.base = change(copy.base);
        copy
    }
}

impl Serialize for RunSpec {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        RunSpec::serialize(self, serializer)
    }
}

/// Reads the JSON twice. `flatten` would lose the line of an error, and cannot read maps whose keys are numbers.
impl<'de> Deserialize<'de> for RunSpec {
    fn deserialize<D: Deserializer<'de>>(stored: D) -> Result<RunSpec, D::Error> {
        let json = Box::<RawValue>::deserialize(stored)?;
        let base = serde_json::from_str(json.get()).map_err(D::Error::custom)?;
        let mut spec = RunSpec::deserialize(&*json).map_err(D::Error::custom)?;
        spec.base = base;
        Ok(spec)
    }
}

impl Deref for RunSpec {
    type Target = Test;

    fn deref(&self) -> &Test {
        &self.base
    }
}

impl DerefMut for RunSpec {
    fn deref_mut(&mut self) -> &mut Test {
        &mut self.base
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::{KnownCase, Walk};

    #[test]
    fn a_test_and_a_run_spec_read_the_files_of_each_other() {
        let walk = Walk { known: [(7, KnownCase::default())].into(), ..Walk::default() };
        let test = Test { walk: Some(walk), seed: u64::MAX, rate: Some(0.1), ..Test::example() };
        let spec: RunSpec = serde_json::from_str(&serde_json::to_string(&test).unwrap()).unwrap();
        assert_eq!(spec, RunSpec::new(test.clone()));
        assert_eq!(serde_json::from_str::<Test>(&serde_json::to_string(&spec).unwrap()).unwrap(), test);
        assert!(serde_json::from_str::<RunSpec>("{}").unwrap_err().to_string().contains("missing field `version`"));
    }

    #[test]
    fn an_error_names_its_line() {
        let error = serde_json::from_str::<RunSpec>("{\n\"nodes\": null,\n\"seed\": 1\n}").unwrap_err();
        assert_eq!(error.to_string(), "invalid type: null, expected usize at line 2 column 13");
    }
}
