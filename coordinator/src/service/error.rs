//! Why a request was not carried out.

use crate::{evidence::preview_threads::PreviewError, sign_in::SignInError};
use netguard_cluster::raft::{MembershipError, ProposeError, ReadError};
use netguard_ledger::Refusal;
use netguard_proto::{convert::ConvertError, error::ErrorKind};

/// The error of every operation. Its text says what the operator can do; programs decide by its [`Self::kind`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ServiceError {
    #[error("{}", describe_refusal(.0))]
    Refused(Refusal),
    /// The command was not acknowledged. It may still be applied if this is [`ErrorKind::Unavailable`]: the client
    /// can repeat the request with the same request id.
    #[error(transparent)]
    NotCommitted(#[from] ProposeError),
    #[error(transparent)]
    NotRead(#[from] ReadError),
    #[error(transparent)]
    Membership(#[from] MembershipError),
    #[error(transparent)]
    Preview(#[from] PreviewError),
    #[error(transparent)]
    BadField(#[from] ConvertError),
    #[error("{text}")]
    Other { kind: ErrorKind, text: String },
}

impl ServiceError {
    pub(crate) fn invalid(text: impl Into<String>) -> Self {
        Self::Other { kind: ErrorKind::Invalid, text: text.into() }
    }

    pub(crate) fn not_found(text: impl Into<String>) -> Self {
        Self::Other { kind: ErrorKind::NotFound, text: text.into() }
    }

    /// The caller's role does not include this.
    pub(crate) fn forbidden(text: impl Into<String>) -> Self {
        Self::Other { kind: ErrorKind::Forbidden, text: text.into() }
    }

    /// The request is valid, but the current state does not permit it.
    pub(crate) fn precondition(text: impl Into<String>) -> Self {
        Self::Other { kind: ErrorKind::Precondition, text: text.into() }
    }

    pub(crate) fn exhausted(text: impl Into<String>) -> Self {
        Self::Other { kind: ErrorKind::Exhausted, text: text.into() }
    }

    pub(crate) fn internal(text: impl Into<String>) -> Self {
        Self::Other { kind: ErrorKind::Internal, text: text.into() }
    }

    /// Returns the kind of the error, which has a code in every protocol.
    pub(crate) const fn kind(&self) -> ErrorKind {
        match self {
            Self::Refused(refusal) => kind_of_refusal(refusal),
            // Only a missing majority is `Unavailable`: clients try the next coordinator then.
            Self::NotCommitted(ProposeError::Unavailable { .. } | ProposeError::Stopped(_))
            | Self::NotRead(ReadError::Unavailable { .. } | ReadError::Stopped(_)) => ErrorKind::Unavailable,
            Self::NotCommitted(ProposeError::TooLarge { .. }) => ErrorKind::Invalid,
            Self::NotCommitted(ProposeError::NeedsUpgrade(_)) => ErrorKind::Precondition,
            Self::Membership(error) => kind_of_membership_error(error),
            Self::Preview(PreviewError::Recording(error)) | Self::BadField(error) => kind_of_bad_field(error),
            // Another coordinator would pass the request to this one as well, so it is not `Unavailable`.
            Self::Preview(PreviewError::Busy | PreviewError::Overdue(_) | PreviewError::NoThread) => {
                ErrorKind::Exhausted
            }
            Self::Other { kind, .. } => *kind,
        }
    }
}

impl From<Refusal> for ServiceError {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

/// Describes a refusal to its caller. The ledger's own texts are in the audit trail of every replica, so they cannot change.
pub(super) fn describe_refusal(refusal: &Refusal) -> String {
    let Refusal::Allowlisted { prefix, entry, why } = refusal else { return refusal.to_string() };
    let why = if why.is_empty() { String::new() } else { format!(": {why}") };
    if prefix.overlaps(entry) && prefix.prefix_len() < entry.prefix_len() {
        return format!(
            "{prefix} contains {entry}, which is on the allowlist{why}. Block the rest with `netguard block {prefix} --except-allowed`"
        );
    }
    format!("{prefix} is on the allowlist ({entry}){why}. Remove it there first")
}

const fn kind_of_refusal(refusal: &Refusal) -> ErrorKind {
    match refusal {
        Refusal::NeverBlock { .. }
        | Refusal::Allowlisted { .. }
        | Refusal::Unproven { .. }
        | Refusal::AddressShare { .. }
        | Refusal::AllowedShare { .. }
        | Refusal::NoContentVersion { .. }
        | Refusal::NoEarlierContent { .. }
        | Refusal::Revoked { .. } => ErrorKind::Precondition,
        Refusal::TooWide { .. }
        | Refusal::Ttl { .. }
        | Refusal::VerbTarget { .. }
        | Refusal::Policy(_)
        | Refusal::BadValue { .. } => ErrorKind::Invalid,
        Refusal::NoDecision { .. }
        | Refusal::NotAllowlisted { .. }
        | Refusal::NoAgent { .. }
        | Refusal::NoBouncer { .. }
        | Refusal::NoContent { .. }
        | Refusal::NoAlert { .. }
        | Refusal::NoSilence { .. }
        | Refusal::NoPerson { .. }
        | Refusal::NoApiToken { .. }
        | Refusal::NoHoneytoken { .. }
        | Refusal::NoModel { .. }
        | Refusal::NoRollout { .. } => ErrorKind::NotFound,
        Refusal::Token | Refusal::Barred { .. } => ErrorKind::Forbidden,
        Refusal::SignIn | Refusal::SignedOut { .. } => ErrorKind::Unauthenticated,
        Refusal::AgentExists { .. }
        | Refusal::BouncerExists { .. }
        | Refusal::PersonExists { .. }
        | Refusal::ApiTokenExists { .. } => ErrorKind::AlreadyExists,
        Refusal::PolicyVersion { .. } | Refusal::ChangedMeanwhile { .. } => ErrorKind::Changed,
        Refusal::Full { .. } | Refusal::ContentTotal { .. } => ErrorKind::Exhausted,
    }
}

const fn kind_of_membership_error(error: &MembershipError) -> ErrorKind {
    match error {
        MembershipError::NotMember(_) | MembershipError::NotEnrolled { .. } => ErrorKind::NotFound,
        MembershipError::LastVoter(_)
        | MembershipError::NotCaughtUp { .. }
        | MembershipError::Alive(_)
        | MembershipError::OlderLeader(_)
        | MembershipError::TooOld { .. } => ErrorKind::Precondition,
        MembershipError::AlreadyMember { .. } | MembershipError::AddressTaken { .. } => {
            ErrorKind::AlreadyExists
        }
        MembershipError::Address(_) => ErrorKind::Invalid,
        MembershipError::InProgress => ErrorKind::Changed,
        MembershipError::Unavailable { .. } | MembershipError::Stopped(_) => ErrorKind::Unavailable,
    }
}

const fn kind_of_bad_field(error: &ConvertError) -> ErrorKind {
    match error {
        ConvertError::Malformed => ErrorKind::Internal,
        _ => ErrorKind::Invalid,
    }
}

impl SignInError {
    /// Returns the kind of the error, which has a code in every protocol.
    pub(crate) fn kind(&self) -> ErrorKind {
        match self {
            Self::Wrong | Self::Link | Self::Restart | Self::NotConfirmed(_) => ErrorKind::Unauthenticated,
            Self::TooMany { .. } => ErrorKind::Exhausted,
            Self::PasswordLength | Self::WrongCode => ErrorKind::Invalid,
            Self::NoRole(_) => ErrorKind::Forbidden,
            // Other coordinators would fail in the same way, so the kind is not `Unavailable`.
            Self::NoProvider | Self::Provider(_) | Self::NoSession | Self::Account(_) => {
                ErrorKind::Precondition
            }
            Self::Refused(refusal) => ServiceError::from(refusal.clone()).kind(),
            Self::NotCommitted(error) => ServiceError::from(error.clone()).kind(),
            Self::NotRead(error) => ServiceError::from(error.clone()).kind(),
            Self::Internal(_) => ErrorKind::Internal,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `netguard-admin` exits with 3 (unreachable) for this kind only, so no other failure may have it.
    #[test]
    fn only_a_missing_majority_is_unavailable() {
        let waited = std::time::Duration::from_secs(10);
        for (error, kind) in [
            (ProposeError::Unavailable { waited }.into(), ErrorKind::Unavailable),
            (ProposeError::TooLarge { bytes: 2, limit: 1 }.into(), ErrorKind::Invalid),
            (ReadError::Unavailable { waited }.into(), ErrorKind::Unavailable),
            (MembershipError::NotMember(4).into(), ErrorKind::NotFound),
            (PreviewError::Busy.into(), ErrorKind::Exhausted),
            (Refusal::PolicyVersion { current: 4, base: 3 }.into(), ErrorKind::Changed),
        ] {
            let error: ServiceError = error;
            assert_eq!(error.kind(), kind, "{error}");
        }
        assert!(
            ServiceError::from(Refusal::PolicyVersion { current: 4, base: 3 })
                .to_string()
                .contains("at version 4")
        );
    }
}
