//! Finds the hosts that need an upgrade.

/// Returns whether agents of this version know no scoped blocks, no holes and no new names.
pub(crate) fn is_old_release(version: &str) -> bool {
    ["0.1.", "0.2.", "0.3."].iter().any(|old| version.starts_with(old))
}
