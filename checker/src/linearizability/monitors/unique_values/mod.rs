//! Decides histories of registers with unique values without a search, in O(n log n).
//!
//! Each value that an operation saw was written by exactly one operation, and the initial value, if an operation saw
//! it, was written by none. Values that no operation saw may be written any number of times. Then the order within the
//! period of a value is known, and only the periods remain to be ordered. The method follows Gibbons and Korach,
//! "Testing shared memories", 1997 (their *zones*), and extends it to compare-and-set operations and unknown outcomes.
//!
//! `X` must come before `Y` if it returned before `Y` was called. An operation of unknown outcome never returns.
//!
//! **Unknown outcomes.** An operation of unknown outcome is *effective* if an effective operation saw or replaced the
//! value that it wrote. All required operations are effective. Any other operation can be removed from an order: no
//! operation needs its state before the next change, and that change does not need it either. So it is left out.
//!
//! **Failed comparisons** that do not say what they found are left out. A contradiction of the other operations is one
//! of the whole history. If there is none, the search must decide.
//!
//! **Blocks.** A compare-and-set from `a` ends the period of `a`. So two of them are a contradiction, and so is a cycle
//! of compare-and-sets. Otherwise each effective write begins a *block*, and so does the initial value. A block
//! consists of the period of the written value, then the period of the compare-and-set from that value, and so on. A
//! block is ordered by its *levels*: the write, the operations that saw its value, the compare-and-set, the operations
//! that saw its value, and so on. No other write can come between them, because it would end the period, and the value
//! never returns. So a block can be ordered exactly if no operation of a later level must come before one of an earlier
//! level.
//!
//! **Zones.** Let `f` be the first return of a block and `s` its last call (`f = 0` for the block of the initial value,
//! which exists from the start). Block `A` must come before `B` exactly if `f(A) < s(B)`. The blocks can be ordered
//! exactly if no two must come before each other. *Proof.* Let a cycle of "must come before" be given, and let `M` be
//! the block with the greatest `s` in it. Every block `B` of the cycle has `f(B) < s(next) ≤ s(M)`, so all of them must
//! come before `M`. One of them is the block that `M` must come before. ∎
//!
//! Call a block *forward* if `f < s` (its values are current during that whole time), otherwise *backward*. Two forward
//! blocks contradict each other if their zones `(f, s)` overlap. A backward block `B` and a forward block `A`
//! contradict each other if `f(A) < s(B) ≤ f(B) < s(A)`. Two backward blocks never do. If there is no contradiction,
//! sorting forward blocks by `f` and backward blocks by `s` (backward ones first if equal) gives a valid order.
//! *Proof.* Let `f(A) < s(B)`, hence `f(B) ≥ s(A)`. Both forward: `f(A) < s(A) ≤ f(B)`. `A` forward, `B` backward:
//! `f(A) < s(B)`. `A` backward, `B` forward: `s(A) ≤ f(B)`. Both backward: `s(A) ≤ f(A) < s(B)`. ∎

mod blocks;
mod contradiction;
mod period;
mod role;
mod table;

use super::Answer;
use crate::objects::{Entry, NEVER, RegisterOp, ValueId};
use blocks::Blocks;
use role::Role;
use table::Table;

/// Entries that, together with the writes whose values they saw and the operations that prove that those writes took
/// effect, have no order.
#[derive(Debug)]
struct Contradiction(Vec<u32>);

/// Decides whether `entries`, which must be in order of call, have an order. Returns `None` to leave the history to the
/// search.
///
/// Reports the earliest contradiction: no order gets past the last return of the reported entries, and some order gets
/// past every earlier return, unless a failed comparison that was left out prevents it.
pub fn decide(entries: &[Entry<RegisterOp>], initial: ValueId) -> Option<Answer> {
    let mut suspects = match attempt(entries, initial)? {
        Answer::Nothing(suspects) => suspects,
        order => return Some(order),
    };
    // Linearizability is prefix-closed, so a binary search finds the first prefix that has no order.
    let mut returns: Vec<u64> = entries.iter().map(|entry| entry.ret).filter(|&ret| ret != NEVER).collect();
    returns.sort_unstable();
    let (mut good, mut bad) = (0, returns.len());
    while good < bad {
        let middle = good.midpoint(bad);
        let (prefix, positions) = prefix(entries, returns[middle]);
        match attempt(&prefix, initial) {
            Some(Answer::Nothing(found)) => {
                suspects = found.into_iter().map(|i| positions[i]).collect();
                bad = middle;
            }
            _ => good = middle + 1,
        }
    }
    Some(Answer::Nothing(suspects))
}

/// Returns the history as it was known at position `at`, immediately after the return there, together with the position
/// of each of its entries in `entries`.
fn prefix(entries: &[Entry<RegisterOp>], at: u64) -> (Vec<Entry<RegisterOp>>, Vec<usize>) {
    let known = |entry: &Entry<RegisterOp>| match (entry.ret <= at, Role::of(&entry.op)) {
        (true, _) => Some(*entry),
        (false, Role::Brings { .. }) => Some(Entry { ret: NEVER, required: false, ..*entry }),
        (false, _) => None,
    };
    let begun = entries.iter().enumerate().filter(|(_, entry)| entry.call < at);
    begun.filter_map(|(i, entry)| Some((known(entry)?, i))).unzip()
}

fn attempt(entries: &[Entry<RegisterOp>], initial: ValueId) -> Option<Answer> {
    let table = Table::new(entries, initial)?;
    Some(match Blocks::new(&table) {
        Ok(_) if !table.is_complete => return None,
        Ok(blocks) => Answer::Order(table.order(blocks.sequence(&table))),
        Err(Contradiction(seeds)) => Answer::Nothing(table.suspects(seeds)),
    })
}
