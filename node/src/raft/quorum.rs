//! The arithmetic of majorities.

/// A value for each node. A leader needs several of these per message, and usual clusters need no allocation for them.
pub type PerNode<T> = smallvec::SmallVec<[T; 7]>;

/// Returns the size of a quorum of `voters` nodes. Any two quorums share at least one node.
pub fn size(voters: usize) -> usize {
    voters / 2 + 1
}

/// Returns the greatest value that a quorum of the voters has reached, given the value of each voter.
///
/// # Panics
/// If there are no voters.
pub fn reached<T: Ord + Copy>(values: impl IntoIterator<Item = T>) -> T {
    let values: PerNode<T> = values.into_iter().collect();
    assert!(!values.is_empty(), "a quorum of nobody");
    let count = size(values.len());
    reached_by(values, count)
}

/// Returns the greatest value that at least `count` nodes have reached, given the value of each node.
///
/// # Panics
/// If `count` is 0 or greater than the number of nodes.
pub fn reached_by<T: Ord + Copy>(mut values: impl AsMut<[T]>, count: usize) -> T {
    let values = values.as_mut();
    let position = values.len() - count;
    *values.select_nth_unstable(position).1
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn quorum_sizes() {
        assert_eq!((1..=7).map(size).collect::<Vec<_>>(), [1, 2, 2, 3, 3, 4, 4]);
    }

    proptest! {
        /// Checks the definition by counting: a quorum has reached the returned value, and no quorum has reached more.
        #[test]
        fn reached_agrees_with_counting(values in prop::collection::vec(0u64..6, 1..9)) {
            let answer = reached(values.clone());
            let having = |least: u64| values.iter().filter(|&&value| value >= least).count();
            prop_assert!(having(answer) >= size(values.len()));
            prop_assert!(having(answer + 1) < size(values.len()));
        }
    }
}
