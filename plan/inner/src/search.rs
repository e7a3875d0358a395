//! The tests and the files of a search. [`whitewater_search::search`] decides which tests it needs.

use crate::{
    CONCURRENCY_MAX, Options, Planner, TestOptions,
    config::{Span, SpanRange},
    moved::move_project,
    promise,
    recorded::Recorded,
    registry, schedule, toml_text,
};
use node::server::ByteSize;
use std::{fs, path::Path, rc::Rc, time::Duration};
use whitewater_engine::{
    client::ReadConsistency,
    nemesis::{PlannedFault, Round, Targets},
    runner::offered,
};
use whitewater_model::{
    store::read_text,
    test::{HEALTH, RunSpec, Test},
};
use whitewater_search::search::{self, Accepted, Finding, Settings, Space, TestRules, Variants};

/// The settings of a system's file that a search keeps. The system may not work with another number of nodes, or survive
/// other faults.
const LIMITS: [&str; 7] =
    ["nodes", "role", "process", "nemesis_intensity", "upgrade_to", "leave_broken", "faults_at_start"];

/// Returns the variants of the system that these options fit.
///
/// # Errors
/// If an option is invalid, or fits no variant.
pub fn variants(given: &Options) -> Result<Variants, String> {
    if given.schedule.is_some() {
        return Err("--schedule: a search draws its own faults; `test` runs a schedule".to_owned());
    }
    let planner = Rc::new(Planner::new(given)?);
    if planner.settings().transactions.is_some() {
        return Err("--transactions: `test` already tries each order of them, so a search would add nothing".to_owned());
    }
    let names = planner.defaults.choices(planner.settings().variant.as_deref());
    let space =
        |variant, seed| VariantPlanner { planner: Rc::clone(&planner), variant }.space(seed, given.workload.as_deref());
    if names.is_empty() {
        return Ok(Variants { spaces: vec![space(None, None)?], left_out: Vec::new() });
    }
    let (mut spaces, mut left_out) = (Vec::<Space>::new(), Vec::new());
    for name in names {
        match space(Some(name.clone()), spaces.first().map(|first| first.usual.seed)) {
            Ok(space) => spaces.push(space),
            Err(error) => left_out.push((name, error)),
        }
    }
    let has_others = spaces.len() > 1;
    spaces.iter_mut().for_each(|space| space.has_others = has_others);
    if spaces.is_empty() { Err(left_out.swap_remove(0).1) } else { Ok(Variants { spaces, left_out }) }
}

struct VariantPlanner {
    planner: Rc<Planner>,
    variant: Option<String>,
}

impl VariantPlanner {
    /// Returns what a search may vary. `named` has the workloads on the command line, separated by commas.
    fn space(self, seed: Option<u64>, named: Option<&str>) -> Result<Space, String> {
        let with = |workload: Option<&str>| {
            let workload = workload.map(str::to_owned);
            self.planner.test(&Options::new(TestOptions {
                workload,
                seed,
                variant: self.variant.clone(),
                ..TestOptions::default()
            }))
        };
        let workloads = registry::WORKLOADS;
        let all = || workloads.iter().map(|(name, _)| name).filter(|name| *name != HEALTH);
        // The default workload may not fit the promise.
        let usual = with(named.and_then(|names| names.split(',').next()))
            .or_else(|error| all().filter(|_| named.is_none()).find_map(|name| with(Some(name)).ok()).ok_or(error))?;
        let system = self.planner.system.clone();
        let reads = |name: &str| {
            let workload = promise::workload(&with(Some(name))?).ok_or("the workload has no constructor")?;
            offered(workload, &*system).map(|workload| workload.reads())
        };
        let reads_anywhere = system.profile(&usual).offers_any_reads;
        let is_promised = |reads| reads == ReadConsistency::Leader || reads_anywhere;
        // The features vary the operations of such a system, and its usual workload has all that they need.
        let has_features = !system.profile(&usual).features.is_empty();
        let is_fixed = !search::Planner::is_free(&self, "workload") || !usual.has_clients() || has_features;
        let workloads = match named.or(is_fixed.then_some(&usual.workload)) {
            Some(names) => {
                names.split(',').map(|name| reads(name).map(|_| name.trim().to_owned())).collect::<Result<_, _>>()?
            }
            None => all().filter(|name| reads(name).is_ok_and(is_promised)).map(str::to_owned).collect(),
        };
        Space::new(Box::new(self), usual, system, workloads)
    }
}

