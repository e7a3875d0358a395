use super::{pairs::NODE_FILLED, *};
use proptest::prelude::*;
use std::collections::BTreeMap;

impl<K: Ord + Clone, V: Clone, const INLINE: usize> ChunkedMap<K, V, INLINE> {
    /// Returns all chunks in order, and checks the invariants of the tree.
    fn chunks(&self) -> Vec<&Arc<Pairs<K, V, INLINE>>> {
        let mut chunks = Vec::new();
        let depth = self.root.check(None, None, &mut chunks);
        assert!(self.is_empty() || depth <= 1 + self.len.ilog2(), "{} items at depth {depth}", self.len);
        assert_eq!(self.iter().count(), self.len);
        chunks
    }
}

impl<K: Ord + Clone, V: Clone, const INLINE: usize> Node<K, V, INLINE> {
    /// Checks that all keys are from `start` to before `end`. Returns the depth of the chunks below this node.
    fn check<'a>(&'a self, start: Option<&K>, end: Option<&K>, chunks: &mut Vec<&'a Arc<Pairs<K, V, INLINE>>>) -> u32 {
        match self {
            Node::Chunk(items) => {
                let Pairs { keys, values } = &**items;
                assert!(keys.len() == values.len() && keys.capacity() <= NODE_MAX);
                assert!(!keys.is_empty() || (start, end) == (None, None));
                assert!(keys.is_sorted_by(|one, next| one < next));
                assert!(start.is_none_or(|start| *start <= keys[0]));
                assert!(end.is_none_or(|end| keys[keys.len() - 1] < *end));
                chunks.push(items);
                0
            }
            Node::Branch(children) => {
                let Pairs { keys, values: nodes } = &**children;
                assert!(!keys.is_empty() && keys.len() == nodes.len() && nodes.capacity() <= NODE_MAX);
                let starts = keys[1..].iter().map(Some);
                let bounds = [start].into_iter().chain(starts.clone()).zip(starts.chain([end]));
                let depths = nodes.iter().zip(bounds).map(|(node, (start, end))| node.check(start, end, chunks));
                let depths: Vec<u32> = depths.collect();
                assert!(depths.iter().all(|depth| *depth == depths[0]));
                depths[0] + 1
            }
        }
    }
}

/// An operation on a map.
#[derive(Clone, Copy, Debug)]
enum Step {
    Insert(u16),
    InsertRun(u16, u16),
    Remove(u16),
    RemoveRun(u16, u16),
    PopFirst,
    PopLast,
    Change(u16),
    Copy,
}

fn step() -> impl Strategy<Value = Step> {
    let key = 0..1000u16;
    prop_oneof![
        4 => key.clone().prop_map(Step::Insert),
        2 => (key.clone(), 1..200u16).prop_map(|(from, count)| Step::InsertRun(from, count)),
        4 => key.clone().prop_map(Step::Remove),
        1 => (key.clone(), 1..200u16).prop_map(|(from, count)| Step::RemoveRun(from, count)),
        1 => Just(Step::PopFirst),
        1 => Just(Step::PopLast),
        2 => key.prop_map(Step::Change),
        1 => Just(Step::Copy),
    ]
}

#[test]
fn keys_in_order_nearly_fill_their_chunks() {
    let mut map: ChunkedMap<i32, ()> = ChunkedMap::default();
    for key in 0..1000 {
        map.insert(key, ());
    }
    assert_eq!(map.chunks().len(), 1000usize.div_ceil(NODE_FILLED));
    map = ChunkedMap::default();
    for key in (0..1000).rev() {
        map.insert(key, ());
    }
    assert!(map.chunks().len() <= 1000 / (NODE_MAX / 2));
}

#[test]
fn map_of_which_most_was_removed_is_small() {
    let mut map: ChunkedMap<i32, ()> = ChunkedMap::default();
    for key in 0..6400 {
        map.insert(key, ());
    }
    for key in (0..6400).filter(|key| key % 64 != 0) {
        map.remove(&key);
    }
    assert_eq!(map.len(), 100);
    assert!(map.chunks().len() <= 20, "{} chunks", map.chunks().len());
}

#[test]
fn change_of_a_copy_copies_one_chunk() {
    let mut map: ChunkedMap<i32, i32> = ChunkedMap::default();
    for key in 0..1000 {
        map.insert(key, 0);
    }
    let copy = map.clone();
    *map.get_mut(&500).unwrap() = 1;
    assert_eq!((map.get(&500), copy.get(&500)), (Some(&1), Some(&0)));
    let (chunks, copied) = (map.chunks(), copy.chunks());
    let shared = chunks.iter().zip(copied).filter(|(one, other)| Arc::ptr_eq(one, other)).count();
    assert_eq!(shared, chunks.len() - 1);
}

#[test]
fn any_keys_can_be_prefetched_at_any_depth() {
    let mut map: ChunkedMap<i32, i32, NODE_MAX> = ChunkedMap::default();
    for key in 0..2000 {
        map.prefetch([].into_iter());
        map.prefetch([-1, 0, key / 2, key].into_iter());
        map.insert(key, key);
    }
    map.prefetch(-100..2100);
}

proptest! {
    #[test]
    fn map_does_as_a_tree_does(steps in prop::collection::vec(step(), 0..80)) {
        compare_with_a_tree::<0>(&steps)?;
        compare_with_a_tree::<NODE_MAX>(&steps)?;
    }
}

fn compare_with_a_tree<const INLINE: usize>(steps: &[Step]) -> Result<(), TestCaseError> {
    let (mut map, mut model) = (ChunkedMap::<_, _, INLINE>::default(), BTreeMap::new());
    let mut copies = Vec::new();
    for (number, &step) in steps.iter().enumerate() {
        match step {
            Step::Insert(key) => prop_assert_eq!(map.insert(key, number), model.insert(key, number)),
            Step::InsertRun(from, count) => {
                for key in from..from + count {
                    prop_assert_eq!(map.insert(key, number), model.insert(key, number));
                }
            }
            Step::Remove(key) => prop_assert_eq!(map.remove(&key), model.remove(&key)),
            Step::RemoveRun(from, count) => {
                for key in from..from + count {
                    prop_assert_eq!(map.remove(&key), model.remove(&key));
                }
            }
            Step::PopFirst => prop_assert_eq!(map.pop_first(), model.pop_first()),
            Step::PopLast => prop_assert_eq!(map.pop_last(), model.pop_last()),
            Step::Change(key) => {
                let (one, other) = (map.get_mut(&key), model.get_mut(&key));
                prop_assert_eq!(&one, &other);
                one.into_iter().chain(other).for_each(|value| *value += 1000);
            }
            Step::Copy => copies.push((map.clone(), model.clone())),
        }
        map.chunks();
        prop_assert_eq!(map.first(), model.first_key_value());
        prop_assert_eq!(map.last(), model.last_key_value());
        let from = number as u16 * 20;
        prop_assert_eq!(map.get(&from), model.get(&from));
        prop_assert!(map.iter_from(&from).eq(model.range(from..)));
    }
    copies.push((map, model));
    for (map, model) in copies {
        prop_assert_eq!(map.len(), model.len());
        prop_assert!(map.iter().eq(&model), "a copy is as it was when it was made");
    }
    Ok(())
}
