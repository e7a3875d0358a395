//! The facts about each processor that changed clocks need. The assembly beside them has the [code](crate::clock_code).

// Other processors have no such code, so they never use these facts.
#[cfg_attr(target_arch = "aarch64", path = "aarch64.rs")]
#[cfg_attr(not(target_arch = "aarch64"), path = "x86_64.rs")]
mod native;

pub use native::{CALL_BYTES, CLOCKS, JUMP_BYTES_MAX, jump, register};
