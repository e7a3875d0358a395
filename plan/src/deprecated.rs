//! Items that only earlier releases documented. See docs/reference/compatibility.md.

use harness::{
    checker::Results,
    nemesis::{PlannedFault, Targets},
    released::{SystemAdapter, released_workload},
    search::Variants,
    series::Proposal,
    system::System,
    test::Test,
    workload::Workload,
};
use std::path::{Path, PathBuf};
use whitewater_model::test::RunSpec;
use whitewater_plan::{self as inner, Options, TestOptions};

pub use inner::{
    CONCURRENCY_MAX, PROGRAM_VERSION, check, host, maelstrom, option, program, recipe, start_command, system_defaults,
    times, toml_text, within,
};

pub fn matrix(options: &TestOptions, times: u32) -> Result<Vec<Proposal>, String> {
    Ok(inner::matrix(&Options::new(options.clone()), times)?.into_iter().map(Proposal::from).collect())
}

pub fn reproduce(test: &Test, faults: &str) -> String {
    inner::reproduce(&RunSpec::new(test.clone()), faults)
}

pub fn with_baseline(test: &Test, baseline: &[String]) -> Result<TestOptions, String> {
    Ok(inner::with_baseline(&RunSpec::new(test.clone()), baseline)?.base)
}

pub mod bugs {
    use super::*;
    pub use inner::bugs::{Row, Runs, exit, table};

    pub fn blind_options(bug: &str) -> Result<TestOptions, String> {
        Ok(inner::bugs::blind_options(bug)?.base)
    }
}

pub mod fault_words {
    use super::*;

    pub fn parse(words: &str, random: u64, test: &Test, system: &dyn System) -> Result<PlannedFault, String> {
        inner::fault_words::parse(words, random, &RunSpec::new(test.clone()), &SystemAdapter::new(system))
    }
}

pub mod promise {
    use super::*;
    pub use inner::promise::{checker_of, chosen, named};

    pub fn workload(test: &Test) -> Option<Box<dyn Workload>> {
        inner::promise::workload(&RunSpec::new(test.clone())).map(released_workload)
    }
}

pub mod recorded {
    use super::*;

    pub struct Recorded {
        pub folder: PathBuf,
        pub test: Test,
        original: inner::recorded::Recorded,
    }

    impl Recorded {
        pub fn read(named: &Path, out: Option<&Path>) -> Result<Recorded, String> {
            let original = inner::recorded::Recorded::read(named, out)?;
            Ok(Recorded { folder: original.folder.clone(), test: original.test.base.clone(), original })
        }

        pub fn again(&self, targets: Targets) -> Result<(Test, Vec<PlannedFault>), String> {
            self.inner().again(targets).map(|(test, faults)| (test.base, faults))
        }

        pub fn plan(&self, targets: Targets) -> Result<Vec<PlannedFault>, String> {
            self.inner().plan(targets)
        }

        pub fn results(&self) -> Result<&Results, String> {
            self.original.results()
        }

        /// The caller may have changed the public fields.
        fn inner(&self) -> inner::recorded::Recorded {
            let mut recorded = self.original.clone();
            recorded.folder = self.folder.clone();
            recorded.test.base = self.test.clone();
            recorded
        }
    }
}

pub mod search {
    use super::*;
    pub use inner::search::{read_accepted, write_accepted};

    pub fn variants(options: &TestOptions) -> Result<Variants, String> {
        let variants = inner::search::variants(&Options::new(options.clone()))?;
        Ok(Variants { spaces: variants.spaces.into_iter().map(Into::into).collect(), left_out: variants.left_out })
    }
}
