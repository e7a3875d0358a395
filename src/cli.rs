//! The options of the commands, as clap reads them.

use clap::{Args, ValueEnum};
use node::server::ByteSize;
use std::{fmt, path::PathBuf, str::FromStr};
use whitewater_engine::nemesis::Targets;
use whitewater_model::{checker::Budget, disk::FileSystem, exit::Exit, test::NetworkKind};
use whitewater_plan::{Options, config::Span};
use whitewater_search::series::Slice;

/// Options of `test`: those of a test, and those that compare it with an older program.
#[derive(Debug, Args)]
#[command(allow_negative_numbers = true)]
pub struct TestCommandOptions {
    #[command(flatten)]
    pub test: Options,
    /// Also print the statistics, and the result of each checker
    #[arg(long)]
    pub verbose: bool,
    /// How to print the verdict
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    pub format: Format,
    /// With --deterministic: if the test fails, add the programs and files that it has read to its folder, for `replay --packed`
    #[arg(long, conflicts_with = "baseline")]
    pub pack: bool,
    #[command(flatten)]
    pub comparison: BaselineOptions,
}

/// Options of `test` that compare a program with an older one.
#[derive(Debug, Args)]
#[command(next_help_heading = "Comparison with an older program")]
pub struct BaselineOptions {
    /// Compare the speed with that of an older version, which runs at the same time as the new one. Name its file, such as
    /// ./whitewater-1.0 (NAME=PATH if the system has several programs), or a folder with earlier runs
    #[arg(long, value_name = "PROGRAM|DIR", value_delimiter = ',')]
    pub baseline: Vec<String>,
    /// With --baseline: the number of runs of each program. If the new one seems to be slower, each runs N more times
    #[arg(long, value_name = "N", default_value = "5", requires = "baseline", value_parser = clap::value_parser!(u32).range(2..=1000))]
    pub times: u32,
    /// With --baseline: end with exit code 3 if latency or the time to recover is worse by more than this, and the difference is no noise. If it may be noise, the exit code is 2 [default: 20%]
    #[arg(long, value_name = "PERCENT", requires = "baseline")]
    pub max_slowdown: Option<Percent>,
}

impl BaselineOptions {
    pub fn limit(&self) -> Percent {
        self.max_slowdown.unwrap_or(Percent(20.0))
    }
}

/// A percentage, written as `20%`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Percent(f64);

impl Percent {
    pub fn share(self) -> f64 {
        self.0 / 100.0
    }
}

impl FromStr for Percent {
    type Err = String;

    fn from_str(text: &str) -> Result<Percent, String> {
        let number = text.strip_suffix('%').and_then(|number| number.trim().parse::<f64>().ok());
        let number = number.filter(|number| number.is_finite() && *number >= 0.0);
        number.map(Percent).ok_or_else(|| format!("`{text}` is not a percentage such as 20%"))
    }
}

impl fmt::Display for Percent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} %", self.0)
    }
}

/// Options of `findings`.
#[derive(Debug, Args)]
pub struct FindingsOptions {
    /// The cases to test, separated by commas: redis, etcd-stale, zookeeper-stale, nats-2.9, redis-power, nats-power, etcd, zookeeper,
    /// etcd-power; and only if named: etcd-3.5.1, etcd-3.5.1-power, etcd-pause, zookeeper-power [default: the first nine]
    #[arg(value_name = "NAMES", value_delimiter = ',')]
    pub name: Vec<String>,
    /// The number of runs of each case
    #[arg(long, value_name = "N", default_value = "10", value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub times: u32,
    /// The seed of the first run; each further run has the next number
    #[arg(long, value_name = "N", default_value = "1")]
    pub seed: u64,
    /// Files to start in place of installed programs, as for `test`
    #[arg(long, value_name = "NAME=PATH", value_delimiter = ',')]
    pub binary: Vec<String>,
    /// How long to search for the smallest schedule that still shows a weakness
    #[arg(long, value_name = "DURATION", default_value = "1m")]
    pub budget: Span,
    /// Where to make the folder with the kept runs: the first run that showed each weakness, and, for systems without a known weakness, all runs that were not valid
    #[arg(long, value_name = "DIR", default_value = "runs")]
    pub out: PathBuf,
    /// How to print the table
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    pub format: Format,
}

