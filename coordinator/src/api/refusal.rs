//! Converts errors to gRPC's status. The codes come from one table: [`netguard_proto::error::ErrorKind`].

use crate::service::error::ServiceError;
use netguard_cluster::raft::{MembershipError, ProposeError, ReadError};
use netguard_ledger::Refusal;
use netguard_proto::NEEDS_UPGRADE_METADATA;
use tonic::{Status, metadata::MetadataValue};

impl From<ServiceError> for Status {
    fn from(error: ServiceError) -> Self {
        let mut status = Self::new(error.kind().grpc_code(), error.to_string());
        if matches!(error, ServiceError::NotCommitted(ProposeError::NeedsUpgrade(_))) {
            status.metadata_mut().insert(NEEDS_UPGRADE_METADATA, MetadataValue::from_static("1"));
        }
        status
    }
}

/// Returns a refusal with its text, which says what the operator can do.
#[must_use]
pub fn status_of(refusal: &Refusal) -> Status {
    ServiceError::from(refusal.clone()).into()
}

/// Converts the failure of a command that was not acknowledged. With `UNAVAILABLE` it may still be applied: the
/// client can repeat it with the same request id.
#[must_use]
pub fn propose_status(error: &ProposeError) -> Status {
    ServiceError::from(error.clone()).into()
}

/// Converts the failure of a read.
#[must_use]
pub fn read_status(error: &ReadError) -> Status {
    ServiceError::from(error.clone()).into()
}

/// Converts the failure of a membership change.
#[must_use]
pub fn membership_status(error: &MembershipError) -> Status {
    ServiceError::from(error.clone()).into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_ledger::stored::NeedsUpgrade;

    #[test]
    fn a_program_learns_whether_the_cluster_only_has_to_enable_its_new_features() {
        let needs_upgrade = |error| propose_status(&error).metadata().contains_key(NEEDS_UPGRADE_METADATA);
        assert!(needs_upgrade(NeedsUpgrade("Role.Console").into()));
        assert!(!needs_upgrade(ProposeError::TooLarge { bytes: 2, limit: 1 }));
    }
}
