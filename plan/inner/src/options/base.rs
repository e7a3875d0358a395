//! The released options. Other programs may name them all, so a new one is a field of [`Options`](super::Options).

use super::{for_all_settings, is_set, parse};
use clap::Args;
use node::server::ByteSize;
use serde::{Deserialize, Serialize};
use std::{fmt, ops::Not, path::PathBuf, time::Duration};
use whitewater_model::{
    disk::FileSystem,
    span::Span,
    test::{KeepData, NetworkKind, StartTime, User},
};

/// Options of `test`. Those that are not given come from --config, or else from the defaults that `whitewater config` prints.
// A configuration file has the same names, except for the fields that serde skips.
#[derive(Clone, Debug, Default, Args, Serialize, Deserialize)]
#[serde(default)]
// Without this, clap would take a negative number for an unknown option, and not for a wrong value.
#[command(allow_negative_numbers = true)]
pub struct TestOptions {
    /// The system under test: `raft` is the store that Whitewater contains, and the others have to be installed. Or a file that describes one
    /// of your own, such as mykv.toml or compose.yaml
    #[arg(long, value_name = "NAME|FILE")]
    pub system: Option<String>,
    /// Files to start in place of the installed programs of the system, separated by commas, such as etcd=./etcd
    #[arg(long, value_name = "NAME=PATH", value_delimiter = ',')]
    #[serde(deserialize_with = "name_list")]
    pub binary: Option<Vec<String>>,
    /// The path of another version of a program, such as etcd=./etcd-3.5. During the test, the nemesis `upgrade` restarts one node after
    /// the other with this version
    #[arg(long, value_name = "NAME=PATH", value_delimiter = ',')]
    #[serde(deserialize_with = "name_list")]
    pub upgrade_to: Option<Vec<String>>,
    /// The operations that clients perform
    #[arg(long, value_name = "NAME")]
    pub workload: Option<String>,
    /// A folder of executable files as the workload. Their names say when they run, such as parallel_driver_write.sh
    #[arg(long, value_name = "DIR")]
    pub commands: Option<PathBuf>,

    /// End with exit code 3 if an assertion of the programs was never reached
    #[arg(long)]
    #[serde(skip_serializing_if = "Not::not")]
    pub require_assertions: bool,

