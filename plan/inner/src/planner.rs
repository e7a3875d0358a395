//! Reads all files that a test depends on once, and then plans any number of tests from them.

use crate::{
    Options, TestOptions, commands, config,
    planning::{binaries, validated},
    registry, reproduce,
    schedule::ScheduleFile,
    system_defaults::{self, SystemDefaults},
    system_file,
};
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};
use whitewater_engine::{
    nemesis::{self, PlannedFault, Targets},
    system::{Profile, System},
};
use whitewater_model::{
    seed,
    shell::quote,
    test::{Commands, HEALTH, RunSpec, SystemFile, Test},
};

/// A seed that Whitewater chooses has at most nine digits, so that it is easy to read out.
const SEEDS: u64 = 1_000_000_000;

/// The settings that the user has chosen, and their system.
#[derive(Clone)]
pub struct Planner {
    pub system: Arc<dyn System>,
    pub defaults: SystemDefaults,
    /// The names of the settings on the command line, in the configuration file and in the schedule.
    pub chosen: Vec<String>,
    pub(crate) system_file: Option<SystemFile>,
    schedule: Option<ScheduleFile>,
    /// The complete settings of each variant, and of the system without one.
    settings: BTreeMap<Option<String>, Options>,
    /// The reason for each variant that this machine cannot run.
    obstacles: BTreeMap<Option<String>, String>,
}

impl Planner {
    /// # Errors
    /// If a file is invalid. The error is a sentence that names the file, its line and the nearest valid choice.
    pub fn new(options: &Options) -> Result<Planner, String> {
        let mut options = options.clone();
        if options.commands.is_some() {
            let named = options.workload.get_or_insert_with(|| Commands::NAME.to_owned());
            if !named.split(',').any(|name| name.trim() == Commands::NAME) {
                return Err(format!(
                    "--commands cannot be combined with --workload {named}: the commands are the workload"
                ));
            }
        }
        let mut chosen = Vec::from_iter(options.names().map(str::to_owned));
        let drawing = ["nemesis", "skip_faults", "role", "process"].map(str::to_owned);
        if let Some(name) = drawing.iter().find(|name| options.schedule.is_some() && chosen.contains(name)) {
            let option = name.replace('_', "-");
            return Err(format!(
                "--{option} cannot be combined with --schedule, whose faults are injected instead of drawn ones"
            ));
        }
        let schedule = options.schedule.as_deref().map(ScheduleFile::read).transpose();
        let schedule = schedule.map_err(|error| format!("--schedule {error}"))?;
        let mut of_user = schedule.as_ref().map(|schedule| schedule.settings.clone()).unwrap_or_default();
        if let Some(path) = &options.config {
            of_user.extend(config::read(path).map_err(|error| format!("--config {}: {error}", path.display()))?);
        }
        chosen.extend(of_user.keys().cloned());
        let named = options.clone().or(&config::completed([&of_user])?).base.system.unwrap_or_default();
        let (system, system_file) = system_file::chosen(&named)?;
        let defaults = SystemDefaults::of_system(&system.spec().name, system_file.as_ref())?;
        let profile = Profile::flags_of(&*system);
        let of_variant = |variant: Option<String>| {
            let mut of_system = defaults.settings(variant.as_deref());
            if options.transactions.is_some() || [&of_system, &of_user].iter().any(|it| it.contains_key("transactions"))
            {
                of_system.extend(crate::transactions::defaults());
            }
            let mut settings = options.clone().or(&config::completed([&of_system, &of_user])?);
            let lacks_workload = profile.has_server && !profile.has_client && settings.commands.is_none();
            if lacks_workload || settings.workload.as_deref() == Some(HEALTH) {
                settings =
                    options.clone().or(&config::completed([&system_defaults::for_health(), &of_system, &of_user])?);
            }
            Ok((variant, settings))
        };
        let settings = defaults.variants().map(Some).chain([None]).map(of_variant).collect::<Result<_, String>>()?;
        let planner = Planner { system, defaults, chosen, system_file, schedule, settings, obstacles: BTreeMap::new() };
        Ok(Planner { obstacles: planner.find_obstacles(), ..planner })
    }

