//! Reports each finding once an hour.

use super::{Finding, FindingKind};
use crate::lanes::LaneTable;
use netguard_core::time::Timestamp;
use std::{net::IpAddr, time::Duration};

/// How long a finding is not repeated. A person who looks at alerts once an hour still sees that it
/// continues.
const REPEAT_AFTER: Duration = Duration::from_secs(3600);
/// Maximum number of findings that are remembered (at about 150 bytes each), and of those waiting to be
/// taken. More findings in an hour add nothing: the network is compromised, and there is enough to begin
/// with.
const MAX_FINDINGS: usize = 1_024;

/// Collects findings, and suppresses those that were reported within the last hour.
#[derive(Debug)]
pub(super) struct FindingReports {
    waiting: Vec<Finding>,
    dropped: u64,
    /// Time of the last report by host, kind and hash of the peer.
    last_reports: LaneTable<(IpAddr, FindingKind, u64), Timestamp, 1>,
}

impl FindingReports {
    pub(super) fn new(seed: u64) -> Self {
        Self { waiting: Vec::new(), dropped: 0, last_reports: LaneTable::new(seed) }
    }

    /// Adds a finding unless an equal one was reported within the last hour.
    pub(super) fn report_unless_recent(&mut self, finding: Finding) {
        let key = (finding.host, finding.kind, self.last_reports.hash(&finding.peer));
        if let Some(slot) = self.last_reports.find(&key) {
            if self.last_reports.get(slot).is_some_and(|reported| finding.at.since(*reported) < REPEAT_AFTER)
            {
                return;
            }
            self.last_reports.remove(slot);
        }
        if self.last_reports.len() >= MAX_FINDINGS {
            self.last_reports.pop_oldest(0);
        }
        self.last_reports.insert(key, finding.at, 0);
        self.report(finding);
    }

    /// Adds a finding in any case, for detectors that report only increases.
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
