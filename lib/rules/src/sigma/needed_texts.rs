//! Texts that a line must contain so that a rule has to run on it.

use std::collections::BTreeSet;

/// Longest text in bytes. Of a longer one, only the start is searched.
const MAX_TEXT: usize = 64;

/// Texts in lower case. Every line that meets a condition contains one of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NeededTexts {
    texts: BTreeSet<Vec<u8>>,
    /// The length of the shortest text, or 0 for texts in most lines of a log.
    rarity: usize,
}

impl NeededTexts {
    /// Creates the set. Returns `None` if there is no text, or an empty one, which every line contains.
    pub(super) fn new(texts: impl IntoIterator<Item = Vec<u8>>) -> Option<Self> {
        let start = |text: Vec<u8>| text.into_iter().take(MAX_TEXT).collect();
        let texts: BTreeSet<Vec<u8>> = texts.into_iter().map(start).collect();
        let rarity = texts.iter().map(Vec::len).min().filter(|shortest| *shortest > 0)?;
        Some(Self { texts, rarity })
    }

    /// Marks the texts as common, so that others are preferred.
    #[must_use]
    pub(super) fn common(self) -> Self {
        Self { rarity: 0, ..self }
    }

    /// For several conditions that all have to be met, returns the rarest texts of one of them.
    pub(super) fn of_all(parts: impl IntoIterator<Item = Option<Self>>) -> Option<Self> {
        parts.into_iter().flatten().max_by_key(|part| part.rarity)
    }

    /// For several conditions of which one has to be met, returns the texts of all.
    pub(super) fn of_any(parts: impl IntoIterator<Item = Option<Self>>) -> Option<Self> {
        let parts: Option<Vec<Self>> = parts.into_iter().collect();
        parts?.into_iter().reduce(|mut all, part| {
            all.texts.extend(part.texts);
            all.rarity = all.rarity.min(part.rarity);
            all
        })
    }

    pub(super) fn texts(&self) -> impl Iterator<Item = &[u8]> {
        self.texts.iter().map(Vec::as_slice)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn needed(texts: &[&str]) -> Option<NeededTexts> {
        NeededTexts::new(texts.iter().map(|text| text.as_bytes().to_vec()))
    }

    #[test]
    fn only_an_alternative_without_a_text_makes_every_line_relevant() {
        let (long, short, none) = (needed(&["union", "select"]), needed(&["or"]), needed(&[]));
        assert_eq!(none, needed(&["a", ""]));
        assert_eq!(NeededTexts::of_all([none.clone(), short.clone(), long.clone()]), long);
        assert_eq!(NeededTexts::of_any([long.clone(), none]), None);
        let both = NeededTexts::of_any([long.clone(), short]).unwrap();
        assert_eq!((both.texts().count(), both.rarity), (3, 2));
        let common = long.map(NeededTexts::common);
        assert_eq!(NeededTexts::of_all([needed(&["or"]), common]), needed(&["or"]));
    }
}
