//! The states in which a host can be.

use netguard_client::membership::Refusal;
use netguard_cluster::node::HostPort;
use netguard_core::identity::Role;
use serde::Serialize;

/// What a host is, as far as its files and its fleet show.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum State {
    New,
    Alone,
    Member,
    Coordinator,
    /// It has used its token, and is not admitted yet.
    Joining,
    /// A role does not run, although nothing is known to be wrong with it.
    Stopped(Role),
    /// No coordinator on another host answers at these addresses.
    CutOff(Vec<String>),
    /// Its data is on another machine than the one that joined, or its coordinator has lost its address, or both.
    Moved {
        is_other_machine: bool,
        lost_address: Option<HostPort>,
    },
    /// Two machines have its identity. If they have the same ids too, it is unknown which of them is the copy.
    Copied {
        is_the_copy: bool,
    },
    /// The other coordinators know a later state of its coordinator.
    Reverted {
        why: String,
        others: Others,
    },
    Damaged {
        part: Damaged,
        why: String,
        others: Others,
    },
    Removed(Removed),
    Replaced(Replaced),
}

/// The files that cannot be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Damaged {
    /// Both copies of `host.json`.
    Record,
    /// The addresses of the coordinators that a role remembers.
    Addresses,
    Identity(Role),
    /// Files of the coordinator that follow from its log and from the keys of the fleet.
    Node,
    /// The log of the coordinator, or the keys of the fleet.
    Data,
}

/// The other coordinators, for a host whose own cannot run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Others {
    None,
    /// Too few of them are left to replace a coordinator.
    Minority,
    /// They are a majority, or that is unknown.
    Some,
}

/// What the fleet no longer accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Removed {
    Agents(Refusal),
    Coordinator,
}

/// What has taken the place of a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Replaced {
    ByMachine,
    ByRecovery { why: String },
}

/// The states by their names in `netguard status -o json`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum StateName {
    New,
    Alone,
    Member,
    Coordinator,
    Joining,
    Stopped,
    CutOff,
    Moved,
    Copied,
    Reverted,
    Damaged,
    Removed,
    Replaced,
}

impl State {
    pub(super) const fn name(&self) -> StateName {
        match self {
            Self::New => StateName::New,
            Self::Alone => StateName::Alone,
            Self::Member => StateName::Member,
            Self::Coordinator => StateName::Coordinator,
            Self::Joining => StateName::Joining,
            Self::Stopped(_) => StateName::Stopped,
            Self::CutOff(_) => StateName::CutOff,
            Self::Moved { .. } => StateName::Moved,
            Self::Copied { .. } => StateName::Copied,
            Self::Reverted { .. } => StateName::Reverted,
            Self::Damaged { .. } => StateName::Damaged,
            Self::Removed(_) => StateName::Removed,
            Self::Replaced(_) => StateName::Replaced,
        }
    }

    pub(super) const fn is_healthy(&self) -> bool {
        matches!(self, Self::Alone | Self::Member | Self::Coordinator)
    }

    /// Returns whether this machine may be a copy, whose identity another one needs.
    pub(super) const fn may_be_copy(&self) -> bool {
        matches!(self, Self::Copied { .. } | Self::Moved { is_other_machine: true, .. })
    }

    /// Returns whether the coordinator of this host, if it has one, cannot take part with its present data.
    pub(super) const fn has_unfit_coordinator(&self) -> bool {
        matches!(
            self,
            Self::Copied { .. }
                | Self::Reverted { .. }
                | Self::Damaged { part: Damaged::Node | Damaged::Data, .. }
                | Self::Removed(Removed::Coordinator)
                | Self::Replaced(_)
        )
    }

    /// Returns whether a role may be started. A copy of a coordinator would vote in the name of its original.
    pub(super) const fn lets_run(&self, role: Role) -> bool {
        !matches!((self, role), (Self::Copied { .. }, Role::Coordinator))
    }
}
