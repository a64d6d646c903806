//! Confirms evidence to its senders when the cluster has it.

use std::{collections::VecDeque, ops::RangeInclusive};
use tokio::sync::oneshot;

/// The receipts of batches that are not acknowledged yet, in the order of their sequence numbers.
#[derive(Debug, Default)]
pub(crate) struct Receipts(VecDeque<(RangeInclusive<u64>, oneshot::Sender<()>)>);

impl Receipts {
    /// Adds the receipt of the batches with these sequence numbers.
    pub(crate) fn add(&mut self, batches: RangeInclusive<u64>, receipt: oneshot::Sender<()>) {
        self.0.push_back((batches, receipt));
    }

    /// Confirms the receipts whose batches are all `acknowledged`. Drops the receipts of lost batches: these are
    /// neither acknowledged nor kept, since their numbers are below `oldest_retained`.
    pub(crate) fn settle(&mut self, acknowledged: u64, oldest_retained: u64) {
        while let Some((batches, _)) = self.0.front() {
            let has_all = *batches.end() <= acknowledged;
            let has_lost = (*batches.start()).max(acknowledged + 1) < oldest_retained;
            if !has_all && !has_lost {
                break;
            }
            if let Some((_, receipt)) = self.0.pop_front()
                && has_all
            {
                // An error means that the sender no longer waits.
                let _ = receipt.send(());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_receipt_is_notified_when_all_its_batches_are_acknowledged_and_dropped_when_one_is_lost() {
        let mut receipts = Receipts::default();
        let mut waiting: Vec<_> = [1..=1, 2..=4, 5..=5, 6..=6]
            .into_iter()
            .map(|batches| {
                let (receipt, waiting) = oneshot::channel();
                receipts.add(batches, receipt);
                waiting
            })
            .collect();
        let mut state = |at: usize| waiting[at].try_recv();
        receipts.settle(3, 1);
        assert_eq!([state(0), state(1)], [Ok(()), Err(oneshot::error::TryRecvError::Empty)]);
        receipts.settle(4, 6);
        assert_eq!([state(1), state(2)], [Ok(()), Err(oneshot::error::TryRecvError::Closed)]);
        assert_eq!(state(3), Err(oneshot::error::TryRecvError::Empty));
        receipts.settle(6, 6);
        assert_eq!(state(3), Ok(()));
    }
}
