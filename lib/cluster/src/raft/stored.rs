//! Encodes Raft's log and messages, in every version that this program supports.
//!
//! Invariants:
//!
//! * No type of openraft is encoded itself, so that a new release of openraft changes no byte.
//! * In a cluster of version 3 every byte is as NetGuard 0.1.0 writes it.
//! * An answer has the version of its request.

mod entries;
mod messages;
#[cfg(test)]
mod tests;

use super::configuration::{Member, TypeConfig};
use netguard_ledger::{
    Applied, Command, OLDEST_VERSION, Request,
    stored::{EncodingError, NeedsUpgrade, Stored, v3, v4, v5, v6, v7, v8},
};
use openraft::{
    Entry, EntryPayload, SnapshotMeta,
    raft::{
        AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
        VoteRequest, VoteResponse,
    },
};

pub(super) use entries::{LogId, Vote};
pub(super) use messages::{PeerFailure, RefusedChunk};

/// A value that is stored or sent, with its encoded type in each version.
pub(super) trait Versioned: Sized {
    type V3: Stored<Domain = Self>;
    type V4: Stored<Domain = Self>;
    type V5: Stored<Domain = Self>;
    type V6: Stored<Domain = Self>;
    type V7: Stored<Domain = Self>;
    type V8: Stored<Domain = Self>;

    /// Returns the oldest version in which the value may be written.
    fn least_version(&self) -> u16 {
        0
    }
}

/// Encodes a value as a cluster of this version does.
///
/// Errors: those of the encoder, none in practice.
pub(super) fn encode<T: Versioned>(value: &T, version: u16) -> Result<Vec<u8>, EncodingError> {
    netguard_ledger::stored::encode::<T::V3, T::V4, T::V5, T::V6, T::V7, T::V8>(
        value,
        version.max(value.least_version()),
    )
}

/// Checks that a cluster of this version supports the value.
///
/// Errors: the value needs a newer version of the cluster.
pub(super) fn check<T: Versioned>(value: &T, version: u16) -> Result<(), NeedsUpgrade> {
    match version.max(value.least_version()) {
        ..=OLDEST_VERSION => T::V3::store(value).map(drop),
        4 => T::V4::store(value).map(drop),
        5 => T::V5::store(value).map(drop),
        6 => T::V6::store(value).map(drop),
        7 => T::V7::store(value).map(drop),
        _ => Ok(()),
    }
}

/// Decodes a value that [`encode`] wrote. Returns it with its version.
///
/// Errors: [`EncodingError::Newer`] for a version that this program does not know. Any other error means that the data
/// is damaged.
pub(super) fn decode<T: Versioned>(bytes: &[u8]) -> Result<(T, u16), EncodingError> {
    netguard_ledger::stored::decode::<T::V3, T::V4, T::V5, T::V6, T::V7, T::V8>(bytes)
}

impl Versioned for Request {
    type V3 = v3::Request;
    type V4 = v4::Request;
    type V5 = v5::Request;
    type V6 = v6::Request;
    type V7 = v7::Request;
    type V8 = v8::Request;

    /// A command that raises the version is written in the new version. A program that does not know that version stops
    /// there, instead of going on in the old one.
    fn least_version(&self) -> u16 {
        if let Command::RaiseVersion { to } = self.command { to } else { 0 }
    }
}

impl Versioned for Applied {
    type V3 = v3::Applied;
    type V4 = v4::Applied;
    type V5 = v5::Applied;
    type V6 = v6::Applied;
    type V7 = v7::Applied;
    type V8 = v8::Applied;
}

impl Versioned for Entry<TypeConfig> {
    type V3 = entries::Entry<v3::Request>;
    type V4 = entries::Entry<v4::Request>;
    type V5 = entries::Entry<v5::Request>;
    type V6 = entries::Entry<v6::Request>;
    type V7 = entries::Entry<v7::Request>;
    type V8 = entries::Entry<v8::Request>;

    fn least_version(&self) -> u16 {
        if let EntryPayload::Normal(request) = &self.payload { request.least_version() } else { 0 }
    }
}

impl Versioned for SnapshotMeta<u64, Member> {
    type V3 = entries::SnapshotMeta;
    type V4 = entries::SnapshotMeta;
    type V5 = entries::SnapshotMeta;
    type V6 = entries::SnapshotMeta;
    type V7 = entries::SnapshotMeta;
    type V8 = entries::SnapshotMeta;
}

impl Versioned for AppendEntriesRequest<TypeConfig> {
    type V3 = messages::AppendEntries<v3::Request>;
    type V4 = messages::AppendEntries<v4::Request>;
    type V5 = messages::AppendEntries<v5::Request>;
    type V6 = messages::AppendEntries<v6::Request>;
    type V7 = messages::AppendEntries<v7::Request>;
    type V8 = messages::AppendEntries<v8::Request>;

    fn least_version(&self) -> u16 {
        self.entries.iter().map(Versioned::least_version).max().unwrap_or_default()
    }
}

/// Implements [`Versioned`] for types whose encoding has not changed since version 3.
macro_rules! unchanged {
    ($($domain:ty => $stored:ty),* $(,)?) => { $(
        impl Versioned for $domain {
            type V3 = $stored;
            type V4 = $stored;
            type V5 = $stored;
            type V6 = $stored;
            type V7 = $stored;
            type V8 = $stored;
        }
    )* };
}

unchanged! {
    VoteRequest<u64> => messages::RequestVote,
    InstallSnapshotRequest<TypeConfig> => messages::InstallSnapshot,
    Result<AppendEntriesResponse<u64>, PeerFailure> => Result<messages::AppendEntriesAnswer, PeerFailure>,
    Result<VoteResponse<u64>, PeerFailure> => Result<messages::VoteAnswer, PeerFailure>,
    Result<InstallSnapshotResponse<u64>, PeerFailure> => Result<messages::InstallSnapshotAnswer, PeerFailure>,
}
