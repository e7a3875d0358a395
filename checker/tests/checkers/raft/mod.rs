//! Tests of the Raft checker: handmade violations of each property, random traces of a correct protocol, and those
//! traces with errors inserted.

mod growing;
mod membership;
mod mutations;
mod order;
mod properties;
mod script;
mod simulation;
mod snapshots;
mod trust;
