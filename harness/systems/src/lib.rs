//! The systems under test: those that are built in, and those that a file describes.
//!
//! This crate may change with every version. Other projects use the crate `harness`.

pub mod described;
pub mod doctor;
pub mod etcd;
pub mod maelstrom;
pub mod nats;
pub mod protocol;
pub mod raft;
pub mod redis_sentinel;
pub mod zookeeper;

use whitewater_engine::{assertions, client, cluster, nemesis, net, runner, simulation, system, workload, world};
use whitewater_model::{
    checker, clock, exit, future, history, launch, lock, machine, mask, mounts, nearest, number, outcome, output,
    pattern, program, shell, span, store, test, verdict, view, warnings,
};
