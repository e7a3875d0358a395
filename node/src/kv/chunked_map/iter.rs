//! The iteration over a map.

use super::{
    node::{Children, Node},
    pairs::Pairs,
};
use std::{iter::Zip, slice};

/// The items of a map from some key on.
pub struct Iter<'a, K, V, const INLINE: usize> {
    /// The children that follow the current chunk, in each branch above it. The last branch is the lowest one.
    branches: Vec<slice::Iter<'a, Node<K, V, INLINE>>>,
    /// The rest of the current chunk.
    items: Zip<slice::Iter<'a, K>, slice::Iter<'a, V>>,
}

impl<'a, K, V, const INLINE: usize> Iter<'a, K, V, INLINE> {
    pub(super) fn new(root: &'a Node<K, V, INLINE>) -> Self {
        let mut iter = Iter { branches: Vec::new(), items: [].iter().zip(&[]) };
        iter.enter(root, |_| 0, |_| 0);
        iter
    }

    pub(super) fn starting_at(root: &'a Node<K, V, INLINE>, key: &K) -> Self
    where
        K: Ord,
    {
        let mut iter = Iter { branches: Vec::new(), items: [].iter().zip(&[]) };
        iter.enter(root, |children| children.range_of(key), |items| items.search(key).unwrap_or_else(|item| item));
        iter
    }

    /// Goes down from a node to one of its chunks. The functions choose the child of each branch and the first item.
    fn enter(
        &mut self,
        mut node: &'a Node<K, V, INLINE>,
        child: impl Fn(&Children<K, V, INLINE>) -> usize,
        item: impl Fn(&Pairs<K, V, INLINE>) -> usize,
    ) {
        loop {
            match node {
                Node::Branch(children) => {
                    let child = child(children);
                    self.branches.push(children.values[child + 1..].iter());
                    node = &children.values[child];
                }
                Node::Chunk(items) => {
                    let first = item(items);
                    self.items = items.keys[first..].iter().zip(&items.values[first..]);
                    return;
                }
            }
        }
    }
}

impl<'a, K, V, const INLINE: usize> Iterator for Iter<'a, K, V, INLINE> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<(&'a K, &'a V)> {
        loop {
            if let Some(item) = self.items.next() {
                return Some(item);
            }
            match self.branches.last_mut()?.next() {
                Some(node) => self.enter(node, |_| 0, |_| 0),
                None => drop(self.branches.pop()),
            }
        }
    }
}
