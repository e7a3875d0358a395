//! The plan of a run, and of each node in it.

mod ability;
mod answer_fields;
mod commands;
mod conventions;
mod equipment;
mod layout;
mod maelstrom;
mod paths;
mod raft;
mod role;
mod run_spec;
mod simulated;
mod walk;

pub use ability::Ability;
pub use commands::{CommandKind, Commands};
pub use conventions::Conventions;
pub use equipment::Equipment;
pub use layout::Layouts;
pub use layout::{Container, FIRST_ROLE, Layout, Mount, Source, TEMPLATES};
pub use maelstrom::{Limits, Maelstrom, Printed, SERVICES, Spread, Topology, client_number};
pub use raft::{MessageSource, RaftSettings};
pub use role::{Needs, Role};
pub use run_spec::{RunSpec, SetupUse, Transactions};
pub use simulated::{Packing, StartTime, User};
pub use walk::{KnownCase, Walk};
pub use whitewater_machine::world::{MAIN_PROCESS, NodeSpec, PeerSpec, sandbox::PEER_PORT};

use crate::disk::FileSystem;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    str::FromStr,
    time::Duration,
};

/// The least and the greatest [`Test::value_bytes`]. A compare-and-set has two values, and has to fit into 16 MiB in base64.
pub const VALUE_BYTES: (u64, u64) = (16, 4 << 20);

