//! Names the node that faults aim at, and takes the actions of an operator.

use crate::{
    admin::{
        Admin, Error, Partition, Target,
        message::{DescribeQuorum, ElectLeaders, FindCoordinator, Metadata, Reassign},
    },
    load::{GROUP, TOPIC},
};
use std::time::Duration;

const MOVE_PARTITIONS: &str = "move-partitions";
const ELECT_LEADERS: &str = "elect-leaders";
pub const ACTIONS: [&str; 2] = [ELECT_LEADERS, MOVE_PARTITIONS];
/// The first partition that the workload uses.
const AIMED_PARTITION: i32 = 1;

/// The role that counts as the leader in a run. A cluster has several of them at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aim {
    PartitionLeader,
    Coordinator,
    Controller,
}

impl Aim {
    pub const ALL: [Aim; 3] = [Aim::PartitionLeader, Aim::Coordinator, Aim::Controller];

    pub fn feature(self) -> &'static str {
        match self {
            Aim::PartitionLeader => "aim-at-partition-leader",
            Aim::Coordinator => "aim-at-coordinator",
            Aim::Controller => "aim-at-controller",
        }
    }

    /// Returns the name of the node in this role, as one broker knows it.
    pub async fn leader(self, admin: &mut Admin, asked: &Target, limit: Duration) -> Result<Option<String>, Error> {
        let layout = admin.ask_once(asked, &Metadata((self == Aim::PartitionLeader).then_some(TOPIC)), limit).await;
        let address = match (self, layout) {
            (_, Err(Error::Code(_))) => None,
            (_, Err(error)) => return Err(error),
            (Aim::PartitionLeader, Ok(layout)) => layout.leader(AIMED_PARTITION).cloned(),
            (Aim::Coordinator, Ok(_)) => {
                admin.ask_once(asked, &FindCoordinator::Group(GROUP.to_owned()), limit / 2).await.ok()
            }
            // The broker passes this request on, so it waits while it has no controller.
            (Aim::Controller, Ok(mut layout)) => {
                let controller = admin.ask_once(asked, &DescribeQuorum, limit / 2).await;
                controller.ok().and_then(|id| layout.brokers.remove(&id))
            }
        };
        address.map(|(host, _)| Ok(admin.server(&host)?.name)).transpose()
    }
}

pub async fn act(action: &str, admin: &mut Admin, asked: &Target) -> Result<(), Error> {
    assert!(ACTIONS.contains(&action));
    if action == MOVE_PARTITIONS {
        let layout = admin.ask(asked, &Metadata(Some(TOPIC))).await?;
        let brokers = Vec::from_iter(layout.brokers.into_keys());
        for (index, placement) in layout.partitions {
            let replicas = moved(&placement.replicas, &brokers);
            admin.ask(asked, &Reassign { partition: &Partition::new(TOPIC, index), replicas: &replicas }).await?;
        }
    }
    admin.ask(asked, &ElectLeaders).await
}

/// Replaces the first replica with a last one, which is on another broker if one has none. So their number stays.
fn moved(replicas: &[i32], brokers: &[i32]) -> Vec<i32> {
    let Some((first, others)) = replicas.split_first() else { return Vec::new() };
    let free = brokers.iter().find(|broker| !replicas.contains(broker));
    others.iter().chain([free.unwrap_or(first)]).copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_keeps_its_number_of_replicas() {
        assert_eq!(moved(&[2, 3, 1], &[1, 2, 3, 4]), [3, 1, 4]);
        assert_eq!(moved(&[2, 3, 1], &[1, 2]), [3, 1, 2]);
    }
}
