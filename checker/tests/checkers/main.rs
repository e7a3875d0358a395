//! Tests of the checkers through their public interface.

mod agreement;
mod guarantees;
mod linearizability;
mod promises;
mod raft;
mod raft_messages;
mod raft_variants;
mod recorded_histories;
mod rules;
mod transactions;

use std::{env, ops::Div};

/// Returns an eighth of a number of random cases, unless `WHITEWATER_ALL_CASES` is set.
fn scaled<T: From<u8> + Div<Output = T>>(all: T) -> T {
    if env::var_os("WHITEWATER_ALL_CASES").is_some() { all } else { all / T::from(8) }
}

fn histories_at_length() -> u64 {
    env::var("CHECKER_HISTORIES").map_or(1_000_000, |text| text.parse().expect("a number"))
}

/// A small `CHECKER_HISTORIES` also shortens the histories of measurements, so that a development build can run them.
fn size_of_figure(usual: usize) -> usize {
    usual.min(histories_at_length() as usize / 10)
}
