//! Safe forms of the interfaces of Linux that `nix` lacks. This crate has the `unsafe` code of `whitewater-machine`, and
//! the parts that it shares with `simulator`. It is internal to Whitewater, and may change in any version.

#![allow(unsafe_code)]

pub mod allocator;
pub mod before_exec;
#[doc(hidden)]
pub mod child;
pub mod clock_code;
pub mod cpu;
pub mod forked;
pub mod interface;
pub mod packet;
#[doc(hidden)]
pub mod pidfd;
pub mod process;
pub mod seccomp;
pub mod tracee;
#[doc(hidden)]
pub mod users;
pub mod vdso;
