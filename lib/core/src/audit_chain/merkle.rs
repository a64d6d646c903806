//! A Merkle tree (RFC 6962) that stores only the roots of its complete subtrees.

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// A SHA-256 digest.
pub type Hash = [u8; 32];

/// The first hashed byte of a leaf, and of a node with two subtrees. They differ, so that a node cannot be mistaken for
/// a leaf.
pub(super) const LEAF: u8 = 0;
const NODE: u8 = 1;

/// A tree to which leaves are appended.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MerkleTree {
    /// The number of leaves.
    pub size: u64,
    /// The roots of the largest complete subtrees, from left to right: one for each 1 in the binary form of `size`.
    pub peaks: Vec<Hash>,
}

impl MerkleTree {
    /// Appends the hash of a leaf.
    pub fn append(&mut self, leaf: Hash) {
        let (mut node, mut subtrees) = (leaf, self.size);
        // While the lowest bit is 1, the last peak has the same number of leaves as `node`.
        while subtrees & 1 == 1
            && let Some(left) = self.peaks.pop()
        {
            node = parent(&left, &node);
            subtrees >>= 1;
        }
        self.peaks.push(node);
        self.size = self.size.saturating_add(1);
    }

    /// Returns the root of the tree.
    #[must_use]
    pub fn root(&self) -> Hash {
        let mut peaks = self.peaks.iter().rev();
        let Some(last) = peaks.next() else { return Sha256::digest(b"").into() };
        peaks.fold(*last, |right, left| parent(left, &right))
    }

    /// Returns whether the number of peaks matches the size.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        u32::try_from(self.peaks.len()) == Ok(self.size.count_ones())
    }
}

fn parent(left: &Hash, right: &Hash) -> Hash {
    Sha256::new_with_prefix([NODE]).chain_update(left).chain_update(right).finalize().into()
}
