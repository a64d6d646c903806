//! A compressed binary trie for the prefixes of one address family. It has a node only where a prefix ends or
//! where branches separate.
//!
//! Invariants: a node without a value has two children, so there are fewer than twice as many nodes as
//! prefixes; the key of a child is longer than that of its parent and begins with it; the bits of a key after
//! its length are zero.

use super::{
    SourceDecision,
    arena::{Arena, NO_INDEX},
};

/// An address as a sequence of bits, the most significant first.
pub(super) trait Bits: Copy + Eq {
    const LEN: u8;
    /// The form in which nodes store an address, without alignment.
    type Bytes: Copy + std::fmt::Debug;

    fn to_bytes(self) -> Self::Bytes;
    fn from_bytes(bytes: Self::Bytes) -> Self;
    /// Returns the bit with index `at`: 0 or 1.
    fn bit(self, at: u8) -> usize;
    /// Returns the number of leading bits that both addresses have in common.
    fn common_prefix_len(self, other: Self) -> u8;
    /// Returns the address with all bits after the first `len` set to zero.
    fn truncated(self, len: u8) -> Self;
}

macro_rules! bits {
    ($number:ty, $len:literal, $bytes:literal) => {
        impl Bits for $number {
            const LEN: u8 = $len;
            type Bytes = [u8; $bytes];

            fn to_bytes(self) -> Self::Bytes {
                self.to_be_bytes()
            }

            fn from_bytes(bytes: Self::Bytes) -> Self {
                Self::from_be_bytes(bytes)
            }

            fn bit(self, at: u8) -> usize {
                usize::from(self.checked_shr(u32::from($len - 1 - at.min($len - 1))).unwrap_or(0) & 1 == 1)
            }

            fn common_prefix_len(self, other: Self) -> u8 {
                // At most the type's width.
                u8::try_from((self ^ other).leading_zeros()).unwrap_or($len)
            }

            fn truncated(self, len: u8) -> Self {
                let past = u32::from($len - len.min($len));
                self & <$number>::MAX.checked_shl(past).unwrap_or(0)
            }
        }
    };
}

bits!(u32, 32, 4);
bits!(u128, 128, 16);

#[derive(Debug, Clone, Copy)]
struct Node<K> {
    key: K,
    len: u8,
    value: u32,
    children: [u32; 2],
}

/// The position of a node: the index of its parent and which child it is, or [`ROOT`].
type Link = (u32, usize);
const ROOT: Link = (NO_INDEX, 0);

#[derive(Debug, Clone)]
pub(super) struct Trie<K: Bits> {
    root: u32,
    nodes: Arena<Node<K::Bytes>>,
    values: Arena<SourceDecision>,
}

impl<K: Bits> Default for Trie<K> {
    fn default() -> Self {
        Self { root: NO_INDEX, nodes: Arena::default(), values: Arena::default() }
    }
}

impl<K: Bits> Trie<K> {
    pub(super) fn len(&self) -> usize {
        self.values.len()
    }

    fn linked_node(&self, (parent, side): Link) -> u32 {
        if parent == NO_INDEX { self.root } else { self.nodes.at(parent).children[side] }
    }

    fn set_link(&mut self, (parent, side): Link, node: u32) {
        if parent == NO_INDEX {
            self.root = node;
        } else {
            self.nodes.at_mut(parent).children[side] = node;
        }
    }

    /// Inserts a prefix and returns its previous decision. The bits of `key` after the first `len` must be
    /// zero.
    pub(super) fn insert(&mut self, key: K, len: u8, decision: SourceDecision) -> Option<SourceDecision> {
        let mut link = ROOT;
        loop {
            let index = self.linked_node(link);
            if index == NO_INDEX {
                let leaf = self.insert_leaf(key, len, decision);
                self.set_link(link, leaf);
                return None;
            }
            let node = *self.nodes.at(index);
            let shared = K::from_bytes(node.key).common_prefix_len(key).min(node.len).min(len);
            if shared < node.len {
                // A new node goes between this one and its parent: the prefix itself, or the point where the
                // two separate.
                let mut children = [NO_INDEX; 2];
                children[K::from_bytes(node.key).bit(shared)] = index;
                let value = if shared == len {
                    self.values.insert(decision)
                } else {
                    children[key.bit(shared)] = self.insert_leaf(key, len, decision);
                    NO_INDEX
                };
                let key = key.truncated(shared).to_bytes();
                let branch = self.nodes.insert(Node { key, len: shared, value, children });
                self.set_link(link, branch);
                return None;
            }
            if shared < len {
                link = (index, key.bit(node.len));
            } else if node.value == NO_INDEX {
                self.nodes.at_mut(index).value = self.values.insert(decision);
                return None;
            } else {
                return Some(std::mem::replace(self.values.at_mut(node.value), decision));
            }
        }
    }

