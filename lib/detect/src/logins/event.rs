//! A login, without its secrets.

use super::LoginService;
use crate::{
    logs::Trust,
    packet::FiveTuple,
    web::{AttackDetector, HttpRequest},
};
use netguard_core::{subject::Service, time::Timestamp};
use sha2::{Digest, Sha256};
use std::net::IpAddr;

/// Ten bits of a digest are too few to find a password.
pub(super) const FEW_BITS: u64 = 0x3ff;

/// A login at any service, as a packet or a line shows it.
#[derive(Debug, Clone, Copy)]
pub struct LoginEvent {
    pub source: IpAddr,
    pub service: LoginService,
    /// The server's end of the connection.
    pub endpoint: Service,
    /// `None` if it is hidden.
    pub account: Option<AccountName>,
    pub credential: Credential,
    pub outcome: Outcome,
    pub observer: Observer,
    pub trust: Trust,
    pub at: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    Accepted,
    /// `logins` is 0 if they were counted already, or while a person who mistyped may still log in.
    Refused {
        logins: u8,
    },
    /// The connection ended after the negotiation, without a password or a key.
    Abandoned,
}

/// What showed a login or a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Observer {
    /// The sizes of encrypted segments.
    Sizes,
    Payload,
    Log,
}

/// What is known of a password or key. The key of the digests never leaves the sensor.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Credential {
    /// None was checked: the account does not exist, or mail was to be relayed.
    Absent,
    /// Only keys were offered for an existing account. They cannot be guessed, so no rate counts them.
    Key,
    #[default]
    Hidden,
    Plain(u64),
    /// The response to a challenge of SIP. `salt` stands for its inputs besides the password, `call` for the Call-ID.
    Response {
        digest: u64,
        salt: u64,
        call: u64,
        sequence: u32,
    },
}

/// Digests of a user name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AccountName {
    pub(super) exact: u64,
    /// Without case and domain, which servers change between a refusal and a success.
    pub(crate) stored: u32,
}

impl LoginEvent {
    /// Returns a login on a proven connection, of which only sizes are known.
    pub(crate) const fn of_flow(
        flow: &FiveTuple,
        service: LoginService,
        outcome: Outcome,
        at: Timestamp,
    ) -> Self {
        let endpoint =
            Service { address: flow.destination, protocol: flow.protocol, port: flow.destination_port };
        Self {
            source: flow.source,
            service,
            endpoint,
            account: None,
            credential: Credential::Hidden,
            outcome,
            observer: Observer::Sizes,
            trust: Trust::Proven,
            at,
        }
    }
}

impl Credential {
    #[must_use]
    pub const fn is_password(self) -> bool {
        !matches!(self, Self::Absent | Self::Key)
    }
}

impl AccountName {
    /// Returns `None` for an empty name.
    #[must_use]
    pub fn of(user: &[u8]) -> Option<Self> {
        let name = user.split(|byte| *byte == b'@').next().filter(|_| !user.is_empty())?;
        let exact = AttackDetector::path_hash(&HttpRequest { target: user, ..HttpRequest::default() });
        Some(Self { exact, stored: stored_digest(&name.to_ascii_lowercase()) })
    }

    /// Returns the object of its entries.
    pub(crate) fn object(self) -> u32 {
        u32::from(self.few_bits()) + 1
    }

    /// Returns the bits that may leave the host. People sometimes type a password as their name.
    pub(crate) const fn few_bits(self) -> u16 {
        (self.exact & FEW_BITS) as u16
    }
}

/// Returns the digest that stands for a text in `standing.json`.
pub(crate) fn stored_digest(text: &[u8]) -> u32 {
    Sha256::digest(text).first_chunk().copied().map_or(0, u32::from_be_bytes)
}
