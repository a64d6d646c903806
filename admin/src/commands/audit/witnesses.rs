//! Reads the heads in the files of witnesses, and classifies them by what they prove.
//!
//! Invariant: no head is dropped silently. An attacker who controls a coordinator can replace the authorities or recover the cluster,
//! and so make the old heads look like another cluster's.

use crate::Failure;
use netguard_core::audit_chain::{AuditHead, SignedAuditHead};
use std::path::Path;

/// The beginning of a head of any version.
const HEAD_START: &str = "netguard-head.";

/// The heads of all files.
#[derive(Debug, Default)]
pub(super) struct WitnessHeads {
    heads: Vec<SignedAuditHead>,
    /// The number of texts that begin like a head, but cannot be parsed.
    pub(super) damaged: usize,
    /// The files whose last head is damaged, so that a missing end of the trail may not be found.
    pub(super) damaged_at_end: Vec<String>,
}

/// Heads by their cluster and signature.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct ClassifiedHeads {
    pub(super) own: Vec<AuditHead>,
    /// Signed by the cluster's authority, but with another id: a recovery changes it.
    pub(super) before_recovery: Vec<AuditHead>,
    /// With the cluster's id, but signed by a former authority, or forged.
    pub(super) unverified: Vec<AuditHead>,
    /// The number of heads with neither the id nor the signature.
    pub(super) foreign: usize,
}

impl WitnessHeads {
    /// Adds the heads in the content of a file.
    ///
    /// Errors: the file contains no head.
    pub(super) fn add(&mut self, path: &Path, mut content: Vec<u8>) -> Result<(), Failure> {
        // Heads are ASCII, so removing zero bytes decodes UTF-16.
        content.retain(|byte| *byte != 0);
        let text = String::from_utf8_lossy(&content);
        let heads = SignedAuditHead::find_all(&text);
        if heads.is_empty() {
            return Err(Failure::usage(format!(
                "{} contains no signed head of an audit trail; if it is compressed, unpack it first",
                path.display()
            )));
        }
        let is_damaged = |start: usize| {
            let rest = text.get(start..).unwrap_or_default();
            let next = rest.match_indices(HEAD_START).nth(1).map_or(rest.len(), |(next, _)| next);
            SignedAuditHead::find_all(rest.get(..next).unwrap_or_default()).is_empty()
        };
        let damaged: Vec<bool> = text.match_indices(HEAD_START).map(|(start, _)| is_damaged(start)).collect();
        self.damaged += damaged.iter().filter(|is_damaged| **is_damaged).count();
        if damaged.last() == Some(&true) {
            self.damaged_at_end.push(path.display().to_string());
        }
        self.heads.extend(heads);
        Ok(())
    }

    /// Classifies the heads for the cluster with this id.
    pub(super) fn classify(
        &self,
        cluster: &str,
        is_signed: impl Fn(&SignedAuditHead) -> bool,
    ) -> ClassifiedHeads {
        let mut classified = ClassifiedHeads::default();
        for signed in &self.heads {
            match (signed.head.cluster == cluster, is_signed(signed)) {
                (true, true) => classified.own.push(signed.head.clone()),
                (false, true) => classified.before_recovery.push(signed.head.clone()),
                (true, false) => classified.unverified.push(signed.head.clone()),
                (false, false) => classified.foreign += 1,
            }
        }
        classified
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::audit_chain::AuditChain;

    fn line(cluster: &str, signature: u8) -> String {
        let head = AuditChain::default().head_at(cluster, 7);
        format!("{}\n", SignedAuditHead { head, signature: vec![signature; 64] })
    }

    fn read(content: impl Into<Vec<u8>>) -> WitnessHeads {
        let mut witnessed = WitnessHeads::default();
        witnessed.add(Path::new("witness"), content.into()).unwrap();
        witnessed
    }

    #[test]
    fn heads_in_utf_16_are_read_and_damaged_ones_are_counted() {
        let head = line("aa", 1);
        let utf16: Vec<u8> = head.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let mixed = read([head.as_bytes(), b"\xff\xfe", &utf16].concat());
        assert_eq!((mixed.heads.len(), mixed.damaged), (2, 0));

        let (cut, newer) = (format!("{}\n", &head[..100]), head.replace("head.1.", "head.2."));
        let in_the_middle = read([&*cut, &newer, &head].concat());
        assert_eq!((in_the_middle.heads.len(), in_the_middle.damaged), (1, 2));
        assert_eq!(in_the_middle.damaged_at_end, [""; 0]);
        assert_eq!(read([head, cut].concat()).damaged_at_end, ["witness"]);
    }

    #[test]
    fn only_heads_with_neither_the_id_nor_the_signature_are_those_of_another_cluster() {
        let witnessed = read([line("aa", 1), line("bb", 1), line("aa", 2), line("cc", 2)].concat());
        let classified = witnessed.classify("aa", |signed| signed.signature.first() == Some(&1));
        let of = |cluster| vec![AuditChain::default().head_at(cluster, 7)];
        let expected =
            ClassifiedHeads { own: of("aa"), before_recovery: of("bb"), unverified: of("aa"), foreign: 1 };
        assert_eq!(classified, expected);
    }
}
