//! Finds scenarios that read fields which no parser sets, mostly because of a typing error.
//!
//! Such a field is always empty, so a scenario that groups by it would count all sources together. The parser may be
//! in another pack, so the result depends on all packs that are used together.

use super::{Document, Expression, ItemError, Parser, Problem, scenario::Scenario};
use netguard_core::kind::RuleId;
use std::collections::BTreeSet;

/// Fields that need no parser.
const ALWAYS_SET: [&str; 3] = ["evt.Meta.source_ip", "evt.Parsed.message", "evt.Parsed.program"];
/// Most fields of an expression that are checked, so that a very long one takes little time.
const MAX_FIELDS: usize = 64;
/// Most missing fields that are reported of a pack.
const MAX_REPORTED: usize = 500;
/// Longest name in bytes for which similar ones are searched.
const MAX_COMPARED: usize = 64;
/// The function by which expressions set fields of `evt.Meta`.
const SET_META: &str = "SetMeta(";

/// The fields that the items of a pack set, and those that its scenarios need from other packs.
#[derive(Debug, Clone, Default)]
pub struct PackFields {
    /// The names, such as `evt.Meta.user`.
    set: BTreeSet<String>,
    needed: Vec<NeededField>,
}

#[derive(Debug, Clone)]
struct NeededField {
    name: String,
    rule: RuleId,
    /// The report if no pack sets the field. Its text is only the effect.
    problem: Problem,
}

impl PackFields {
    /// Adds the fields that a parser sets.
    pub(super) fn add_parser(&mut self, document: &Document<'_>, parser: &Parser) {
        parser.add_fields(&mut self.set);
        self.add_set_by_expressions(document);
    }

    /// Adds the fields that a scenario needs.
    pub(super) fn add_scenario(&mut self, document: &Document<'_>, scenario: &Scenario) {
        self.add_set_by_expressions(document);
        if let Some(group) = &scenario.group_by {
            let effect = match scenario.separates_sources {
                true => (false, "it is always empty"),
                false => (true, "the scenario would count all sources together"),
            };
            self.add_needed(document, scenario.rule, group, ("groupby:", effect));
        }
        if let Some(value) = &scenario.distinct {
            let effect = match value.fields().count() {
                1 => (true, "no two events would differ for `distinct`"),
                _ => (false, "it is always empty"),
            };
            self.add_needed(document, scenario.rule, value, ("distinct:", effect));
        }
        self.add_needed(document, scenario.rule, &scenario.filter, ("", (false, "it is always empty")));
    }

    /// Adds the fields of an expression. `key` is the text before the expression, if that is on the same line. The
    /// effect of a missing field says whether it disables the scenario.
    fn add_needed(
        &mut self,
        document: &Document<'_>,
        rule: RuleId,
        expression: &Expression,
        (key, (is_off, effect)): (&str, (bool, &str)),
    ) {
        let needed = expression.fields().take(MAX_FIELDS).map(|name| {
            let near = if key.is_empty() { name } else { key };
            let problem = Problem { is_off, ..document.problem(&ItemError::new(near, effect)) };
            NeededField { name: name.to_owned(), rule, problem }
        });
        self.needed.extend(needed);
    }

    fn add_set_by_expressions(&mut self, document: &Document<'_>) {
        let is_quote = |char: char| matches!(char, '\'' | '"' | '\\' | ' ');
        for arguments in document.text().split(SET_META).skip(1) {
            let name = arguments.trim_start_matches(is_quote).split(is_quote).next().unwrap_or_default();
            self.set.insert(format!("evt.Meta.{name}"));
        }
    }

    /// Forgets the needed fields that the pack sets itself.
    pub(super) fn forget_own(&mut self) {
        let set = &self.set;
        self.needed.retain(|field| !set.contains(&field.name) && !ALWAYS_SET.contains(&field.name.as_str()));
    }