/// Options of `test-all`: those of `test`, and how many.
#[derive(Clone, Debug, Args)]
#[command(allow_negative_numbers = true)]
pub struct TestAllOptions {
    #[command(flatten)]
    pub test: Options,
    /// How to print the verdict
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    pub format: Format,
    /// The number of runs of each test, each with its own seed
    #[arg(long, value_name = "N", default_value = "1", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub times: u32,
    /// The number of tests that run at the same time
    #[arg(long, value_name = "N", default_value = "1", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub jobs: u16,
    /// Run only a part of the tests: `2/5` is the second of five parts, for the second of five machines
    #[arg(long, value_name = "K/N", default_value = "1/1", alias = "partition")]
    pub slice: Slice,
}

/// Options of `up`, with the meaning that they have for `test`.
#[derive(Clone, Debug, Args)]
pub struct UpOptions {
    /// The system to start, or a file that describes one
    #[arg(long, value_name = "NAME|FILE")]
    pub system: Option<String>,
    /// The variant of the system's settings, as for `test`
    #[arg(long, value_name = "NAME")]
    pub variant: Option<String>,
    /// Files to start in place of the installed programs of the system, separated by commas, such as etcd=./etcd
    #[arg(long, value_name = "NAME=PATH", value_delimiter = ',')]
    pub binary: Option<Vec<String>>,
    /// The number of nodes
    #[arg(long, value_name = "N")]
    pub nodes: Option<usize>,
    /// How the nodes are connected, as for `test`
    #[arg(long, value_name = "KIND")]
    pub network: Option<NetworkKind>,
    /// Built-in bugs to switch on in the nodes, separated by commas
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub bug: Option<Vec<String>>,
    /// Where to make the folder `up` with the data of the nodes. It is deleted at the end [default: runs]
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
}

/// Options of `inject`.
#[derive(Debug, Args)]
#[command(
    after_help = "FAULT begins with a nemesis. Then you can write whom it hits (nodes, a target or a shape) and how long it lasts (by default, 10s). Parameters are written as NAME=VALUE, such as delay=20ms. `whitewater list` describes all of them. `heal` ends all faults, and `status` shows the nodes."
)]
pub struct InjectOptions {
    /// The fault, such as `kill leader 5s`
    #[arg(required = true, value_name = "FAULT")]
    pub fault: Vec<String>,
    /// The folder that `up` has made
    #[arg(long, value_name = "DIR", default_value = "runs/up")]
    pub cluster: PathBuf,
}

/// Options of `plan`: those of `test-all`, and the number of machines.
#[derive(Debug, Args)]
#[command(allow_negative_numbers = true)]
pub struct PlanOptions {
    #[command(flatten)]
    pub tests: TestAllOptions,
    /// The number of slices, each for one machine
    #[arg(long, value_name = "N", conflicts_with = "slice", value_parser = clap::value_parser!(u16).range(1..))]
    pub slices: u16,
    /// Plan a `search` of this length on each machine, in place of the tests of `test-all`
    #[arg(long, value_name = "DURATION", conflicts_with_all = ["times", "jobs"])]
    pub search: Option<Span>,
    /// With --search: the file of accepted findings
    #[arg(long, value_name = "FILE", requires = "search")]
    pub accept: Option<PathBuf>,
}

impl PlanOptions {
    /// Returns the slices.
    pub fn slices(&self) -> impl Iterator<Item = Slice> {
        let of = usize::from(self.slices);
        (1..=of).map(move |number| Slice { number, of })
    }
}

/// Options of `merge`.
#[derive(Debug, Args)]
pub struct MergeOptions {
    /// The folders that `test-all` or `search` has made, such as runs/test-all, one for each machine
    #[arg(required = true, value_name = "DIR")]
    pub folders: Vec<PathBuf>,
    /// Where to write the JUnit file
    #[arg(long, value_name = "FILE", default_value = "junit.xml")]
    pub junit: PathBuf,
    /// For searches: where to make the folder `merged` with all findings
    #[arg(long, value_name = "DIR", default_value = "runs")]
    pub out: PathBuf,
    /// For searches: also print the statistics, and the details of each finding
    #[arg(long)]
    pub verbose: bool,
    /// How to print the table
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    pub format: Format,
}

