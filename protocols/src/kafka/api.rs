//! The kinds of requests.

use super::refusal::{self, Refusal};
use crate::Access;
use std::ops::RangeInclusive;

/// In the order of their keys.
const NAMES: &str = "\
    Produce Fetch ListOffsets Metadata LeaderAndIsr StopReplica UpdateMetadata ControlledShutdown OffsetCommit \
    OffsetFetch FindCoordinator JoinGroup Heartbeat LeaveGroup SyncGroup DescribeGroups ListGroups SaslHandshake \
    ApiVersions CreateTopics DeleteTopics DeleteRecords InitProducerId OffsetForLeaderEpoch AddPartitionsToTxn \
    AddOffsetsToTxn EndTxn WriteTxnMarkers TxnOffsetCommit DescribeAcls CreateAcls DeleteAcls DescribeConfigs \
    AlterConfigs AlterReplicaLogDirs DescribeLogDirs SaslAuthenticate CreatePartitions CreateDelegationToken \
    RenewDelegationToken ExpireDelegationToken DescribeDelegationToken DeleteGroups ElectLeaders \
    IncrementalAlterConfigs AlterPartitionReassignments ListPartitionReassignments OffsetDelete DescribeClientQuotas \
    AlterClientQuotas DescribeUserScramCredentials AlterUserScramCredentials Vote BeginQuorumEpoch EndQuorumEpoch \
    DescribeQuorum AlterPartition UpdateFeatures Envelope FetchSnapshot DescribeCluster DescribeProducers \
    BrokerRegistration BrokerHeartbeat UnregisterBroker DescribeTransactions ListTransactions AllocateProducerIds \
    ConsumerGroupHeartbeat ConsumerGroupDescribe ControllerRegistration GetTelemetrySubscriptions PushTelemetry \
    AssignReplicasToDirs ListConfigResources DescribeTopicPartitions ShareGroupHeartbeat ShareGroupDescribe \
    ShareFetch ShareAcknowledge AddRaftVoter RemoveRaftVoter UpdateRaftVoter InitializeShareGroupState \
    ReadShareGroupState WriteShareGroupState DeleteShareGroupState ReadShareGroupStateSummary StreamsGroupHeartbeat \
    StreamsGroupDescribe DescribeShareGroupOffsets AlterShareGroupOffsets DeleteShareGroupOffsets \
    StreamsGroupTopologyDescriptionUpdate UnregisterController";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Api {
    pub name: &'static str,
}

/// A request whose body is read.
pub(super) struct Layout {
    name: &'static str,
    pub versions: RangeInclusive<i16>,
    pub flexible_from: i16,
    /// The words that can follow its name.
    pub details: &'static [&'static str],
    access: Access,
    pub refuse: fn(&mut Refusal<'_>) -> Option<()>,
}

pub(super) const UNACKNOWLEDGED: &str = "unacknowledged";

const fn layout(
    name: &'static str,
    versions: RangeInclusive<i16>,
    flexible_from: i16,
    refuse: fn(&mut Refusal<'_>) -> Option<()>,
) -> Layout {
    Layout { name, versions, flexible_from, details: &[], access: Access::Write, refuse }
}

/// A commit decides what stays, as a conditional write does.
const COMMIT: Access = Access::ConditionalWrite;

static LAYOUTS: [Layout; 14] = [
    Layout { details: &[UNACKNOWLEDGED], access: COMMIT, ..layout("Produce", 3..=13, 9, refusal::produce) },
    Layout { access: COMMIT, ..layout("OffsetCommit", 1..=10, 8, refusal::offset_commit) },
    Layout { access: Access::Read, ..layout("OffsetFetch", 1..=10, 6, refusal::offset_fetch) },
    Layout {
        details: &["group", "transaction"],
        access: Access::Read,
        ..layout("FindCoordinator", 0..=6, 3, refusal::find_coordinator)
    },
    layout("JoinGroup", 0..=9, 6, refusal::join_group),
    layout("Heartbeat", 0..=4, 4, refusal::heartbeat),
    layout("LeaveGroup", 0..=5, 4, refusal::leave_group),
    layout("SyncGroup", 0..=5, 4, refusal::sync_group),
    layout("ConsumerGroupHeartbeat", 0..=1, 0, refusal::consumer_group_heartbeat),
    Layout {
        details: &["idempotent", "transactional"],
        ..layout("InitProducerId", 0..=6, 2, refusal::init_producer_id)
    },
    layout("AddPartitionsToTxn", 0..=5, 3, refusal::add_partitions),
    layout("AddOffsetsToTxn", 0..=4, 3, refusal::add_offsets),
    Layout { access: COMMIT, ..layout("TxnOffsetCommit", 0..=6, 3, refusal::txn_offset_commit) },
    Layout { details: &["abort", "commit"], access: COMMIT, ..layout("EndTxn", 0..=5, 3, refusal::end_txn) },
];

impl Api {
    pub(super) fn of_key(key: i16) -> Option<Api> {
        NAMES.split(' ').nth(usize::try_from(key).ok()?).map(|name| Api { name })
    }

    pub fn named(name: &str) -> Option<Api> {
        NAMES.split(' ').find(|known| *known == name).map(|name| Api { name })
    }

    pub(super) fn layout(self) -> Option<&'static Layout> {
        LAYOUTS.iter().find(|layout| layout.name == self.name)
    }

    /// Returns the words that can follow its name.
    pub fn details(self) -> &'static [&'static str] {
        self.layout().map_or(&[], |layout| layout.details)
    }

    /// Requests that no producer or consumer needs count as reads.
    pub fn access(self) -> Access {
        self.layout().map_or(Access::Read, |layout| layout.access)
    }

    /// Returns whether a request with this detail gets a response.
    pub fn is_answered(detail: Option<&str>) -> bool {
        detail != Some(UNACKNOWLEDGED)
    }
}