    /// Returns the problems of scenarios with fields that neither this pack nor one of the others sets.
    #[must_use]
    pub fn problems<'a>(&'a self, others: impl IntoIterator<Item = &'a Self>) -> Vec<Problem> {
        if self.needed.is_empty() {
            return Vec::new();
        }
        let known = known_fields(others.into_iter().chain([self]));
        self.missing(&known).take(MAX_REPORTED).map(|field| field.report(&known)).collect()
    }

    /// Returns the scenarios of these packs that must not run, because no pack sets a field that they need.
    pub(super) fn disabled_rules(packs: &[&Self]) -> BTreeSet<RuleId> {
        let known = known_fields(packs.iter().copied());
        let missing = packs.iter().flat_map(|pack| pack.missing(&known));
        missing.filter(|field| field.problem.is_off).map(|field| field.rule).collect()
    }

    fn missing(&self, known: &BTreeSet<&str>) -> impl Iterator<Item = &NeededField> {
        self.needed.iter().filter(move |field| !known.contains(field.name.as_str()))
    }
}

impl NeededField {
    fn report(&self, known: &BTreeSet<&str>) -> Problem {
        let similar = most_similar(&self.name, known);
        let similar = similar.map(|name| format!(" (did you mean {name}?)")).unwrap_or_default();
        let what = format!("no parser sets {}{similar}, so {}", self.name, self.problem.what);
        Problem { what, ..self.problem.clone() }
    }
}

fn known_fields<'a>(packs: impl Iterator<Item = &'a PackFields>) -> BTreeSet<&'a str> {
    packs.flat_map(|pack| pack.set.iter().map(String::as_str)).chain(ALWAYS_SET).collect()
}

/// Returns the known field whose name differs least, if at most half of its characters differ. Of several, one in the
/// same section is preferred.
fn most_similar<'a>(name: &str, known: &BTreeSet<&'a str>) -> Option<&'a str> {
    let (section, own) = section_and_name(name)?;
    let similar = known.iter().copied().filter_map(|field| {
        let (other_section, other) = section_and_name(field)?;
        let most_changes = own.len() / 2;
        if own.len() > MAX_COMPARED || own.len().abs_diff(other.len()) > most_changes {
            return None;
        }
        let changes = changes_between(own, other);
        (changes <= most_changes).then_some((changes, other_section != section, field))
    });
    similar.min().map(|(_, _, field)| field)
}

/// Splits `evt.Meta.user` into `Meta` and `user`.
fn section_and_name(path: &str) -> Option<(&str, &str)> {
    path.strip_prefix("evt.")?.split_once('.')
}

/// Returns the number of characters to insert, remove or replace to turn one text into the other (Levenshtein).
fn changes_between(from: &str, to: &str) -> usize {
    // For each beginning of `to`, the changes from the part of `from` that was read so far.
    let mut changes: Vec<usize> = (0..=to.chars().count()).collect();
    for (read, own) in from.chars().enumerate() {
        let (mut before, mut last) = (read, read + 1);
        for (change, other) in changes.iter_mut().skip(1).zip(to.chars()) {
            let replaced = before + usize::from(own != other);
            before = *change;
            last = replaced.min(last + 1).min(before + 1);
            *change = last;
        }
    }
    changes.last().copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_similar_field_is_found() {
        let known =
            BTreeSet::from(["evt.Meta.source_ip", "evt.Meta.user", "evt.Parsed.user", "evt.Parsed.page"]);
        for (name, expected) in [
            ("evt.Meta.sorce_ip", Some("evt.Meta.source_ip")),
            ("evt.Parsed.source_ip", Some("evt.Meta.source_ip")),
            ("evt.Parsed.usr", Some("evt.Parsed.user")),
            ("evt.Parsed.status", None),
        ] {
            assert_eq!(most_similar(name, &known), expected, "{name}");
        }
        assert_eq!(changes_between("kitten", "sitting"), 3);
        assert_eq!([changes_between("", "ab"), changes_between("ab", "b")], [2, 1]);
    }
}