    fn find_obstacles(&self) -> BTreeMap<Option<String>, String> {
        let choices = self.defaults.choices(self.settings().variant.as_deref());
        let variants = choices.iter().cloned().map(Some).chain(choices.is_empty().then_some(None));
        let obstacle = |variant: Option<String>| {
            let binaries = binaries("--binary", &*self.system, self.settings.get(&variant)?.binary.as_ref()?).ok()?;
            let test = Test { variant, binaries, ..Test::example() };
            let obstacle = self.system.capabilities().startup.obstacle(&test)?;
            Some((test.variant, obstacle))
        };
        variants.filter_map(obstacle).collect()
    }

    /// Returns the named variant, or else the one that the seed chooses among those that can run.
    fn variant(&self, named: Option<&str>, seed: u64) -> Result<Option<String>, String> {
        let first = self.defaults.variant(named, seed)?;
        let Some(obstacle) = self.obstacles.get(&first) else { return Ok(first) };
        let mut others = Vec::from_iter(self.defaults.choices(named).into_iter().map(Some));
        others.retain(|variant| !self.obstacles.contains_key(variant));
        let name = if first.is_some() { "this variant" } else { "this system" };
        others
            .get(seed as usize % others.len().max(1))
            .cloned()
            .ok_or_else(|| format!("{name} cannot run here: {obstacle}"))
    }

    /// Returns the settings that hold unless a variant changes them.
    pub fn settings(&self) -> &Options {
        &self.settings[&None]
    }

    /// Returns the test in which `changes` replace the settings of the user. It has no faults from a schedule.
    ///
    /// # Errors
    /// If a setting is invalid. The error is a sentence that names the option and the nearest valid choice.
    pub fn test(&self, changes: &Options) -> Result<RunSpec, String> {
        let seed = changes.seed.or(self.settings().seed).unwrap_or_else(random_seed);
        let variant = self.variant(changes.variant.as_deref().or(self.settings().variant.as_deref()), seed)?;
        let settings = changes.with(|base| TestOptions { seed: Some(seed), variant: variant.clone(), ..base });
        let mut settings = settings.or(&self.settings[&variant]);
        if settings.workload.as_deref() == Some(Commands::NAME) {
            // A rate that a search has drawn suits requests, and not programs. It chooses a lower one for an application.
            let is_chosen =
                self.chosen.iter().any(|name| name == "rate") || self.defaults.has(variant.as_deref(), "rate");
            let lower = settings
                .rate
                .filter(|rate| (1.0..commands::RATE).contains(rate) && self.system.spec().is_application());
            settings.rate = if is_chosen { self.settings[&variant].rate } else { lower.or(Some(commands::RATE)) };
        }
        let is_group = |name: &String| [registry::ALL, registry::SWARM].contains(&name.as_str());
        let is_chosen = self.chosen.iter().any(|name| name == "nemesis");
        let are_named = is_chosen && !settings.nemesis.iter().flatten().any(is_group);
        let mut test = validated(settings, &*self.system, self.system_file.clone())?;
        if !are_named {
            nemesis::leave_out_exempt(&mut test, &*self.system);
        }
        test.reproduce = self.command(&test, &reproduce::nemeses(&test));
        Ok(test)
    }

    /// Returns that test and the faults to inject: those of the schedule if there is one, or else drawn ones.
    ///
    /// # Errors
    /// As for [`Planner::test`], and if the schedule does not fit the test.
    pub fn plan(&self, changes: &Options) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        let mut test = self.test(changes)?;
        let Some(schedule) = &self.schedule else {
            return drawn(&*self.system, &test).map(|faults| (test, faults));
        };
        let faults = schedule.faults(&test, Targets::Written).map_err(|error| format!("--schedule {error}"))?;
        if let Some(refusal) = nemesis::refusal_of_schedule(&faults, &*self.system) {
            return Err(refusal);
        }
        (test.nemesis, test.skip_faults, test.swarm, test.pacing) =
            (PlannedFault::families(&faults), Vec::new(), false, None);
        (test.role, test.process) = (None, None);
        test.idle_nemeses = schedule.optional_nemeses().map_err(|error| format!("--schedule {error}"))?;
        test.reproduce = self.command(&test, &format!("--schedule {}", quote(&schedule.path)));
        Ok((test, faults))
    }

    /// Returns the greatest number of runs that the schedule asks for.
    ///
    /// # Errors
    /// If the schedule is invalid.
    pub fn runs(&self) -> Result<u32, String> {
        self.schedule.as_ref().map_or(Ok(1), ScheduleFile::runs).map_err(|error| format!("--schedule {error}"))
    }

    /// Plans the run with this number, which differs from the first one only in its seed.
    ///
    /// # Errors
    /// As for [`Planner::plan`].
    pub fn later_run(&self, first: &RunSpec, number: u32) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        let seed = seed::derive(first.seed, &format!("run/{number}")) % SEEDS;
        self.plan(&Options::new(TestOptions {
            seed: Some(seed),
            variant: first.variant.clone(),
            ..TestOptions::default()
        }))
    }

    fn command(&self, test: &RunSpec, faults: &str) -> String {
        let of_schedule = |name: &str| self.schedule.as_ref().is_some_and(|file| file.settings.contains_key(name));
        reproduce::command(test, faults, |name| of_schedule(name) || self.defaults.has(test.variant.as_deref(), name))
    }
}

