//! Tests of the write-ahead log and of snapshots on disk. They are one program, so that their generic code is compiled once.

mod bugs;
mod crash;
mod damage;
mod snapshot;