/// A test: all parameters that determine a run. It is saved as `test.json`. The default has no nodes and no
/// times, so start from [`Test::example`].
// Other programs may name all fields. A new setting is a field of `RunSpec`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Test {
    /// The version of this format: 1.
    pub version: u32,
    /// The name of the system under test.
    pub system: String,
    /// The file that describes the system; `None` for a built-in one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub system_file: Option<SystemFile>,
    /// The settings of nodes that speak Maelstrom's protocol; `None` for all other systems.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maelstrom: Option<Box<Maelstrom>>,
    /// The conventions of the system's profile; `None` if the fields above imply them. Read them with
    /// [`Test::conventions`].
    #[serde(default, rename = "conventions", skip_serializing_if = "Option::is_none")]
    pub stated_conventions: Option<Conventions>,
    /// The name of the variant of the system's settings, if its file has variants.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
    /// The roles of the system, in the order of their nodes; empty if all nodes are alike, and a majority of them serves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<Role>,
    /// The role at which the drawn faults aim; `None` for all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The only process of a node that the drawn kills and pauses hit; `None` for all its processes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<String>,
    /// The runs after which the data folders of the nodes stay.
    #[serde(default, skip_serializing_if = "KeepData::is_always")]
    pub keep_data: KeepData,
    /// The name of the workload.
    pub workload: String,
    /// The files that run in place of clients, if that is the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commands: Option<Commands>,
    /// Whether an assertion that is never reached fails the gate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub requires_assertions: bool,
    /// The functions of the workload that the system offers. Each has to succeed, or the run proves nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub functions: Vec<String>,
    /// The promise by which the history is judged; `None` for the strongest one of the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consistency: Option<String>,
    /// Whether the system does not promise that an acknowledged commit stays.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_lose_commits: bool,
    /// The names of the nemeses; empty for `none`.
    pub nemesis: Vec<String>,
    /// The names of the kinds of faults that the nemeses leave out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub skip_faults: Vec<String>,
    /// The equipment that the nemeses need. The runner fills it in.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub equipment: BTreeSet<Equipment>,
    /// The kind of network between the nodes.
    #[serde(default)]
    pub network: NetworkKind,
    /// Whether the test runs in a simulation, where the seed decides everything, and all times are virtual.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deterministic: bool,
    /// The wall time at the start of a simulation; `None` for [`StartTime::usual`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start_time: Option<StartTime>,
    /// The user in a simulation; `None` for [`User::usual`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<User>,
    /// What a power failure may take from the disks that the harness serves.
    #[serde(default = "FileSystem::unnamed")]
    pub file_system: FileSystem,
    /// The number of nodes, of all roles together.
    pub nodes: usize,
    /// The number of client processes that run at a time.
    pub concurrency: usize,
    /// The number of operations per second that all clients together attempt; `None` for no limit. With 0, clients
    /// only read at the end.
    pub rate: Option<f64>,
    /// The greatest length of the texts that clients write to registers, in bytes; `None` if they write numbers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_bytes: Option<u64>,
    /// How long clients work under faults, in ms.
    pub time_limit_ms: u64,
    /// The time after the last fault at which the workload ends, in ms, unless the time limit comes first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end_after_faults_ms: Option<u64>,
    /// How long a client waits for a reply, in ms.
    pub operation_timeout_ms: u64,
    /// Whether the nemeses, and the parameters of each in this run, are drawn from the seed.
    #[serde(default)]
    pub swarm: bool,
    /// The mean time between the starts of two faults of a nemesis, in ms.
    pub nemesis_interval_ms: u64,
    /// The mean duration of a fault, in ms; `None` for half of the interval.
    #[serde(default)]
    pub nemesis_duration_ms: Option<u64>,
    /// How the faults wait for the system; `None` if they keep the times of their plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pacing: Option<Pacing>,
    /// The upper limit for the severity of the randomly drawn parameters, from 0 (mildest value) to 1 (most severe
    /// value); `None` for 1.
    #[serde(default)]
    pub nemesis_intensity: Option<f64>,
    /// Whether faults may exceed what the system promises to tolerate, so that no intact copy of committed data may
    /// remain.
    #[serde(default)]
    pub beyond_contract: bool,
    /// Whether only a majority is healed in the end, while all other nodes and links stay as the last faults left them.
    #[serde(default)]
    pub leave_broken: bool,
    /// Whether the time limit and the faults begin with the first start of the nodes. Clients still wait for the cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub faults_at_start: bool,
    /// Whether the workload ends as soon as a violation is detected.
    #[serde(default)]
    pub fail_fast: bool,
    /// The time limit for the healed cluster to serve again, in ms.
    pub recovery_ms: u64,
    /// The minimum election timeout of a node, in ms.
    pub election_timeout_ms_min: u64,
    /// The maximum election timeout of a node, in ms.
    pub election_timeout_ms_max: u64,
    /// How long a fail-over may take, in ms, as the system states it; `None` for ten of the longest election timeouts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fail_over_ms: Option<u64>,
    /// A leader's heartbeat interval, in ms.
    pub heartbeat_ms: u64,
    /// The size of the log that a node applies before it takes a snapshot, in bytes; `None` for the node's default.
    #[serde(default)]
    pub snapshot_bytes: Option<u64>,
    /// The method by which a node makes reads linearizable, as the node names it, or [`ANY_READS`] or [`STALE_READS`];
    /// `None` for the node's default.
    #[serde(default)]
    pub reads: Option<String>,
    /// The maximum number of leaders that may be elected while clients work; `None` for no limit.
    #[serde(default)]
    pub elections_max: Option<u64>,
    /// The seed of all random decisions.
    pub seed: u64,
    /// The seeded bugs that are enabled in the nodes.
    pub bugs: Vec<String>,
    /// The directory in which run directories are created.
    pub out: PathBuf,
    /// The program that starts a node when called as `<program> node …`.
    pub program: PathBuf,
    /// The files of programs that are not to be searched in the `PATH`, by the program's name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub binaries: BTreeMap<String, PathBuf>,
    /// The files that replace programs when nodes are upgraded, by the program's name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub upgrade_to: BTreeMap<String, PathBuf>,
    /// The version of this program.
    pub program_version: String,
    /// The command that repeats this test.
    pub reproduce: String,
    /// The directory of the run that this one repeats; `None` for an original run. `latest` links only to original
    /// runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replay_of: Option<PathBuf>,
    /// The machine's kernel and processors.
    pub host: String,
    /// The runner sets this after the final reads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<ObservedClients>,
    /// The announced stops and the crashes: the node, and the times of its stop and its return in ns. The runner sets this,
    /// too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stops: Vec<(String, u64, u64)>,
    /// Whether file operations have to be seen. The runner sets this if a fault waits for one.
    #[serde(skip)]
    pub awaits_files: bool,
    /// Whether the run writes the events of its nodes to [`RunDir::events`](crate::store::RunDir::events).
    #[serde(skip)]
    pub notes_events: bool,
    /// A time since the start of the workload, in ns, from which a deterministic trial goes on with another seed,
    /// and without new faults.
    #[serde(skip)]
    pub later_seed: Option<(u64, u64)>,
    /// Whether other runs use the machine at the same time, so that the cost of the proxies cannot be measured.
    #[serde(skip)]
    pub shares_machine: bool,
    /// Whether the caller confirms an outage by replays, so that the load of the machine need not excuse it.
    #[serde(skip)]
    pub confirms_outages: bool,
    /// The crash states that a deterministic trial of a search checks after its workload.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub walk: Option<Walk>,
    /// The part that the simulation of this test has in packing files.
    #[serde(skip)]
    pub packing: Packing,
    /// The length of the made-up values that a deterministic replay gives to the variables that this process lacks.
    #[serde(skip)]
    pub placeholder_bytes: Option<usize>,
    /// The mount points of the system file that have a second path in a simulation, each with that path.
    #[serde(skip)]
    pub second_mounts: BTreeMap<PathBuf, PathBuf>,
}

