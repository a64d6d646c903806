//! Removes evidence about accounts, named hosts and networks for coordinators of version 0.1.0, which would refuse
//! the whole batch.

use netguard_proto::v1::{EvidenceBatch, EvidenceRecord, subject::Of};

/// The subjects that the connected coordinator can read.
#[derive(Debug, Default)]
pub(crate) struct SubjectFilter {
    /// `None` until the coordinator's first instruction.
    reads_all: Option<bool>,
    has_withheld: bool,
    missed: u64,
}

impl SubjectFilter {
    pub(crate) fn reads_all(&self) -> bool {
        self.reads_all == Some(true)
    }

    /// Removes the records that the coordinator may be unable to read.
    pub(crate) fn filter(&mut self, batch: &mut EvidenceBatch) {
        if self.reads_all() {
            return;
        }
        let all = batch.records.len();
        batch.records.retain(is_about_address);
        let withheld = all - batch.records.len();
        self.has_withheld |= withheld > 0;
        if !batch.again {
            self.missed += withheld as u64;
        }
    }

    /// Records what an instruction shows. Returns whether the kept batches have to be sent again, because the
    /// coordinator can read what was removed before.
    pub(crate) fn learn(&mut self, reads_all: bool) -> bool {
        if self.reads_all.is_some() {
            return false;
        }
        self.reads_all = Some(reads_all);
        reads_all && self.has_withheld
    }

    /// Returns the number of records that were removed since the previous call.
    pub(crate) fn take_missed(&mut self) -> u64 {
        if self.reads_all == Some(false) { std::mem::take(&mut self.missed) } else { 0 }
    }
}

fn is_about_address(record: &EvidenceRecord) -> bool {
    let subject = record.subject.as_ref().and_then(|subject| subject.of.as_ref());
    !matches!(subject, Some(Of::Network(_) | Of::Account(_) | Of::Host(_)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::v1::Subject;

    fn batch() -> EvidenceBatch {
        let subjects = [Of::Source(vec![192, 0, 2, 1]), Of::Account("alice".to_owned())];
        let record = |of| EvidenceRecord { subject: Some(Subject { of: Some(of) }), ..Default::default() };
        EvidenceBatch { records: subjects.map(record).into(), ..Default::default() }
    }

    fn sent(filter: &mut SubjectFilter) -> usize {
        let mut batch = batch();
        filter.filter(&mut batch);
        batch.records.len()
    }

    #[test]
    fn an_older_coordinator_gets_no_accounts_and_each_is_counted() {
        let mut filter = SubjectFilter::default();
        assert_eq!((sent(&mut filter), filter.take_missed()), (1, 0), "it has not said anything yet");
        assert!(!filter.learn(false));
        assert_eq!((sent(&mut filter), filter.take_missed(), filter.take_missed()), (1, 2, 0));
    }

    #[test]
    fn subjects_withheld_from_a_current_coordinator_are_sent_again() {
        let mut filter = SubjectFilter::default();
        assert_eq!(sent(&mut filter), 1);
        assert!(filter.learn(true) && !filter.learn(false), "only its first instruction says it");
        assert_eq!((sent(&mut filter), filter.take_missed()), (2, 0));
    }
}
