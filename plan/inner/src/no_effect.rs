//! Warnings about options and keys that are valid, but change nothing in the tests of a command.

use crate::{Options, TestOptions, config, promise, system_source, times, toml_text};
use std::time::Duration;
use toml::Table;
use whitewater_engine::{
    nemesis::{Family, FaultKind, Need},
    system::{Profile, System},
};
use whitewater_model::{
    checker::Durability,
    disk::FileSystem,
    test::{RunSpec, SystemFile},
};
use whitewater_systems::described::Description;

/// Prints a warning for each setting of the user that has no effect in any of these tests, which have one system.
///
/// The settings in a schedule or in the system's file get none: they serve many commands.
pub fn warn(given: &Options, tests: &[&RunSpec]) {
    for sentence in sentences(given, tests) {
        eprintln!("warning: {sentence}");
    }
}

/// Returns the warnings that [`warn`] prints.
pub fn sentences(given: &Options, tests: &[&RunSpec]) -> Vec<String> {
    let keys = tests.first().and_then(|test| test.system_file.as_ref()).map(of_keys).unwrap_or_default();
    [of_settings(given, tests), keys].concat()
}

/// As [`warn`], for a command that repeats a run, and can change only this setting.
pub fn warn_of_file_system(file_system: Option<FileSystem>, test: &RunSpec) {
    let given = Options::new(TestOptions { file_system, ..TestOptions::default() });
    for sentence in of_settings(&given, &[test]) {
        eprintln!("warning: {sentence}");
    }
}

fn of_settings(given: &Options, tests: &[&RunSpec]) -> Vec<String> {
    let Some(Ok(system)) = tests.first().map(|test| crate::system_file::system(test)) else { return Vec::new() };
    let mut sentences = Vec::new();
    for name in chosen(given) {
        let reason = |test: &&RunSpec| {
            let profile = system.profile(test);
            Context { test, system: &*system, profile, has_schedule: given.schedule.is_some() }.reason(&name)
        };
        if let Some(reasons) = tests.iter().map(reason).collect::<Option<Vec<_>>>() {
            sentences.push(format!("--{} has no effect {}", name.replace('_', "-"), reasons[0]));
        }
    }
    sentences
}

