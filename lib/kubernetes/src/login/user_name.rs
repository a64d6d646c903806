//! Converts the name of a Kubernetes user into the name of an admin.

use data_encoding::HEXLOWER;
use netguard_core::identity::MAX_NAME_LEN;
use sha2::{Digest as _, Sha256};

/// The beginning of all these names. No pod has it, since the names of pods contain no underscore.
const PREFIX: &str = "k8s_";
/// Length of the digest that distinguishes users whose names look the same after the conversion.
const DIGEST_BYTES: usize = 8;

/// Returns whether an admin has its name and its role from Kubernetes.
#[must_use]
pub fn is_kubernetes_user(admin: &str) -> bool {
    admin.starts_with(PREFIX)
}

/// Returns a valid name that no other user gets. If more than `@` has to be replaced, or the name is too long, two
/// underscores and a digest follow. The end of a long name is kept, since providers put the person last.
pub(super) fn admin_name(user: &str) -> String {
    let is_kept = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '.' | '-' | '@');
    let readable = user.to_ascii_lowercase().replace(|c| !is_kept(c), "_").replace('@', "_at_");
    if user.chars().all(is_kept) && PREFIX.len() + readable.len() <= MAX_NAME_LEN {
        return format!("{PREFIX}{readable}");
    }
    let suffix = format!("__{}", HEXLOWER.encode(&Sha256::digest(user)[..DIGEST_BYTES]));
    let excess = (PREFIX.len() + readable.len() + suffix.len()).saturating_sub(MAX_NAME_LEN);
    format!("{PREFIX}{}{suffix}", &readable[excess..])
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::identity::is_name;
    use std::collections::BTreeSet;

    #[test]
    fn the_user_can_be_read_from_the_name() {
        assert_eq!(admin_name("kubernetes-admin"), "k8s_kubernetes-admin");
        assert_eq!(admin_name("alice@example.com"), "k8s_alice_at_example.com");
        assert!(admin_name("oidc:Alice@example.com").starts_with("k8s_oidc_alice_at_example.com__"));
        let long = "arn:aws:sts::111122223333:assumed-role/AWSReservedSSO_Admin_0123456789/alice@example.com";
        assert!(admin_name(long).contains("_alice_at_example.com__"));
    }

    #[test]
    fn similar_users_get_valid_and_different_names() {
        let imitation = admin_name("a:b").replace(PREFIX, "");
        let long = ["a", "b"].map(|first| format!("{first}{}", "x".repeat(100)));
        let users =
            ["a:b", "a|b", "a_b", "a@b", "a_at_b", "A@b", "aäb", "", "\n", &imitation, &long[0], &long[1]];
        let names: BTreeSet<String> = users.into_iter().map(admin_name).collect();
        assert_eq!(names.len(), users.len(), "{names:?}");
        assert!(names.iter().all(|name| is_name(name) && is_kubernetes_user(name)), "{names:?}");
    }
}
