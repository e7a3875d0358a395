//! Acceptance tests of the replicated store. They contain the scenarios of MIT's course on distributed systems (6.5840,
//! labs 3 and 4), adapted to complete nodes: real processes with real files and connections. `node/tests/README.md`
//! lists the scenario of each test.
//!
//! In addition to its own checks, each test ends with a check of all traces: [`group::Group::finish`].

mod agreement;
mod churn;
mod crash_points;
mod elections;
mod faults;
mod group;
mod members;
mod persistence;
mod service;
mod snapshots;
mod wire;