/// Options of `check`.
#[derive(Debug, Args)]
pub struct CheckOptions {
    /// Histories, in JSON or in one of Jepsen's formats (EDN, jepsen.log, history.txt), also compressed with gzip. `-` is standard input.
    /// For a run's folder or `latest`, the workload of the run decides what is checked
    #[arg(required = true, value_name = "FILE|RUN")]
    pub files: Vec<PathBuf>,
    /// The kind of object that the operations act on, one of those below [default: cas-register, or the workload of a run]
    #[arg(long, value_name = "NAME")]
    pub model: Option<String>,
    /// The promise to judge by, such as snapshot-isolation or eventual [default: that of a run, or else the strongest one]
    #[arg(long, value_name = "NAME")]
    pub consistency: Option<String>,
    /// The initial value of the object, in JSON or EDN [default: depends on the model, see below]
    #[arg(long, value_name = "VALUE", default_value = "null", hide_default_value = true)]
    pub initial: String,
    /// Accept a file that is cut off, and judge it up to the cut
    #[arg(long)]
    pub truncated: bool,
    /// The greatest number of search steps per key; if it needs more, the result is `unknown`. The checker does a few million steps per second
    #[arg(long, value_name = "STEPS", default_value_t = Budget::default().steps, value_parser = clap::value_parser!(u64).range(1..))]
    pub budget: u64,
    /// The greatest amount of memory for a history; if it needs more, the result is `unknown` [default: half of the free memory]
    #[arg(long, value_name = "BYTES")]
    pub memory: Option<ByteSize>,
    /// How to print the verdict
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    pub format: Format,
}

/// Options of `export`.
#[derive(Debug, Args)]
pub struct ExportOptions {
    /// The run's folder, `latest`, or a history
    #[arg(value_name = "RUN|FILE", default_value = "latest")]
    pub from: PathBuf,
    /// The format
    #[arg(long, value_name = "FORM", default_value = "edn")]
    pub format: ExportForm,
    /// Where to write it [default: standard output]
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    /// Write only the operations on this key, for checkers that know one register only
    #[arg(long, value_name = "KEY")]
    pub key: Option<String>,
}

/// A form that a history can be written in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum ExportForm {
    /// Jepsen's operation maps, one a line, as Knossos and Elle read them.
    Edn,
}

/// Options of `generate-history`.
#[derive(Debug, Args)]
#[command(allow_negative_numbers = true)]
pub struct GenerateOptions {
    /// The number of operations
    #[arg(long, value_name = "N", default_value = "1000")]
    pub ops: u64,
    /// The number of keys
    #[arg(long, value_name = "N", default_value = "10", value_parser = clap::value_parser!(u32).range(1..=100_000_000))]
    pub keys: u32,
    /// The number of clients
    #[arg(long, value_name = "N", default_value = "10", value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub clients: u32,
    /// The share of operations with an unknown outcome, from 0 to 1
    #[arg(long, value_name = "SHARE", default_value = "0")]
    pub unknown: f64,
    /// The share of reads, from 0 to 1
    #[arg(long, value_name = "SHARE", default_value = "0.5")]
    pub read_fraction: f64,
    /// The share of compare-and-sets, from 0 to 1. Operations that are neither reads nor compare-and-sets are writes
    #[arg(long, value_name = "SHARE", default_value = "0")]
    pub cas_fraction: f64,
    /// Use only this number of different values [default: no value is written twice]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=1_000_000_000))]
    pub values: Option<u64>,
    /// Do not record the value that a failed compare-and-set found
    #[arg(long)]
    pub hide_found: bool,
    /// Add one error. stale-read: a read of an old value; phantom-read: a read of a value that was never written; future-read: a read of a
    /// value that was written later. lost-write: a write is lost. double-cas: two compare-and-sets from the same value succeed
    #[arg(long, value_name = "WHAT")]
    pub inject: Option<String>,
    /// The seed of all random choices
    #[arg(long, value_name = "N", default_value = "1")]
    pub seed: u64,
    /// Where to write it [default: standard output]
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
}

/// Options of `explain`.
#[derive(Debug, Args)]
pub struct ExplainOptions {
    /// The run's folder, or `latest`
    #[arg(value_name = "RUN", default_value = "latest")]
    pub run: PathBuf,
    /// Show the faults and the state of each node at this time since the start of the run, such as 2.74 for 2.74 s
    #[arg(long, value_name = "TIME", conflicts_with = "key")]
    pub at: Option<Span>,
    /// Explain the first violation of this key [default: the first violation of the run]
    #[arg(long, value_name = "KEY")]
    pub key: Option<String>,
    /// The time for the replays of a deterministic run; 0 for none [default: 2m]
    #[arg(long, value_name = "TIME")]
    pub budget: Option<Span>,
    /// Show each message, file and line of output that has this string, such as the ID of a job; can be repeated
    #[arg(long, value_name = "STRING", conflicts_with_all = ["at", "key"])]
    pub follow: Vec<String>,
    /// Write the messages of the run to this file, for Wireshark
    #[arg(long, value_name = "FILE", conflicts_with_all = ["at", "key"])]
    pub capture: Option<PathBuf>,
    #[command(flatten)]
    pub _checkpoints: CheckpointOptions,
    /// Also print each replay, and the messages and file operations between the steps
    #[arg(long)]
    pub verbose: bool,
    /// How to print the explanation
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    pub format: Format,
}

