//! Refused attempts to join the cluster.

use super::TokenId;
use netguard_core::{net::Prefix, time::Timestamp};
use serde::Serialize;
use std::fmt;

/// The reason for which an attempt to enrol was refused. The order is stored, so new reasons must be added at the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub enum EnrolmentRefusal {
    /// The text does not have the form of a join token, for example because it is truncated.
    Malformed,
    /// The token is for another cluster.
    OtherCluster,
    /// No token has this id, or it was removed long ago.
    Unknown,
    WrongSecret,
    Used,
    Expired,
    Revoked,
    /// The token is valid, but for another role than the requested one.
    OtherRole,
    /// The token is valid, but the certificate request or the name is not.
    BadRequest,
    /// The source, or all sources together, made too many attempts.
    TooMany,
}

impl EnrolmentRefusal {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Malformed => "malformed token",
            Self::OtherCluster => "token of another cluster",
            Self::Unknown => "unknown token",
            Self::WrongSecret => "wrong secret",
            Self::Used => "token used already",
            Self::Expired => "token expired",
            Self::Revoked => "token revoked",
            Self::OtherRole => "token of another role",
            Self::BadRequest => "bad request",
            Self::TooMany => "too many attempts",
        }
    }
}

impl fmt::Display for EnrolmentRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Attempts to enrol that were refused for the same reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RefusedEnrolments {
    pub why: EnrolmentRefusal,
    /// The address or IPv6 /64 from which they came, or `None` if there were several.
    pub source: Option<Prefix>,
    /// The number of sources. Those beyond a coordinator's limit count as one.
    pub sources: u64,
    pub attempts: u64,
    /// The token of the last attempt, if its id was known.
    pub token: Option<TokenId>,
    /// When the first attempt was made.
    pub since: Timestamp,
}

impl fmt::Display for RefusedEnrolments {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = if self.attempts == 1 { "" } else { "s" };
        write!(f, "{} attempt{plural} from ", self.attempts)?;
        match self.source {
            Some(source) => write!(f, "{source}")?,
            None => write!(f, "{} sources", self.sources)?,
        }
        write!(f, ": {}", self.why)?;
        if let Some(token) = self.token {
            write!(f, " ({token})")?;
        }
        Ok(())
    }
}
