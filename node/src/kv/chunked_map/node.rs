//! The nodes of the tree, and how they split and merge.

use super::pairs::{NODE_MAX, Pairs};
use std::{borrow::Borrow, sync::Arc};

/// A node of the tree. No node is empty except the root of an empty map, and all chunks have the same depth.
#[derive(Clone, Debug)]
pub(super) enum Node<K, V, const INLINE: usize> {
    Chunk(Arc<Pairs<K, V, INLINE>>),
    Branch(Arc<Children<K, V, INLINE>>),
}

/// The key of a child is not greater than any key in it, and greater than all keys before it. The key of the first child
/// is not used.
pub(super) type Children<K, V, const INLINE: usize> = Pairs<K, Node<K, V, INLINE>, INLINE>;

/// The result of inserting an item into a node.
pub(super) enum Inserted<K, V, const INLINE: usize> {
    /// The key had this value.
    Replaced(V),
    New,
    /// The item is new, and the node was full. Its upper part is now this node, which begins with this key.
    Split(K, Node<K, V, INLINE>),
}

impl<K: Ord + Clone, V: Clone, const INLINE: usize> Node<K, V, INLINE> {
    fn len(&self) -> usize {
        match self {
            Node::Chunk(items) => items.len(),
            Node::Branch(children) => children.len(),
        }
    }

    pub fn insert(&mut self, key: K, value: V) -> Inserted<K, V, INLINE> {
        match self {
            Node::Chunk(items) => {
                let items = Arc::make_mut(items);
                match items.search(&key) {
                    Ok(item) => Inserted::Replaced(std::mem::replace(&mut items.values[item], value)),
                    Err(item) => Self::insert_at(items, item, (key, value), Node::Chunk),
                }
            }
            Node::Branch(children) => {
                let children = Arc::make_mut(children);
                let child = children.range_of(&key);
                match children.values[child].insert(key, value) {
                    Inserted::Split(start, node) => Self::insert_at(children, child + 1, (start, node), Node::Branch),
                    inserted => inserted,
                }
            }
        }
    }

    /// Inserts an item or a child. After a split, `new_node` makes a node of the upper part.
    fn insert_at<T>(
        pairs: &mut Pairs<K, T, INLINE>,
        position: usize,
        (key, value): (K, T),
        new_node: fn(Arc<Pairs<K, T, INLINE>>) -> Self,
    ) -> Inserted<K, V, INLINE> {
        if pairs.len() < NODE_MAX {
            pairs.insert(position, key, value);
            return Inserted::New;
        }
        let upper = Arc::new(pairs.split_and_insert(position, key, value));
        Inserted::Split(upper.keys[0].clone(), new_node(upper))
    }

    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        match self {
            Node::Chunk(items) => {
                let item = items.search(key).ok()?;
                Some(Arc::make_mut(items).remove(item).1)
            }
            Node::Branch(children) => {
                let children = Arc::make_mut(children);
                let child = children.range_of(key);
                let removed = children.values[child].remove(key);
                Self::tidy(children, child);
                removed
            }
        }
    }

    /// Removes a child that has become empty, or merges it with a neighbour if both are small. Otherwise a map from which
    /// most items were removed would consist of chunks with one or two items.
    fn tidy(children: &mut Children<K, V, INLINE>, child: usize) {
        let nodes = &children.values;
        let len = nodes[child].len();
        if len == 0 {
            children.remove(child);
        } else if len < NODE_MAX / 4 {
            let fits =
                |&one: &usize| nodes.get(one + 1).is_some_and(|next| nodes[one].len() + next.len() <= NODE_MAX / 2);
            if let Some(one) = [Some(child), child.checked_sub(1)].into_iter().flatten().find(fits) {
                let (start, next) = children.remove(one + 1);
                children.values[one].append(start, &next);
            }
        }
    }

    /// Appends the pairs of the next node, which begins with the key `start`.
    fn append(&mut self, start: K, next: &Self) {
        match (self, next) {
            (Node::Chunk(items), Node::Chunk(next)) => Arc::make_mut(items).append(next),
            (Node::Branch(children), Node::Branch(next)) => {
                let children = Arc::make_mut(children);
                let joint = children.len();
                children.append(next);
                children.keys[joint] = start;
            }
            _ => unreachable!("neighbours have the same depth"),
        }
    }
}
