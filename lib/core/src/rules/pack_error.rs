//! The error for a pack that is not valid.

/// A setting of a pack whose value is not allowed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{setting} takes {takes}")]
pub struct PackError {
    setting: String,
    takes: &'static str,
}

impl PackError {
    pub(super) fn new(setting: &str, takes: &'static str) -> Self {
        Self { setting: setting.to_owned(), takes }
    }

    pub(super) fn in_rule(id: &str, setting: &str, takes: &'static str) -> Self {
        let id: String = id.chars().take(64).collect();
        Self { setting: format!("rule {id:?}: {setting}"), takes }
    }
}