/// An option of earlier versions, which has no effect.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct CheckpointOptions {
    #[arg(long = "checkpoint-memory", value_name = "SIZE", hide = true)]
    _checkpoint_memory: Option<ByteSize>,
}

/// Options of `compare`.
#[derive(Debug, Args)]
pub struct CompareOptions {
    /// The folder of a run, or a folder with the folders of several runs, such as runs/test-all
    #[arg(value_name = "A")]
    pub first: PathBuf,
    /// The run or the runs to compare with A
    #[arg(value_name = "B")]
    pub second: PathBuf,
    /// How to print the differences
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    pub format: Format,
}

/// Options of `replay`.
#[derive(Debug, Args)]
#[command(after_help = format!("If the runs have different exit codes, `replay` ends with the worst of them. From worst to best: 1, 130, 254, 255, 2, 3, 4, 0.\n\n{}", Exit::table()))]
pub struct ReplayOptions {
    /// The run's folder, or `latest`
    #[arg(value_name = "RUN", default_value = "latest")]
    pub run: PathBuf,
    /// The system file to use [default: the run's copy, in the project that is in the current folder, beside RUN, or at its old path]
    #[arg(long, value_name = "FILE")]
    pub system: Option<PathBuf>,
    /// Files to start in place of the run's programs, separated by commas, such as postgres=./19/bin/postgres
    #[arg(long, value_name = "NAME=PATH", value_delimiter = ',', conflicts_with_all = ["pack", "packed", "stop_at"])]
    pub binary: Vec<String>,
    /// For a deterministic run: add the programs and files that it has read to its folder, for --packed
    #[arg(long, conflicts_with_all = ["times", "targets", "file_system", "stop_at", "out"])]
    pub pack: bool,
    /// Use the programs and files that are packed in RUN, and none of this machine. They run with your rights
    #[arg(long, conflicts_with_all = ["pack", "system", "targets", "file_system"])]
    pub packed: bool,
    /// The number of runs
    #[arg(long, value_name = "N", default_value = "1", value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub times: u32,
    /// For a deterministic run: stop all nodes at this time of the report, such as 2.5s, to read their files or attach a debugger
    #[arg(long, value_name = "TIME", conflicts_with_all = ["times", "targets", "file_system"])]
    pub stop_at: Option<Span>,
    /// Which nodes the faults hit
    #[arg(long, value_name = "WHOM", default_value = "recorded")]
    pub targets: ReplayTargets,
    /// What a power failure may take, as for `test` [default: as in RUN]
    #[arg(long, value_name = "NAME")]
    pub file_system: Option<FileSystem>,
    /// The folder for the new run folders [default: beside RUN]; the link `latest` does not change
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// Print the faults of a deterministic replay while it runs
    #[arg(long)]
    pub verbose: bool,
}

/// Whom the faults of a replay hit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ReplayTargets {
    /// The nodes that were hit in the run
    Recorded,
    /// The nodes that have the same role in the new run, such as the leader
    Anew,
}

impl From<ReplayTargets> for Targets {
    fn from(targets: ReplayTargets) -> Targets {
        match targets {
            ReplayTargets::Recorded => Targets::Recorded,
            ReplayTargets::Anew => Targets::Anew,
        }
    }
}

/// Options of `shrink`.
#[derive(Debug, Default, Args)]
#[command(after_help = format!(
    "The exit code is 1 if `shrink` reproduced the violation, 3 if it reproduced a limit that was not kept, and 4 if it could reproduce neither. All other codes have the meaning listed here:\n\n{}",
    Exit::table()
))]
pub struct ShrinkOptions {
    /// The run's folder, or `latest`
    #[arg(value_name = "RUN", default_value = "latest")]
    pub run: PathBuf,
    /// The system file to use, as for `replay`
    #[arg(long, value_name = "FILE")]
    pub system: Option<PathBuf>,
    /// The violated property to look for, such as `Linearizability` [default: the one that is violated most often]
    #[arg(long, value_name = "NAME")]
    pub property: Option<String>,
    /// What a power failure may take, as for `test` [default: as in RUN]
    #[arg(long, value_name = "NAME")]
    pub file_system: Option<FileSystem>,
    /// How long to search [default: 2m, and longer for a system with a slower failover]
    #[arg(long, value_name = "DURATION")]
    pub budget: Option<Span>,
    /// The number of trials that run at the same time [default: as many as fit on this machine]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub jobs: Option<u16>,
    #[command(flatten)]
    pub _checkpoints: CheckpointOptions,
    /// Where to make the folder with the result [default: beside RUN]
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// How to print the result
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    pub format: Format,
}

