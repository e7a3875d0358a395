//! Faults at single requests to a broker of Kafka. They begin and end as those of `answer` do, whose `reset-after` fits them, too.

use super::{
    answer::{HIT_REQUESTS, RESET_AFTER, traits},
    *,
};
use crate::nemesis::plan::answer::CODE;
use whitewater_protocols::{Answer, Code};

pub(super) const FAMILY: Family = Family {
    name: "broker",
    summary: "let a Kafka broker give error codes, or delay or cut off the requests of one client; needs the sandbox",
    kinds: &[&CODE_BEFORE, &CODE_AFTER, &SLOW_REPLY, &LATE_REQUEST, &CUT_OFF],
};

const CODES: Parameter = Parameter::new(CODE, "the error code", Domain::Words(&Code::AFTER));

const CODE_BEFORE: FaultKind = FaultKind {
    name: "code-before",
    summary: "a request has no effect, and gets an error code",
    // The other codes say that the client has done something wrong, and a correct program may give up then.
    parameters: &[
        Parameter {
            drawn: Domain::Words(Code::RETRIABLE_BEFORE),
            ..Parameter::new(CODE, "the error code", Domain::Words(&Code::BEFORE))
        },
        HIT_REQUESTS,
    ],
    traits: traits(|it| Answer::Code(it.code()), "answered with {code} in place of {nodes}"),
    ..RESET_AFTER
};

const CODE_AFTER: FaultKind = FaultKind {
    name: "code-after",
    summary: "the broker carries out a request, but the client gets an error code",
    parameters: &[CODES, HIT_REQUESTS],
    traits: traits(|it| Answer::CodeAfter(it.code()), "replaced an answer of {nodes} with {code}"),
    ..RESET_AFTER
};

const SLOW_REPLY: FaultKind = FaultKind {
    name: "slow-reply",
    summary: "the broker carries out a request, and its response waits until the fault ends",
    traits: traits(|_| Answer::SlowReply, "held an answer of {nodes} back"),
    ..RESET_AFTER
};

const LATE_REQUEST: FaultKind = FaultKind {
    name: "late-request",
    summary: "a request reaches the broker when the fault ends, also if its client has sent it again by then",
    traits: traits(|_| Answer::LateRequest, "held a request to {nodes} back"),
    ..RESET_AFTER
};

const CUT_OFF: FaultKind = FaultKind {
    name: "cut-off",
    summary: "the broker carries out a request, and from then on, each request of that client gets a reset",
    traits: traits(|_| Answer::CutOff, "cut one client off from {nodes}"),
    ..RESET_AFTER
};
