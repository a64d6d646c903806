//! Join tokens.

use super::Role;
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The public part of a join token: 64 random bits, shown as 16 hex digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TokenId(pub u64);

impl fmt::Display for TokenId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// A join token. Only its creator knows the secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    pub id: TokenId,
    pub secret_sha256: [u8; 32],
    pub role: Role,
    /// The only agent id that it can enrol, if it has one.
    pub name: Option<String>,
    pub created_by: String,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
    pub state: TokenState,
    /// `None` for a token that one request spends.
    pub uses: Option<TokenUses>,
}

impl Token {
    /// The word that stands for the roles of a sensor and a responder together.
    pub const HOST: &str = "host";

    #[must_use]
    pub fn role_name(&self) -> &'static str {
        self.uses.map_or(self.role.name(), |uses| uses.role_name(self.role))
    }

    #[must_use]
    pub fn admits(&self, role: Role) -> bool {
        role == self.role || (role == Role::Responder && self.uses.is_some_and(|uses| uses.with_responder))
    }
}

/// The number of hosts that can join with a token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenUses {
    pub limit: u32,
    pub spent: u32,
    /// Whether this token for sensors also enrols the responder of each host.
    pub with_responder: bool,
    /// Whether its hosts leave the registry by themselves.
    pub ephemeral: bool,
}

impl TokenUses {
    #[must_use]
    pub const fn role_name(self, role: Role) -> &'static str {
        if self.with_responder { Token::HOST } else { role.name() }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum TokenState {
    Open,
    Used { by: String, at: Timestamp },
    Revoked { by: String, at: Timestamp },
    Expired,
}

impl TokenState {
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Used { .. } => "used",
            Self::Revoked { .. } => "revoked",
            Self::Expired => "expired",
        }
    }
}
