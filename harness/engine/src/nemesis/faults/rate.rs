//! Rate limits: links carry a limited number of bytes per second, and further messages have to wait.
//!
//! Links are impaired below a million bytes per second: a busy leader sends each follower a few hundred thousand, and
//! snapshots in addition.

use super::*;
use crate::net::Rule;
use std::num::NonZeroU64;

/// From this rate on, in bytes per second, the clients of a test are served as if there were no limit. The drawn limits
/// are far lower, so that they take effect: at 500 operations per second, a leader sends each follower about 30 kB/s.
const IMPAIRS_BELOW: u64 = 1_000_000;

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "rate",
    summary: "limit the bandwidth of links; when too many messages wait, the sender has to wait, too",
    needs: Need::Links,
    parameters: &[Parameter {
        name: "bytes_per_second",
        summary: "the bandwidth, including headers",
        allowed: Domain::Count(1, 1 << 40),
        drawn: Domain::Count(30_000, 2_000),
    }],
    aims: Aims::Links(SHAPES),
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0), (Slowing, 0.4)],
    traits: Traits { may_act_as: Some(partition::FAMILY.name), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(rule::inject(context, planned, fault, effect)),
}]);

fn effect(parameters: &Parameters, _: &Test) -> LinkEffect {
    let limit = parameters.count("bytes_per_second");
    LinkEffect {
        rule: Rule::Rate { bytes_per_second: NonZeroU64::new(limit).unwrap_or(NonZeroU64::MIN) },
        phrase: format!("rate {limit} bytes/s"),
        felt: LinkEvidence { what: "messages", how: "throttled", count: |link| link.messages_throttled },
        impairs: limit < IMPAIRS_BELOW,
    }
}
