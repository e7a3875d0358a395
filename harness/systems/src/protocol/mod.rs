//! The clients and protocols that several systems share. RESP is in the engine, because workloads map operations to it.

pub mod grpc;
pub(crate) mod http;
pub mod program;
pub mod versioned;
