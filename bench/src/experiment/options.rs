//! The options of `bench`. Each `check` returns an error message if they are invalid.

use crate::{ClusterSetup, Wiring};
use clap::{Args, Subcommand, ValueEnum};
use std::{num::NonZeroUsize, path::PathBuf, time::Duration};
use whitewater_plan::{
    config::{Span, SpanRange},
    within,
};

/// Options of `bench`.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct BenchOptions {
    #[command(subcommand)]
    pub experiment: Option<Experiment>,
    #[command(flatten)]
    pub speed: SpeedOptions,
}

/// What else can be measured.
#[derive(Debug, Subcommand)]
pub enum Experiment {
    /// Measure how long a cluster takes to replace a crashed leader, as Figure 16 of the Raft paper does
    Election(ElectionOptions),
    /// Measure how long a restarted follower takes to answer linearizable reads, and how much memory the nodes use
    Restart(RestartOptions),
    /// Measure how much longer new keys take in a large store than in an empty one
    Growth(GrowthOptions),
    /// Measure the speed of the checkers
    Check(CheckOptions),
    /// Measure how much slower the cluster is when messages between nodes are delayed: first with a minority of slow nodes, then with all messages delayed
    Delay(DelayOptions),
    /// Measure how much Whitewater's proxies slow a cluster down without faults
    Proxies(PairOptions),
    /// Measure how much a sandbox slows etcd down without faults, compared with a kernel bridge
    Switch(PairOptions),
    /// Measure how much slower etcd is when Whitewater stores its data, as in tests with `--nemesis power` or `disk`
    Disks(PairOptions),
    /// Measure how many messages the network of Maelstrom nodes carries, and how exact its latency is
    Pipes(PipesOptions),
    /// Compare the processor time and the wall time of a test with and without --deterministic
    Deterministic(DeterministicOptions),
    /// Run one node of `bench pipes`
    #[command(hide = true)]
    RingNode { own: usize, next: usize, messages: usize },
}

/// Options of `bench pipes`.
#[derive(Debug, Args)]
pub struct PipesOptions {
    /// The duration of each measurement; before it, there is a warm-up of a fifth of this time
    #[arg(long, value_name = "DURATION", default_value = "2s")]
    pub duration: Span,
    /// How often to measure; the result is the median
    #[arg(long, value_name = "N", default_value = "5")]
    pub rounds: NonZeroUsize,
}

/// Options of `bench deterministic`.
#[derive(Debug, Args)]
pub struct DeterministicOptions {
    /// How often to run both tests, with the seeds 1, 2, ...; the result is the median
    #[arg(long, value_name = "N", default_value = "3")]
    pub rounds: NonZeroUsize,
    /// Options of `test`, such as `-- --system etcd --rate 100`
    #[arg(last = true, value_name = "OPTIONS")]
    pub test: Vec<String>,
}

/// Options of every measurement.
#[derive(Debug, Args)]
pub struct CommonOptions {
    /// The folder in which to make a temporary folder for the nodes' data. This chooses the disk that
    /// is measured
    #[arg(long, value_name = "DIR", default_value = "runs")]
    pub data: PathBuf,
    /// The seed of all random choices [default: random]
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
}

/// The data that is in the nodes before a measurement.
#[derive(Debug, Args)]
pub struct StoreOptions {
    // With the default, clients seldom use the same key at the same time, and the keys are written within a moment.
    /// The number of keys in the store
    #[arg(long, value_name = "N", default_value = "10000")]
    pub keys: u32,
    /// The length of the values, in bytes
    #[arg(long, value_name = "N", default_value = "256")]
    pub value_bytes: usize,
}

/// How fast puts and linearizable gets are.
#[derive(Debug, Args)]
pub struct SpeedOptions {
    /// The number of nodes
    #[arg(long, value_name = "N", default_value = "3")]
    pub nodes: usize,
    /// The numbers of clients to measure, separated by commas; each client has its own connection
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', default_value = "1,16,64,256")]
    pub clients: Vec<usize>,
    /// The duration of each measurement; before it, there is a warm-up of a fifth of this time
    #[arg(long, value_name = "DURATION", default_value = "5s")]
    pub duration: Span,
    #[command(flatten)]
    pub store: StoreOptions,
    /// How often to measure; the result is the median [default: 1, or 3 with --against]
    #[arg(long, value_name = "N")]
    pub rounds: Option<usize>,
    /// Another system to measure, alternating with Whitewater's own
    #[arg(long, value_name = "SYSTEM")]
    pub against: Option<Rival>,
    #[command(flatten)]
    pub common: CommonOptions,
}

/// Other people's systems.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Rival {
    /// etcd; Debian's package `etcd-server` installs it.
    Etcd,
}

