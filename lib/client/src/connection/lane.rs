//! The purpose of a connection, which a listener learns before any cryptography.

use super::keepalive;
use crate::identity::Identity;
use netguard_core::identity::Role;
use std::time::Duration;

/// What a client announces as a second ALPN protocol beside `h2`. Any client can
/// announce any lane, so a lane grants no rights.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Lane {
    #[default]
    Ordinary,
    /// Raft, admins, consoles and relays, which must not wait for agents.
    Urgent,
    /// An agent of a large fleet. It needs no pings while it gets messages.
    Quiet,
}

impl Lane {
    /// Returns the lane that the protocols of a ClientHello announce.
    pub fn announced<'a>(mut protocols: impl Iterator<Item = &'a [u8]>) -> Self {
        let named = |name| [Self::Urgent, Self::Quiet].into_iter().find(|lane| lane.protocol() == Some(name));
        protocols.find_map(named).unwrap_or_default()
    }

    pub(crate) fn of(identity: &Identity) -> Self {
        match identity.spiffe.role.parse::<Role>() {
            Ok(role) if !role.is_on_host() && role != Role::Coordinator => Self::Urgent,
            _ => Self::Ordinary,
        }
    }

    pub(super) const fn protocol(self) -> Option<&'static [u8]> {
        match self {
            Self::Ordinary => None,
            Self::Urgent => Some(b"netguard-urgent"),
            Self::Quiet => Some(b"netguard-quiet"),
        }
    }

    /// Returns the time without a message after which a client sends a ping.
    #[must_use]
    pub fn keepalive(self) -> Duration {
        match self {
            Self::Ordinary | Self::Urgent => keepalive(),
            Self::Quiet => Duration::from_secs(15),
        }
    }
}
