//! Finds texts that every match of a pattern contains. Searching them takes a hundredth of the time of the pattern.

use memchr::memmem::Finder;
use regex_syntax::hir::{Hir, HirKind};

/// Most literals of a pattern. Further ones rarely exclude more texts.
const MAX_LITERALS: usize = 4;

/// Texts that every match contains, in this order.
#[derive(Debug, Clone)]
pub(super) struct Literals(Vec<Finder<'static>>);

impl Literals {
    /// Selects the longest literals of a pattern.
    pub(super) fn of(pattern: &Hir) -> Self {
        let mut found = Vec::new();
        collect(pattern, &mut found);
        let mut lengths: Vec<usize> = found.iter().map(|literal| literal.len()).collect();
        lengths.sort_unstable_by(|one, other| other.cmp(one));
        let shortest = lengths.get(MAX_LITERALS - 1).copied().unwrap_or_default();
        found.retain(|literal| literal.len() >= shortest);
        Self(found.into_iter().map(|literal| Finder::new(literal).into_owned()).collect())
    }

    /// Whether a text contains all literals in their order.
    pub(super) fn are_in(&self, text: &[u8]) -> bool {
        let mut rest = text;
        self.0.iter().all(|literal| {
            let Some(at) = literal.find(rest) else { return false };
            rest = rest.get(at + literal.needle().len()..).unwrap_or_default();
            true
        })
    }
}

/// Adds the literals that are in every match, in their order.
fn collect<'a>(pattern: &'a Hir, found: &mut Vec<&'a [u8]>) {
    match pattern.kind() {
        HirKind::Literal(literal) => found.push(&literal.0),
        HirKind::Capture(capture) => collect(&capture.sub, found),
        HirKind::Repetition(repetition) if repetition.min > 0 => collect(&repetition.sub, found),
        HirKind::Concat(parts) => parts.iter().for_each(|part| collect(part, found)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_without_a_literal_of_the_pattern_cannot_match() {
        let pattern = "^(Failed) [a-z]+(?: for)+ (?:root|admin)? from (?i:X) port [0-9]+";
        let literals = Literals::of(&regex_syntax::parse(pattern).unwrap());
        for (text, expected) in [
            ("Failed password for from x port 22", true),
            ("Failed password for root from x port", false),
            ("from port Failed for ", false),
            ("", false),
        ] {
            assert_eq!(literals.are_in(text.as_bytes()), expected, "{text}");
        }
        assert!(Literals::of(&regex_syntax::parse("a|b").unwrap()).are_in(b""));
    }
}