    fn insert_leaf(&mut self, key: K, len: u8, decision: SourceDecision) -> u32 {
        let value = self.values.insert(decision);
        self.nodes.insert(Node { key: key.to_bytes(), len, value, children: [NO_INDEX; 2] })
    }

    pub(super) fn remove(&mut self, key: K, len: u8) -> Option<SourceDecision> {
        let (mut parent_link, mut link) = (ROOT, ROOT);
        let (index, node) = loop {
            let index = self.linked_node(link);
            if index == NO_INDEX {
                return None;
            }
            let node = *self.nodes.at(index);
            if node.len > len || K::from_bytes(node.key).common_prefix_len(key) < node.len {
                return None;
            }
            if node.len == len {
                break (index, node);
            }
            (parent_link, link) = (link, (index, key.bit(node.len)));
        };
        if node.value == NO_INDEX {
            return None;
        }
        let decision = self.values.remove(node.value);
        match node.children {
            [NO_INDEX, NO_INDEX] => {
                self.nodes.remove(index);
                self.set_link(link, NO_INDEX);
                self.remove_redundant(parent_link, link);
            }
            [child, NO_INDEX] | [NO_INDEX, child] => {
                self.nodes.remove(index);
                self.set_link(link, child);
            }
            [_, _] => self.nodes.at_mut(index).value = NO_INDEX,
        }
        Some(decision)
    }

    /// Replaces a node without a value that has lost a child by its other child.
    fn remove_redundant(&mut self, parent_link: Link, (parent, side): Link) {
        if parent != NO_INDEX && self.nodes.at(parent).value == NO_INDEX {
            let other = self.nodes.remove(parent).children[1 - side];
            self.set_link(parent_link, other);
        }
    }

    pub(super) fn get(&self, key: K, len: u8) -> Option<SourceDecision> {
        let mut index = self.root;
        while index != NO_INDEX {
            let node = self.nodes.at(index);
            if node.len > len || K::from_bytes(node.key).common_prefix_len(key) < node.len {
                return None;
            }
            if node.len == len {
                return (node.value != NO_INDEX).then(|| *self.values.at(node.value));
            }
            index = node.children[key.bit(node.len)];
        }
        None
    }

    /// Calls `visit` with the decision of each prefix that contains `address`, widest first.
    pub(super) fn for_each_containing(&self, address: K, visit: &mut impl FnMut(&SourceDecision)) {
        let mut index = self.root;
        while index != NO_INDEX {
            let node = self.nodes.at(index);
            if K::from_bytes(node.key).common_prefix_len(address) < node.len {
                return;
            }
            if node.value != NO_INDEX {
                visit(self.values.at(node.value));
            }
            if node.len == K::LEN {
                return;
            }
            index = node.children[address.bit(node.len)];
        }
    }

    /// Calls `visit` with each stored prefix within the given one, including that itself.
    pub(super) fn for_each_within(&self, key: K, len: u8, mut visit: impl FnMut(K, u8)) {
        let mut index = self.root;
        while index != NO_INDEX {
            let node = self.nodes.at(index);
            let shared = K::from_bytes(node.key).common_prefix_len(key);
            if node.len >= len {
                if shared < len {
                    return;
                }
                break;
            }
            if shared < node.len {
                return;
            }
            index = node.children[key.bit(node.len)];
        }
        let mut stack = vec![index];
        while let Some(index) = stack.pop() {
            if index == NO_INDEX {
                continue;
            }
            let node = self.nodes.at(index);
            if node.value != NO_INDEX {
                visit(K::from_bytes(node.key), node.len);
            }
            stack.extend(node.children);
        }
    }

    /// Returns the number of nodes, for tests of the invariant.
    #[cfg(test)]
    pub(super) fn nodes(&self) -> usize {
        self.nodes.len()
    }
}
