//! A replicated key-value server that implements Raft as its paper describes it.

pub mod allocator;
pub mod crash_point;
pub mod kv;
pub mod raft;
pub mod server;
pub mod storage;
pub mod transport;
