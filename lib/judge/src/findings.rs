//! The addresses that the active model finds unusual.
//!
//! Invariant: a finding is kept apart from the evidence about its address and network, so rules decide the same with and without it.

use crate::standing::is_about_standing;
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    time::Timestamp,
};
use std::{collections::BTreeMap, net::IpAddr, sync::Arc, time::Duration};

const DAY: Duration = Duration::from_secs(86_400);
/// Number of addresses that are remembered, with 300 bytes each. The ledger withdraws a model after 1,500 in a day at the latest.
const MAX_ADDRESSES: usize = 4_096;

/// The last finding about each address, with its explanation.
#[derive(Debug, Clone, Default)]
pub(super) struct Findings {
    by_address: Arc<BTreeMap<IpAddr, (Timestamp, String)>>,
    version: Option<u64>,
    are_ignored: bool,
}

impl Findings {
    pub(super) fn set_version(&mut self, version: Option<u64>) {
        if version != self.version {
            self.by_address = Arc::default();
        }
        (self.version, self.are_ignored) = (version, version.is_none());
    }

    /// Remembers a finding, or adds it to `dropped`. Returns whether it is the first about its address on its day.
    pub(super) fn add(&mut self, address: IpAddr, at: Timestamp, why: &str, dropped: &mut u64) -> bool {
        let last = self.by_address.get(&address).map(|(at, _)| *at);
        if self.are_ignored || last >= Some(at) {
            return false;
        }
        if last.is_none() && self.by_address.len() >= MAX_ADDRESSES {
            *dropped += 1;
            return false;
        }
        Arc::make_mut(&mut self.by_address).insert(address, (at, why.to_owned()));
        let day = |at: Timestamp| at.as_secs() / DAY.as_secs();
        last.is_none_or(|last| day(last) < day(at))
    }

    /// Returns the age and the explanation of the last finding about an address.
    pub(super) fn of(&self, address: IpAddr, now: Timestamp) -> Option<(Duration, &str)> {
        self.by_address.get(&address).map(|(at, why)| (now.since(*at), why.as_str()))
    }

    pub(super) fn age(&mut self, now: Timestamp) {
        Arc::make_mut(&mut self.by_address).retain(|_, (at, _)| now.since(*at) < DAY);
    }
}

/// Returns whether a record has more than a finding. Sensors merge the records about an address.
pub(super) fn has_other_evidence(record: &EvidenceRecord) -> bool {
    record.counters.iter().any(|(fact, _)| fact != Fact::UnusualHour && !is_about_standing(fact))
        || !record.rules.is_empty()
        || !record.shapes.is_empty()
        || !record.logs.is_empty()
}