impl search::Planner for VariantPlanner {
    fn is_free(&self, setting: &str) -> bool {
        let Planner { chosen, defaults, .. } = &*self.planner;
        let is_limit = LIMITS.contains(&setting) && defaults.has(self.variant.as_deref(), setting);
        !is_limit && !chosen.iter().chain(defaults.set_by(self.variant.as_deref())).any(|name| name == setting)
    }

    fn plan(&self, drawn: Settings) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        let time = Duration::from_millis;
        let where_free = Options::new(TestOptions {
            nemesis_interval: drawn.nemesis_interval.map(Span),
            nodes: drawn.nodes,
            concurrency: drawn.clients.map(|clients| clients.min(CONCURRENCY_MAX)),
            rate: drawn.rate,
            reads: drawn.reads,
            election_timeout: drawn.election_timeout_ms.map(|(least, most)| SpanRange(time(least), time(most))),
            snapshot_bytes: drawn.snapshot_bytes.map(ByteSize),
            value_bytes: drawn.value_bytes.map(ByteSize),
            ..TestOptions::default()
        });
        let has_faults = !drawn.nemeses.is_empty();
        let changes = where_free.only(|name| self.is_free(name)).with(|base| TestOptions {
            variant: self.variant.clone(),
            seed: Some(drawn.seed),
            workload: drawn.workload,
            nemesis: Some(if has_faults { drawn.nemeses } else { vec![registry::NONE.to_owned()] }),
            time_limit: drawn.time_limit.map(Span),
            ..base
        });
        if has_faults { self.planner.plan(&changes) } else { Ok((self.planner.test(&changes)?, Vec::new())) }
    }

    fn recorded(&self, run: &Path) -> Result<(RunSpec, Round), String> {
        let mut recorded = Recorded::read(run, None)?;
        // A search may be resumed in another checkout.
        if let Some(file) = &self.planner.system_file {
            move_project(&mut recorded.test, &file.path);
        }
        let (test, faults) =
            recorded.again(if recorded.test.deterministic { Targets::Recorded } else { Targets::Anew })?;
        let length = Duration::from_millis(test.time_limit_ms);
        Ok((test.with(|base| Test { replay_of: None, ..base }), Round { faults, length }))
    }

    fn test_file(
        &self,
        comment: &str,
        test: &RunSpec,
        rounds: (&Round, u32),
        rules: &TestRules,
    ) -> Result<String, String> {
        schedule::with_rules(comment, test, rounds, rules)
    }

    fn saved_test(&self, file: &Path, seed: u64) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        let schedule = Some(file.to_owned());
        crate::plan(&Options::new(TestOptions { schedule, seed: Some(seed), ..TestOptions::default() }))
    }

    fn start_command(&self) -> &str {
        crate::start_command()
    }
}

/// Reads the file of `--accept`.
///
/// # Errors
/// If the file cannot be read, or has a mistake.
pub fn read_accepted(path: &Path) -> Result<Accepted, String> {
    let text = read_text(path).map_err(|error| error.to_string());
    let file = text.and_then(|text| toml_text::parse::<Accepted>(&text));
    let checked = file.and_then(|file| file.checked(|name| registry::nemeses().find("nemesis", name).map(drop)));
    checked.map_err(|error| format!("--accept {}: {error}", path.display()))
}

/// Writes `findings.toml`, which accepts these findings, into the folder of a search.
///
/// # Errors
/// If the file cannot be written.
pub fn write_accepted(findings: &[Finding], folder: &Path) -> Result<(), String> {
    let head = "# Copy the entries of known weaknesses into a file for `search --accept`. A `*` stands for any text.";
    let entries = toml::to_string(&Accepted::of(findings)).expect("lists of texts can be written as TOML");
    fs::write(folder.join("findings.toml"), format!("{head}\n{entries}"))
        .map_err(|error| format!("findings.toml: {error}"))
}

#[cfg(test)]
mod tests;