/// Options of `bench election`.
#[derive(Debug, Args)]
pub struct ElectionOptions {
    /// The number of nodes; the paper has five
    #[arg(long, value_name = "N", default_value = "5")]
    pub nodes: usize,
    /// The number of crashes for each range of timeouts
    #[arg(long, value_name = "N", default_value = "100")]
    pub trials: usize,
    /// The ranges of election timeouts, separated by commas [default: those of Figure 16]
    #[arg(long, value_name = "MIN..MAX", value_delimiter = ',')]
    pub spread: Vec<SpanRange>,
    /// The time between heartbeats [default: half of the shortest timeout, as in the paper]
    #[arg(long, value_name = "DURATION")]
    pub heartbeat: Option<Span>,
    /// How long to wait for a new leader
    #[arg(long, value_name = "DURATION", default_value = "10s")]
    pub limit: Span,
    /// The file for the chart, as PNG
    #[arg(long, value_name = "FILE", default_value = "election.png")]
    pub out: PathBuf,
    #[command(flatten)]
    pub common: CommonOptions,
}

/// Options of `bench restart`.
#[derive(Debug, Args)]
pub struct RestartOptions {
    /// The number of nodes
    #[arg(long, value_name = "N", default_value = "3")]
    pub nodes: usize,
    /// The number of keys in the store
    #[arg(long, value_name = "N", default_value = "1000000")]
    pub keys: u32,
    /// The length of the values, in bytes
    #[arg(long, value_name = "N", default_value = "256")]
    pub value_bytes: usize,
    /// How often to kill a follower; the result is the median
    #[arg(long, value_name = "N", default_value = "3")]
    pub rounds: usize,
    /// Another system to measure, alternating with Whitewater's own
    #[arg(long, value_name = "SYSTEM")]
    pub against: Option<Rival>,
    #[command(flatten)]
    pub common: CommonOptions,
}

/// Options of `bench growth`.
#[derive(Debug, Args)]
pub struct GrowthOptions {
    /// The number of nodes
    #[arg(long, value_name = "N", default_value = "3")]
    pub nodes: usize,
    /// The number of keys in the large store. Each node needs about 350 MB of memory for a million keys
    #[arg(long, value_name = "N", default_value = "8000000")]
    pub keys: u32,
    /// How often to measure; the result is the median
    #[arg(long, value_name = "N", default_value = "11")]
    pub rounds: usize,
    #[command(flatten)]
    pub common: CommonOptions,
}

/// Options of `bench delay`.
#[derive(Debug, Args)]
pub struct DelayOptions {
    /// The number of nodes; a minority of them is slow for a while
    #[arg(long, value_name = "N", default_value = "5")]
    pub nodes: usize,
    /// The delay of each message from or to a slow node
    #[arg(long, value_name = "DURATION", default_value = "500ms")]
    pub slow_by: Span,
    /// The number of clients while a minority is slow
    #[arg(long, value_name = "N", default_value = "16")]
    pub clients: usize,
    /// The delays to measure when all messages are delayed, separated by commas; this part uses one client
    #[arg(long, value_name = "DURATIONS", value_delimiter = ',', default_value = "10ms,25ms,50ms")]
    pub delays: Vec<Span>,
    /// The duration of each measurement; before it, there is a warm-up of a fifth of this time
    #[arg(long, value_name = "DURATION", default_value = "5s")]
    pub duration: Span,
    #[command(flatten)]
    pub store: StoreOptions,
    /// How often to measure a slow minority; the result is the median
    #[arg(long, value_name = "N", default_value = "3")]
    pub rounds: usize,
    #[command(flatten)]
    pub common: CommonOptions,
}

/// Options of `bench proxies`, `bench switch` and `bench disks`.
#[derive(Debug, Args)]
pub struct PairOptions {
    /// The number of nodes
    #[arg(long, value_name = "N", default_value = "5")]
    pub nodes: usize,
    /// The numbers of clients to measure, separated by commas; each client has its own connection
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', default_value = "1,16")]
    pub clients: Vec<usize>,
    /// The duration of each measurement; before it, there is a warm-up of a fifth of this time
    #[arg(long, value_name = "DURATION", default_value = "2s")]
    pub duration: Span,
    #[command(flatten)]
    pub store: StoreOptions,
    /// How often to measure; the result is the median
    #[arg(long, value_name = "N", default_value = "5")]
    pub rounds: usize,
    #[command(flatten)]
    pub common: CommonOptions,
}

/// Options of `bench check`.
#[derive(Debug, Args)]
pub struct CheckOptions {
    /// The numbers of operations to measure, separated by commas
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', default_value = "10000,100000,1000000")]
    pub operations: Vec<u64>,
    /// How often to check each history; the result is the median
    #[arg(long, value_name = "N", default_value = "5")]
    pub rounds: usize,
    /// The seed of the random histories
    #[arg(long, value_name = "N", default_value = "1")]
    pub seed: u64,
    /// Also check recorded histories. DIR/verdicts.tsv lists them: file, format, model, initial value and expected result, separated by tabs
    #[arg(long, value_name = "DIR")]
    pub histories: Option<PathBuf>,
}

