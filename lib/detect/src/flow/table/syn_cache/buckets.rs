//! Finds SYNs by their tags. Each bucket is one cache line and works as a ring: nothing is ever removed, a new entry
//! replaces the oldest one. An entry is obsolete when its number is in the past.
//!
//! Without removal a flood needs half of the writes. And a lookup reads one bucket of fixed size, so there is no
//! search loop whose end the processor would mispredict.

/// Entries in a bucket, each a tag and a number. They fill one cache line.
const ENTRIES: usize = 8;
/// Minimum number of entries for each number in use. On average two entries of a bucket are in use, and in one of
/// four thousand buckets more than eight would be (Poisson).
const ENTRIES_PER_NUMBER: usize = 4;

/// Tags and their numbers, in order of arrival.
#[derive(Debug, Clone, Copy, Default)]
#[repr(align(64))]
struct Bucket {
    tags: [u32; ENTRIES],
    numbers: [u32; ENTRIES],
}

impl Bucket {
    #[inline(never)]
    fn find(&self, tag: u32, is: impl Fn(u32) -> bool) -> Option<u32> {
        let mut known = self.tags.iter().zip(self.numbers);
        known.find(|(known, number)| **known == tag && is(*number)).map(|(_, number)| number)
    }
}

#[derive(Debug)]
pub(super) struct Buckets {
    buckets: Vec<Bucket>,
    /// Shifting a tag right by this gives its bucket.
    shift: u32,
}

impl Buckets {
    /// Maximum memory for each number, given that the buckets are doubled when they are full.
    pub(super) const NUMBER_BYTES: usize = 2 * ENTRIES_PER_NUMBER * size_of::<u64>();

    /// Creates buckets for this number of SYNs, a power of two.
    pub(super) fn new(capacity: usize) -> Self {
        let buckets = vec![Bucket::default(); capacity * ENTRIES_PER_NUMBER / ENTRIES];
        Self { shift: 32 - buckets.len().trailing_zeros(), buckets }
    }

    /// Returns the number of SYNs for which there is space.
    #[inline]
    pub(super) fn capacity(&self) -> usize {
        self.buckets.len() * ENTRIES / ENTRIES_PER_NUMBER
    }

    #[inline]
    fn bucket_of(&self, tag: u32) -> usize {
        (tag >> self.shift) as usize
    }

    /// Returns the address of a tag's bucket, for [`prefetch`](crate::lanes::prefetch).
    #[inline]
    pub(super) fn bucket_address(&self, tag: u32) -> usize {
        self.buckets.as_ptr().wrapping_add(self.bucket_of(tag)).addr()
    }

    /// Whether two tags have the same bucket.
    pub(super) fn same_bucket(&self, one: u32, other: u32) -> bool {
        self.bucket_of(one) == self.bucket_of(other)
    }

    /// Returns the number with this tag for which `is` returns true.
    #[inline(always)]
    pub(super) fn find(&self, tag: u32, is: impl Fn(u32) -> bool) -> Option<u32> {
        let bucket = self.buckets.get(self.bucket_of(tag))?;
        // Checks all tags without a branch: nearly always none is equal.
        let may_match = bucket.tags.iter().fold(false, |any, known| any | (*known == tag));
        if may_match { bucket.find(tag, is) } else { None }
    }

    /// Adds the latest number, and returns the one it replaces: the oldest of its bucket.
    #[inline]
    pub(super) fn insert(&mut self, tag: u32, number: u32) -> u32 {
        let home = self.bucket_of(tag);
        let Some(Bucket { tags, numbers }) = self.buckets.get_mut(home) else { return number };
        let oldest = numbers[0];
        for (row, last) in [(tags, tag), (numbers, number)] {
            row.copy_within(1.., 0);
            row[ENTRIES - 1] = last;
        }
        oldest
    }
}
