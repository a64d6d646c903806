//! The error of a sign-in.

use netguard_cluster::raft::{ProposeError, ReadError};
use netguard_ledger::Refusal;
use std::time::Duration;

/// The error of all methods of signing in. Its text is shown to the person, and must not reveal whether a name exists.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SignInError {
    #[error("this name and password do not match")]
    Wrong,
    #[error("this link was used, was replaced or has expired: get a new one from an owner")]
    Link,
    #[error(
        "the code of your second factor is wrong or was used before: enter the next one that your app shows, or a recovery code"
    )]
    WrongCode,
    /// The state of the account does not allow this.
    #[error("{0}")]
    Account(&'static str),
    #[error("too many attempts to sign in: wait {} s", wait.as_secs() + 1)]
    TooMany { wait: Duration },
    #[error(
        "a password needs {} characters at least, and {} bytes at most",
        super::MIN_PASSWORD_CHARS,
        super::MAX_PASSWORD_BYTES
    )]
    PasswordLength,
    #[error("no OpenID Connect provider is configured")]
    NoProvider,
    #[error("this sign-in took too long or was begun in another browser: begin again")]
    Restart,
    #[error(
        "{0} cannot be used now: use another way to sign in, or try again. The coordinator's log has the reason"
    )]
    Provider(String),
    #[error("{0} did not confirm who you are: begin again. The coordinator's log has the reason")]
    NotConfirmed(String),
    #[error("your account at {0} has no role here: an owner can say which accounts have one")]
    NoRole(String),
    #[error("only a person who signed in with a browser can do this")]
    NoSession,
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error(transparent)]
    NotCommitted(#[from] ProposeError),
    #[error(transparent)]
    NotRead(#[from] ReadError),
    #[error("{0}")]
    Internal(&'static str),
}

impl SignInError {
    /// Returns the outcome as a label for the metric.
    pub(crate) const fn label(&self) -> &'static str {
        match self {
            Self::Wrong | Self::WrongCode | Self::Link | Self::Refused(_) => "wrong",
            Self::TooMany { .. } => "too_many",
            Self::Restart | Self::NotConfirmed(_) => "not_confirmed",
            Self::NoRole(_) => "no_role",
            Self::PasswordLength | Self::NoProvider | Self::NoSession | Self::Account(_) => "invalid",
            Self::Provider(_) | Self::NotCommitted(_) | Self::NotRead(_) | Self::Internal(_) => "unavailable",
        }
    }
}
