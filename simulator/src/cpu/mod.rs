//! All that depends on the processor. Each one has a folder with the same files, and this page lists what they provide.
//! The items are documented in `x86_64/`.
//!
//! | file | job |
//! | --- | --- |
//! | `libc` | the crate `libc`, with a number for each call that the simulator knows |
//! | `registers` | reads and writes the registers of a stopped thread |
//! | `vdso` | the code with which programs read the virtual time |
//! | `model` | the CPU that programs see |
//! | `emulation` | answers for the instructions that would tell about the real machine |
//! | `places` | finds the instructions that can have a breakpoint |
//! | `step` | describes the next instruction of a thread that makes single steps |

#![allow(unsafe_code)]

#[cfg(target_arch = "aarch64")]
mod aarch64;
pub mod cache;
#[cfg(target_arch = "x86_64")]
mod x86_64;

#[cfg(target_arch = "aarch64")]
use aarch64 as native;
#[cfg(target_arch = "x86_64")]
use x86_64 as native;

pub use native::{
    emulation::{ALWAYS_TRAPS_COUNTER, Emulator, patches_for, prepare_program, share_traps},
    libc,
    model::{capabilities, cpuinfo},
    places::{BREAKPOINT, BREAKPOINT_ADVANCE, BREAKPOINT_CODE, CALL, HINT_BYTES, places, spin_hints},
    registers,
    step::{SingleStep, next_instruction},
    vdso,
};

/// The kind of value that an emulated instruction reads.
pub enum Emulated {
    Model,
    Time,
    Random,
}

/// The values on which an instruction depends.
#[derive(Default)]
pub struct Operands {
    /// The general registers that it reads.
    pub values: Vec<u64>,
    pub memory: Vec<Access>,
    /// The result of the comparison that it tests: not only whether two values are equal, but also their order.
    pub condition: u64,
}

pub struct Access {
    pub address: u64,
    pub bytes: usize,
    pub reads: bool,
    pub writes: bool,
}

/// The operands that an instruction reads and writes.
#[derive(Default)]
pub struct Effect {
    /// Sets of flags, in any encoding.
    pub flags_read: u32,
    pub flags_written: u32,
    /// Whether it branches on a value, without the flags.
    pub tests_value: bool,
    /// Whether its results only rise or only fall if an input does, until they overflow. A test of single bits or a
    /// remainder may have the same result in two laps of a loop, and another one between them.
    pub is_monotonic: bool,
    pub is_atomic: bool,
    /// The size of the result, if it adds or subtracts.
    pub sum_bytes: Option<usize>,
}
