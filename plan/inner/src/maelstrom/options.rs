//! The command line of Maelstrom, with its names and its defaults.

use crate::config::Span;
use clap::{Args, Subcommand, builder::PossibleValuesParser};
use serde::de::{DeserializeOwned, IntoDeserializer, value::Error};
use std::{
    num::{NonZeroU16, NonZeroU32},
    path::{Path, PathBuf},
};
use whitewater_model::test::{Spread, Topology};

/// Options of `maelstrom`.
#[derive(Debug, Args)]
pub struct MaelstromOptions {
    #[command(subcommand)]
    pub command: MaelstromCommand,
}

#[derive(Debug, Subcommand)]
pub enum MaelstromCommand {
    /// Test a program that exchanges lines of JSON on its standard input and output
    #[command(
        after_help = "Exit codes, as in Maelstrom: 0 valid, 1 invalid, 2 unknown, 254 a wrong option, 255 the test could not run."
    )]
    Test(Box<NodeTestOptions>),
    /// Show the runs in `store` on a web page
    Serve {
        /// The address to listen on
        #[arg(short = 'b', long, default_value = "127.0.0.1")]
        host: String,
        /// The port to listen on
        #[arg(short, long, default_value = "8080")]
        port: u16,
    },
    #[command(external_subcommand)]
    Other(Vec<String>),
}

/// Options of `maelstrom test`.
#[derive(Clone, Debug, Args)]
#[command(args_override_self = true)]
pub struct NodeTestOptions {
    /// The path of a node's program
    #[arg(long, value_name = "FILE")]
    pub bin: String,
    /// The arguments of that program, which gets them unchanged. Write `--` before them if one begins with a dash
    #[arg(value_name = "ARGUMENT")]
    pub arguments: Vec<String>,
    /// Use the options and limits of one of Fly.io's Gossip Glomers. Other options take precedence
    #[arg(long, value_name = "NAME", value_parser = PossibleValuesParser::new(super::challenge::names()))]
    pub challenge: Option<String>,
    /// echo, unique-ids, broadcast, g-set, g-counter, pn-counter, lin-kv, txn-list-append, txn-rw-register or kafka
    #[arg(short, long, value_name = "NAME", default_value = "lin-kv")]
    pub workload: String,
    /// The number of nodes, which are then named n0, n1, … [default: the five nodes n1 to n5]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=whitewater_engine::net::Pipes::NODES_MAX as i64))]
    pub node_count: Option<u16>,
    /// The name of a node; repeat it for each
    #[arg(short, long, value_name = "NAME")]
    pub node: Vec<String>,
    /// The names of the nodes, separated by commas
    #[arg(long, value_name = "NAMES", value_delimiter = ',', action = clap::ArgAction::Set)]
    pub nodes: Vec<String>,
    /// A file with the name of a node on each line
    #[arg(long, value_name = "FILE")]
    pub nodes_file: Option<PathBuf>,
    /// The number of clients; 2n means two for each node
    #[arg(long, value_name = "N", default_value = "1n")]
    pub concurrency: String,
    /// The number of requests per second of all clients; 0: none
    #[arg(long, value_name = "N", default_value = "5")]
    pub rate: f64,
    /// How long clients work
    #[arg(long, value_name = "SECONDS", default_value = "60")]
    pub time_limit: Span,
    /// How often to run the test. The first run that is not valid is the last one
    #[arg(long, value_name = "N", default_value = "1")]
    pub test_count: NonZeroU32,
    /// The mean delay of a message that is neither from nor to a client
    #[arg(long, value_name = "MILLISECONDS", default_value = "0")]
    pub latency: u32,
    /// constant, uniform or exponential
    #[arg(long, value_name = "NAME", default_value = "constant", value_parser = named::<Spread>)]
    pub latency_dist: Spread,
    /// The faults, separated by commas: partition, kill, pause, or others of `whitewater list nemeses`, such as loss
    #[arg(long, value_name = "NAMES", value_delimiter = ',', action = clap::ArgAction::Set)]
    pub nemesis: Vec<String>,
    /// The mean duration of a fault, and of the time until the next one
    #[arg(long, value_name = "SECONDS", default_value = "10")]
    pub nemesis_interval: Span,
    /// The share of the operations that have to succeed, from 0 to 1, or `total`
    #[arg(long, value_name = "SHARE", value_parser = share)]
    pub availability: Option<f64>,
    /// For broadcast, the neighbours of the nodes: grid, line, total, tree, tree2, tree3 or tree4 [default: grid]
    #[arg(long, value_name = "NAME", value_parser = named::<Topology>)]
    pub topology: Option<Topology>,
    /// For transactions, the models of Elle, separated by commas, such as read-committed [default: strict-serializable]
    #[arg(long, value_name = "NAMES", value_delimiter = ',', action = clap::ArgAction::Set)]
    pub consistency_models: Vec<String>,
    /// For transactions and kafka, the number of keys in use at a time [default: 10]
    #[arg(long, value_name = "N")]
    pub key_count: Option<NonZeroU16>,
    /// The greatest number of steps in a transaction [default: 4]
    #[arg(long, value_name = "N")]
    pub max_txn_length: Option<NonZeroU16>,
    /// For transactions and kafka, the number of writes after which clients leave a key [default: 16]
    #[arg(long, value_name = "N")]
    pub max_writes_per_key: Option<NonZeroU32>,
    /// Print the lines that the nodes write to standard error
    #[arg(long)]
    pub log_stderr: bool,
    /// Print each message when it is sent
    #[arg(long)]
    pub log_net_send: bool,
    /// Print each message when it arrives
    #[arg(long)]
    pub log_net_recv: bool,
    #[command(flatten)]
    pub own: OwnOptions,
    #[command(flatten)]
    pub remote: RemoteOptions,
}

