//! Builds the blocks, checks the order inside each, and finds blocks that contradict each other.

use super::Contradiction;
use super::period::{FOREVER, Moment};
use super::table::Table;

/// A write, or the initial value, and all operations that must follow it before the next write.
#[derive(Clone, Copy, Debug)]
pub struct Block {
    /// The period of the write or of the initial value.
    pub root: u32,
    /// The first return of the block's operations; 0 for the block of the initial value.
    pub first_return: Moment,
    /// The last call of the block's operations.
    pub last_call: Moment,
}

impl Block {
    /// Returns whether the block's values must be current from its first return to its last call.
    fn is_forward(&self) -> bool {
        self.first_return < self.last_call
    }

    /// Returns the sort key of the block: `f` for a forward and `s` for a backward block, backward ones first if equal.
    /// The documentation of the parent module proves that this order is valid.
    fn rank(&self) -> (Moment, bool) {
        (self.first_return.min(self.last_call), self.is_forward())
    }
}

/// All blocks, in an order that agrees with real time.
pub struct Blocks(pub Vec<Block>);

impl Blocks {
    /// Builds and sorts the blocks. Fails if a block cannot be ordered, if two blocks contradict each other, or if an
    /// effective operation belongs to no block.
    pub fn new(table: &Table) -> Result<Blocks, Contradiction> {
        let mut reached = 0;
        let mut blocks = Vec::with_capacity(table.roots.len());
        for &root in &table.roots {
            blocks.push(Self::block(table, root, &mut reached)?);
        }
        if reached < table.effective {
            return Err(table.lost());
        }
        let blocks = sorted(&blocks, Block::rank);
        let mut last = blocks[0]; // The initial value's: its rank is 0.
        for block in &blocks[1..] {
            if last.first_return < block.last_call && block.first_return < last.last_call {
                return Err(table.zones(&last, block));
            }
            if block.is_forward() {
                last = *block;
            }
        }
        Ok(Blocks(blocks))
    }

    /// Builds the block that begins with period `root` and checks the order of its levels. Adds the number of its
    /// operations to `reached`.
    fn block(table: &Table, root: u32, reached: &mut usize) -> Result<Block, Contradiction> {
        let mut block = Block { root, first_return: FOREVER, last_call: 0 };
        for number in table.chain(root) {
            let period = &table.periods[number as usize];
            *reached += 1 + period.seen as usize;
            for (call, ret) in [period.source_times, (period.last_call, period.first_return)] {
                if ret < block.last_call {
                    return Err(table.levels(root, number, ret));
                }
                block.first_return = block.first_return.min(ret);
                block.last_call = block.last_call.max(call);
            }
        }
        Ok(block)
    }

    /// Returns the periods of all blocks in order.
    pub fn sequence(&self, table: &Table) -> impl Iterator<Item = u32> {
        self.0.iter().flat_map(|block| table.chain(block.root))
    }
}

/// Sorts the blocks by `rank`, which begins with a position in the history. This is a bucket sort with at most about as
/// many buckets as blocks, each for an equal part of the history. It takes O(n) if the blocks are spread evenly, and
/// never more than O(n log n).
fn sorted(blocks: &[Block], rank: impl Fn(&Block) -> (Moment, bool)) -> Vec<Block> {
    let last = blocks.iter().map(|block| rank(block).0).max().unwrap_or(0);
    let shift = (last as usize / blocks.len().max(1)).checked_ilog2().map_or(0, |log| log + 1);
    let bucket = |block: &Block| (rank(block).0 >> shift) as usize;
    let mut free = vec![0u32; (last >> shift) as usize + 2];
    for block in blocks {
        free[bucket(block) + 1] += 1;
    }
    for i in 1..free.len() {
        free[i] += free[i - 1];
    }
    let mut sorted = blocks.to_vec();
    for block in blocks {
        let free = &mut free[bucket(block)];
        sorted[*free as usize] = *block;
        *free += 1;
    }
    for bucket in sorted.chunk_by_mut(|a, b| bucket(a) == bucket(b)) {
        bucket.sort_unstable_by_key(&rank);
    }
    sorted
}
