//! Stable sorts whose code is compiled once. Those of the standard library are compiled again for each type and closure,
//! which was a quarter of this crate's machine code. So is the one in `collect` for a B-tree.

use std::cmp::Ordering;

pub fn by_key<T, K: Ord>(items: &mut [T], key: impl FnMut(&T) -> K) {
    fn order(count: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
        let mut order: Vec<usize> = (0..count).collect();
        order.sort_by(|&one, &other| compare(one, other));
        order
    }
    let keys: Vec<K> = items.iter().map(key).collect();
    arrange(order(keys.len(), &|one, other| keys[one].cmp(&keys[other])), &mut |one, other| items.swap(one, other));
}

/// As [`by_key`], but faster.
pub fn by_number<T>(items: &mut [T], key: impl FnMut(&T) -> u64) {
    let mut keys: Vec<(u64, usize)> = items.iter().map(key).zip(0..).collect();
    keys.sort_unstable();
    arrange(keys.iter().map(|(_, place)| *place).collect(), &mut |one, other| items.swap(one, other));
}

/// Brings the item at `order[place]` to each place.
fn arrange(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for first in 0..order.len() {
        let mut place = first;
        while order[place] != first {
            let source = std::mem::replace(&mut order[place], place);
            swap(place, source);
            place = source;
        }
        order[place] = place;
    }
}

/// Collects items into a B-tree without a sort.
pub fn tree<T: Default + Extend<I>, I>(items: impl IntoIterator<Item = I>) -> T {
    let mut tree = T::default();
    tree.extend(items);
    tree
}

/// Returns the items in ascending order, each once.
pub fn distinct<T: Ord>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut items = Vec::from_iter(items);
    items.sort_unstable();
    items.dedup();
    items
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn the_order_is_that_of_the_standard_library(items in prop::collection::vec((0..9_u64, any::<u8>()), 0..60)) {
            let [mut expected, mut by_key, mut by_number] = [items.clone(), items.clone(), items];
            expected.sort_by_key(|item| item.0);
            super::by_key(&mut by_key, |item| item.0);
            super::by_number(&mut by_number, |item| item.0);
            prop_assert_eq!([&by_key, &by_number], [&expected; 2]);
        }
    }
}
