//! Monitors: algorithms that judge histories of one kind of object without a search. Each file contains its proof of
//! correctness. [`unique_values`] is the monitor of registers.
//!
//! Each monitor states which histories it can decide; all others are left to the search. `X` must come before `Y` if it
//! returned before `Y` was called. An operation of unknown outcome never returns. To build an order, a monitor assigns
//! every operation a moment between its call and its return; ordering by such moments agrees with real time.

pub mod counter;
mod levels;
pub mod list;
pub mod mutex;
pub mod queue;
pub mod set;
pub mod unique_values;

use crate::sort::distinct;

/// The result of a monitor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// An order, as positions in the entries. Operations that are not in it did not take effect.
    Order(Vec<u32>),
    /// There is no order, not even of these operations, which are given as positions in the entries, ascending. For
    /// every value that they saw, they include the operation that wrote it.
    Nothing(Vec<usize>),
    /// There is no order, not even of these operations restricted to some elements. Every order of the whole history
    /// remains an order when it is restricted to some elements, and the answers to what they show of these.
    NothingOf {
        /// The positions of the operations in the entries, ascending.
        suspects: Vec<usize>,
        /// The numbers of the elements, which include the initial ones.
        elements: Vec<u32>,
    },
}

impl Answer {
    /// Accuses these operations, which may be in any order, and occur several times.
    fn nothing(suspects: impl Iterator<Item = usize>) -> Answer {
        Answer::Nothing(distinct(suspects))
    }

    /// The same, because of these elements.
    fn nothing_of(suspects: impl Iterator<Item = u32>, elements: Vec<u32>) -> Answer {
        Answer::NothingOf { suspects: distinct(suspects.map(|id| id as usize)), elements: distinct(elements) }
    }
}
