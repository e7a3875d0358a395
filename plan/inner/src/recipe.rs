//! The recipes for finding the seeded bugs, from `bugs.toml`.

use crate::{Options, schedule};
use serde::Deserialize;
use serde_json::json;
use std::path::Path;
use whitewater_engine::nemesis::{PlannedFault, Targets};
use whitewater_model::{
    shell::quote,
    test::{NetworkKind, RunSpec},
};

const RECIPES: &str = include_str!("bugs.toml");

/// The default workload of a test.
const REGISTER: &str = "register";

/// A way to find a bug.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Recipe {
    /// The name of the bug.
    pub bug: String,
    /// Options of `test` as on the command line, without the bug and the seed.
    pub options: String,
    /// Whether the bug makes the cluster miss a gate, such as availability, and violates no safety property. For other
    /// bugs, a missed gate proves nothing, because the machine may have been busy.
    #[serde(default)]
    pub gate: bool,
    /// The faults, in the format of a schedule. If the list is empty, the options determine the faults.
    #[serde(default)]
    pub faults: Vec<serde_json::Value>,
}

/// Returns all recipes in the order of the table.
pub fn recipes() -> Vec<Recipe> {
    #[derive(Deserialize)]
    struct Table {
        recipe: Vec<Recipe>,
    }
    toml::from_str::<Table>(RECIPES).expect("the table of bugs is well-formed: a test reads it").recipe
}

impl Recipe {
    /// Returns whether another recipe has the same options and faults. The runs of correct nodes are then shared.
    pub fn is_like(&self, other: &Recipe) -> bool {
        self.options == other.options && self.faults == other.faults
    }

    /// Returns the test and its faults, with the bug or without it.
    ///
    /// # Errors
    /// If the recipe is invalid. The error is a sentence that describes the problem.
    pub fn run_spec(&self, has_bug: bool, seed: u64, out: &Path) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        let mut options = self.test_options()?;
        options.seed = Some(seed);
        options.out = Some(out.to_owned());
        options.bug = has_bug.then(|| vec![self.bug.clone()]);
        if self.faults.is_empty() {
            return crate::plan(&options);
        }
        let mut test = crate::test(&options)?;
        let faults = schedule::parse(self.schedule(), &test, Targets::Written)?;
        test.nemesis = PlannedFault::families(&faults);
        test.reproduce = crate::reproduce(&test, &format!("--schedule {}", quote(self.file(out))));
        Ok((test, faults))
    }

    /// Writes the schedule, if the recipe has one, to the file that the command for reproducing a run names.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn save_schedule(&self, out: &Path) -> std::io::Result<()> {
        if self.faults.is_empty() {
            return Ok(());
        }
        let text = toml::to_string(&self.schedule()).map_err(std::io::Error::other)?;
        std::fs::write(self.file(out), text)
    }

    fn file(&self, out: &Path) -> std::path::PathBuf {
        out.join(format!("{}.toml", self.bug))
    }

    /// Returns the name of the workload.
    pub fn workload(&self) -> String {
        self.test_options().ok().and_then(|options| options.base.workload).unwrap_or_else(|| REGISTER.to_owned())
    }

    /// Returns the options that say where the nodes run, each after a space, unless they have their defaults.
    pub fn world(&self) -> String {
        let options = self.test_options().unwrap_or_default();
        let network = (options.network == Some(NetworkKind::Sandbox)).then_some(" --network sandbox");
        network.into_iter().chain(options.deterministic.then_some(" --deterministic")).collect()
    }

    /// Returns a short description of the faults, followed by the workload if it is not `register`.
    pub fn nemesis(&self) -> String {
        let workload = self.workload();
        let clients = if workload == REGISTER { String::new() } else { format!(" (`{workload}`)") };
        self.faults_in_words() + &clients
    }

    fn faults_in_words(&self) -> String {
        let point = self.faults.iter().find_map(|fault| fault.get("point")?.as_str());
        match (self.faults.len(), point) {
            (0, _) => self.test_options().ok().and_then(|options| options.base.nemesis).unwrap_or_default().join(","),
            (1, None) => "a written schedule (1 fault)".to_owned(),
            (count, None) => format!("a written schedule ({count} faults)"),
            (count, Some(point)) => format!("a written schedule ({count} faults) with the crash point `{point}`"),
        }
    }

    fn schedule(&self) -> serde_json::Value {
        json!({"version": 1, "faults": self.faults})
    }

    fn test_options(&self) -> Result<Options, String> {
        Options::parse(&self.options).map_err(|error| format!("the recipe for {}: {error}", self.bug))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry;

    #[test]
    fn every_recipe_can_be_carried_out() {
        let bugs = registry::bugs();
        for recipe in recipes() {
            assert!(bugs.find("bug", &recipe.bug).is_ok(), "{}", recipe.bug);
            let (test, faults) = recipe.run_spec(true, 1, Path::new("runs")).expect("a plan");
            assert_eq!(test.bugs, [recipe.bug.as_str()]);
            assert!(!recipe.nemesis().is_empty() && (!faults.is_empty() || recipe.nemesis() == registry::NONE));
            assert_eq!(test.workload, recipe.workload());
            assert!(recipe.run_spec(false, 1, Path::new("runs")).expect("a plan").0.bugs.is_empty());
        }
    }

    #[test]
    fn a_written_schedule_is_part_of_the_command_that_reproduces() {
        let folder = tempfile::tempdir().expect("a folder");
        let text = "bug = \"vote-twice\"\noptions = \"--time-limit 2s\"\n\
                    [[faults]]\nnemesis = \"kill\"\ntarget = \"leader\"\nstart = \"1s\"\nduration = 0.5\n";
        let recipe: Recipe = toml::from_str(text).expect("a recipe");
        let (test, faults) = recipe.run_spec(true, 1, folder.path()).expect("a plan");
        assert_eq!((test.nemesis.clone(), faults.len()), (vec!["kill".to_owned()], 1));
        recipe.save_schedule(folder.path()).expect("a file");
        let file = folder.path().join("vote-twice.toml");
        assert!(test.reproduce.contains(&format!("--schedule {}", file.display())), "{}", test.reproduce);
        let options =
            Recipe { options: format!("{} --schedule {}", recipe.options, file.display()), faults: vec![], ..recipe };
        assert_eq!(
            options.run_spec(true, 1, folder.path()).expect("a plan").1,
            faults,
            "and the file has the same faults"
        );
        let wrong = Recipe { options: "--nemesys kill".to_owned(), ..options };
        assert!(wrong.run_spec(true, 1, folder.path()).expect_err("it is wrong").contains("--nemesys"));
    }
}