/// The length of a run whose faults wait for the system: for a fail-over, and until it serves again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Pacing {
    /// The workload ends at the time limit.
    Limited,
    /// The workload goes on after the time limit, until each nemesis has had its first faults.
    Open,
}

/// The properties of the clients of a run that matter when it is judged or explained.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedClients {
    /// The longest time that a client program needed to start, in ms.
    pub start_ms: u64,
    /// Whether the history names nodes that a client was to use, and that may not have answered.
    pub are_nodes_assumed: bool,
}

/// The kind of network between the nodes of a test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NetworkKind {
    /// A proxy for each link, on the loopback network. The nodes must connect to the addresses that they are given.
    #[default]
    Proxies,
    /// A switch for packets. Each node has an IP address of its own, and all nodes use the same ports.
    Sandbox,
    /// The standard input and output of the nodes. Only [`Test::maelstrom`] has it, so users do not choose it.
    Pipes,
}

impl NetworkKind {
    pub const ALL: [NetworkKind; 2] = [NetworkKind::Proxies, NetworkKind::Sandbox];

    /// Returns the name in options and files.
    pub fn name(self) -> &'static str {
        match self {
            NetworkKind::Proxies => "proxies",
            NetworkKind::Sandbox => "sandbox",
            NetworkKind::Pipes => "pipes",
        }
    }
}

impl FromStr for NetworkKind {
    type Err = String;

    fn from_str(text: &str) -> Result<NetworkKind, String> {
        let found = NetworkKind::ALL.into_iter().find(|kind| kind.name() == text);
        found.ok_or_else(|| format!("`{text}` is neither `proxies` nor `sandbox`"))
    }
}

/// The runs after which the data folders of the nodes stay on the disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum KeepData {
    Never,
    /// The runs whose exit code is not 0.
    Failed,
    #[default]
    Always,
}

impl KeepData {
    const ALL: [KeepData; 3] = [KeepData::Never, KeepData::Failed, KeepData::Always];

    /// Returns the name in options and files.
    pub fn name(self) -> &'static str {
        ["never", "failed", "always"][self as usize]
    }

    fn is_always(&self) -> bool {
        *self == KeepData::Always
    }
}

impl FromStr for KeepData {
    type Err = String;

    fn from_str(text: &str) -> Result<KeepData, String> {
        let found = KeepData::ALL.into_iter().find(|kind| kind.name() == text);
        found.ok_or_else(|| {
            format!("the name `{text}` is unknown{}", crate::nearest(text, KeepData::ALL.map(KeepData::name)))
        })
    }
}

