//! Detects missing batches in a sensor's stream.

/// Tracks the sequence numbers of one stream, identified by sensor and epoch. Repeated batches are allowed, since the
/// judge counts them once.
#[derive(Debug, Default)]
pub(crate) struct BatchSequence {
    highest: u64,
}

/// How a sequence number relates to the previous ones.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum SequenceStep {
    Next,
    /// The batch was sent before, or is out of order.
    Repeated,
    /// This many batches before it are missing.
    Gap(u64),
}

impl BatchSequence {
    /// Continues after the batches that were acknowledged on an earlier stream.
    pub(crate) const fn after(highest: u64) -> Self {
        Self { highest }
    }

    /// Records the sequence number of a batch. The first one may have any number, because sensors continue counting
    /// when they reconnect.
    pub(crate) fn record(&mut self, sequence: u64) -> SequenceStep {
        let before = self.highest;
        self.highest = before.max(sequence);
        if sequence <= before {
            SequenceStep::Repeated
        } else if before == 0 || sequence - before == 1 {
            SequenceStep::Next
        } else {
            SequenceStep::Gap(sequence - before - 1)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_are_counted_and_repeated_batches_are_not() {
        let mut sequence = BatchSequence::default();
        assert_eq!(sequence.record(7), SequenceStep::Next);
        assert_eq!(sequence.record(8), SequenceStep::Next);
        assert_eq!(sequence.record(7), SequenceStep::Repeated);
        assert_eq!(sequence.record(12), SequenceStep::Gap(3));
        assert_eq!(sequence.record(1 << 63), SequenceStep::Gap((1 << 63) - 13));
        assert_eq!(sequence.record(u64::MAX), SequenceStep::Gap(u64::MAX - (1 << 63) - 1));
        assert_eq!(sequence.record(9), SequenceStep::Repeated);
    }
}
