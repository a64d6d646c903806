//! Divides memory among the capture rings: a few rings are large, many are small, and their total is limited.

/// Bytes of the smallest ring: 16 blocks of 8 KiB, which hold some 20 ms of 10,000 packets a second cut to 512
/// bytes. Containers with more traffic than that share their host with fewer others, and have larger rings.
pub(crate) const MIN_RING_BYTES: usize = 128 << 10;

/// Limits on the memory of the rings.
#[derive(Debug, Clone, Copy)]
pub(super) struct RingBudget {
    /// Bytes of all rings together.
    total_bytes: usize,
    /// Bytes of one ring at most.
    max_ring_bytes: usize,
}

impl RingBudget {
    /// `named` is the number of rings of interfaces that are selected by name. For these there is always capacity for
    /// `max_ring_bytes` each.
    pub(super) fn new(total: usize, max_ring_bytes: usize, named: usize) -> Self {
        Self { total_bytes: total.max(max_ring_bytes.saturating_mul(named)), max_ring_bytes }
    }

    /// Returns the bytes of each ring if there are `rings`. They halve each time the number doubles, so that existing
    /// rings are seldom replaced.
    pub(super) fn ring_bytes(self, rings: usize) -> usize {
        let (mut share, rings) = (self.max_ring_bytes, rings.max(1));
        while share > MIN_RING_BYTES && share.saturating_mul(rings) > self.total_bytes {
            share /= 2;
        }
        share.max(MIN_RING_BYTES.min(self.max_ring_bytes))
    }

    /// Whether rings of this total size are within the limit.
    pub(super) fn has_capacity_for(self, bytes: usize) -> bool {
        bytes <= self.total_bytes
    }

    /// Returns the largest number of rings.
    pub(super) fn max_rings(self) -> usize {
        (self.total_bytes / MIN_RING_BYTES.min(self.max_ring_bytes).max(1)).max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rings_shrink_as_their_number_grows_and_stay_within_the_total() {
        let budget = RingBudget::new(32 << 20, 4 << 20, 1);
        assert_eq!(
            [1, 8, 9, 16, 17, 200].map(|rings| budget.ring_bytes(rings) >> 10),
            [4096, 4096, 2048, 2048, 1024, 128]
        );
        assert_eq!(budget.max_rings(), 256);
        for rings in 1..=budget.max_rings() {
            assert!(budget.ring_bytes(rings) * rings <= 32 << 20, "{rings}");
        }
        assert_eq!(budget.ring_bytes(10_000), MIN_RING_BYTES);
        // Rings of named interfaces keep their size.
        assert_eq!(RingBudget::new(32 << 20, 64 << 20, 2).ring_bytes(2), 64 << 20);
    }
}
