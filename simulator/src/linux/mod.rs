//! Safe forms of the interfaces of the real kernel. No file here knows about simulations.

#![allow(unsafe_code)]

pub mod aio;
mod call;
pub mod descriptor;
pub mod elf;
pub mod limit;
pub mod maps;
mod memory;
mod plain;
mod pointer;
pub mod process;
pub mod request;
mod tracee;
pub mod unwind;
pub mod vdso;

pub use call::Invocation;
pub use memory::{Memory, PAGE_BYTES_MIN, page_bytes};
pub(crate) use plain::layouts;
pub use plain::{Plain, Unpadded};
pub(crate) use pointer::field;
pub use pointer::{Buffer, Buffers, Pointer, ResultBuffer};
pub use tracee::{Event, Tracee};

/// The ID of a thread. That of a process is the ID of its first thread.
pub type Tid = i32;
