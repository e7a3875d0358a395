//! The settings of nodes that speak Maelstrom's protocol on their standard input and output: the table `maelstrom` of a
//! system file.

use super::{Conventions, Test};
use crate::{nearest, span::Span};
use serde::{Deserialize, Serialize};
use std::{
    num::{NonZeroU16, NonZeroU32},
    path::{Path, PathBuf},
    time::Duration,
};

/// The names under which nodes reach the services.
pub const SERVICES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// The workloads of Maelstrom that have another name here, and then the others.
const RENAMED: [(&str, &str); 3] =
    [("lin-kv", "register"), ("txn-list-append", "append"), ("txn-rw-register", "rw-register")];
const SAME: [&str; 7] = ["echo", "unique-ids", "broadcast", "g-set", "g-counter", "pn-counter", "kafka"];

/// The default of Maelstrom's `--key-count`.
const KEY_COUNT: usize = 10;
const TIME_MAX: Duration = Duration::from_secs(3600);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Maelstrom {
    /// The program of a node, and its arguments.
    pub command: Vec<String>,
    /// The workload whose requests the nodes answer, as Maelstrom names it.
    pub workload: String,
    /// The names of the nodes; empty for `n0`, `n1`, …
    pub names: Vec<String>,
    /// The mean delay of a message that is neither from nor to a client.
    pub latency: Span,
    pub latency_dist: Spread,
    pub topology: Topology,
    /// The time without operations before the final reads. It is a part of the time for recovery.
    pub wait: Span,
    /// The number of keys that transactions and logs use at a time.
    pub key_count: Option<NonZeroU16>,
    pub max_txn_length: NonZeroU16,
    pub max_writes_per_key: NonZeroU32,
    /// How long a fail-over may take; `None` if the nodes promise no service after a fault.
    pub fail_over: Option<Span>,
    pub start_limit: Option<Span>,
    /// Whether the run is one of Maelstrom: with its requests and no others, its demands on answers, and its arguments.
    pub as_maelstrom: bool,
    /// The anomalies of transactions that fail such a run although its promise allows them, by Elle's names.
    pub forbidden_anomalies: Vec<String>,
    pub limits: Limits,
    #[serde(skip)]
    pub printed: Printed,
}

/// The figures that a run has to keep.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    /// The least share of the operations that have to succeed.
    pub availability: Option<f64>,
    /// The messages between servers for each operation, and the stable latencies, have to stay below these.
    pub messages_per_operation: Option<f64>,
    pub median_latency: Option<Span>,
    pub max_latency: Option<Span>,
}

/// The lines that a run prints on standard error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Printed {
    pub logs: bool,
    pub sent: bool,
    pub received: bool,
}

/// The distribution of the latency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Spread {
    #[default]
    Constant,
    /// From 0 to twice the mean.
    Uniform,
    Exponential,
}

/// The neighbours that the workload `broadcast` suggests to the nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Topology {
    #[default]
    Grid,
    Line,
    Total,
    #[serde(alias = "tree")]
    Tree2,
    Tree3,
    Tree4,
}

impl Default for Maelstrom {
    fn default() -> Maelstrom {
        Maelstrom {
            command: Vec::new(),
            workload: RENAMED[0].0.to_owned(),
            names: Vec::new(),
            latency: Span(Duration::ZERO),
            latency_dist: Spread::default(),
            topology: Topology::default(),
            wait: Span(Duration::ZERO),
            key_count: None,
            max_txn_length: const { NonZeroU16::new(4).unwrap() },
            max_writes_per_key: const { NonZeroU32::new(16).unwrap() },
            fail_over: None,
            start_limit: None,
            as_maelstrom: false,
            forbidden_anomalies: Vec::new(),
            limits: Limits::default(),
            printed: Printed::default(),
        }
    }
}

impl Maelstrom {
    /// Returns the name of the workload for `--workload`.
    pub fn own_workload(&self) -> &str {
        RENAMED.iter().find(|(theirs, _)| *theirs == self.workload).map_or(&self.workload, |(_, ours)| ours)
    }

    /// Returns how long a client of Maelstrom waits for an answer.
    pub fn operation_timeout(&self) -> Duration {
        match self.workload.as_str() {
            "lin-kv" => Duration::from_secs(1).max(self.latency.0.saturating_mul(10)),
            _ => Duration::from_secs(5),
        }
    }

    pub fn has_stable_latencies(&self) -> bool {
        ["broadcast", "g-set"].contains(&self.workload.as_str())
    }

    /// Returns the topology, if the workload suggests one to the nodes.
    #[doc(hidden)]
    pub fn suggested_topology(&self) -> Option<Topology> {
        (self.workload == "broadcast").then_some(self.topology)
    }

    pub(super) fn conventions(&self) -> Conventions {
        let usual = Conventions {
            node_names: self.names.clone(),
            first_node_number: 0,
            key_prefix: String::new(),
            key_count: self.key_count.map(|count| count.get().into()),
            writes_per_key: Some(self.max_writes_per_key.get()),
            transaction_steps_max: self.max_txn_length.get().into(),
            wait: self.wait,
            answers_locally: true,
            needs_majority: Some(self.workload == "lin-kv"),
            has_text_messages: true,
            demands_service: self.fail_over.is_some(),
            limits: self.limits.clone(),
            ..Conventions::default()
        };
        if !self.as_maelstrom {
            return usual;
        }
        Conventions {
            first_key_number: 0,
            key_count: usual.key_count.or(Some(KEY_COUNT)),
            // The messages per operation depend on the share of reads.
            small_set_size: 4000,
            allows_probes: false,
            has_recovery_option: false,
            needs_each_function: false,
            demands_answers: true,
            counts_final_reads: true,
            counts_refusals: true,
            ..usual
        }
    }

