//! x86-64.

pub mod emulation;
pub mod libc;
pub mod model;
pub mod places;
mod rdrand;
pub mod registers;
pub mod step;
mod traps;
pub mod vdso;
