//! The inputs and the fingerprint of a deterministic run, and the comparison of two such runs.

use super::{JOB, PROGRAM, SETUPS, environment::Environment, host, job::Job, pack::Manifest, project::Project};
use crate::{
    disk::Keeping,
    nemesis::{Cue, PlannedFault},
    program,
    simulation::Request,
    store::{RunDir, read_json},
    test::{Packing, RunSpec, Test, User},
};
use nix::sys::resource::{RLIM_INFINITY, Resource, getrlimit};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use simulator::{Fingerprint, TIME_ONLY};
use std::{
    env::consts::ARCH,
    fs,
    io::{BufRead, BufReader},
    path::{Path, PathBuf},
    time::Duration,
};

/// So many changes are named.
const NAMED_MAX: usize = 6;

/// The content of `simulation.json`.
#[derive(Clone, Serialize, Deserialize)]
pub struct Record {
    /// The version of this format: 1.
    version: u32,
    /// `None` until the simulation has ended.
    pub fingerprint: Option<Fingerprint>,
    pub(super) is_stopped: bool,
    /// The kernel and the processor. In earlier versions, it also has the user.
    machine: String,
    #[serde(default = "first_architecture")]
    architecture: String,
    pub(super) environment: Environment,
    pub(super) job: Job,
    /// The path from [the project](Project) to the folder of the system file.
    #[serde(default)]
    below_project: PathBuf,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) pack_step: Option<PackStep>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) keeping: Option<Keeping>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) timeline: Option<Request>,
    /// The folder with the results of the nodes' setups. It may be gone after the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) kept_setups: Option<PathBuf>,
}

/// Versions that recorded no architecture had only this one.
fn first_architecture() -> String {
    "x86_64".to_owned()
}

/// The work of the supervisor with packed files.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum PackStep {
    Collect,
    /// It unpacks the files of the run in this folder, and then starts the packed supervisor.
    Unpack(PathBuf),
    Unpacked,
}

impl Record {
    /// Returns whether this machine has the kernel and the model of processor with which the simulation ran.
    pub fn is_of_this_machine(&self) -> bool {
        self.machine == machine()
    }

    /// # Errors
    /// If the test needs packed files, and their list cannot be read.
    pub(super) fn new(test: &RunSpec, faults: &[PlannedFault]) -> Result<Record, String> {
        let earlier = test.replay_of.as_ref().and_then(|folder| Record::read(&RunDir::new(folder)).ok());
        let earlier_below = earlier.as_ref().map(|it| it.below_project.as_path());
        let below_project = match earlier_below {
            Some(below) if test.packing == Packing::Uses => below.to_owned(),
            _ => Project::path_below(test, earlier_below),
        };
        let project = Project::of(test, &below_project);
        let mut environment = Environment::new(earlier.as_ref().map(|it| &it.environment), project.as_ref());
        if let Some((earlier, length)) = earlier.as_ref().zip(test.placeholder_bytes) {
            environment.add_placeholders(&earlier.environment, length);
        }
        let mut test = test.clone();
        let pack_step = match (test.packing, test.replay_of.clone()) {
            (Packing::Uses, Some(folder)) => {
                let mut paths = Manifest::read(&RunDir::new(&folder))?.paths.into_iter();
                test.change_paths(|path| paths.next().unwrap_or_else(|| path.to_owned()));
                Some(PackStep::Unpack(folder))
            }
            (packing, _) => {
                environment.find_missing(earlier.iter().flat_map(|it| &it.fingerprint).flat_map(|it| it.inputs.keys()));
                (packing == Packing::Collects).then_some(PackStep::Collect)
            }
        };
        let job = Job::new(&test, faults);
        Ok(Record {
            version: 1,
            fingerprint: None,
            is_stopped: false,
            machine: machine(),
            architecture: ARCH.to_owned(),
            environment,
            job,
            below_project,
            pack_step,
            keeping: None,
            timeline: None,
            kept_setups: None,
        })
    }

