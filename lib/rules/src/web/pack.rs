//! Reads a pack from its files.

use super::condition::{Condition, ConditionEntry, Place};
use crate::PackError;
use netguard_core::{
    content::Bundle,
    identity::{NAME_FORM, is_name},
    kind::RuleId,
    rules::{PackRule, RulePack, RuleSubject},
    web::Attack,
};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

/// A pack of patterns for HTTP requests, checked but not compiled.
#[derive(Debug, Clone)]
pub struct WebPack {
    pub(super) patterns: Vec<Pattern>,
    rules: Option<RulePack>,
}

#[derive(Debug, Clone)]
pub(super) struct Pattern {
    pub(super) finding: Finding,
    pub(super) conditions: Vec<Condition>,
}

/// The result if a request matches a pattern.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Finding {
    Attack(Attack),
    /// An event that this rule of the pack counts.
    Rule(RuleId),
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct PackFile {
    #[serde(default)]
    rules: Vec<PackRule>,
    #[serde(default)]
    patterns: Vec<PatternEntry>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct PatternEntry {
    name: String,
    kind: String,
    method: Option<ConditionEntry>,
    path: Option<ConditionEntry>,
    query: Option<ConditionEntry>,
    #[serde(default)]
    headers: BTreeMap<String, ConditionEntry>,
    body: Option<ConditionEntry>,
}

impl WebPack {
    /// Largest size of all files together in bytes.
    pub const MAX_BYTES: u64 = 4 << 20;
    pub const MAX_PATTERNS: usize = 1_000;
    /// Largest size of all texts together in bytes. Compiling the search for them takes up to a hundred times as
    /// much memory.
    pub const MAX_TEXT_BYTES: usize = 1 << 20;
    /// Most regular expressions. Each needs a step for each byte of a request in which its text was found.
    pub const MAX_REGEXES: usize = 100;
    /// Most texts with a common end, such as `/a`, `x/a` and `yx/a`, since all of them are found at the same byte.
    pub const MAX_COMMON_ENDS: usize = 16;

    /// Parses all YAML files of a pack.
    ///
    /// Errors: the first error, with its file.
    pub fn parse(name: &str, bundle: &Bundle) -> Result<Self, PackError> {
        let mut pack = Self { patterns: Vec::new(), rules: None };
        let (mut names, mut rules) = (BTreeSet::new(), Vec::new());
        let is_yaml = |path: &str| path.ends_with(".yaml") || path.ends_with(".yml");
        for (file, content) in bundle.files().filter(|(path, _)| is_yaml(path)) {
            let added = pack.add_file(content, &mut names, &mut rules);
            added.map_err(|what| PackError { file: file.to_owned(), what })?;
        }
        let in_pack = |what| PackError { file: name.to_owned(), what };
        if !rules.is_empty() {
            pack.rules = Some(RulePack::new(name, rules).map_err(|error| in_pack(error.to_string()))?);
        }
        pack.check().map_err(in_pack)?;
        Ok(pack)
    }

    /// Returns the rules that the pack defines. The judges need them too.
    #[must_use]
    pub fn rules(&self) -> Option<&RulePack> {
        self.rules.as_ref()
    }

    /// Returns the number of patterns.
    #[must_use]
    pub fn len(&self) -> usize {
        self.patterns.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.patterns.is_empty()
    }

    /// Returns the memory that the compiled regular expressions take, in bytes.
    #[must_use]
    pub fn regex_bytes(&self) -> usize {
        self.conditions()
            .filter_map(|condition| condition.regex.as_ref())
            .map(super::condition::Regex::bytes)
            .sum()
    }

    /// Returns the number of bytes of all texts.
    #[must_use]
    pub fn text_bytes(&self) -> usize {
        let tests = self.conditions().flat_map(|condition| &condition.tests);
        tests.flat_map(|test| &test.texts).map(String::len).sum()
    }

    fn conditions(&self) -> impl Iterator<Item = &Condition> {
        self.patterns.iter().flat_map(|pattern| &pattern.conditions)
    }

    fn add_file(
        &mut self,
        content: &[u8],
        names: &mut BTreeSet<String>,
        rules: &mut Vec<PackRule>,
    ) -> Result<(), String> {
        let text = std::str::from_utf8(content).map_err(|error| format!("it is not UTF-8: {error}"))?;
        let file: PackFile = serde_norway::from_str(text).map_err(|error| error.to_string())?;
        rules.extend(file.rules);
        for entry in file.patterns {
            if self.patterns.len() >= Self::MAX_PATTERNS {
                return Err(format!("a pack has at most {} patterns", Self::MAX_PATTERNS));
            }
            let name = entry.name.clone();
            if !is_name(&name) {
                return Err(format!("the name of a pattern takes {NAME_FORM}, unlike {name:?}"));
            }
            self.patterns.push(entry.compile().map_err(|what| format!("pattern {name}: {what}"))?);
            if !names.insert(name.clone()) {
                return Err(format!("there are two patterns {name}"));
            }
        }
        let regexes = self.conditions().filter(|condition| condition.regex.is_some()).count();
        if regexes > Self::MAX_REGEXES {
            return Err(format!("a pack has at most {} regular expressions", Self::MAX_REGEXES));
        }
        Ok(())
    }

    /// Checks the limits for all files together.
    fn check(&self) -> Result<(), String> {
        if self.is_empty() {
            return Err("it has no pattern: write them as `patterns:` in a .yaml file".to_owned());
        }
        if self.text_bytes() > Self::MAX_TEXT_BYTES {
            return Err(format!("its texts have more than {} MiB", Self::MAX_TEXT_BYTES >> 20));
        }
        self.check_rules()?;
        let texts = self.conditions().flat_map(|condition| &condition.tests).flat_map(|test| &test.texts);
        let texts: BTreeSet<Vec<u8>> = texts.map(|text| text.to_ascii_lowercase().into_bytes()).collect();
        for text in &texts {
            let ends =
                (1..text.len()).filter_map(|start| text.get(start..)).filter(|end| texts.contains(*end));
            if ends.count() >= Self::MAX_COMMON_ENDS {
                let text = String::from_utf8_lossy(text);
                return Err(format!("more than {} texts end like {text:?}", Self::MAX_COMMON_ENDS));
            }
        }
        Ok(())
    }
}

impl WebPack {
    /// Checks that the pack defines every rule that its patterns name.
    fn check_rules(&self) -> Result<(), String> {
        let rules: BTreeMap<RuleId, &PackRule> = self.rules.iter().flat_map(RulePack::rules).collect();
        for pattern in &self.patterns {
            let Finding::Rule(id) = pattern.finding else { continue };
            match rules.get(&id) {
                Some(rule) if rule.subject == RuleSubject::Source => {}
                Some(_) => {
                    return Err(format!("{id} has patterns of requests: its subject must be `source`"));
                }
                None => {
                    return Err(format!("{id} is the kind of a pattern, but not one of the pack's `rules:`"));
                }
            }
        }
        Ok(())
    }
}

impl PatternEntry {
    fn compile(self) -> Result<Pattern, String> {
        let attack =
            Attack::ALL.into_iter().find(|attack| self.kind.strip_prefix("web_") == Some(attack.name()));
        let rule = || self.kind.parse().ok().map(Finding::Rule);
        let Some(finding) = attack.map(Finding::Attack).or_else(rule) else {
            let known: Vec<String> =
                Attack::ALL.iter().map(|attack| format!("web_{}", attack.name())).collect();
            return Err(format!(
                "kind takes one of {}, or a rule of the pack as PACK/RULE, unlike {:?}",
                known.join(", "),
                self.kind
            ));
        };
        let parts = [
            (Place::Method, "method", self.method),
            (Place::Path, "path", self.path),
            (Place::Query, "query", self.query),
            (Place::Body, "body", self.body),
        ];
        let parts = parts.into_iter().filter_map(|(place, key, entry)| Some((place, key.to_owned(), entry?)));
        let headers = self.headers.into_iter().map(|(name, entry)| {
            let name = name.to_ascii_lowercase();
            (Place::Header(name.clone()), format!("headers: {name}"), entry)
        });
        let compiled = parts
            .chain(headers)
            .map(|(place, key, entry)| entry.compile(place).map_err(|what| format!("{key}: {what}")));
        let conditions = compiled.collect::<Result<Vec<_>, _>>()?;
        if conditions.is_empty() {
            return Err("it has no condition: add `method`, `path`, `query`, `headers` or `body`".to_owned());
        }
        Ok(Pattern { finding, conditions })
    }
}
