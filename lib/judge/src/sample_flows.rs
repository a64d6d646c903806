//! Remembers a few flows of a subject as examples.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use netguard_core::decision::MAX_SAMPLE_FLOWS;
use serde::{Deserialize, Serialize};

/// SHA-1 digest, which a community id contains as text.
type Digest = [u8; 20];

/// Community ids of sample flows: the smallest ones, sorted. Stored as digests because texts would take twice the
/// memory, and most subjects have some.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct SampleFlows(Box<[Digest]>);

impl SampleFlows {
    /// Adds ids, and ignores any that is no community id of version 1.
    pub(super) fn add(&mut self, ids: &[String]) {
        let mut all = [Digest::default(); MAX_SAMPLE_FLOWS];
        let mut count = self.0.len().min(MAX_SAMPLE_FLOWS);
        all.iter_mut().zip(&self.0).for_each(|(slot, known)| *slot = *known);
        let mut is_new = false;
        for digest in ids.iter().filter_map(|id| digest(id)) {
            let known = all.get(..count).unwrap_or_default();
            let Err(at) = known.binary_search(&digest) else { continue };
            if let Some(later @ [_, ..]) = all.get_mut(at..) {
                later.rotate_right(1);
                later.iter_mut().take(1).for_each(|place| *place = digest);
                count = (count + 1).min(MAX_SAMPLE_FLOWS);
                is_new = true;
            }
        }
        if is_new {
            self.0 = all.get(..count).unwrap_or_default().into();
        }
    }

    pub(super) fn ids(&self) -> Vec<String> {
        self.0.iter().map(|digest| format!("1:{}", STANDARD.encode(digest))).collect()
    }

    /// Keeps only one sample after a silence. If a decision follows later, its evidence brings new ones.
    pub(super) fn keep_one(&mut self) {
        if let [first, _, ..] = *self.0 {
            self.0 = [first].into();
        }
    }

    pub(super) fn weight(&self) -> usize {
        size_of_val(&*self.0)
    }
}

fn digest(id: &str) -> Option<Digest> {
    // The decoder requires a buffer for the largest result that a text of this length may have.
    let mut bytes = [0; 21];
    let length = STANDARD.decode_slice(id.strip_prefix("1:")?, &mut bytes).ok()?;
    bytes.get(..length)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_smallest_ids_are_kept_in_any_order() {
        let ids: Vec<_> = (0..9u8).map(|n| format!("1:{}", STANDARD.encode([n; 20]))).collect();
        let (mut one_by_one, mut at_once) = (SampleFlows::default(), SampleFlows::default());
        ids.iter().rev().for_each(|id| one_by_one.add(std::slice::from_ref(id)));
        at_once.add(&[&ids[..], &["1:abc=".to_owned(), "2:".to_owned()], &ids[..]].concat());
        assert_eq!(one_by_one.ids(), ids[..MAX_SAMPLE_FLOWS]);
        assert_eq!(at_once.ids(), ids[..MAX_SAMPLE_FLOWS]);
    }
}
