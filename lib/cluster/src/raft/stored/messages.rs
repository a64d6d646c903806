//! The encoded types of Raft's requests and answers.

use super::entries::{Entry, LogId, SnapshotMeta, Vote};
use crate::raft::configuration::TypeConfig;
use netguard_ledger::{
    self as ledger,
    stored::{NeedsUpgrade, Stored},
};
use openraft::{
    SnapshotSegmentId,
    error::{Infallible, InstallSnapshotError, SnapshotMismatch},
    raft::{
        AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
        VoteRequest, VoteResponse,
    },
};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::raft) struct AppendEntries<R> {
    vote: Vote,
    previous: Option<LogId>,
    entries: Vec<Entry<R>>,
    committed: Option<LogId>,
}

impl<R: Stored<Domain = ledger::Request>> Stored for AppendEntries<R> {
    type Domain = AppendEntriesRequest<TypeConfig>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        let AppendEntriesRequest { vote, prev_log_id, entries, leader_commit } = domain;
        Ok(Self {
            vote: Vote::store(vote)?,
            previous: Stored::store(prev_log_id)?,
            entries: Stored::store(entries)?,
            committed: Stored::store(leader_commit)?,
        })
    }

    fn restore(self) -> Self::Domain {
        AppendEntriesRequest {
            vote: self.vote.restore(),
            prev_log_id: self.previous.restore(),
            entries: self.entries.restore(),
            leader_commit: self.committed.restore(),
        }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::raft) struct RequestVote {
    vote: Vote,
    last: Option<LogId>,
}

impl Stored for RequestVote {
    type Domain = VoteRequest<u64>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        let VoteRequest { vote, last_log_id } = domain;
        Ok(Self { vote: Vote::store(vote)?, last: Stored::store(last_log_id)? })
    }

    fn restore(self) -> Self::Domain {
        VoteRequest { vote: self.vote.restore(), last_log_id: self.last.restore() }
    }
}

/// A chunk of a snapshot. `data` has the ledger's version, as on the leader's disk.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::raft) struct InstallSnapshot {
    vote: Vote,
    meta: SnapshotMeta,
    offset: u64,
    data: Vec<u8>,
    done: bool,
}

impl Stored for InstallSnapshot {
    type Domain = InstallSnapshotRequest<TypeConfig>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        let InstallSnapshotRequest { vote, meta, offset, data, done } = domain;
        Ok(Self {
            vote: Vote::store(vote)?,
            meta: SnapshotMeta::store(meta)?,
            offset: *offset,
            data: data.clone(),
            done: *done,
        })
    }

    fn restore(self) -> Self::Domain {
        let Self { vote, meta, offset, data, done } = self;
        InstallSnapshotRequest { vote: vote.restore(), meta: meta.restore(), offset, data, done }
    }
}

/// Why a member did not accept a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::raft) enum PeerFailure {
    Refused(RefusedChunk),
    /// The member has stopped. Only NetGuard 0.1.0 sends this. A reason follows it, which is not read.
    Stopped,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::raft) enum RefusedChunk {
    /// A chunk of a snapshot that does not follow the last one.
    Mismatch(ChunkMismatch),
}

/// The expected and the received chunk, each as the snapshot's id and the offset within it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::raft) struct ChunkMismatch {
    expected: (String, u64),
    got: (String, u64),
}

impl From<Infallible> for PeerFailure {
    fn from(never: Infallible) -> Self {
        match never {}
    }
}

impl From<InstallSnapshotError> for PeerFailure {
    fn from(error: InstallSnapshotError) -> Self {
        let InstallSnapshotError::SnapshotMismatch(SnapshotMismatch { expect, got }) = error;
        let [expected, got] = [expect, got].map(|chunk| (chunk.id, chunk.offset));
        Self::Refused(RefusedChunk::Mismatch(ChunkMismatch { expected, got }))
    }
}

/// Only chunks of a snapshot are refused, so this conversion always fails.
impl TryFrom<RefusedChunk> for Infallible {
    type Error = RefusedChunk;

    fn try_from(refused: RefusedChunk) -> Result<Self, RefusedChunk> {
        Err(refused)
    }
}

impl From<RefusedChunk> for InstallSnapshotError {
    fn from(refused: RefusedChunk) -> Self {
        let RefusedChunk::Mismatch(ChunkMismatch { expected, got }) = refused;
        let [expect, got] = [expected, got].map(|(id, offset)| SnapshotSegmentId { id, offset });
        SnapshotMismatch { expect, got }.into()
    }
}

impl Stored for PeerFailure {
    type Domain = Self;

    fn store(domain: &Self) -> Result<Self, NeedsUpgrade> {
        Ok(domain.clone())
    }

    fn restore(self) -> Self {
        self
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::raft) enum AppendEntriesAnswer {
    Success,
    PartialSuccess(Option<LogId>),
    Conflict,
    HigherVote(Vote),
}

impl Stored for AppendEntriesAnswer {
    type Domain = AppendEntriesResponse<u64>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        Ok(match domain {
            AppendEntriesResponse::Success => Self::Success,
            AppendEntriesResponse::PartialSuccess(last) => Self::PartialSuccess(Stored::store(last)?),
            AppendEntriesResponse::Conflict => Self::Conflict,
            AppendEntriesResponse::HigherVote(vote) => Self::HigherVote(Vote::store(vote)?),
        })
    }

    fn restore(self) -> Self::Domain {
        match self {
            Self::Success => AppendEntriesResponse::Success,
            Self::PartialSuccess(last) => AppendEntriesResponse::PartialSuccess(last.restore()),
            Self::Conflict => AppendEntriesResponse::Conflict,
            Self::HigherVote(vote) => AppendEntriesResponse::HigherVote(vote.restore()),
        }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::raft) struct VoteAnswer {
    vote: Vote,
    granted: bool,
    last: Option<LogId>,
}

impl Stored for VoteAnswer {
    type Domain = VoteResponse<u64>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        let VoteResponse { vote, vote_granted, last_log_id } = domain;
        Ok(Self { vote: Vote::store(vote)?, granted: *vote_granted, last: Stored::store(last_log_id)? })
    }

    fn restore(self) -> Self::Domain {
        let last_log_id = self.last.restore();
        VoteResponse { vote: self.vote.restore(), vote_granted: self.granted, last_log_id }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::raft) struct InstallSnapshotAnswer {
    vote: Vote,
}

impl Stored for InstallSnapshotAnswer {
    type Domain = InstallSnapshotResponse<u64>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        Ok(Self { vote: Vote::store(&domain.vote)? })
    }

    fn restore(self) -> Self::Domain {
        InstallSnapshotResponse { vote: self.vote.restore() }
    }
}
