//! Why an enrolment was refused, for the log, the audit trail and the caller.

use crate::api::refusal::{propose_status, status_of};
use netguard_client::enrolment::BUSY_METADATA;
use netguard_cluster::{
    authority::{AuthorityError, CsrError},
    kubernetes::ReviewError,
    raft::ProposeError,
};
use netguard_core::identity::Role;
use netguard_kubernetes::login::LoginError;
use netguard_ledger::{EnrolmentRefusal, Refusal, stored::NeedsUpgrade};
use tonic::Status;

/// Why an enrolment was refused. The text is for the log.
#[derive(Debug, thiserror::Error)]
pub(super) enum EnrolmentError {
    #[error("too many attempts")]
    Limit,
    #[error("the token is not valid: {0}")]
    Token(EnrolmentRefusal),
    #[error("the token is not valid: another request has just used it")]
    UsedConcurrently,
    #[error(transparent)]
    Request(#[from] CsrError),
    #[error("the token is for a {0}")]
    OtherRole(&'static str),
    #[error("this host sent no name of its own: set its host name, or choose a name for it")]
    NoName,
    #[error(
        "the name {agent} belongs to a {role} that is enrolled already: choose another name. If this machine takes its place, \
         use the token that `netguard hosts replace {agent}` prints"
    )]
    NameTaken { role: Role, agent: String },
    #[error("the requested id is not a valid name")]
    InvalidId,
    #[error("{0}")]
    Refused(Refusal),
    #[error(transparent)]
    Review(#[from] ReviewError),
    #[error(transparent)]
    Login(#[from] LoginError),
    #[error(transparent)]
    NeedsUpgrade(#[from] NeedsUpgrade),
    #[error(transparent)]
    Propose(#[from] ProposeError),
    #[error(transparent)]
    Authority(#[from] AuthorityError),
    #[error("the certificate authorities are being replaced at this moment")]
    Rotation,
    #[error("the ledger returned an unexpected answer")]
    Unexpected,
}

impl EnrolmentError {
    /// Returns the reason as a label for the metric and the log.
    pub(super) const fn label(&self) -> &'static str {
        match self {
            Self::Limit => "limit",
            Self::Token(_) | Self::UsedConcurrently => "token",
            Self::Request(_) => "request",
            Self::OtherRole(_) => "other_role",
            Self::InvalidId | Self::NoName => "wish",
            Self::Refused(_) | Self::NameTaken { .. } => "refused",
            Self::Review(ReviewError::Api(_))
            | Self::Login(LoginError::Api(_))
            | Self::Propose(_)
            | Self::Rotation => "unavailable",
            Self::Review(_) => "service_account",
            Self::Login(_) | Self::NeedsUpgrade(_) => "login",
            Self::Authority(_) | Self::Unexpected => "internal",
        }
    }

    /// Returns the reason for the audit trail. `None` if the trail already has the refused command, or if the cluster itself
    /// failed.
    pub(super) const fn audit_reason(&self) -> Option<EnrolmentRefusal> {
        match self {
            Self::Limit => Some(EnrolmentRefusal::TooMany),
            Self::Token(why) => Some(*why),
            Self::Review(ReviewError::NoRole(_))
            | Self::Login(LoginError::NoRole(_))
            | Self::OtherRole(_) => Some(EnrolmentRefusal::OtherRole),
            Self::Login(LoginError::TooOld) => Some(EnrolmentRefusal::Expired),
            Self::Review(ReviewError::NotAuthenticated(_)) | Self::Login(LoginError::NoRequest) => {
                Some(EnrolmentRefusal::Unknown)
            }
            Self::Request(_) | Self::InvalidId | Self::NoName => Some(EnrolmentRefusal::BadRequest),
            Self::UsedConcurrently
            | Self::Refused(_)
            | Self::NameTaken { .. }
            | Self::Review(_)
            | Self::Login(LoginError::Api(_))
            | Self::Propose(_)
            | Self::NeedsUpgrade(_)
            | Self::Authority(_)
            | Self::Rotation
            | Self::Unexpected => None,
        }
    }

    /// Returns what the caller may know about the reason.
    pub(super) fn status(&self) -> Status {
        match self {
            Self::Limit => {
                let mut status =
                    Status::resource_exhausted("too many attempts to enrol: wait a minute and try again");
                status.metadata_mut().insert(BUSY_METADATA, 1.into());
                status
            }
            Self::Token(_) | Self::UsedConcurrently => Status::unauthenticated(Refusal::Token.to_string()),
            Self::Request(error) => Status::invalid_argument(error.to_string()),
            Self::OtherRole(role) => Status::failed_precondition(format!(
                "this token is for the role {role} and was not spent: use it for that role, or create one for this role"
            )),
            Self::InvalidId => Status::invalid_argument(
                "the requested id must be 1 to 63 of a-z, 0-9, '.', '_', '-', starting with a letter or digit",
            ),
            Self::NoName => Status::invalid_argument(self.to_string()),
            Self::NameTaken { .. } => Status::already_exists(self.to_string()),
            Self::Refused(refusal) => status_of(refusal),
            Self::Review(ReviewError::Api(error)) | Self::Login(LoginError::Api(error)) => {
                Status::unavailable(error.to_string())
            }
            Self::Review(error) => Status::permission_denied(error.to_string()),
            Self::Login(error) => Status::permission_denied(error.to_string()),
            Self::NeedsUpgrade(error) => Status::failed_precondition(error.to_string()),
            Self::Propose(error) => propose_status(error),
            Self::Rotation => Status::unavailable(format!("{self}: try again in a moment")),
            Self::Authority(_) | Self::Unexpected => {
                tracing::error!(error = %self, "a certificate could not be issued");
                Status::internal("the coordinator could not issue a certificate; its log says why")
            }
        }
    }
}