    /// The promise of the system, such as snapshot-isolation or eventual. Anomalies that it allows are counted, and are no violation
    /// [default: the strongest one]
    #[arg(long, value_name = "NAME")]
    pub consistency: Option<String>,
    /// The system promises no durability: acknowledged commits that the final reads lack are counted, and are no violation
    #[arg(long)]
    #[serde(skip_serializing_if = "Not::not")]
    pub may_lose_commits: bool,
    /// The faults to inject together, separated by commas; also `none`, `all`, or `swarm` for a random selection
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    #[serde(deserialize_with = "name_list")]
    pub nemesis: Option<Vec<String>>,
    /// Kinds of faults that the nemeses leave out, separated by commas, such as fail-sync,freeze. `whitewater list nemeses` shows the kinds
    #[arg(long, value_name = "KINDS", value_delimiter = ',')]
    #[serde(deserialize_with = "name_list")]
    pub skip_faults: Option<Vec<String>>,
    /// Aim the faults only at the nodes of this role in the system's file
    #[arg(long, value_name = "NAME")]
    pub role: Option<String>,
    /// Let `kill` and `pause` hit only this process of a node: `main`, or the name of another one
    #[arg(long, value_name = "NAME")]
    pub process: Option<String>,
    /// A file with the faults to inject, in TOML or JSON; replaces --nemesis. Its table `test` may have settings. `examples/by-hand.toml` is one
    #[arg(long, value_name = "FILE")]
    #[serde(skip)]
    pub schedule: Option<PathBuf>,
    /// The variant of the system's settings, one of those in its file [default: the seed chooses]
    #[arg(long, value_name = "NAME")]
    pub variant: Option<String>,
    /// How the nodes are connected: through `proxies`, or in a `sandbox` in which each node has an IP address of its own [default: proxies, if the system can use them]
    #[arg(long, value_name = "KIND")]
    pub network: Option<NetworkKind>,
    /// Run all programs in a simulation, on virtual time, so that a seed always gives the same run
    #[arg(long)]
    #[serde(skip_serializing_if = "Not::not")]
    pub deterministic: bool,
    /// The date and time in UTC at which a simulation starts, such as 2027-03-01, 2027-03-01T12:30:00Z or `now` [default: the next midnight]
    #[arg(long, value_name = "TIME")]
    pub start_time: Option<StartTime>,
    /// The user that programs see in a simulation: `root` or `ordinary`. Neither needs root [default: `root` if root starts the test]
    #[arg(long, value_name = "KIND")]
    pub user: Option<User>,
    /// The file system whose losses a power failure imitates, for all systems but `raft`: `ext4` loses the least, `ordered` more, and `posix` the most
    #[arg(long, value_name = "NAME")]
    pub file_system: Option<FileSystem>,
    /// The number of nodes
    #[arg(long, value_name = "N")]
    pub nodes: Option<usize>,
    /// The number of clients
    #[arg(long, value_name = "N")]
    pub concurrency: Option<usize>,
    /// The total number of operations per second of all clients; 0: no limit
    #[arg(long, value_name = "N")]
    pub rate: Option<f64>,
    /// Write texts of many lengths, up to this one, to registers [default: small numbers]
    #[arg(long, value_name = "SIZE")]
    pub value_bytes: Option<ByteSize>,
    /// How long clients work while faults are injected [default: 20s, and longer if another system needs it for its failovers]
    #[arg(long, value_name = "DURATION")]
    pub time_limit: Option<Span>,
    /// How long a client waits for an answer; after that, the outcome counts as unknown [default: 1s, or a tenth of the time that a failover of another system may take]
    #[arg(long, value_name = "DURATION")]
    pub operation_timeout: Option<Span>,
    /// The average time between the starts of two faults of the same nemesis [default: 1500ms; for other systems, faults wait for failovers and for recovery]
    #[arg(long, value_name = "DURATION")]
    pub nemesis_interval: Option<Span>,
    /// The average duration of a fault [default: half of --nemesis-interval]
    #[arg(long, value_name = "DURATION")]
    pub nemesis_duration: Option<Span>,
    /// End the workload this long after the last fault is over, unless the time limit comes first. Use it for faults that wait for events
    #[arg(long, value_name = "DURATION")]
    pub end_after_faults: Option<Span>,
    /// How severe faults may be, from 0 (the mildest) to 1 (the most severe)
    #[arg(long, value_name = "SHARE")]
    pub nemesis_intensity: Option<f64>,
    /// Allow faults that no cluster can survive, such as the loss of all data on a majority of nodes. Violations still end the test with
    /// exit code 1
    #[arg(long)]
    #[serde(skip_serializing_if = "Not::not")]
    pub beyond_contract: bool,
    /// At the end, repair only a majority of the nodes, which must then answer clients alone
    #[arg(long)]
    #[serde(skip_serializing_if = "Not::not")]
    pub leave_broken: bool,
    /// Begin the faults with the first start of the nodes, and not when the cluster serves. The nodes must start without
    /// setup steps, dependencies or a script `first_`
    #[arg(long)]
    #[serde(skip_serializing_if = "Not::not")]
    pub faults_at_start: bool,
    /// Check during the test, and stop it soon after a violation
    #[arg(long)]
    #[serde(skip_serializing_if = "Not::not")]
    pub fail_fast: bool,
    /// How long the cluster may take to answer clients again after the last fault [default: 10s, or twice the time that a failover of another system may take]
    #[arg(long, value_name = "DURATION")]
    pub recovery: Option<Span>,
    /// The range of the nodes' election timeouts
    #[arg(long, value_name = "MIN..MAX")]
    pub election_timeout: Option<SpanRange>,
    /// The time between a leader's heartbeats
    #[arg(long, value_name = "DURATION")]
    pub heartbeat: Option<Span>,
    /// A node takes a snapshot when its log exceeds the larger of two sizes: this value, and a quarter of the last snapshot
    #[arg(long, value_name = "BYTES")]
    pub snapshot_bytes: Option<ByteSize>,
    /// How a leader of `raft` answers reads: `index` asks a majority, `lease` trusts its clock, `log` writes each read to the log. With `any`,
    /// its followers also answer, after they have caught up. With `stale`, each node of any system answers with its own state, which may be old
    #[arg(long, value_name = "MODE")]
    pub reads: Option<String>,
    /// The greatest number of leaders that may be elected. If there are more, the test ends with exit code 3 [default: no limit]
    #[arg(long, value_name = "N")]
    pub max_elections: Option<u64>,
    /// The seed of all random choices [default: random; the output shows it]
    #[arg(long, value_name = "N")]
    #[serde(skip)]
    pub seed: Option<u64>,
    /// Built-in bugs to switch on in the nodes, separated by commas, to see whether the test finds them
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    #[serde(deserialize_with = "name_list")]
    pub bug: Option<Vec<String>>,
    /// A file with settings, as `whitewater config` prints it
    #[arg(long, value_name = "FILE")]
    #[serde(skip)]
    pub config: Option<PathBuf>,
    /// The folder for the results. Each run gets a folder in it, and `latest` is a link to the newest
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// When the data folders of the nodes stay on the disk after a run: `never`, `failed` (if the exit code is not 0) or `always`
    #[arg(long, value_name = "WHEN")]
    pub keep_data: Option<KeepData>,
}

impl TestOptions {
    /// Parses options as they are written on the command line.
    pub fn parse(options: &str) -> Result<TestOptions, String> {
        parse(options)
    }
}

for_all_settings! {
    TestOptions:
    system binary upgrade_to workload commands require_assertions consistency may_lose_commits nemesis skip_faults role process schedule variant
    network deterministic start_time user file_system nodes concurrency rate time_limit operation_timeout
    nemesis_interval nemesis_duration
    end_after_faults nemesis_intensity beyond_contract leave_broken faults_at_start fail_fast recovery
    election_timeout heartbeat value_bytes snapshot_bytes reads max_elections seed bug config out keep_data
}

/// Deserializes a list of names, or a string with names separated by commas, as on the command line.
pub(super) fn name_list<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Vec<String>>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected a name or a list of names")]
    enum Names {
        One(String),
        Several(Vec<String>),
    }
    Ok(Some(match Names::deserialize(deserializer)? {
        Names::One(names) => names.split(',').map(|name| name.trim().to_owned()).collect(),
        Names::Several(names) => names,
    }))
}

/// A range of two durations, such as `150ms..300ms`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SpanRange(pub Duration, pub Duration);

impl std::str::FromStr for SpanRange {
    type Err = String;

    fn from_str(text: &str) -> Result<SpanRange, String> {
        let (min, max) =
            text.split_once("..").ok_or_else(|| format!("`{text}` is not a range; write it as 150ms..300ms"))?;
        let (Span(min), Span(max)) = (min.trim().parse()?, max.trim().parse()?);
        if min.is_zero() || min > max {
            return Err(format!(
                "`{text}` is no range: the first time must be above zero, and shorter than the second"
            ));
        }
        Ok(SpanRange(min, max))
    }
}

impl fmt::Display for SpanRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..{}", Span(self.0), Span(self.1))
    }
}

impl Serialize for SpanRange {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for SpanRange {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<SpanRange, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}