    /// Returns the record of a plain run of another job, with the same project and the same variables.
    pub(super) fn for_job(&self, job: Job) -> Record {
        Record { job, pack_step: None, keeping: None, timeline: None, kept_setups: None, ..self.clone() }
    }

    /// # Errors
    /// If the run was not deterministic, or its file is damaged.
    pub fn read(run: &RunDir) -> Result<Record, String> {
        read_json(&run.simulation())
    }

    /// Says so if the run was made on another architecture than that of this machine.
    #[doc(hidden)]
    pub fn other_architecture(&self) -> Option<String> {
        let made_on = self.architecture.escape_debug();
        (self.architecture != ARCH).then(|| format!("the run was made on {made_on}, and this machine is {ARCH}"))
    }

    /// Returns whether this run had variables that are not set now.
    pub fn has_unset_variables(&self) -> bool {
        self.environment.unset().next().is_some()
    }

    pub(super) fn project(&self) -> Option<Project> {
        Project::of(&self.job.test, &self.below_project)
    }

    /// Returns the files of this machine that a program of the run may have seen at this path. Each node may have other mounts.
    pub fn real_paths(&self, seen: &Path) -> Vec<PathBuf> {
        if seen == Path::new(PROGRAM) {
            return Vec::from_iter(program::path());
        }
        let in_project = self.project().and_then(|project| project.outside(seen));
        let in_home = || Some(host::real_home()?.join(seen.strip_prefix(host::HOME).ok()?));
        let unmounted = in_project.or_else(in_home).unwrap_or_else(|| seen.to_owned());
        let mounts = self.job.test.shown_paths().into_iter();
        let mounted = mounts.filter_map(|(source, target)| {
            let rest = unmounted.strip_prefix(target).ok()?;
            Some(PathBuf::from_iter(source.iter().chain(rest)))
        });
        let mut paths = Vec::from_iter(mounted);
        paths.push(unmounted);
        paths
    }

    pub(super) fn user(&self) -> User {
        self.job.test.user.unwrap_or_else(User::usual)
    }

