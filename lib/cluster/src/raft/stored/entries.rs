//! The encoded types of the log and of a snapshot's metadata.

use crate::raft::configuration::{self, TypeConfig};
use netguard_ledger::{
    self as ledger,
    stored::{NeedsUpgrade, Stored},
};
use openraft::{EntryPayload, LeaderId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(in crate::raft) struct LogId {
    term: u64,
    leader: u64,
    index: u64,
}

impl Stored for LogId {
    type Domain = openraft::LogId<u64>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        let openraft::LogId { leader_id: LeaderId { term, node_id }, index } = *domain;
        Ok(Self { term, leader: node_id, index })
    }

    fn restore(self) -> Self::Domain {
        openraft::LogId { leader_id: LeaderId { term: self.term, node_id: self.leader }, index: self.index }
    }
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(in crate::raft) struct Vote {
    term: u64,
    candidate: u64,
    committed: bool,
}

impl Stored for Vote {
    type Domain = openraft::Vote<u64>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        let openraft::Vote { leader_id: LeaderId { term, node_id }, committed } = *domain;
        Ok(Self { term, candidate: node_id, committed })
    }

    fn restore(self) -> Self::Domain {
        let leader_id = LeaderId { term: self.term, node_id: self.candidate };
        openraft::Vote { leader_id, committed: self.committed }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Member {
    peer: String,
    agent: String,
}

impl Stored for Member {
    type Domain = configuration::Member;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        let configuration::Member { peer, agent } = domain.clone();
        Ok(Self { peer, agent })
    }

    fn restore(self) -> Self::Domain {
        let Self { peer, agent } = self;
        configuration::Member { peer, agent }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::raft) struct Membership {
    /// Two sets while the voters change, otherwise one.
    voters: Vec<BTreeSet<u64>>,
    /// All members, including learners.
    members: BTreeMap<u64, Member>,
}

impl Stored for Membership {
    type Domain = openraft::Membership<u64, configuration::Member>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        let members = domain.nodes().map(|(id, member)| Ok((*id, Member::store(member)?)));
        Ok(Self { voters: domain.get_joint_config().clone(), members: members.collect::<Result<_, _>>()? })
    }

    fn restore(self) -> Self::Domain {
        let members: BTreeMap<_, _> =
            self.members.into_iter().map(|(id, member)| (id, member.restore())).collect();
        openraft::Membership::new(self.voters, members)
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::raft) enum Payload<R> {
    /// The first entry of a new leader.
    Blank,
    Normal(R),
    Membership(Membership),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::raft) struct Entry<R> {
    id: LogId,
    payload: Payload<R>,
}

impl<R: Stored<Domain = ledger::Request>> Stored for Entry<R> {
    type Domain = openraft::Entry<TypeConfig>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        let openraft::Entry { log_id, payload } = domain;
        let payload = match payload {
            EntryPayload::Blank => Payload::Blank,
            EntryPayload::Normal(request) => Payload::Normal(R::store(request)?),
            EntryPayload::Membership(membership) => Payload::Membership(Membership::store(membership)?),
        };
        Ok(Self { id: LogId::store(log_id)?, payload })
    }

    fn restore(self) -> Self::Domain {
        let payload = match self.payload {
            Payload::Blank => EntryPayload::Blank,
            Payload::Normal(request) => EntryPayload::Normal(request.restore()),
            Payload::Membership(membership) => EntryPayload::Membership(membership.restore()),
        };
        openraft::Entry { log_id: self.id.restore(), payload }
    }
}

/// The last entry that a snapshot contains, and the members at that time.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::raft) struct SnapshotMeta {
    last: Option<LogId>,
    membership_at: Option<LogId>,
    membership: Membership,
    id: String,
}

impl Stored for SnapshotMeta {
    type Domain = openraft::SnapshotMeta<u64, configuration::Member>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        let openraft::SnapshotMeta { last_log_id, last_membership, snapshot_id } = domain;
        Ok(Self {
            last: Stored::store(last_log_id)?,
            membership_at: Stored::store(last_membership.log_id())?,
            membership: Membership::store(last_membership.membership())?,
            id: snapshot_id.clone(),
        })
    }

    fn restore(self) -> Self::Domain {
        let membership = self.membership.restore();
        openraft::SnapshotMeta {
            last_log_id: self.last.restore(),
            last_membership: openraft::StoredMembership::new(self.membership_at.restore(), membership),
            snapshot_id: self.id,
        }
    }
}
