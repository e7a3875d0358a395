//! A replicated key-value server that implements Raft as its paper describes it.
//!
//! This crate is internal to Whitewater: use it through `whitewater node`. To read it, begin with [`raft`], the protocol,
//! and then [`server`], which connects it to [`storage`], [`transport`] and the state machine [`kv`].

#[doc(hidden)]
pub mod allocator;
#[doc(hidden)]
pub mod crash_point;
mod deprecated;
pub mod kv;
pub mod raft;
pub mod server;
pub mod storage;
pub mod transport;