    /// Returns the test and the faults that repeat the run exactly. `place` has the folder, the program and the project to use.
    ///
    /// # Errors
    /// If this program does not know one of the faults.
    pub fn run_spec(&self, place: &Test) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        let (test, faults) = self.job.open()?;
        let start_time = test.start_time.or(place.start_time);
        Ok((test.with(|base| Test { start_time, ..base.placed_as(place).with_paths_of(place) }), faults))
    }

    #[deprecated(note = "use `run_spec`")]
    pub fn test(&self, place: &Test) -> Result<(Test, Vec<PlannedFault>), String> {
        self.run_spec(place).map(|(test, faults)| (test.base, faults))
    }

    /// Returns the fingerprint that this run shares with an earlier one.
    ///
    /// # Errors
    /// Sentences that say when and why the runs differ. `epoch` is the start of the earlier run's clients, if it is known.
    pub fn repeats(&self, earlier: &Record, epoch: Option<u64>) -> Result<&str, String> {
        let (Some(new), Some(old)) = (&self.fingerprint, &earlier.fingerprint) else {
            return Err("one of the runs was killed before it had a fingerprint".to_owned());
        };
        let Some(period) = new.divergence(old) else { return Ok(&new.hash) };
        if let Some(other) = earlier.other_architecture() {
            return Err(format!("{other}. Its programs are other ones here, so only the faults are repeated"));
        }
        // A run that was stopped can only be compared up to its last checkpoint.
        if self.is_stopped && period[1].as_nanos() > new.length_ns as u128 {
            return Ok(&new.hash);
        }
        Err(format!("{}. {}", difference_in(period, epoch), self.cause(earlier, [new, old])))
    }

    /// Checks that this run is the same as an earlier one up to the last checkpoint before a time of the monotonic clock.
    ///
    /// # Errors
    /// As for [`Record::repeats`].
    #[doc(hidden)]
    pub fn repeats_until(&self, earlier: &Record, epoch: u64, time: u64) -> Result<(), String> {
        let fingerprints = self.fingerprint.as_ref().zip(earlier.fingerprint.as_ref());
        match fingerprints.and_then(|(new, old)| new.divergence(old)) {
            Some([_, by]) if by.as_nanos() as i64 + super::START_NS >= time.cast_signed() => Ok(()),
            _ => self.repeats(earlier, Some(epoch)).map(drop),
        }
    }

    /// Returns a file of the system that both runs have read, and whose content differs.
    #[doc(hidden)]
    pub fn changed_file(&self, earlier: &Record) -> Option<String> {
        let (new, old) = self.fingerprint.as_ref().zip(earlier.fingerprint.as_ref())?;
        let mut of_system =
            old.inputs.iter().filter(|(path, _)| ![PROGRAM, JOB, Cue::FILE, Keeping::FILE].contains(&path.as_str()));
        let (path, _) = of_system.find(|(path, hash)| {
            new.inputs.get(*path).is_some_and(|now| now != *hash && !now.starts_with(TIME_ONLY))
        })?;
        Some(self.project().map_or(path.clone(), |project| project.with_real_paths(path, str::to_owned)))
    }

    fn cause(&self, earlier: &Record, [new, old]: [&Fingerprint; 2]) -> String {
        let is_changed = |(path, hash): &(&String, &String)| new.inputs.get(*path).is_some_and(|now| now != *hash);
        let name = |(path, _): (&String, _)| match path.as_str() {
            PROGRAM => "the program whitewater".to_owned(),
            _ if let Some(node) = Path::new(path).strip_prefix(SETUPS).ok().and_then(Path::parent) => {
                format!("the result of the setup of {}", node.display())
            }
            _ => path.clone(),
        };
        // The job has the settings of the simulation, whose paths and format may change without an effect.
        let changed = old.inputs.iter().filter(is_changed).filter(|(path, _)| *path != JOB && *path != Keeping::FILE);
        let (private, public): (Vec<_>, Vec<_>) =
            changed.partition(|(path, _)| new.inputs[*path].starts_with(TIME_ONLY));
        let mut changes = Vec::from_iter(public.into_iter().map(name));
        changes.dedup();
        let is_other_file =
            self.job.system_text != earlier.job.system_text && self.pack_step != Some(PackStep::Unpacked);
        changes.extend(is_other_file.then(|| "the system file".to_owned()));
        changes.extend(
            (self.machine != earlier.machine)
                .then(|| format!("the machine (before: {}; now: {})", earlier.machine, self.machine)),
        );
        let unset = self.environment.missing_since(&earlier.environment).map(|name| format!("${name}"));
        // A run records one name of a file with hard links, and a pack makes a file of each name.
        let is_second_name = |hash: &String| {
            self.pack_step == Some(PackStep::Unpacked)
                && old.inputs.iter().any(|(path, it)| it == hash && new.inputs.get(path) == Some(hash))
        };
        let only = |one: &Fingerprint, other: &Fingerprint| {
            let is_only =
                |(path, hash): &(&String, &String)| !other.inputs.contains_key(*path) && !is_second_name(hash);
            Vec::from_iter(one.inputs.iter().filter(is_only).map(|(path, _)| path.clone()))
        };
        let lists = [
            ("Changed since then", changes),
            ("Private files with another time, which may have changed", private.into_iter().map(name).collect()),
            ("No longer set", unset.collect()),
            ("Only this run has opened", only(new, old)),
            ("Only the earlier run has opened", only(old, new)),
        ];
        let mut sentences = Vec::new();
        for (run, reason) in [("The earlier", &old.inexact), ("This", &new.inexact)] {
            sentences.extend(reason.as_ref().map(|reason| format!("{run} run was not exact: {reason}")));
        }
        for (title, list) in lists.into_iter().filter(|(_, list)| !list.is_empty()) {
            let more =
                if list.len() > NAMED_MAX { format!(", and {} more", list.len() - NAMED_MAX) } else { String::new() };
            sentences.push(format!("{title}: {}{more}", list[..list.len().min(NAMED_MAX)].join(", ")));
        }
        if sentences.is_empty() {
            let files = match self.pack_step {
                Some(PackStep::Unpacked) => {
                    "or on the owner, the hard links, the holes or the attributes of a packed file"
                }
                _ => "on whether a file outside of its data folder exists, or on its time",
            };
            sentences.push(format!(
                "No file that the programs have opened has changed. A program may depend on the value of an environment \
                 variable, {files}. Or it uses the instruction `rdrand` where the simulator misses it, or another fact \
                 of the machine that docs/reference/limitations.md lists",
            ));
        }
        if self.user() == User::Root && User::usual() != User::Root {
            sentences.push("If a program becomes another user, as with `su`, only root can replay the run".to_owned());
        }
        let text = sentences.join(". ");
        self.project().map_or(text.clone(), |project| project.with_real_paths(&text, str::to_owned))
    }
}

