//! Signed heads of the audit trail, which witnesses outside of the cluster store.
//!
//! A head is one word of letters, digits, hyphens and dots, so that no log format changes it, and it can be found in
//! any text.

use super::Hash;
use data_encoding::HEXLOWER;
use std::{fmt, str::FromStr};

/// The prefix of every head, with the version of its format.
const PREFIX: &str = "netguard-head.1.";
/// Longest head in characters. Those that are signed with P-256 have up to 410.
const MAX_LENGTH: usize = 1_024;
/// Maximum number of heads that are read from a text: the latest ones. A month has 43,200 minutes.
const MAX_HEADS: usize = 1_000_000;

/// The size and the root of a tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TreeHead {
    pub size: u64,
    pub root: Hash,
}

/// The state of the audit trail at a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuditHead {
    /// The id of the cluster's ledger.
    pub cluster: String,
    /// When it was signed, in seconds since 1970.
    pub at: u64,
    /// The number of the last entry.
    pub last: u64,
    pub entries: TreeHead,
    /// The tree of the entries of people.
    pub by_people: TreeHead,
}

/// Writes the text that is signed.
impl fmt::Display for AuditHead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { cluster, at, last, entries, by_people } = self;
        write!(f, "{PREFIX}{cluster}.{at}.{last}")?;
        [entries, by_people]
            .into_iter()
            .try_for_each(|tree| write!(f, ".{}.{}", tree.size, HEXLOWER.encode(&tree.root)))
    }
}

/// A head with the signature of the cluster's authority for agents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignedAuditHead {
    pub head: AuditHead,
    pub signature: Vec<u8>,
}

impl fmt::Display for SignedAuditHead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.head, HEXLOWER.encode(&self.signature))
    }
}

/// A text that is not a signed head.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not a signed head of the audit trail")]
pub struct InvalidHead;

impl FromStr for SignedAuditHead {
    type Err = InvalidHead;

    fn from_str(text: &str) -> Result<Self, InvalidHead> {
        read(text).filter(|head| head.to_string() == text).ok_or(InvalidHead)
    }
}

fn read(text: &str) -> Option<SignedAuditHead> {
    let fields: Vec<&str> = text.strip_prefix(PREFIX)?.split('.').collect();
    let [cluster, at, last, size, root, size_by_people, root_by_people, signature] = fields[..] else {
        return None;
    };
    let tree = |size: &str, root: &str| {
        Some(TreeHead {
            size: size.parse().ok()?,
            root: HEXLOWER.decode(root.as_bytes()).ok()?.try_into().ok()?,
        })
    };
    let head = AuditHead {
        cluster: cluster.to_owned(),
        at: at.parse().ok()?,
        last: last.parse().ok()?,
        entries: tree(size, root)?,
        by_people: tree(size_by_people, root_by_people)?,
    };
    Some(SignedAuditHead { head, signature: HEXLOWER.decode(signature.as_bytes()).ok()? })
}

impl SignedAuditHead {
    /// Returns the heads in a text, such as a log file in any format. Invalid heads are skipped.
    #[must_use]
    pub fn find_all(text: &str) -> Vec<Self> {
        Self::find_latest(text, MAX_HEADS)
    }

    /// Returns the last `max` heads in a text, since they cover the most entries.
    pub(super) fn find_latest(text: &str, max: usize) -> Vec<Self> {
        let heads = text.rmatch_indices(PREFIX).filter_map(|(start, _)| {
            let rest = text.get(start..)?;
            let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-');
            let length = rest.bytes().take(MAX_LENGTH).take_while(is_part).count();
            rest.get(..length)?.trim_end_matches(['.', '-']).parse().ok()
        });
        let mut latest: Vec<_> = heads.take(max).collect();
        latest.reverse();
        latest
    }
}
