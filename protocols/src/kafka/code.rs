//! The error codes that a correct broker may give to each request. A client need not cope with any other one.
//! `docs/reference/kafka.md` names the source of each line.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Code {
    pub number: i16,
    pub name: &'static str,
}

const NOT_LEADER: Code = Code { number: 6, name: "NOT_LEADER_OR_FOLLOWER" };
const TIMED_OUT: Code = Code { number: 7, name: "REQUEST_TIMED_OUT" };
const TOO_LARGE: Code = Code { number: 10, name: "MESSAGE_TOO_LARGE" };
const LOADING: Code = Code { number: 14, name: "COORDINATOR_LOAD_IN_PROGRESS" };
const UNAVAILABLE: Code = Code { number: 15, name: "COORDINATOR_NOT_AVAILABLE" };
const NOT_COORDINATOR: Code = Code { number: 16, name: "NOT_COORDINATOR" };
const FEW_REPLICAS: Code = Code { number: 19, name: "NOT_ENOUGH_REPLICAS" };
const FEW_REPLICAS_AFTER: Code = Code { number: 20, name: "NOT_ENOUGH_REPLICAS_AFTER_APPEND" };
const OLD_GENERATION: Code = Code { number: 22, name: "ILLEGAL_GENERATION" };

const OF_COORDINATOR: &[Code] = &[LOADING, UNAVAILABLE, NOT_COORDINATOR];
/// A coordinator gives these if it cannot learn whether its own write has been replicated.
const OF_UNSURE_COORDINATOR: &[Code] = &[UNAVAILABLE, NOT_COORDINATOR];

impl Code {
    /// The names of the codes that come in place of an effect. A client may retry after the first five.
    pub const BEFORE: [&str; 7] = [
        NOT_LEADER.name,
        FEW_REPLICAS.name,
        LOADING.name,
        UNAVAILABLE.name,
        NOT_COORDINATOR.name,
        TOO_LARGE.name,
        OLD_GENERATION.name,
    ];
    pub const RETRIABLE_BEFORE: &[&str] = Code::BEFORE.split_at(5).0;
    /// Those that can follow an effect.
    pub const AFTER: [&str; 5] =
        [NOT_LEADER.name, TIMED_OUT.name, FEW_REPLICAS_AFTER.name, UNAVAILABLE.name, NOT_COORDINATOR.name];

    pub fn named(name: &str) -> Option<Code> {
        let others = [NOT_LEADER, TIMED_OUT, TOO_LARGE, FEW_REPLICAS, FEW_REPLICAS_AFTER, OLD_GENERATION];
        others.iter().chain(OF_COORDINATOR).copied().find(|code| code.name == name)
    }
}

/// Returns the codes for a request without its effect, and those after its effect.
pub(crate) fn codes_of(name: &str, detail: Option<&str>) -> [&'static [Code]; 2] {
    match (name, detail) {
        ("Produce", None) => [&[NOT_LEADER, FEW_REPLICAS, TOO_LARGE], &[NOT_LEADER, TIMED_OUT, FEW_REPLICAS_AFTER]],
        ("OffsetCommit" | "TxnOffsetCommit", _) => {
            [&[LOADING, UNAVAILABLE, NOT_COORDINATOR, OLD_GENERATION], OF_UNSURE_COORDINATOR]
        }
        ("AddPartitionsToTxn" | "AddOffsetsToTxn" | "EndTxn", _) | ("InitProducerId", Some("transactional")) => {
            [OF_COORDINATOR, OF_UNSURE_COORDINATOR]
        }
        // Any broker serves it.
        ("InitProducerId", _) => [&[LOADING], &[]],
        ("OffsetFetch" | "JoinGroup" | "LeaveGroup" | "ConsumerGroupHeartbeat", _) => [OF_COORDINATOR, &[]],
        // A coordinator that is loading gives these two other answers.
        ("Heartbeat" | "SyncGroup", _) => [&[UNAVAILABLE, NOT_COORDINATOR], &[]],
        ("FindCoordinator", _) => [&[UNAVAILABLE], &[]],
        _ => [&[], &[]],
    }
}
