//! The contents of `results.json`: the results of all checkers, and the measurements of a run.

use super::{
    service::{Availability, Performance, Situation, Stats},
    verdict::{CheckResult, Verdict},
};
use crate::history::{Fault, Link, ProcessState, ProxyCost};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The contents of `results.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Results {
    /// The version of this format: 1.
    pub version: u32,
    /// The worst verdict of the checkers, except for gates: a system that was too slow was still safe.
    pub verdict: Verdict,
    /// The exit code of the program, as documented.
    pub exit_code: i32,
    /// The reason for the exit code, in one sentence.
    pub reason: String,
    /// The reasons for other exit codes than 0 and 1, also those that a worse one hides.
    #[serde(default, skip_serializing_if = "Obstacles::is_empty")]
    pub obstacles: Obstacles,
    /// The result of each checker, by its name.
    pub checkers: BTreeMap<String, CheckResult>,
    pub stats: Stats,
    pub availability: Availability,
    /// The speed of the service. Results of older versions of this program have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub performance: Option<Performance>,
    pub faults: Vec<Fault>,
    /// The latency of messages with and without the proxies between the nodes, measured just before the run. `None` if
    /// the measurement failed, or if the run had a sandbox.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proxies: Option<ProxyCost>,
    /// How the cluster recovered after the faults. `None` if the run ended before that phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aftermath: Option<Aftermath>,
    /// The situations that may occur in a run, with how often each did.
    #[serde(default)]
    pub coverage: Vec<Situation>,
    /// Problems of the harness during the run, in sentences.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// The command that repeats the run.
    pub reproduce: String,
    /// The time of the machine's monotonic clock at run time 0, in ns. Node traces contain times of that clock.
    #[serde(default)]
    pub epoch: u64,
}

/// The reasons why a run is not valid, apart from the violations that its checkers list. Each text is a sentence.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Obstacles {
    pub interrupted: bool,
    /// The failure of the harness or the machine.
    pub trouble: Option<String>,
    /// Why a checker could not decide.
    pub unknown: Option<String>,
    /// Why the cluster did not start, or did not come back whole after the faults.
    pub not_recovered: Option<String>,
    /// Why the operations prove nothing, whatever the faults did.
    pub not_judged: Option<String>,
}

impl Obstacles {
    fn is_empty(&self) -> bool {
        *self == Obstacles::default()
    }
}

/// The recovery of a cluster after the faults.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Aftermath {
    /// The nodes that were healed.
    pub core: Vec<String>,
    /// The time from healing until a client was served, in ms. `None` if that took longer than the harness waited.
    pub served_after_ms: Option<u64>,
    /// The nodes that stayed as the last faults had left them, with the states of their processes after the final
    /// reads.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub others: BTreeMap<String, ProcessState>,
    /// The links between nodes that were still cut then.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub links_cut: Vec<Link>,
}
