//! A folder of executable files as a workload. Their names are those of the test templates of Antithesis.

use crate::seed;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commands {
    /// An absolute path.
    pub folder: PathBuf,
    /// The names of the files, in order.
    pub names: Vec<String>,
}

/// When a command runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandKind {
    First,
    Parallel,
    Serial,
    Singleton,
    Anytime,
    Finally,
    Eventually,
}

impl CommandKind {
    /// The prefix of files that only other commands run.
    #[doc(hidden)]
    pub const HELPER: &str = "helper_";

    /// Returns whether a name marks a helper, a hidden file or a backup.
    #[doc(hidden)]
    pub fn is_ignored(name: &str) -> bool {
        name.starts_with(CommandKind::HELPER) || name.starts_with('.') || name.ends_with('~')
    }

    pub const PREFIXES: [(&str, CommandKind); 7] = [
        ("first_", CommandKind::First),
        ("parallel_driver_", CommandKind::Parallel),
        ("serial_driver_", CommandKind::Serial),
        ("singleton_driver_", CommandKind::Singleton),
        ("anytime_", CommandKind::Anytime),
        ("finally_", CommandKind::Finally),
        ("eventually_", CommandKind::Eventually),
    ];
    pub const DRIVERS: &[CommandKind] = &[CommandKind::Parallel, CommandKind::Serial, CommandKind::Singleton];
    pub const CHECKS: &[CommandKind] = &[CommandKind::Anytime, CommandKind::Finally, CommandKind::Eventually];

    pub fn of(name: &str) -> Option<CommandKind> {
        CommandKind::PREFIXES.iter().find(|(prefix, _)| name.starts_with(prefix)).map(|(_, kind)| *kind)
    }

    /// Returns whether a command has one of these kinds.
    pub fn is(name: &str, kinds: &[CommandKind]) -> bool {
        CommandKind::of(name).is_some_and(|kind| kinds.contains(&kind))
    }
}

impl Commands {
    /// The name of the workload, and of its checker.
    pub const NAME: &str = "commands";
    /// The beginning of the property that a failed command violates. Its name follows.
    #[doc(hidden)]
    pub const PROPERTY: &str = "Success of ";
    /// The beginning of the name of each situation that counts the successes of a command.
    pub const SITUATION: &str = crate::checker::SituationKind::COMMAND;

    pub fn of(&self, kinds: &[CommandKind]) -> Vec<&str> {
        self.names.iter().map(String::as_str).filter(|name| CommandKind::is(name, kinds)).collect()
    }

    /// Returns the command of these kinds that a seed chooses.
    pub fn one_of(&self, kinds: &[CommandKind], seed: u64) -> Option<&str> {
        let all = self.of(kinds);
        Some(all[seed::derive(seed, all.first()?) as usize % all.len()])
    }
}