fn difference_in(period: [Duration; 2], epoch: Option<u64>) -> String {
    let epoch = epoch.filter(|epoch| *epoch > 0);
    let start = epoch.map_or(0.0, |epoch| (epoch as i64 - super::START_NS) as f64 / 1e9);
    let moment = match period.map(|time| time.as_secs_f64() - start) {
        [from, to] if epoch.is_none() => format!("between {from:.2} s and {to:.2} s after the start of the nodes"),
        [_, ..=0.0] => "while the nodes start".to_owned(),
        [..0.0, to] => format!("while the nodes start, or in the first {to:.3} s"),
        [from, to] => format!("between {from:.3} s and {to:.3} s"),
    };
    format!("the runs first differ {moment}")
}

fn machine() -> String {
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    let processors = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let processor = processors.lines().find_map(|line| line.strip_prefix("model name\t: "));
    // Linux names no model on aarch64.
    let processor = processor.unwrap_or(ARCH);
    // A simulation cannot raise this limit, and it decides where Linux puts maps.
    let stack = getrlimit(Resource::RLIMIT_STACK).ok().filter(|(_, hard)| *hard != RLIM_INFINITY);
    let stack = stack.map(|(_, hard)| format!(", ulimit -Hs {}", hard >> 10)).unwrap_or_default();
    format!("Linux {}, {processor}{stack}", kernel.trim())
}

/// Returns whether two runs have the same operations with the same results in the same order. Their times may differ, and
/// so may the evidence of their faults.
pub fn have_same_history(one: &RunDir, other: &RunDir) -> bool {
    let untimed = |run| events(run).map(|event| event.map(|(_, rest)| rest)).collect::<Option<Vec<_>>>();
    untimed(one).is_some_and(|of_one| !of_one.is_empty() && Some(of_one) == untimed(other))
}

/// Returns the time of the first event that two runs do not have alike and in the same nanosecond. The order of the elements
/// of an answer does not count, because a system may sort or hash the marks of a replay.
pub fn first_difference(one: &RunDir, other: &RunDir) -> Option<u64> {
    let [mut ours, mut theirs] = [one, other].map(|run| {
        events(run).flatten().map(|(time, mut event)| {
            if let Some(Value::Array(elements)) = event.pointer_mut("/value/1") {
                elements.sort_by_key(Value::as_u64);
            }
            (time, event)
        })
    });
    loop {
        match [ours.next(), theirs.next()] {
            [Some(ours), Some(theirs)] if ours == theirs => {}
            pair => return pair.into_iter().flatten().map(|(time, _)| time).min(),
        }
    }
}

/// Returns the time and the rest of each event, without the evidence of faults. A damaged line gives `None`.
fn events(run: &RunDir) -> impl Iterator<Item = Option<(u64, Value)>> + use<> {
    let event = |line: String| {
        let mut event: serde_json::Map<String, Value> = serde_json::from_str(&line).ok()?;
        let time = event.remove("time")?.as_u64()?;
        if event.get("process")? == "nemesis" {
            event.remove("value");
        }
        Some((time, event.into()))
    };
    fs::File::open(run.history())
        .into_iter()
        .flat_map(|file| BufReader::new(file).lines().map_while(Result::ok))
        .map(event)
}
