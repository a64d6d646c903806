//! Digests of the values that rules count, such as user names. Judges use them to compare the values of all hosts.

use netguard_core::content::ContentDigest;
use std::sync::Arc;

/// Number of different digests for each value that fills a bucket. Among six user names, two have the same digest
/// in 1 % of all cases.
const DIGESTS_FOR_EACH: u64 = 256;
/// Most different digests.
const MAX_DIGESTS: u64 = 1 << 20;

/// Computes the same digests on all hosts of a cluster. Outside of it they cannot be computed, so an attacker
/// cannot choose values with equal digests.
#[derive(Debug, Clone)]
pub(crate) struct ValueDigests {
    cluster: Arc<str>,
}

impl ValueDigests {
    /// Creates the digests of a cluster. `cluster` is an identifier that only its hosts know.
    pub(crate) fn new(cluster: &str) -> Self {
        Self { cluster: cluster.into() }
    }

    /// Returns the digest of a value, if `counted` different values are an attack. The digest is so short that many
    /// texts share it. So it reveals no password that a user typed as a user name.
    pub(crate) fn of(&self, value: &[u8], counted: u64) -> u64 {
        let text = [self.cluster.as_bytes(), b"\0", value].concat();
        let digest = ContentDigest::of(&text).0.into_iter().take(size_of::<u64>());
        let digest = digest.fold(0, |number, byte| (number << 8) | u64::from(byte));
        let digests = counted.max(1).saturating_mul(DIGESTS_FOR_EACH).min(MAX_DIGESTS).next_power_of_two();
        digest & (digests - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn hosts_of_a_cluster_have_the_same_digests_and_many_values_share_one() {
        let digests = |cluster: &str| -> Vec<u64> {
            let digests = ValueDigests::new(cluster);
            (0..10_000).map(|number| digests.of(format!("user{number}").as_bytes(), 6)).collect()
        };
        assert_eq!(digests("a"), digests("a"));
        assert_ne!(digests("a"), digests("b"));
        let different = digests("a").into_iter().collect::<BTreeSet<_>>().len();
        assert!((1_900..=2_048).contains(&different), "{different}");
    }
}
