//! All settings of a run.

use super::Test;
use serde::{Deserialize, Deserializer, Serialize, de::Error as _};
use serde_json::Value;
use std::ops::{Deref, DerefMut};

/// The settings of the released [`Test`], and all others. It is saved as `test.json`, and goes whole into simulations,
/// replays and the trials of a search. The default of a new field has to mean what runs without that field did.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RunSpec {
    #[serde(flatten, deserialize_with = "through_json")]
    pub base: Test,
}

impl RunSpec {
    /// Gives all settings that a [`Test`] lacks their defaults. To derive one run from another, use [`RunSpec::with`].
    pub fn new(base: Test) -> RunSpec {
        RunSpec::default().with(|_| base)
    }

    pub fn example() -> RunSpec {
        RunSpec::new(Test::example())
    }

    /// Returns a copy with changes to its [`Test`].
    pub fn with(&self, change: impl FnOnce(Test) -> Test) -> RunSpec {
        let mut copy = self.clone();
        copy.base = change(copy.base);
        copy
    }
}

/// By itself, `flatten` cannot read maps whose keys are numbers.
fn through_json<'de, D: Deserializer<'de>>(stored: D) -> Result<Test, D::Error> {
    serde_json::from_value(Value::deserialize(stored)?).map_err(D::Error::custom)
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
}
