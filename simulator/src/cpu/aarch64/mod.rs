//! aarch64. The names of instructions and of their fields are those of the Arm Architecture Reference Manual.

mod access;
pub mod emulation;
pub mod libc;
pub mod model;
pub mod places;
pub mod registers;
pub mod step;
pub mod vdso;
mod word;