/// The value of [`Test::reads`] with which any node answers reads with its own state.
pub const STALE_READS: &str = "stale";
/// The value of [`Test::reads`] with which any node answers reads, and they stay linearizable.
pub const ANY_READS: &str = "any";

/// The name of the workload that only runs the health checks of the nodes, and that of its checker.
#[doc(hidden)]
pub const HEALTH: &str = crate::checker::judge::HEALTH;

/// A file that describes a system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SystemFile {
    /// The absolute path of the file. Its folder is that in which the commands run.
    pub path: PathBuf,
    /// The text. The folder of a run has a copy of the file, so that the run can be repeated after the file has changed.
    #[serde(skip)]
    pub text: String,
}

/// The number of election timeouts after which a new leader has to serve, if the system does not say otherwise.
const FAIL_OVER_TIMEOUTS: u64 = 10;

impl Test {
    /// Returns how long a fail-over may take: the time from the loss of a leader until a connected majority serves
    /// again.
    pub fn fail_over(&self) -> Duration {
        Duration::from_millis(self.fail_over_ms.unwrap_or(self.election_timeout_ms_max * FAIL_OVER_TIMEOUTS))
    }

    /// Returns the time after which a client gives up an operation, or 0 if it is not known. In older runs, an operation
    /// includes the start of a client program.
    pub fn give_up_after(&self) -> Duration {
        let is_known = !self.conventions().has_client_programs || self.clients.is_some();
        if is_known && self.has_clients() { Duration::from_millis(self.operation_timeout_ms) } else { Duration::ZERO }
    }

    /// Returns the conventions that follow from the system's settings in this test.
    #[doc(hidden)]
    pub fn implied_conventions(&self) -> Conventions {
        let usual = || Conventions { has_client_programs: self.system_file.is_some(), ..Conventions::default() };
        self.maelstrom.as_deref().map_or_else(usual, Maelstrom::conventions)
    }

    /// Returns the lines of the nodes that the run prints.
    #[doc(hidden)]
    pub fn printed(&self) -> Printed {
        self.maelstrom.as_ref().map(|nodes| nodes.printed).unwrap_or_default()
    }

    #[doc(hidden)]
    pub fn set_printed(&mut self, printed: Printed) {
        self.maelstrom.iter_mut().for_each(|nodes| nodes.printed = printed);
    }

    /// Returns this test with the paths of its user's files that another one has.
    #[doc(hidden)]
    pub fn with_paths_of(self, other: &Test) -> Test {
        let Test { system_file, maelstrom, commands, binaries, upgrade_to, .. } = other.clone();
        let printed = self.printed();
        let mut test = Test { system_file, maelstrom, commands, binaries, upgrade_to, ..self };
        test.set_printed(printed);
        test.adopt_containers(other.conventions());
        test
    }

    /// Returns this test with the inputs that it leaves to the real machine.
    #[doc(hidden)]
    pub fn completed(self) -> Test {
        let start_time = Some(self.start_time.unwrap_or_else(StartTime::usual));
        Test { start_time, user: Some(self.user.unwrap_or_else(User::usual)), ..self }
    }

    /// Returns this test with the fields of another one that say where and why it runs.
    #[doc(hidden)]
    pub fn placed_as(self, other: &Test) -> Test {
        let Test { out, program, program_version, reproduce, replay_of, host, packing, .. } = other.clone();
        Test { out, program, program_version, reproduce, replay_of, host, packing, ..self }
    }

    /// See [`Conventions::demands_service`].
    pub fn demands_service(&self) -> bool {
        self.conventions().demands_service
    }

    /// Returns whether the harness sends requests of its own, to see whether the cluster serves.
    #[doc(hidden)]
    pub fn has_probes(&self) -> bool {
        !self.is_idle() && self.has_clients() && self.conventions().allows_probes
    }

    #[doc(hidden)]
    pub fn checks_only_health(&self) -> bool {
        self.workload == HEALTH
    }

