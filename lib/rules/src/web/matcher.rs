//! Searches requests for the patterns of all packs at once.
//!
//! One pass over a part of the request finds the texts of all conditions. A regular expression runs only if all
//! texts of its condition were found.

use super::{
    WebPack,
    condition::{Place, Position, Regex},
    pack::Finding,
    text::decode,
};
use aho_corasick::{AhoCorasick, MatchKind};
use netguard_core::{
    kind::RuleId,
    web::{AttackSet, MetConditions, RequestPart, RequestPatterns},
};
use std::collections::BTreeMap;

/// The patterns of several packs, compiled together.
#[derive(Debug)]
pub struct WebPatterns {
    /// Distinguishes the conditions of this set from those of earlier ones. Requests in progress may have met
    /// conditions of an earlier set.
    generation: u32,
    method: Option<PartMatcher>,
    path: Option<PartMatcher>,
    query: Option<PartMatcher>,
    headers: Option<PartMatcher>,
    body: Option<PartMatcher>,
    /// The patterns, each with the numbers of its conditions.
    patterns: Vec<(Finding, Vec<usize>)>,
    /// Number of conditions.
    conditions: usize,
}

/// The conditions on one part of a request.
#[derive(Debug)]
struct PartMatcher {
    texts: AhoCorasick,
    /// For each text, the tests that use it.
    tests_with: Vec<Vec<TestUse>>,
    conditions: Vec<PartCondition>,
    /// Number of tests of all conditions.
    tests: usize,
}

#[derive(Debug, Clone, Copy)]
struct TestUse {
    test: usize,
    condition: usize,
    position: Position,
}

#[derive(Debug)]
struct PartCondition {
    number: u32,
    /// The name of the header, if the part is a header.
    header: Option<String>,
    tests: std::ops::Range<usize>,
    regex: Option<Regex>,
}

#[derive(Debug, Default)]
struct PartBuilder {
    texts: BTreeMap<String, Vec<TestUse>>,
    conditions: Vec<PartCondition>,
    tests: usize,
}

impl WebPatterns {
    /// Compiles packs. `generation` must differ from that of all earlier sets.
    ///
    /// Errors: the packs are too large together.
    pub fn new<'a>(packs: impl IntoIterator<Item = &'a WebPack>, generation: u32) -> Result<Self, String> {
        let mut parts: [PartBuilder; 5] = Default::default();
        let (mut patterns, mut number) = (Vec::new(), 0_u32);
        for pattern in packs.into_iter().flat_map(|pack| &pack.patterns) {
            let mut numbers = Vec::new();
            for condition in &pattern.conditions {
                let [method, path, query, headers, body] = &mut parts;
                let (part, header) = match &condition.place {
                    Place::Method => (method, None),
                    Place::Path => (path, None),
                    Place::Query => (query, None),
                    Place::Header(name) => (headers, Some(name.clone())),
                    Place::Body => (body, None),
                };
                part.add(number, header, condition);
                numbers.push(number_of(number));
                number = number.checked_add(1).ok_or("there are too many conditions")?;
            }
            patterns.push((pattern.finding, numbers));
        }
        let [method, path, query, headers, body] = parts;
        Ok(Self {
            generation,
            method: method.build()?,
            path: path.build()?,
            query: query.build()?,
            headers: headers.build()?,
            body: body.build()?,
            patterns,
            conditions: number_of(number),
        })
    }
}

impl WebPatterns {
    /// Returns the findings of all patterns whose conditions are met.
    fn findings(&self, met: &MetConditions) -> impl Iterator<Item = Finding> {
        let mut own = BitSet::new(self.conditions);
        for condition in met.iter().filter(|condition| condition >> 32 == u64::from(self.generation)) {
            own.insert(usize::try_from(condition & u64::from(u32::MAX)).unwrap_or(usize::MAX));
        }
        let is_met = move |conditions: &[usize]| conditions.iter().all(|condition| own.contains(*condition));
        self.patterns.iter().filter(move |(_, conditions)| is_met(conditions)).map(|(finding, _)| *finding)
    }
}

/// Converts the number of a condition to an index.
fn number_of(conditions: u32) -> usize {
    usize::try_from(conditions).unwrap_or(usize::MAX)
}

