//! What the catalogue of applications says about lines and requests. The catalogue itself is in `lib/applications`.

use super::LoggedRequest;
use serde::Deserialize;
use std::fmt;

/// How clients reach an application.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ApplicationProtocol {
    #[default]
    Http,
    Tcp,
    /// UDP, and the same ports over TCP.
    Udp,
}

/// The application that has logged a login.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ApplicationLogin {
    pub name: &'static str,
    /// Its usual ports, beginning with the most common one.
    pub ports: &'static [u16],
    pub protocol: ApplicationProtocol,
    /// Whether a client may have chosen the address in the line, by a header or by a line break in a user name.
    pub is_steerable: bool,
    /// Whether its lines show to which account a client has logged in, and no client can add such a line.
    pub shows_accepted_accounts: bool,
}

/// What a request and its response say about a login.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Meaning {
    Refused,
    /// A right password, or a request that succeeds only after a login.
    Accepted,
    /// The response to a right password, which a client can also get without one.
    Likely,
    /// A refusal, unless the client has had a token from this application, which may have expired.
    RefusedOrExpired,
    /// A refusal, unless an accepted request to the same application follows.
    Pending,
    /// The login that was redirected just before was refused.
    RefusedBefore,
    /// A right password may get the same response, and no later request shows which it was.
    Unclear,
    /// An unclear response that is reported, but is not enough for a block.
    Shown,
    /// No login, although it looks like one.
    Ignored,
}

/// A request that an application's rule describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KnownLogin {
    pub application: &'static str,
    pub meaning: Meaning,
}

/// Knows the requests by which users log in to applications.
pub trait KnownLogins: fmt::Debug + Sync {
    fn find(&self, request: &LoggedRequest<'_>) -> Option<KnownLogin>;
}
