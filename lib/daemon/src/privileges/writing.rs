//! Limits the files that this process can change to its own, by Landlock (landlock(7)).

use landlock::{
    ABI, AccessFs, CompatLevel, Compatible as _, Ruleset, RulesetAttr as _, RulesetCreatedAttr as _,
    RulesetError, path_beneath_rules,
};
use std::path::PathBuf;

/// Restricts writing by this thread to these paths and everything below them. Reading is not limited.
///
/// Errors: the kernel has no Landlock, or only the first version (before Linux 5.19), which forbids moving files
/// between directories.
pub(super) fn limit_to(paths: &[PathBuf]) -> Result<(), RulesetError> {
    Ruleset::default()
        .set_compatibility(CompatLevel::HardRequirement)
        .handle_access(AccessFs::from_write(ABI::V2))?
        .set_compatibility(CompatLevel::BestEffort)
        .handle_access(AccessFs::from_write(ABI::V3))?
        .create()?
        .add_rules(path_beneath_rules(paths, AccessFs::from_write(ABI::V3)))?
        .restrict_self()?;
    Ok(())
}
