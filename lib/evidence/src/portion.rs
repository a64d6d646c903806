//! Encodes the records of an update, apart by the order in which they are shed.

use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact},
    subject::Subject,
    time::Timestamp,
};
use netguard_proto::{
    MAX_MESSAGE_BYTES,
    convert::{MAX_EVENTS, address_bytes, write_records},
    v1::AgentEvent,
};
use prost::Message as _;
use std::time::Duration;

/// The judges' longest window. They ignore older evidence.
pub(crate) const EXPIRES_AFTER: Duration = Duration::from_secs(3_600);
/// The largest record that coordinators forward to each other.
const MAX_RECORD_BYTES: usize = MAX_MESSAGE_BYTES / 4 - 1_024;

/// The worth of evidence. The lowest rank is shed first, and sent last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rank {
    /// About addresses that may be forged, so that an attacker can cause any amount of it.
    Unproven,
    /// About floods, load, accounts and hosts.
    Services,
    /// Also evidence in favour of a source, so that shedding makes no source look worse.
    Proof,
}

impl Rank {
    pub(crate) const ALL: [Self; 3] = [Self::Unproven, Self::Services, Self::Proof];

    pub(crate) fn of(record: &EvidenceRecord) -> Self {
        let has = |fact| record.counters.get(fact) > 0;
        if record.proof > Proof::None || has(Fact::PayloadSession) || has(Fact::ExcusedEndpoint) {
            return Self::Proof;
        }
        match record.subject {
            Subject::Source(_) | Subject::Network(_) => Self::Unproven,
            Subject::Service(_) | Subject::Account(_) | Subject::Host(_) => Self::Services,
        }
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Unproven => "unproven",
            Self::Services => "services",
            Self::Proof => "proof",
        }
    }
}

/// Evidence that was never sent, so that it has no sequence number yet. The spool stores it in this form.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Portion {
    /// The time of its update, in microseconds.
    #[prost(uint64, tag = "1")]
    pub(crate) at: u64,
    /// A hash of each record's subject.
    #[prost(fixed32, repeated, tag = "2")]
    pub(crate) subjects: Vec<u32>,
    /// An encoded `EvidenceBatch` with nothing but records.
    #[prost(bytes = "vec", tag = "3")]
    pub(crate) records: Vec<u8>,
    #[prost(message, repeated, tag = "4")]
    pub(crate) events: Vec<AgentEvent>,
}

impl Portion {
    /// Encodes records in portions that exceed `max_bytes` by at most one record. Leaves out records that are too large.
    pub(crate) fn of_records<'a>(
        at: Timestamp,
        records: impl Iterator<Item = &'a EvidenceRecord>,
        max_bytes: usize,
    ) -> Vec<Self> {
        let (mut portions, mut records) = (Vec::new(), records.peekable());
        while records.peek().is_some() {
            let mut portion = Self { at: at.as_micros(), ..Self::default() };
            while let Some(record) = records.next_if(|_| portion.records.len() <= max_bytes) {
                let before = portion.records.len();
                write_records(std::slice::from_ref(record), &mut portion.records);
                if portion.records.len() - before > MAX_RECORD_BYTES {
                    portion.records.truncate(before);
                } else {
                    portion.subjects.push(hash(&record.subject));
                }
            }
            portion.records.shrink_to_fit();
            portions.push(portion);
        }
        portions
    }

    pub(crate) fn of_events(at: Timestamp, events: &[AgentEvent]) -> impl Iterator<Item = Self> {
        let at = at.as_micros();
        events.chunks(MAX_EVENTS).map(move |events| Self { at, events: events.to_vec(), ..Self::default() })
    }

    /// Returns the number of records.
    pub(crate) fn count(&self) -> u64 {
        self.subjects.len() as u64
    }

    /// Returns its size in memory.
    pub(crate) fn bytes(&self) -> usize {
        size_of::<Self>() + self.encoded_len()
    }

    /// Whether it is too old, or from before the clock was set back: times in the future would all count as now.
    pub(crate) fn has_expired(&self, now: Timestamp) -> bool {
        let at = Timestamp::from_micros(self.at);
        now.since(at) > EXPIRES_AFTER || at.since(now) > Duration::from_secs(2)
    }
}

fn hash(subject: &Subject) -> u32 {
    match subject {
        Subject::Source(address) => crc32c::crc32c(&address_bytes(*address)),
        other => crc32c::crc32c(other.to_string().as_bytes()),
    }
}