impl CheckOptions {
    pub fn check(&self) -> Result<(), String> {
        const OPERATIONS_MAX: usize = 100_000_000;
        some("--rounds", self.rounds)?;
        self.operations
            .iter()
            .try_for_each(|&number| within("--operations", number as usize, 1, OPERATIONS_MAX).map(drop))
    }
}

impl StoreOptions {
    pub fn setup(&self, wiring: Wiring) -> ClusterSetup {
        ClusterSetup { keys: self.keys, value_bytes: self.value_bytes, wiring }
    }

    fn check(&self) -> Result<(), String> {
        // The names of the keys contain a number of eight digits.
        const KEYS_MAX: usize = 99_999_999;
        const VALUE_BYTES_MAX: usize = 512 << 10;
        within("--keys", self.keys as usize, 1, KEYS_MAX)?;
        within("--value-bytes", self.value_bytes, 1, VALUE_BYTES_MAX).map(drop)
    }
}

impl SpeedOptions {
    pub fn check(&self) -> Result<(), String> {
        self.clients.iter().try_for_each(|&number| check_clients(number))?;
        self.store.check()?;
        some("--rounds", self.rounds.unwrap_or(1))?;
        check_duration(self.duration)
    }
}

impl PairOptions {
    pub fn check(&self) -> Result<(), String> {
        self.clients.iter().try_for_each(|&number| check_clients(number))?;
        self.store.check()?;
        some("--rounds", self.rounds)?;
        enough_nodes(self.nodes, 2, "there is nothing between fewer than two nodes")?;
        check_duration(self.duration)
    }
}

impl ElectionOptions {
    pub fn check(&self) -> Result<(), String> {
        some("--trials", self.trials)?;
        enough_nodes(self.nodes, 3, "fewer than three nodes cannot replace their leader")?;
        if let Some(&SpanRange(min, max)) = self.spread.iter().find(|SpanRange(_, max)| *max > self.limit.0) {
            let (spread, limit) = (format!("{}..{}", Span(min), Span(max)), self.limit);
            return Err(format!("--spread {spread}: an election may take at most --limit {limit}"));
        }
        at_least("--limit", self.limit.0, Duration::from_millis(100))
    }
}

impl RestartOptions {
    pub fn check(&self) -> Result<(), String> {
        StoreOptions { keys: self.keys, value_bytes: self.value_bytes }.check()?;
        some("--rounds", self.rounds)?;
        enough_nodes(self.nodes, 3, "fewer than three nodes cannot do without one")
    }
}

impl GrowthOptions {
    pub fn check(&self) -> Result<(), String> {
        // Each round adds keys, and their numbers must still have eight digits.
        const KEYS_MAX: usize = 90_000_000;
        const ROUNDS_MAX: usize = 400;
        within("--keys", self.keys as usize, 1, KEYS_MAX)?;
        within("--rounds", self.rounds, 1, ROUNDS_MAX).map(drop)
    }
}

impl DelayOptions {
    pub fn check(&self) -> Result<(), String> {
        // With a longer delay, a round trip would exceed the shortest election timeout, and elections might fail.
        const DELAY_MAX: Duration = Duration::from_millis(500);
        check_clients(self.clients)?;
        self.store.check()?;
        some("--rounds", self.rounds)?;
        enough_nodes(self.nodes, 3, "of fewer than three nodes no minority can be slow")?;
        let delays = self.delays.iter().map(|delay| ("--delays", delay)).chain([("--slow-by", &self.slow_by)]);
        for (option, &Span(delay)) in delays {
            at_least(option, delay, Duration::from_millis(1))?;
            if delay > DELAY_MAX {
                let (delay, most) = (humantime::format_duration(delay), humantime::format_duration(DELAY_MAX));
                return Err(format!("{option} {delay} is more than {most}"));
            }
        }
        check_duration(self.duration)
    }
}

fn enough_nodes(nodes: usize, least: usize, reason: &str) -> Result<(), String> {
    if nodes < least { Err(format!("--nodes {nodes}: {reason}")) } else { Ok(()) }
}

fn some(option: &str, count: usize) -> Result<(), String> {
    if count > 0 { Ok(()) } else { Err(format!("{option} 0 measures nothing")) }
}

fn check_clients(number: usize) -> Result<(), String> {
    const CLIENTS_MAX: usize = 1024;
    within("--clients", number, 1, CLIENTS_MAX).map(drop)
}

fn check_duration(duration: Span) -> Result<(), String> {
    at_least("--duration", duration.0, Duration::from_millis(100))
}

fn at_least(option: &str, given: Duration, least: Duration) -> Result<(), String> {
    if given >= least {
        return Ok(());
    }
    let (given, least) = (humantime::format_duration(given), humantime::format_duration(least));
    Err(format!("{option} {given} is less than {least}"))
}
