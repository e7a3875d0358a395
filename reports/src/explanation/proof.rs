//! Describes what a run without a violation has tested.

use super::Outage;
use crate::{
    headline::{found, sign},
    run::Run,
    text::{count, listed},
};
use serde::Serialize;
use std::collections::BTreeMap;
use whitewater_model::checker::{Results, SituationKind};

/// The tested part of a run without a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Proof {
    /// The result of each checker, such as `✓ linearizability: all 78 keys are linearizable`.
    pub checked: Vec<String>,
    /// The operations that succeeded during each kind of fault, such as `partition: 120 reads, 80 writes`.
    pub served: Vec<String>,
    /// The situations that did not occur, about which the run says nothing.
    pub missing: Vec<String>,
    /// The longest outage, or the last one if the cluster did not recover.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<Outage>,
}

impl Proof {
    pub fn new(run: &Run, results: &Results, outage: Option<Outage>) -> Proof {
        // Per nemesis: the successes of each kind of operation, and how many there were.
        let mut served: BTreeMap<&str, (Vec<String>, u64)> = BTreeMap::new();
        let mut missing = Vec::new();
        for situation in &results.coverage {
            if let SituationKind::Served { function, nemesis } = situation.kind() {
                let (counts, sum) = served.entry(nemesis).or_default();
                counts.push(format!("{} {function}s", count(situation.count)));
                *sum += situation.count;
            } else if situation.count == 0 {
                missing.push(crate::glossary::situation(&situation.name));
            }
        }
        let idle: Vec<String> =
            served.iter().filter(|(_, (_, sum))| *sum == 0).map(|(nemesis, _)| (*nemesis).to_owned()).collect();
        if !idle.is_empty() {
            missing.push(format!("success during {}", listed(&idle)));
        }
        served.retain(|_, (_, sum)| *sum > 0);
        let checked = run.checkers().map(|(name, result)| format!("{} {name}: {}", sign(result), found(result)));
        Proof {
            checked: checked.collect(),
            served: served
                .into_iter()
                .map(|(nemesis, (counts, _))| format!("{nemesis}: {}", counts.join(", ")))
                .collect(),
            missing,
            outage,
        }
    }
}