/// Returns the only test of these options.
///
/// # Errors
/// See [`Planner::new`] and [`Planner::test`].
pub fn test(options: &Options) -> Result<RunSpec, String> {
    Planner::new(options)?.test(&Options::default())
}

/// Returns that test with its faults.
///
/// # Errors
/// See [`Planner::new`] and [`Planner::plan`].
pub fn plan(options: &Options) -> Result<(RunSpec, Vec<PlannedFault>), String> {
    Planner::new(options)?.plan(&Options::default())
}

fn drawn(system: &dyn System, test: &RunSpec) -> Result<Vec<PlannedFault>, String> {
    let faults = nemesis::plan_for(system, test);
    if let Some(fault) = faults.iter().find(|fault| test.skips(fault.kind.name)) {
        return Err(format!("--skip-faults leaves no fault of nemesis {}", fault.kind.family().name));
    }
    if let Some(process) = &test.process
        && !faults.is_empty()
        && faults.iter().all(|fault| fault.parameters.name("process").is_none())
    {
        let able = Vec::from_iter(nemesis::aiming_at_processes().map(|family| family.name)).join(" and ");
        return Err(format!("--process {process}: only the nemeses {able} can hit one process"));
    }
    Ok(faults)
}

fn random_seed() -> u64 {
    let time = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    // The process id distinguishes tests that start at the same moment.
    (time.as_nanos() as u64 ^ u64::from(std::process::id()).rotate_left(20)) % SEEDS
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{collections::BTreeSet, path::Path};
    use toml::Table;

    fn options(words: &str) -> Options {
        Options::parse(words).expect("options of test")
    }

    fn system_with_defaults(folder: &Path) -> String {
        let node = "command = ['a'], ready = 'tcp:1'";
        let text = format!(
            "node = {{ {node} }}\nroles.proxy = {{ {node}, count = 2 }}\nclient = {{ protocol = 'redis', port = 1 }}\n\
             test = {{ nodes = 3, rate = 7, concurrency = 2, recovery = '1m', keep_data = 'never' }}\n\
             variants = {{ small = {{}}, large.test = {{ rate = 8, concurrency = 3 }} }}"
        );
        std::fs::write(folder.join("system.toml"), text).expect("a file");
        folder.join("system.toml").display().to_string()
    }

    #[test]
    fn the_seed_chooses_a_variant_whose_defaults_override_those_of_the_system() {
        let folder = tempfile::tempdir().expect("a folder");
        let system = system_with_defaults(folder.path());
        let planned = |more: &str| test(&options(&format!("--system {system} {more}")));
        let drawn = (0..20).map(|seed| planned(&format!("--seed {seed}")).expect("a plan"));
        let drawn: BTreeSet<_> =
            drawn.map(|test| (test.variant.clone().expect("a variant"), test.concurrency)).collect();
        assert_eq!(drawn, [("large".to_owned(), 3), ("small".to_owned(), 2)].into());
        let named = planned("--variant large --concurrency 4").expect("a plan");
        assert_eq!((named.nodes, named.rate, named.concurrency), (5, Some(8.0), 4));
        assert!(planned("--variant lage").expect_err("a typo").ends_with("did you mean `large`?"));
        assert!(planned("--role prox").expect_err("a typo").ends_with("did you mean `proxy`?"));
        assert!(planned("--nodes 14").expect_err("too many").ends_with("between 1 and 13"));
    }

    #[test]
    fn the_command_that_repeats_a_test_contains_every_setting() {
        let given = options(
            "--system raft --network sandbox --workload set --nemesis kill,pause --nodes 3 --concurrency 4 --rate 0.5 --time-limit 3s \
             --operation-timeout 2s --nemesis-interval 700ms --nemesis-duration 1s100ms --nemesis-intensity 0 \
             --beyond-contract --leave-broken --fail-fast --recovery 9s --election-timeout 200ms..1s --heartbeat 20ms \
             --snapshot-bytes 9000 --reads lease --max-elections 7 --bug stale-read,vote-twice --out elsewhere \
             --binary whitewater=/bin/old --upgrade-to whitewater=/bin/new --skip-faults full,freeze --file-system posix \
             --consistency eventual --deterministic --may-lose-commits --end-after-faults 1s --keep-data failed --process main \
             --start-time 2031-02-03T04:05:06Z --user ordinary --faults-at-start",
        );
        let folder = tempfile::tempdir().expect("a folder");
        let described = options(&format!(
            "--system {} --variant large --role proxy --recovery 20s --keep-data always --value-bytes 1KiB",
            system_with_defaults(folder.path())
        ));
        let (machine, driver) = (folder.path().join("machine.toml"), folder.path().join("commands/parallel_driver_a"));
        let commands = driver.parent().expect("a folder");
        std::fs::write(&machine, "").and(std::fs::create_dir(commands)).expect("files");
        std::fs::copy("/bin/true", &driver).expect("a program");
        let scripted =
            options(&format!("--system {} --commands {} --require-assertions", machine.display(), commands.display()));
        let [sql, plain_sql] =
            ["merge,trigger", "none"].map(|it| options(&format!("--system postgres --features {it}")));
        for name in ["schema.sql", "read.sql"] {
            std::fs::write(folder.path().join(name), "SELECT 1").expect("a file");
        }
        let own_sql =
            options(&format!("--system postgres --variant read-committed --transactions {}", folder.path().display()));
        let mut names = Table::try_from(&given).expect("settings");
        names.extend(Table::try_from(&own_sql).expect("settings"));
        names.extend(Table::try_from(&sql).expect("settings"));
        names.extend(Table::try_from(&scripted).expect("settings"));
        names.extend(Table::try_from(&described).expect("settings"));
        let names: BTreeSet<&str> = names.keys().map(String::as_str).collect();
        // Only the file of a saved test has cases, and its command names that file.
        assert_eq!(names, config::names().filter(|name| !name.ends_with("cases")).collect());

        let all = options("--system etcd --nemesis all --upgrade-to etcd=/bin/new");
        for given in [
            given,
            described,
            scripted,
            sql,
            plain_sql,
            own_sql,
            all,
            options("--nemesis none --upgrade-to whitewater=/bin/new"),
            options(""),
        ] {
            let first = test(&given).expect("a plan");
            let (_, words) = first.reproduce.split_once(" test ").expect("a command");
            let second = test(&options(words)).expect("a plan");
            assert_eq!(second.with(|base| Test { out: first.out.clone(), ..base }), first);
        }
    }

    #[test]
    fn faults_that_cannot_be_skipped_are_refused() {
        for (words, expected) in [
            ("--nemesis disk --skip-faults fail-snyc", "did you mean `fail-sync`?"),
            ("--nemesis all --skip-faults kill", "this is a whole nemesis"),
            ("--nemesis power --skip-faults whole,torn,subset", "leaves no fault of nemesis power"),
            ("--schedule faults.toml --skip-faults full", "--skip-faults cannot be combined with --schedule"),
        ] {
            let error = plan(&options(words)).expect_err(words);
            assert!(error.contains(expected), "{words}: {error}");
        }
    }

    #[test]
    fn the_command_line_overrides_the_file_which_overrides_the_defaults() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("settings.toml");
        std::fs::write(&file, "nodes = 3\nrate = 7\nfail_fast = true\ntime_limit = 1.5").expect("a file");
        let test = test(&options(&format!("--nodes 4 --leave-broken --config {}", file.display()))).expect("a plan");
        assert_eq!((test.nodes, test.rate, test.time_limit_ms, test.concurrency), (4, Some(7.0), 1500, 10));
        assert_eq!((test.fail_fast, test.leave_broken, test.beyond_contract), (true, true, false));
    }
}
