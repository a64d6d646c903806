//! People who sign in to the console, their sessions, and the API tokens of their programs.
//!
//! * [`Person`] has a role, and a password or an account at an OpenID Connect provider
//! * [`People`] has everybody, and finds out who acts with a secret
//!
//! Invariants: a secret itself is never stored, only its [`SecretHash`], except the key of a [`SecondFactor`];
//! [`People::signed_in`] is the only place that decides whether a secret is valid, and with which role.

mod directory;
mod second_factor;
mod secret;

pub use directory::People;
pub use second_factor::{CodeProof, RECOVERY_CODES, SecondFactor};
pub use secret::SecretHash;

use netguard_core::{identity::Role, time::Timestamp};
use serde::Serialize;
use std::{fmt, net::IpAddr, time::Duration};

/// Most people in the ledger.
pub const MAX_PEOPLE: usize = 10_000;
/// Most sessions of a person. A further one ends the oldest.
pub const MAX_SESSIONS_OF_PERSON: usize = 20;
/// Most API tokens of a person.
pub const MAX_API_TOKENS_OF_PERSON: usize = 50;
/// Most browsers that are known to have signed in as a person. A further one replaces the oldest.
pub const MAX_BROWSERS: usize = 10;
/// How long a session lasts without use, and at most.
pub const SESSION_IDLE: Duration = Duration::from_secs(30 * 60);
pub const SESSION_LENGTH: Duration = Duration::from_secs(12 * 3600);
/// How often the use of a session is recorded, and that of an API token.
pub const SESSION_USE_INTERVAL: Duration = Duration::from_secs(10 * 60);
pub const API_TOKEN_USE_INTERVAL: Duration = Duration::from_secs(3600);

/// A person who may sign in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Person {
    /// Obeys [`netguard_core::identity::is_name`].
    pub name: String,
    /// One of the roles of admins.
    pub role: Role,
    pub account: Account,
    pub is_disabled: bool,
    pub created_by: String,
    pub created_at: Timestamp,
    pub link: Option<SignInLink>,
    /// The browsers that signed in last, oldest first.
    pub browsers: Vec<SecretHash>,
    /// Only local accounts have one. Since version 5.
    pub second_factor: Option<SecondFactor>,
}

/// How a person proves who they are.
#[derive(Clone, PartialEq, Eq)]
pub enum Account {
    /// With a password, of which this is the argon2id hash as a PHC string. There is none before the first sign-in.
    Local { password_hash: Option<String> },
    /// At an OpenID Connect provider. These two never change for a person, unlike an e-mail address.
    Oidc { issuer: String, subject: String },
}

impl fmt::Debug for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Local { password_hash } => {
                f.debug_struct("Local").field("has_password", &password_hash.is_some()).finish()
            }
            Self::Oidc { issuer, subject } => {
                f.debug_struct("Oidc").field("issuer", issuer).field("subject", subject).finish()
            }
        }
    }
}

/// A link with which a person can sign in once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignInLink {
    pub secret: SecretHash,
    pub expires_at: Timestamp,
}

/// A browser in which a person is signed in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Session {
    pub person: String,
    pub started_at: Timestamp,
    /// The last use that was recorded, and when. There is one record in [`SESSION_USE_INTERVAL`] at most.
    pub used_at: Timestamp,
    pub recorded_at: Timestamp,
    /// The address of the browser, if the console knew it.
    pub address: Option<IpAddr>,
}

impl Session {
    /// Returns when the session ends, however much it is used.
    #[must_use]
    pub fn ends_at(&self) -> Timestamp {
        self.started_at.saturating_add(SESSION_LENGTH)
    }

    /// Returns when the session ends unless it is used before.
    #[must_use]
    pub fn expires_at(&self) -> Timestamp {
        self.used_at.saturating_add(SESSION_IDLE).min(self.ends_at())
    }
}

/// What requests and lists have in place of a role, for a token that only reads TAXII.
pub const TAXII_ROLE: &str = "taxii";

/// A secret with which a program has rights of a person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApiToken {
    /// Unique among the tokens of the person.
    pub name: String,
    pub person: String,
    /// The highest role that it gives. The person's own role is a limit too.
    pub role: Role,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
    /// The last use that was recorded. There is one record in [`API_TOKEN_USE_INTERVAL`] at most.
    pub used_at: Option<Timestamp>,
    /// Whether it only reads the blocks that are shared over TAXII. Since version 6.
    pub taxii_only: bool,
}

/// Who acts with a secret, and with which role.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
pub struct SignedIn {
    pub name: String,
    pub role: Role,
    /// The name of the API token, or `None` for a session.
    pub token: Option<String>,
    pub secret: SecretHash,
}

/// Writes `alice`, or `alice (token backup)`. The audit trail contains these texts.
impl fmt::Display for SignedIn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.token {
            None => f.write_str(&self.name),
            Some(token) => write!(f, "{} (token {token})", self.name),
        }
    }
}
