//! Tells which differences between two groups of runs are more than noise.

mod comparison;
mod measured;

pub use comparison::{Comparison, percent};
pub use measured::{MeasuredRun, read_runs};
