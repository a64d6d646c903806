//! Converts the name of a node or a pod into the name of an agent.

use data_encoding::HEXLOWER;
use netguard_core::identity::{MAX_NAME_LEN, is_name};
use sha2::{Digest as _, Sha256};

/// Returns the name unchanged if it is a valid name in NetGuard. Otherwise returns its beginning and a digest of all of
/// it: a node's name may have 253 characters.
#[must_use]
pub fn agent_name(name: &str) -> String {
    if is_name(name) {
        return name.to_owned();
    }
    let digest = Sha256::digest(name);
    let digest = HEXLOWER.encode(&digest[..6]);
    let kept: String = name
        .chars()
        .filter(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '.' | '-'))
        .take(MAX_NAME_LEN - 1 - digest.len())
        .collect();
    match kept.trim_matches(['.', '-']) {
        "" => digest,
        kept => format!("{kept}-{digest}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_node_name_becomes_a_valid_and_unique_name() {
        assert_eq!(agent_name("ip-10-0-1-2.ec2.internal"), "ip-10-0-1-2.ec2.internal");
        let long = |last: char| format!("gke-{}-{last}.internal", "pool.".repeat(20));
        let (one, other) = (agent_name(&long('a')), agent_name(&long('b')));
        assert!(is_name(&one) && is_name(&other) && one != other, "{one} {other}");
        assert!(is_name(&agent_name("-UPPER")), "{}", agent_name("-UPPER"));
    }
}