impl PartBuilder {
    fn add(&mut self, number: u32, header: Option<String>, condition: &super::condition::Condition) {
        let first = self.tests;
        for test in &condition.tests {
            let found =
                TestUse { test: self.tests, condition: self.conditions.len(), position: test.position };
            for text in &test.texts {
                self.texts.entry(text.to_ascii_lowercase()).or_default().push(found);
            }
            self.tests += 1;
        }
        let (tests, regex) = (first..self.tests, condition.regex.clone());
        self.conditions.push(PartCondition { number, header, tests, regex });
    }

    fn build(self) -> Result<Option<PartMatcher>, String> {
        if self.conditions.is_empty() {
            return Ok(None);
        }
        let automaton = AhoCorasick::builder()
            .match_kind(MatchKind::Standard)
            .ascii_case_insensitive(true)
            .build(self.texts.keys());
        let texts = automaton.map_err(|error| format!("the texts are too many together: {error}"))?;
        let tests_with = self.texts.into_values().collect();
        Ok(Some(PartMatcher { texts, tests_with, conditions: self.conditions, tests: self.tests }))
    }
}

/// A set of small numbers.
struct BitSet(Vec<u64>);

impl BitSet {
    fn new(size: usize) -> Self {
        Self(vec![0; size.div_ceil(64)])
    }

    /// Adds a number, and returns whether it is new.
    fn insert(&mut self, number: usize) -> bool {
        let Some(word) = self.0.get_mut(number / 64) else { return false };
        let bit = 1 << (number % 64);
        let is_new = *word & bit == 0;
        *word |= bit;
        is_new
    }

    fn contains(&self, number: usize) -> bool {
        self.0.get(number / 64).is_some_and(|word| word & (1 << (number % 64)) != 0)
    }
}

impl PartMatcher {
    /// Calls `found` with the number of each condition that the text meets.
    fn inspect(&self, header: Option<&[u8]>, text: &[u8], found: &mut impl FnMut(u32)) {
        let Ok(mut matches) = self.texts.try_find_overlapping_iter(text) else { return };
        let Some(first) = matches.next() else { return };
        let mut seen = BitSet::new(self.tests_with.len());
        let mut passed = BitSet::new(self.tests);
        let mut candidates = Vec::new();
        for hit in std::iter::once(first).chain(matches) {
            let (at_start, at_end) = (hit.start() == 0, hit.end() == text.len());
            let number = hit.pattern().as_usize();
            // If the text is in the middle, its exact position does not matter, so it is checked once.
            if !seen.insert(number) && !at_start && !at_end {
                continue;
            }
            for test in self.tests_with.get(number).into_iter().flatten() {
                let is_there = match test.position {
                    Position::Anywhere => true,
                    Position::Start => at_start,
                    Position::End => at_end,
                    Position::Whole => at_start && at_end,
                };
                if is_there && passed.insert(test.test) {
                    candidates.push(test.condition);
                }
            }
        }
        candidates.sort_unstable();
        candidates.dedup();
        for condition in candidates.into_iter().filter_map(|candidate| self.conditions.get(candidate)) {
            let is_met = condition.tests.clone().all(|test| passed.contains(test))
                && condition.header.as_ref().is_none_or(|name| {
                    header.is_some_and(|header| header.eq_ignore_ascii_case(name.as_bytes()))
                })
                && condition.regex.as_ref().is_none_or(|regex| regex.is_match(text));
            if is_met {
                found(condition.number);
            }
        }
    }
}

impl RequestPatterns for WebPatterns {
    fn inspect(&self, part: RequestPart<'_>, text: &[u8], met: &mut MetConditions) {
        let (matcher, header) = match part {
            RequestPart::Method => (&self.method, None),
            RequestPart::Path => (&self.path, None),
            RequestPart::Query => (&self.query, None),
            RequestPart::Header(name) => (&self.headers, Some(name)),
            RequestPart::Body(_) => (&self.body, None),
        };
        let Some(matcher) = matcher else { return };
        matcher.inspect(header, &decode(part, text), &mut |condition| {
            met.insert((u64::from(self.generation) << 32) | u64::from(condition));
        });
    }

    fn attacks(&self, met: &MetConditions) -> AttackSet {
        let mut attacks = AttackSet::default();
        for finding in self.findings(met) {
            if let Finding::Attack(attack) = finding {
                attacks.insert(attack);
            }
        }
        attacks
    }

    fn rules(&self, met: &MetConditions) -> Vec<RuleId> {
        let rule = |finding| match finding {
            Finding::Rule(rule) => Some(rule),
            Finding::Attack(_) => None,
        };
        let mut rules: Vec<RuleId> = self.findings(met).filter_map(rule).collect();
        rules.sort_unstable();
        rules.dedup();
        rules
    }
}
