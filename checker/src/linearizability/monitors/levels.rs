//! Orders operations that are grouped into levels: every operation of a level comes after all operations of the
//! previous levels, and operations within a level may be exchanged.
//!
//! The levels have an order that agrees with real time exactly if no operation must come before one of an earlier
//! level. In that case, sorting each level by call gives a valid order, because an operation that must come before
//! another is called before it. The same rule applies to the levels of a block in [`super::unique_values`].

use crate::objects::Entry;

/// Returns an order of the levels, which are given as positions in the entries. If there is none, returns a pair that
/// contradicts it: the first operation must come before the second by real time, and after it by level.
pub fn ordered<O>(entries: &[Entry<O>], levels: Vec<Vec<u32>>) -> Result<Vec<u32>, (u32, u32)> {
    let entry = |id: u32| &entries[id as usize];
    let mut order = Vec::with_capacity(levels.iter().map(Vec::len).sum());
    // The operation with the latest call in all earlier levels.
    let mut latest: Option<u32> = None;
    for mut level in levels {
        if let (Some(latest), Some(&first)) = (latest, level.iter().min_by_key(|&&id| entry(id).ret))
            && entry(first).ret < entry(latest).call
        {
            return Err((first, latest));
        }
        crate::sort::by_number(&mut level, |&id| entry(id).call);
        latest = latest.into_iter().chain(level.last().copied()).max_by_key(|&id| entry(id).call);
        order.extend(level);
    }
    Ok(order)
}