/// Returns the names of the settings on the command line, and of those that `--config` changes. Such a file may have all
/// the defaults.
fn chosen(given: &Options) -> Vec<String> {
    let mut names = Vec::from_iter(given.names().map(str::to_owned));
    let file: Table = given.config.as_deref().and_then(|path| config::read(path).ok()).unwrap_or_default();
    for (name, value) in file {
        let default = config::DEFAULTS.get(&name).map_or("", String::as_str);
        if config::written(value) != default && !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

fn of_keys(file: &SystemFile) -> Vec<String> {
    // A file for Maelstrom is no description.
    let Ok(description) = toml_text::parse::<Description>(&file.text) else { return Vec::new() };
    let keys = description.keys_without_effect(&file.text).into_iter();
    let mut sentences = Vec::from_iter(keys.map(|key| toml_text::at(&file.text, &key.path, &key.sentence)));
    sentences.extend(system_source::translate(&file.path).into_iter().flat_map(|source| source.warnings));
    sentences.iter().map(|sentence| format!("{}: {sentence}", file.path.display())).collect()
}

struct Context<'a> {
    test: &'a RunSpec,
    system: &'a dyn System,
    profile: Profile,
    has_schedule: bool,
}

impl Context<'_> {
    /// Returns the words after `has no effect`, if that is so for this setting.
    fn reason(&self, setting: &str) -> Option<&'static str> {
        let Context { test, profile, has_schedule, .. } = self;
        let has_faults = !test.nemesis.is_empty();
        let has_commands = test.commands.is_some();
        let reads_at_leader = !test.has_stale_reads() && !test.reads_at_any_node();
        Some(match setting {
            "start_time" | "user" if !test.deterministic => "without --deterministic",
            "election_timeout" | "heartbeat" | "snapshot_bytes" if !profile.takes_tuning => {
                "on the nodes of this system, which have their own settings"
            }
            "rate" | "concurrency" | "operation_timeout" | "reads" if test.checks_only_health() => "on health checks",
            "reads" if has_commands => "on commands",
            "reads" if reads_at_leader && !profile.has_seeded_bugs => "here: only the built-in store has this mode",
            "operation_timeout" if has_commands => "on commands; `timeout` in [commands] limits them",
            "may_lose_commits" if !self.has_checker(Durability::NAME) => {
                "here: this workload and promise do not have the checker `durability`"
            }
            // The command that repeats a run always names the interval.
            "nemesis_interval" if Duration::from_millis(test.nemesis_interval_ms) == times::NEMESIS_INTERVAL => {
                return None;
            }
            "nemesis" | "nemesis_interval" | "nemesis_duration" | "skip_faults" | "role" | "process"
                if *has_schedule =>
            {
                "with --schedule, whose faults are not drawn"
            }
            "nemesis_interval" | "nemesis_duration" | "nemesis_intensity" | "role" | "process" | "beyond_contract"
            | "leave_broken" | "faults_at_start"
                if !has_faults =>
            {
                "without faults"
            }
            "skip_faults" if !test.swarm && !self.kinds().any(|kind| test.skips(kind.name)) => {
                "here: the nemeses have no such faults"
            }
            "upgrade_to" if !self.kinds().any(|kind| kind.needs == Need::NewProgram) => {
                "without a fault that upgrades a node"
            }
            "file_system" if !test.swarm && !self.kinds().any(|kind| kind.follows_file_system(self.system, test)) => {
                "without a fault that loses unsynced data of a disk that Whitewater serves"
            }
            _ => return None,
        })
    }

    fn kinds(&self) -> impl Iterator<Item = &'static FaultKind> {
        self.test.nemesis.iter().filter_map(|name| Family::find(name)).flat_map(|family| family.kinds).copied()
    }

    fn has_checker(&self, name: &str) -> bool {
        promise::workload(self.test).is_some_and(|workload| workload.checkers().iter().any(|it| it.name() == name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warnings(words: &str) -> Vec<String> {
        let given = Options::parse(words).expect("options");
        of_settings(&given, &[&crate::test(&given).expect("a test")])
    }

    #[test]
    fn an_option_gets_a_warning_only_where_it_has_no_effect() {
        for (option, without_effect, with_effect) in [
            ("--user root", "", "--deterministic"),
            ("--heartbeat 20ms", "--system nats", "--system etcd"),
            ("--reads lease", "--system etcd", ""),
            ("--may-lose-commits", "", "--workload append"),
            ("--nemesis-interval 3s", "--nemesis none", ""),
            ("--leave-broken", "--nemesis none", ""),
            ("--skip-faults fail-sync", "", "--nemesis disk"),
            ("--file-system posix", "--system etcd", "--system etcd --nemesis power"),
            ("--file-system posix", "--nemesis power", "--system raft-black-box --nemesis power"),
        ] {
            let said = warnings(&format!("{option} {without_effect}"));
            let name = option.split(' ').next().expect("a name");
            assert!(said.len() == 1 && said[0].starts_with(&format!("{name} has no effect")), "{option}: {said:?}");
            assert_eq!(warnings(&format!("{option} {with_effect}")), [""; 0]);
        }
    }

    #[test]
    fn a_key_gets_a_warning_only_where_it_has_no_effect() {
        let count = |lines: &str| {
            let text = format!("node.command = ['db']\nnode.ready = 'tcp:1'\n{lines}");
            toml_text::parse::<Description>(&text).expect("a description");
            of_keys(&SystemFile { path: "db.toml".into(), text }).len()
        };
        for (key, use_of_it) in [
            ("node.join_command = ['db']", "members = { add = ['a'], remove = ['b'] }"),
            ("node.peers = '{name}'", "node.setup = ['init', '{peers}']"),
            ("variants.small.size = 1", "node.setup = ['init', '{variant:size}']"),
            ("logs.allowed = ['a']\nlogs.crashes = 'allow'", "logs.violations = ['b']"),
        ] {
            assert_eq!([count(key), count(&format!("{key}\n{use_of_it}"))], [1, 0], "{key}");
        }
    }
}
