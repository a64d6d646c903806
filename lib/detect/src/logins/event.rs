//! A login, without its secrets.

use super::LoginService;
use crate::{account_name::AccountName, logs::Trust, observer::Observer, packet::FiveTuple};
use netguard_core::{subject::Service, time::Timestamp};
use std::net::IpAddr;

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
