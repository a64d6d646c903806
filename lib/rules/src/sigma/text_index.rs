//! Selects the rules that have to run on a line, by finding the texts of all rules in one pass.

use super::needed_texts::NeededTexts;
use aho_corasick::{AhoCorasick, MatchKind};
use std::collections::BTreeMap;

/// Most texts with a common end, such as `/a`, `x/a` and `yx/a`, since all of them are found at the same byte.
/// Instead of further ones, one of these texts is searched.
const MAX_COMMON_ENDS: usize = 8;

/// The texts of many rules.
#[derive(Debug)]
pub(super) struct TextIndex {
    /// `None` if there are no rules.
    texts: Option<AhoCorasick>,
    /// For each text, the rules that need this text or an alternative.
    rules_with: Vec<Vec<usize>>,
}

/// The texts that were found in the current line.
#[derive(Debug, Default)]
pub(super) struct FoundTexts {
    /// For each text, the number of the last line that contained it.
    lines: Vec<u64>,
    line: u64,
}

impl TextIndex {
    /// Creates an index.
    ///
    /// Errors: there are too many texts.
    pub(super) fn new<'a>(rules: impl Iterator<Item = (usize, &'a NeededTexts)>) -> Result<Self, String> {
        let mut rules_by_text: BTreeMap<&[u8], Vec<usize>> = BTreeMap::new();
        for (rule, texts) in rules {
            for text in texts.texts() {
                rules_by_text.entry(text).or_default().push(rule);
            }
        }
        if rules_by_text.is_empty() {
            return Ok(Self { texts: None, rules_with: Vec::new() });
        }
        let mut by_length: Vec<_> = rules_by_text.into_iter().collect();
        by_length.sort_by_key(|(text, _)| text.len());
        let mut kept: BTreeMap<&[u8], Vec<usize>> = BTreeMap::new();
        for (text, rules) in by_length {
            let ends =
                (1..text.len()).filter_map(|start| text.get(start..)).filter(|end| kept.contains_key(end));
            let ends: Vec<&[u8]> = ends.take(MAX_COMMON_ENDS).collect();
            let text =
                if ends.len() < MAX_COMMON_ENDS { text } else { ends.first().copied().unwrap_or(text) };
            kept.entry(text).or_default().extend(rules);
        }
        let automaton = AhoCorasick::builder()
            .match_kind(MatchKind::Standard)
            .ascii_case_insensitive(true)
            .build(kept.keys());
        let texts =
            automaton.map_err(|error| format!("the texts of all rules are too many together: {error}"))?;
        Ok(Self { texts: Some(texts), rules_with: kept.into_values().collect() })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.texts.is_none()
    }

    /// Adds the rules to `rules` that need one of the texts in `text`. A rule may be added several times.
    pub(super) fn find(&self, text: &[u8], found: &mut FoundTexts, rules: &mut Vec<usize>) {
        let Some(texts) = &self.texts else { return };
        found.lines.resize(self.rules_with.len(), 0);
        for hit in texts.find_overlapping_iter(text) {
            let number = hit.pattern().as_usize();
            if let (Some(line), Some(with)) = (found.lines.get_mut(number), self.rules_with.get(number))
                && std::mem::replace(line, found.line) != found.line
            {
                rules.extend(with);
            }
        }
    }
}

impl FoundTexts {
    pub(super) fn begin_line(&mut self) {
        self.line += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(texts: &[&str], line: &str) -> Vec<usize> {
        let needed = texts.iter().map(|text| NeededTexts::new([text.as_bytes().to_vec()]).unwrap());
        let needed: Vec<NeededTexts> = needed.collect();
        let index = TextIndex::new(needed.iter().enumerate()).unwrap();
        let (mut found, mut rules) = (FoundTexts::default(), Vec::new());
        for _ in 0..2 {
            found.begin_line();
            rules.clear();
            index.find(line.as_bytes(), &mut found, &mut rules);
        }
        rules.sort_unstable();
        rules.dedup();
        rules
    }

    #[test]
    fn rules_are_found_by_texts_in_any_case_and_inside_one_another() {
        assert_eq!(found(&["select", "elect", "union", "sel"], "SELECT 1"), [0, 1, 3]);
        assert!(found(&[], "SELECT 1").is_empty() && found(&["union"], "SELECT 1").is_empty());
    }

    #[test]
    fn rules_whose_texts_end_alike_are_all_found() {
        let texts: Vec<String> = (1..40).map(|length| "a".repeat(length)).collect();
        let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
        let rules = found(&texts, &"a".repeat(39));
        assert_eq!(rules, (0..39).collect::<Vec<_>>());
    }
}
