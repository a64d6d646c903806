//! The error for a policy that is not valid.

/// A policy setting whose value is not allowed. The ledger stores this text, and all replicas must store the
/// same: do not change it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("policy: {setting} takes {takes}")]
pub struct PolicyError {
    pub setting: String,
    pub takes: &'static str,
}

impl PolicyError {
    /// Refuses the first field that is not valid. Each check has the field, whether it is, and what it takes.
    pub(super) fn of_first(within: &str, checks: &[(&str, bool, &'static str)]) -> Result<(), Self> {
        let failed = checks.iter().find(|(_, is_valid, _)| !is_valid);
        failed.map_or(Ok(()), |(field, _, takes)| Err(Self::new(format!("{within}{field}"), takes)))
    }

    pub(super) fn new(setting: String, takes: &'static str) -> Self {
        Self { setting, takes }
    }
}
