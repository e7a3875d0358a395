//! How the files of [`Test::commands`](crate::test::Test::commands) run against a system.

use serde::Deserialize;
use std::time::Duration;

#[derive(Clone, Debug)]
pub struct CommandRules {
    /// The role on whose nodes they run; `None` for beside the nodes, where no fault kills them.
    pub on: Option<String>,
    /// How long a command may take while there are no faults.
    pub timeout: Duration,
    pub endings: Endings,
}

/// How many of the commands `finally_` and `eventually_` a run has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Endings {
    #[default]
    All,
    /// For commands that change what another one would check.
    One,
}

impl Default for CommandRules {
    fn default() -> CommandRules {
        CommandRules { on: None, timeout: Duration::from_secs(60), endings: Endings::All }
    }
}
