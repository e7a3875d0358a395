//! Small cases for a client library, on a running broker.
//!
//! A *case* is a short scenario, the *habits* in which its application differs from the usual one, and at most one fault at one
//! request. A case without a fault is a *control*. Its requests are the places for the faults of further cases.
//!
//! | file | job |
//! | --- | --- |
//! | `case`, `fault`, `plan` | the cases, and their order |
//! | `scenario/` | the steps of each scenario, which know no library |
//! | `scene`, `client`, `audit` | run one case, call the library, and read the logs without it |
//! | `proxy`, `traffic`, `response`, `late` | pass on the requests of its clients, count them, and inject the fault |
//! | `history`, `trace`, `alarm` | its records, and the decision about it |
//! | `explorer`, `pool` | run many cases at a time, and repeat stalls alone |
//! | `finding`, `tally` | report each bug once, and all that was not judged |

mod alarm;
mod audit;
mod case;
mod client;
mod explorer;
mod fault;
mod finding;
mod history;
mod late;
mod plan;
mod pool;
mod proxy;
mod response;
mod scenario;
mod scene;
mod tally;
mod trace;
mod traffic;

pub(crate) use case::Case;
pub(crate) use explorer::{Explorer, FINISH_TIME, GRACE_UNDER_FAULTS, Mode};
pub(crate) use tally::Tally;