/// Options of `bugs`.
#[derive(Debug, Args)]
#[command(after_help = format!(
    "The exit code is 0 if every bug was found, and 4 if not. Each run is repeated once with the same settings and seed, but without the bug. If such a control run is not valid, `bugs` ends with the exit code of that run:\n\n{}",
    Exit::table()
))]
pub struct BugsOptions {
    /// The bugs to test, separated by commas [default: all]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub bug: Vec<String>,
    /// Test only those bugs whose workload is in this list, separated by commas. `list bugs` shows the workload of each bug
    /// [default: all]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub workload: Vec<String>,
    /// How the nodes are connected, as for `test`
    #[arg(long, value_name = "KIND", default_value = "proxies")]
    pub network: NetworkKind,
    /// Run each test in a simulation, as for `test`
    #[arg(long)]
    pub deterministic: bool,
    /// Run no trial of a search in a simulation
    #[arg(long, requires = "search", conflicts_with = "deterministic")]
    pub real: bool,
    /// The number of runs with each bug. Each run is also done once without the bug
    #[arg(long, value_name = "N", default_value = "10", value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub times: u32,
    /// The seed of the first run; each further run has the next number
    #[arg(long, value_name = "N", default_value = "1")]
    pub seed: u64,
    /// For each bug, how often to repeat the first run that found it
    #[arg(long, value_name = "N", default_value = "0", value_parser = clap::value_parser!(u32).range(0..=1000))]
    pub replays: u32,
    /// Let `search` look for each bug, and do not use the faults and settings that are known to show it
    #[arg(long, conflicts_with_all = ["workload", "times", "replays"])]
    pub search: bool,
    /// With --search: how long to search for each bug
    #[arg(long, value_name = "DURATION", default_value = "2m", requires = "search")]
    pub budget: Span,
    /// With --search: treat the store like any other system, without its trace and its own faults
    #[arg(long, requires = "search")]
    pub black_box: bool,
    /// With --search: the way to test the store, such as `raft-wire` for a check of its messages [default: raft]
    #[arg(long, value_name = "NAME", requires = "search", conflicts_with = "black_box")]
    pub system: Option<String>,
    /// The number of runs that go on at the same time [default: 1; with --search, as many as fit on this machine]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub jobs: Option<u16>,
    /// Where to make the folder with the kept runs: the first run that showed each bug, and the control runs that failed
    #[arg(long, value_name = "DIR", default_value = "runs")]
    pub out: PathBuf,
    /// How to print the table
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    pub format: Format,
}

/// Options of `report`.
#[derive(Debug, Args)]
pub struct ReportOptions {
    /// The run's folder, or `latest`
    #[arg(value_name = "RUN", default_value = "runs/latest")]
    pub run: PathBuf,
    /// Open the report in a browser
    #[arg(long)]
    pub open: bool,
}

/// Options of `serve`.
#[derive(Debug, Args)]
pub struct ServeOptions {
    /// The folder with the runs. Folders within it are searched, too
    #[arg(value_name = "DIR", default_value = "runs")]
    pub folder: PathBuf,
    /// The address to listen on. Other machines can connect only if it is not a loopback address
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:7700")]
    pub listen: String,
}

/// Options of `list`.
#[derive(Debug, Args)]
pub struct ListOptions {
    /// What to list [default: everything]
    #[arg(value_name = "KIND")]
    pub kind: Option<String>,
    /// How to print it
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    pub format: Format,
}

/// Options of `completions`.
#[derive(Debug, Args)]
pub struct CompletionsOptions {
    /// The shell
    #[arg(value_name = "SHELL")]
    pub shell: clap_complete::Shell,
}

/// Options of `man`.
#[derive(Debug, Args)]
pub struct ManOptions {
    /// Where to write the pages
    #[arg(value_name = "DIR")]
    pub folder: PathBuf,
}

/// How to print a result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// For people.
    #[default]
    Human,
    /// For programs.
    Json,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentage_is_written_with_its_sign() {
        assert_eq!("20%".parse(), Ok(Percent(20.0)));
        assert_eq!("7.5 %".parse::<Percent>().map(|percent| percent.to_string()), Ok("7.5 %".to_owned()));
        for wrong in ["20", "-3%", "%", "nan%", "a lot"] {
            assert!(wrong.parse::<Percent>().expect_err("it is wrong").contains("such as 20%"), "{wrong}");
        }
    }
}