    /// Checks the values.
    ///
    /// # Errors
    /// The first field that is wrong, and a sentence about it.
    pub fn check(&self) -> Result<(), (&'static str, String)> {
        let demand =
            |is_met: bool, field, sentence: &str| if is_met { Ok(()) } else { Err((field, sentence.to_owned())) };
        demand(!self.command.is_empty(), "command", "`command` has to name the program of a node")?;
        let workloads = || RENAMED.iter().map(|(theirs, _)| *theirs).chain(SAME);
        let unknown = format!("Maelstrom has no workload `{}`{}", self.workload, nearest(&self.workload, workloads()));
        demand(workloads().any(|name| name == self.workload), "workload", &unknown)?;
        for (position, name) in self.names.iter().enumerate() {
            let is_plain = name.starts_with(|first: char| first.is_ascii_alphanumeric())
                && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter));
            demand(is_plain, "names", &format!("the name {name:?} may have only letters, digits, `-`, `_` and `.`"))?;
            let is_taken = client_number(name).is_some()
                || SERVICES.contains(&name.as_str())
                || self.names[..position].contains(name);
            demand(!is_taken, "names", &format!("`{name}` is the name of a client, a service or another node"))?;
        }
        for (field, Span(time)) in [("latency", self.latency), ("wait", self.wait)] {
            demand(time <= TIME_MAX, field, &format!("the {field} is longer than an hour"))?;
        }
        let Limits { availability, messages_per_operation, median_latency, max_latency } = self.limits;
        demand(
            availability.is_none_or(|share| (0.0..=1.0).contains(&share)),
            "limits",
            "the availability is not between 0 and 1",
        )?;
        demand(
            messages_per_operation.is_none_or(|most| most > 0.0 && most.is_finite()),
            "limits",
            "the limit for messages is not above 0",
        )?;
        let has_figure = self.has_stable_latencies() || median_latency.or(max_latency).is_none();
        demand(has_figure, "limits", "only the workloads broadcast and g-set have stable latencies")
    }
}

/// Returns the number in the name of a client, such as `c7`.
pub fn client_number(name: &str) -> Option<u64> {
    name.strip_prefix('c').filter(|digits| digits.bytes().all(|digit| digit.is_ascii_digit()))?.parse().ok()
}

impl Test {
    /// Replaces the absolute path of the program, which `maelstrom test` has written into the system file.
    pub(super) fn change_paths_in_text(&mut self, mut change: impl FnMut(&Path) -> PathBuf) {
        let words = self.maelstrom.iter_mut().filter(|nodes| nodes.as_maelstrom).flat_map(|nodes| &mut nodes.command);
        for word in words.filter(|word| word.starts_with('/')) {
            let changed = change(Path::new(word)).to_string_lossy().into_owned();
            // TOML writes a path as JSON does, unless it has a quote or a backslash.
            let [old, new] = [&*word, &changed].map(|text| serde_json::Value::from(text.as_str()).to_string());
            if let Some(file) = self.system_file.as_mut().filter(|file| file.text.contains(&old)) {
                file.text = file.text.replace(&old, &new);
                *word = changed;
            }
        }
    }
}

impl Topology {
    /// Returns the positions of the neighbours of a node, in Maelstrom's order.
    pub fn neighbours(self, node: usize, nodes: usize) -> Vec<usize> {
        let tree = |width: usize| {
            let children = (1..=width).map(|child| Some(width * node + child));
            [node.checked_sub(1).map(|before| before / width)].into_iter().chain(children).collect()
        };
        let side = (1..).find(|side| side * side >= nodes).unwrap_or(1);
        let (right, left) =
            ((node % side + 1 < side).then_some(node + 1), (!node.is_multiple_of(side)).then(|| node - 1));
        let candidates: Vec<Option<usize>> = match self {
            Topology::Grid => vec![Some(node + side), node.checked_sub(side), right, left],
            Topology::Line => vec![node.checked_sub(1), Some(node + 1)],
            Topology::Total => (0..nodes).map(Some).collect(),
            Topology::Tree2 => tree(2),
            Topology::Tree3 => tree(3),
            Topology::Tree4 => tree(4),
        };
        candidates.into_iter().flatten().filter(|other| *other < nodes && *other != node).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_topology_connects_all_nodes_in_both_directions() {
        use Topology::*;
        for (topology, nodes) in
            [Grid, Line, Total, Tree2, Tree3, Tree4].into_iter().flat_map(|it| (1..30).map(move |n| (it, n)))
        {
            for node in 0..nodes {
                let neighbours = topology.neighbours(node, nodes);
                assert!(neighbours.iter().all(|other| topology.neighbours(*other, nodes).contains(&node)));
                assert!(node == 0 || neighbours.iter().any(|other| *other < node), "{topology:?} {node} {nodes}");
            }
        }
        let all = |topology: Topology| Vec::from_iter((0..5).map(|node| topology.neighbours(node, 5)));
        assert_eq!(all(Grid), [&[3, 1][..], &[4, 2, 0], &[1], &[0, 4], &[1, 3]]);
        assert_eq!(all(Tree3), [&[1, 2, 3][..], &[0, 4], &[0], &[0], &[1]]);
    }
}
