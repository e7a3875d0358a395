//! The state of the cluster at a moment.

use super::{
    effect::FaultEffect,
    records::{NodeState, Records},
};
use serde::Serialize;

/// The faults in force and the states of the nodes at a moment.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Moment {
    /// The time in ns since the start of the run.
    pub time: u64,
    pub faults: Vec<FaultEffect>,
    /// The nodes whose states are recorded.
    pub nodes: Vec<NodeAtMoment>,
}

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct NodeAtMoment {
    pub name: String,
    #[serde(flatten)]
    pub state: NodeState,
}

impl Moment {
    pub fn new(records: &Records, time: u64) -> Moment {
        let faults = records.in_force((time, time));
        let node = |name: &String| Some(NodeAtMoment { name: name.clone(), state: records.state(name, time)? });
        Moment {
            time,
            faults: faults.map(|fault| FaultEffect::new(records, fault, None)).collect(),
            nodes: records.lives.iter().filter_map(|life| node(&life.node)).collect(),
        }
    }
}
