//! Memory that grows without moving its content.

/// Stores values in blocks at fixed indexes. Growing moves no values, so an insertion takes as long among a
/// million as at first.
#[derive(Debug, Clone)]
pub(super) struct Arena<T> {
    blocks: Vec<Vec<T>>,
    /// Indexes of removed values, to be used again.
    free: Vec<u32>,
}

/// The index of no value.
pub(super) const NO_INDEX: u32 = u32::MAX;

const BLOCK_BITS: u32 = 12;
const BLOCK: usize = 1 << BLOCK_BITS;

impl<T> Default for Arena<T> {
    fn default() -> Self {
        Self { blocks: Vec::new(), free: Vec::new() }
    }
}

impl<T: Copy> Arena<T> {
    /// Stores a value and returns its index. After 2³²-1 values the last index is used again; a ledger has
    /// less than a thousandth of that.
    pub(super) fn insert(&mut self, value: T) -> u32 {
        if let Some(index) = self.free.pop() {
            *self.at_mut(index) = value;
            return index;
        }
        if self.blocks.last().is_none_or(|block| block.len() == BLOCK) {
            self.blocks.push(Vec::with_capacity(BLOCK));
        }
        let block = self.blocks.len() - 1;
        self.blocks[block].push(value);
        u32::try_from((block << BLOCK_BITS) + self.blocks[block].len() - 1).unwrap_or(NO_INDEX - 1)
    }

    pub(super) fn remove(&mut self, index: u32) -> T {
        self.free.push(index);
        *self.at(index)
    }

    pub(super) fn at(&self, index: u32) -> &T {
        &self.blocks[(index >> BLOCK_BITS) as usize][index as usize & (BLOCK - 1)]
    }

    pub(super) fn at_mut(&mut self, index: u32) -> &mut T {
        &mut self.blocks[(index >> BLOCK_BITS) as usize][index as usize & (BLOCK - 1)]
    }

    /// Returns the number of stored values.
    pub(super) fn len(&self) -> usize {
        let allocated = self.blocks.last().map_or(0, |last| (self.blocks.len() - 1) * BLOCK + last.len());
        allocated - self.free.len()
    }
}