/// The options that Maelstrom does not have.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Options that Maelstrom lacks")]
pub struct OwnOptions {
    /// Fail unless the servers send fewer messages than this for each operation
    #[arg(long, value_name = "N")]
    pub max_msgs_per_op: Option<f64>,
    /// Fail unless the median stable latency is shorter than this, such as 400ms
    #[arg(long, value_name = "DURATION")]
    pub max_median_latency: Option<Span>,
    /// Fail unless the longest stable latency is shorter than this
    #[arg(long, value_name = "DURATION")]
    pub max_latency: Option<Span>,
    /// For broadcast, g-set, the counters and kafka, the time before the final reads. With a shorter one, they are repeated until the
    /// nodes agree, and fewer messages are counted [default: 10s]
    #[arg(long, value_name = "DURATION")]
    pub wait: Option<Span>,
    /// The seed of all random choices [default: random; the output shows it]
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Run the nodes in a simulation, on virtual time, so that a seed always gives the same run
    #[arg(long)]
    pub deterministic: bool,
    /// The folder for the results
    #[arg(long, value_name = "DIR", default_value = "store")]
    pub out: PathBuf,
}

/// The options that Maelstrom has from Jepsen, for nodes on other machines.
#[derive(Clone, Debug, Args)]
pub struct RemoteOptions {
    #[arg(long, hide = true)]
    leave_db_running: bool,
    #[arg(long, hide = true)]
    logging_json: bool,
    #[arg(long, hide = true)]
    no_ssh: bool,
    #[arg(long, hide = true)]
    strict_host_key_checking: bool,
    #[arg(long, hide = true)]
    username: Option<String>,
    #[arg(long, hide = true)]
    password: Option<String>,
    #[arg(long, hide = true)]
    ssh_private_key: Option<String>,
}

impl NodeTestOptions {
    pub fn has_transactions(&self) -> bool {
        self.workload.starts_with("txn-")
    }

    /// Returns whether Maelstrom waits before the final reads of this workload.
    pub fn has_wait(&self) -> bool {
        ["broadcast", "g-set", "g-counter", "pn-counter", "kafka"].contains(&self.workload.as_str())
    }

    /// Returns a sentence for each option that has no effect, and for each argument that may be a mistake.
    pub fn idle(&self) -> Vec<String> {
        let (remote, has_keys) = (&self.remote, self.has_transactions() || self.workload == "kafka");
        let of_jepsen = [
            ("--leave-db-running", remote.leave_db_running),
            ("--logging-json", remote.logging_json),
            ("--no-ssh", remote.no_ssh),
            ("--strict-host-key-checking", remote.strict_host_key_checking),
            ("--username", remote.username.is_some()),
            ("--password", remote.password.is_some()),
            ("--ssh-private-key", remote.ssh_private_key.is_some()),
        ];
        let of_others = [
            ("--topology", self.topology.is_some() && self.workload != "broadcast"),
            ("--consistency-models", !self.consistency_models.is_empty() && !self.has_transactions()),
            ("--max-txn-length", self.max_txn_length.is_some() && !self.has_transactions()),
            ("--key-count", self.key_count.is_some() && !has_keys),
            ("--max-writes-per-key", self.max_writes_per_key.is_some() && !has_keys),
            ("--wait", self.own.wait.is_some() && !self.has_wait()),
        ];
        let mut sentences = Vec::new();
        let mut name = |options: &[(&str, bool)], place: &str| {
            let given = options.iter().filter(|(_, is_given)| *is_given);
            sentences.extend(given.map(|(option, _)| format!("{option} has no effect {place}")));
        };
        name(&of_jepsen, "here");
        name(&of_others, &format!("in the workload {}", self.workload));
        name(&[("--nodes", self.node_count.is_some() && !self.nodes.is_empty())], "beside --node-count");
        let files = self.arguments.iter().filter(|word| Path::new(word).is_relative() && Path::new(word).is_file());
        sentences.extend(files.map(|word| {
            format!("the nodes run in another folder, as in Maelstrom; if the argument `{word}` means the file, write its full path")
        }));
        let mistyped = self.arguments.iter().filter(|word| word.starts_with(['–', '—', '−']));
        sentences.extend(
            mistyped.map(|word| {
                format!("`{word}` begins with a long dash, so it is no option, but an argument of the node")
            }),
        );
        sentences
    }
}

fn named<T: DeserializeOwned>(name: &str) -> Result<T, Error> {
    T::deserialize(name.into_deserializer())
}

fn share(text: &str) -> Result<f64, &'static str> {
    let (part, whole) = if text == "total" { ("1", "1") } else { text.split_once('/').unwrap_or((text, "1")) };
    let share = part.parse::<f64>().ok().zip(whole.parse::<f64>().ok()).map(|(part, whole)| part / whole);
    share.filter(|share| (0.0..=1.0).contains(share)).ok_or("it is neither `total` nor a number from 0 to 1")
}