    /// Returns whether the operations are requests of clients, and neither commands nor health checks.
    #[doc(hidden)]
    pub fn has_clients(&self) -> bool {
        self.commands.is_none() && !self.checks_only_health()
    }

    /// # Errors
    /// If the times of a run say nothing about the speed of the system.
    pub fn check_real_time(&self) -> Result<(), String> {
        let refusal =
            "the speed of a deterministic run cannot be compared: its times are virtual, and computing takes none";
        if self.deterministic { Err(refusal.to_owned()) } else { Ok(()) }
    }

    /// Returns whether the runner learns of the faults and of the time limit only when their times come.
    pub fn is_cued(&self) -> bool {
        self.deterministic && self.notes_events && self.pacing.is_none() && self.end_after_faults_ms.is_none()
    }

    /// Returns whether only commands run, on a single node. The output then says nothing of clusters and their clients.
    #[doc(hidden)]
    pub fn is_one_machine(&self) -> bool {
        self.commands.is_some() && self.nodes == 1
    }

    /// Returns whether clients do nothing until the final reads.
    pub fn is_idle(&self) -> bool {
        self.rate == Some(0.0)
    }

    /// Returns the rate to which the requests before and after the workload keep, if there is one.
    #[doc(hidden)]
    pub fn limited_rate(&self) -> Option<f64> {
        self.rate.filter(|rate| *rate > 0.0)
    }

    /// Returns the time without operations before the final reads.
    pub fn wait(&self) -> Duration {
        self.conventions().wait.0
    }

    /// Returns the longest time that a client needed to start.
    pub fn client_start(&self) -> Duration {
        Duration::from_millis(self.clients.unwrap_or_default().start_ms)
    }

    /// Returns whether the nemeses leave out the kind of faults with this name.
    pub fn skips(&self, kind: &str) -> bool {
        self.skip_faults.iter().any(|skipped| skipped == kind)
    }

    /// Returns whether clients accept reads that may be old, whatever the workload expects.
    pub fn has_stale_reads(&self) -> bool {
        self.reads.as_deref() == Some(STALE_READS)
    }

    /// Returns whether clients read at any node, even if the workload expects only the leader to answer.
    pub fn reads_at_any_node(&self) -> bool {
        self.reads.as_deref() == Some(ANY_READS)
    }

    /// Returns the test as it is for nodes that are upgraded.
    pub fn upgraded(&self) -> Test {
        let mut test = self.clone();
        test.binaries.extend(self.upgrade_to.clone());
        test
    }

    /// Returns a small test of three nodes without faults, as a starting point for others.
    pub fn example() -> Test {
        Test {
            version: 1,
            system: "raft".to_string(),
            workload: "register".to_string(),
            nodes: 3,
            concurrency: 6,
            rate: Some(200.0),
            time_limit_ms: 1_000,
            operation_timeout_ms: 500,
            nemesis_interval_ms: 1_000,
            recovery_ms: 5_000,
            election_timeout_ms_min: 150,
            election_timeout_ms_max: 300,
            heartbeat_ms: 50,
            seed: 7,
            out: PathBuf::from("runs"),
            program: PathBuf::from("whitewater"),
            program_version: "0.0.0".to_string(),
            reproduce: "whitewater test --seed 7".to_string(),
            ..Test::default()
        }
    }

    /// Returns the names of the initial nodes: `n1`, `n2`, …, unless the conventions have others.
    pub fn node_names(&self) -> Vec<String> {
        let Conventions { node_names, first_node_number, .. } = self.conventions();
        let numbered = (first_node_number + node_names.len()..).map(|number| format!("n{number}"));
        node_names.into_iter().chain(numbered).take(self.nodes).collect()
    }

    /// Returns the names of nodes that do not exist at the start, but may be added.
    pub fn spare_names(&self) -> Vec<String> {
        let is_changed = self.has(Equipment::SpareNode);
        let last = self.nodes + self.job_names().len();
        (last + 1..=last + usize::from(is_changed)).map(|number| format!("n{number}")).collect()
    }
}
