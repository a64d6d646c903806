//! Identities: the SPIFFE URI in a certificate, and the role in it.

mod token;

pub use token::{Token, TokenId, TokenState, TokenUses};

use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// The role of a certificate's holder. It determines which RPCs the holder may call; without a role there are
/// none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Role {
    Sensor,
    Responder,
    Coordinator,
    AdminViewer,
    AdminOperator,
    AdminOwner,
    /// A program that reads decisions through the API of CrowdSec's bouncers, and may do nothing else.
    Bouncer,
    /// A program that reads events and sends them to other systems. Since version 4 of the ledger.
    Relay,
    /// The web console. It calls for the people who are signed in to it, and may do nothing else. Since version 4 of
    /// the ledger.
    Console,
    /// A program that imitates services, and reports their clients. Since version 5 of the ledger.
    Decoy,
}

impl Role {
    pub const ALL: &'static [Self] = &[
        Self::Sensor,
        Self::Responder,
        Self::Coordinator,
        Self::AdminViewer,
        Self::AdminOperator,
        Self::AdminOwner,
        Self::Bouncer,
        Self::Relay,
        Self::Console,
        Self::Decoy,
    ];

    /// Returns the name that operators use and that join tokens contain.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Sensor => "sensor",
            Self::Responder => "responder",
            Self::Coordinator => "coordinator",
            Self::AdminViewer => "admin:viewer",
            Self::AdminOperator => "admin:operator",
            Self::AdminOwner => "admin:owner",
            Self::Bouncer => "bouncer",
            Self::Relay => "relay",
            Self::Console => "console",
            Self::Decoy => "decoy",
        }
    }

    /// Returns whether the role is that of a program that enrols with a token and renews its certificate.
    #[must_use]
    pub const fn is_agent(self) -> bool {
        self.is_on_host() || matches!(self, Self::Relay | Self::Console)
    }

    /// Returns whether the role is that of an agent that stays connected, and has the name of its host.
    #[must_use]
    pub const fn is_on_host(self) -> bool {
        matches!(self, Self::Sensor | Self::Responder | Self::Decoy)
    }

    /// Returns whether the role is an administrator's, for people and for programs that act for them.
    #[must_use]
    pub const fn is_admin(self) -> bool {
        matches!(self, Self::AdminViewer | Self::AdminOperator | Self::AdminOwner)
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Role {
    type Err = IdentityError;

    fn from_str(text: &str) -> Result<Self, IdentityError> {
        Self::ALL.iter().copied().find(|role| role.name() == text).ok_or(IdentityError::UnknownRole)
    }
}

/// `spiffe://<cluster>/<role>/<id>`: the identity in the single URI SAN of every certificate.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SpiffeId {
    pub cluster: String,
    pub role: Role,
    pub id: String,
}

impl fmt::Display for SpiffeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "spiffe://{}/{}/{}", self.cluster, self.role, self.id)
    }
}

impl FromStr for SpiffeId {
    type Err = IdentityError;

    fn from_str(text: &str) -> Result<Self, IdentityError> {
        let rest = text.strip_prefix("spiffe://").ok_or(IdentityError::NotSpiffe)?;
        let mut parts = rest.split('/');
        let (Some(cluster), Some(role), Some(id), None) =
            (parts.next(), parts.next(), parts.next(), parts.next())
        else {
            return Err(IdentityError::NotSpiffe);
        };
        if !is_name(cluster) || !is_name(id) {
            return Err(IdentityError::BadName);
        }
        Ok(Self { cluster: cluster.to_owned(), role: role.parse()?, id: id.to_owned() })
    }
}

/// Returns a sentence in which each identity is only its name.
#[must_use]
pub fn with_short_names(sentence: &str) -> String {
    let shorten = |word: &str| {
        let identity = word.trim_end_matches([')', ':', ',']);
        identity.parse::<SpiffeId>().map_or_else(|_| word.to_owned(), |it| word.replacen(identity, &it.id, 1))
    };
    sentence.split(' ').map(shorten).collect::<Vec<_>>().join(" ")
}

/// Longest cluster name or agent id, in bytes: the limit of a DNS label, which every log format accepts too.
pub const MAX_NAME_LEN: usize = 63;

/// The form of a name, for messages.
pub const NAME_FORM: &str = "1 to 63 of a-z, 0-9, '.', '_', '-', starting with a letter or digit";

/// Returns whether `text` is a valid cluster name or agent id: 1 to 63 characters of `[a-z0-9._-]`, the first
/// a letter or digit.
#[must_use]
pub fn is_name(text: &str) -> bool {
    let bytes = text.as_bytes();
    (1..=MAX_NAME_LEN).contains(&bytes.len())
        && bytes
            .iter()
            .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || matches!(b, b'.' | b'_' | b'-'))
        && bytes.first().is_some_and(u8::is_ascii_alphanumeric)
}

/// Why a URI is not a NetGuard identity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum IdentityError {
    #[error("not of the form spiffe://<cluster>/<role>/<id>")]
    NotSpiffe,
    #[error(
        "unknown role: use sensor, responder, coordinator, admin:viewer, admin:operator, admin:owner, bouncer, relay, console or decoy"
    )]
    UnknownRole,
    #[error("cluster and id take 1 to 63 of a-z, 0-9, '.', '_', '-' and start with a letter or digit")]
    BadName,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identity_round_trips_through_text() {
        let id: SpiffeId = "spiffe://prod/admin:owner/alice".parse().unwrap();
        assert_eq!(id, SpiffeId { cluster: "prod".into(), role: Role::AdminOwner, id: "alice".into() });
        assert_eq!(id.to_string(), "spiffe://prod/admin:owner/alice");
    }

    #[test]
    fn malformed_identities_are_refused() {
        for bad in [
            "",
            "spiffe://prod/sensor",
            "spiffe://prod/sensor/a/b",
            "spiffe://prod/root/a",
            "spiffe:///sensor/a",
            "spiffe://prod/sensor/..",
            "spiffe://prod/sensor/*",
            "https://prod/sensor/a",
            "spiffe://prod/sensor/A",
        ] {
            assert!(bad.parse::<SpiffeId>().is_err(), "{bad}");
        }
    }
}
