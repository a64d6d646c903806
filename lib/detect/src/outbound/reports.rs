//! Holds findings until they are taken.

use super::Finding;

/// Maximum number of findings that wait. More add nothing: the network is compromised, and there is enough to begin with.
const MAX_FINDINGS: usize = 1_024;

#[derive(Debug, Default)]
pub(super) struct FindingReports {
    waiting: Vec<Finding>,
    dropped: u64,
}

impl FindingReports {
    pub(super) fn report(&mut self, finding: Finding) {
        if self.waiting.len() < MAX_FINDINGS {
            self.waiting.push(finding);
        } else {
            self.dropped += 1;
        }
    }

    pub(super) fn dropped(&self) -> u64 {
        self.dropped
    }

    pub(super) fn take(&mut self) -> Vec<Finding> {
        std::mem::take(&mut self.waiting)
    }
}
