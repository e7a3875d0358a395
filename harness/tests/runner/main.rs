//! Tests of the client and the runner over real connections. The servers run in the test process; no cluster is needed.

mod client;
mod clients;
mod job;
mod released;
mod server;
