//! Tests of the checkers through their public interface.

mod agreement;
mod guarantees;
mod linearizability;
mod promises;
mod raft;
mod raft_messages;
mod raft_variants;
mod recorded_histories;
mod rules;
mod transactions;
