//! Detects attacks in HTTP requests: injections, reading of files, execution of commands,
//! vulnerability scans.
//!
//! A request is split into pieces as servers do it: method, path, each parameter, host, user agent. Each
//! piece is normalised and searched for all patterns in one pass. The matches add up to a score for each kind
//! of attack, separately for each piece, so words from two parameters never add up. Other headers are
//! searched only for attacks that work in any header. In a body, form fields and JSON strings count as
//! parameters.
//!
//! The time is linear in the length of the request, and nothing is allocated once the buffers have grown.
//! Ordinary input stays below the threshold, including words of SQL or HTML, and questions that quote an
//! attack.

mod body;
mod browser;
mod context;
mod decoding;
mod listed_word;
mod normalise;
mod paths;
mod patterns;
mod probe;
mod prose;
#[cfg(test)]
mod tests;

use aho_corasick::{Anchored, automaton::Automaton, dfa::DFA};
use context::MatchContext;
use foldhash::quality::RandomState;
pub use listed_word::ListedWord;
use memchr::{memchr, memchr_iter};
use netguard_core::honeytoken::Honeytokens;
use netguard_core::web::{Attack, AttackSet, BodyFormat, MetConditions, RequestPart, RequestPatterns};
use normalise::Normaliser;
pub use paths::{
    FILE_METHODS, File, PAGE_PARTS, SoughtPath, digest, is_literal, is_optional, leaves_directory, segments,
};
use patterns::{AGENT, DECODED, HEADER, OTHER, PATH, PROSE, PatternGroup, PlaceSet, TABLE, THRESHOLD, VALUE};
pub use probe::{Probe, shows_repository};
use prose::{PROSE_THRESHOLD, is_prose, is_search};
use std::{
    hash::BuildHasher,
    sync::{Arc, LazyLock},
};

/// The bytes of a request as they were sent; the target may be truncated.
#[derive(Debug, Clone, Copy, Default)]
pub struct HttpRequest<'a> {
    pub method: &'a [u8],
    pub target: &'a [u8],
    pub host: &'a [u8],
    pub user_agent: &'a [u8],
}

/// The group of a pattern, and the conditions under which a match counts.
#[derive(Debug, Clone, Copy)]
struct Pattern {
    group: u8,
    context: MatchContext,
    allowed_places: PlaceSet,
}

/// Number of pairs of digests of harmless user agents and hosts. Few programs request most pages, from few
/// hosts, and these fields are the longest in most requests.
const HARMLESS_SLOTS: usize = 2_048;

/// Detects attacks in requests. It owns buffers, so each thread needs its own; clones share the automaton.
#[derive(Debug, Clone)]
pub struct AttackDetector {
    automaton: Arc<DFA>,
    patterns: Vec<Pattern>,
    groups: Vec<(Attack, u8)>,
    normaliser: Normaliser,
    /// Buffer for the current field of a body.
    field: Vec<u8>,
    /// Digests of user agents and hosts without a match, the latest one of each pair first. The hash is
    /// keyed, so senders cannot create collisions.
    harmless_digests: Vec<[u64; 2]>,
    digest_key: RandomState,
    /// Patterns that operators added.
    added: Option<Arc<dyn RequestPatterns>>,
    /// The secrets for which the parser searches headers, since it does not store these.
    pub honeytokens: Option<Arc<Honeytokens>>,
}

impl Default for AttackDetector {
    fn default() -> Self {
        Self::new()
    }
}

impl AttackDetector {
    #[must_use]
    pub fn new() -> Self {
        /// The automaton takes long to build, and uses more memory than everything else of a detector.
        static FIRST: LazyLock<AttackDetector> = LazyLock::new(AttackDetector::build);
        FIRST.clone()
    }

    fn build() -> Self {
        let (mut texts, mut patterns, mut groups) = (Vec::new(), Vec::new(), Vec::new());
        let table =
            TABLE.iter().flat_map(|(attack, of_attack)| of_attack.iter().map(move |group| (*attack, group)));
        for (number, (attack, group)) in (0..).zip(table) {
            let PatternGroup { weight, places, context, texts: of_group } = *group;
            groups.push((attack, weight));
            texts.extend_from_slice(of_group);
            patterns.extend(of_group.iter().map(|_| Pattern {
                group: number,
                context,
                allowed_places: places,
            }));
        }
        // With this number of patterns, the library would choose a smaller automaton that is a quarter
        // slower.
        let automaton = DFA::new(texts)
            .unwrap_or_else(|error| unreachable!("the patterns are constant and few: {error}"));
        let automaton = Arc::new(automaton);
        let (normaliser, digests) = (Normaliser::default(), RandomState::default());
        let harmless = vec![[0; 2]; HARMLESS_SLOTS];
        Self {
            automaton,
            patterns,
            groups,
            normaliser,
            field: Vec::new(),
            harmless_digests: harmless,
            digest_key: digests,
            added: None,
            honeytokens: None,
        }
    }

    /// Replaces the patterns that operators added.
    pub fn set_added(&mut self, added: Option<Arc<dyn RequestPatterns>>) {
        self.added = added;
    }

    /// Returns whether operators added patterns.
    #[must_use]
    #[inline]
    pub fn has_added(&self) -> bool {
        self.added.is_some()
    }

    /// Searches a part of a request for the patterns that operators added.
    #[inline]
    pub fn inspect_for_added(&self, part: RequestPart<'_>, text: &[u8], met: &mut MetConditions) {
        if let Some(added) = &self.added {
            added.inspect(part, text, met);
        }
    }

    /// Returns the packs' rules that match a request with these conditions.
    #[must_use]
    pub fn matched_rules(&self, met: &MetConditions) -> Vec<netguard_core::kind::RuleId> {
        match &self.added {
            Some(added) if !met.is_empty() => added.rules(met),
            _ => Vec::new(),
        }
    }

    /// Returns the attacks that added patterns find in a request with these conditions.
    #[must_use]
    pub fn added_attacks(&self, met: &MetConditions) -> AttackSet {
        match &self.added {
            Some(added) if !met.is_empty() => added.attacks(met),
            _ => AttackSet::default(),
        }
    }

    /// Returns a hash of the requested path that is the same on every host: FNV-1a with its standard
    /// constants.
    #[must_use]
    #[inline]
    pub fn path_hash(request: &HttpRequest<'_>) -> u64 {
        let end = memchr(b'?', request.target).unwrap_or(request.target.len());
        let path = request.target.get(..end).unwrap_or_default();
        path.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
            (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
        })
    }

    /// Returns the attacks in a request, whatever the response was.
    pub fn inspect(&mut self, request: &HttpRequest<'_>) -> AttackSet {
        self.inspect_request(request, 0)
    }

    /// Returns the attacks in a request that was answered with 404 or 410. A request for the login page of
    /// software that is not installed is a scan; where it is installed, it is a login.
    pub fn inspect_not_found(&mut self, request: &HttpRequest<'_>) -> AttackSet {
        self.inspect_request(request, patterns::NOT_FOUND_WEIGHT)
    }

    /// A byte that every header value contains in which [`Self::inspect_header`] can find something.
    pub const HEADER_MARKER: u8 = b'{';

    /// Returns the attacks in the value of any header: Log4Shell and Shellshock, which work wherever the
    /// value is logged or passed on. Escapes are not decoded, since no server does so here, and `Referer`
    /// contains escaped search terms of users.
    pub fn inspect_header(&mut self, value: &[u8]) -> AttackSet {
        let mut attacks = AttackSet::default();
        let mut dollars = memchr_iter(b'$', value);
        if value.starts_with(b"() {") || dollars.any(|at| value.get(at + 1) == Some(&b'{')) {
            self.inspect_piece(value, HEADER, 0, &mut attacks);
        }
        attacks
    }

    fn inspect_request(&mut self, request: &HttpRequest<'_>, not_found: u8) -> AttackSet {
        let mut attacks = AttackSet::default();
        let (path, query) = match memchr(b'?', request.target) {
            Some(mark) => request.target.split_at(mark),
            None => (request.target, &[][..]),
        };
        self.inspect_piece(path, PATH, not_found, &mut attacks);
        let query = query.get(1..).unwrap_or_default();
        let mut start = 0;
        for end in memchr_iter(b'&', query).chain([query.len()]) {
            let parameter = query.get(start..end).unwrap_or_default();
            start = end + 1;
            // Links copied from HTML contain `a=1&amp;id=2`.
            let parameter = parameter.strip_prefix(b"amp;").unwrap_or(parameter);
            if !is_plain(parameter) {
                self.inspect_piece(
                    parameter,
                    if is_search(parameter) { PROSE } else { VALUE },
                    0,
                    &mut attacks,
                );
            }
        }
        if !is_plain(request.method) {
            self.inspect_piece(request.method, OTHER, 0, &mut attacks);
        }
        self.inspect_cached_piece(request.host, OTHER, &mut attacks);
        self.inspect_cached_piece(request.user_agent, AGENT, &mut attacks);
        attacks
    }

    /// Inspects a piece that most requests have in common, and skips it if it is known to be harmless.
    fn inspect_cached_piece(&mut self, raw: &[u8], place: PlaceSet, attacks: &mut AttackSet) {
        let digest = self.digest_key.hash_one((place, raw));
        let at = usize::try_from(digest % HARMLESS_SLOTS as u64).unwrap_or_default();
        if self.harmless_digests.get(at).is_some_and(|known| known.contains(&digest)) {
            return;
        }
        let mut found = AttackSet::default();
        self.inspect_piece(raw, place, 0, &mut found);
        if let (true, Some(known)) = (found.is_empty(), self.harmless_digests.get_mut(at)) {
            *known = [digest, known[0]];
        }
        found.iter().for_each(|attack| attacks.insert(attack));
    }

    fn inspect_piece(&mut self, raw: &[u8], place: PlaceSet, not_found: u8, attacks: &mut AttackSet) {
        if raw.is_empty() {
            return;
        }
        let plus_is_blank = place & (VALUE | PROSE) != 0 && place & DECODED == 0;
        let (text, has_escaped_dots) = self.normaliser.normalise(raw, plus_is_blank);
        let found = matching_groups(text, place, &self.automaton, &self.patterns);
        if found == 0 {
            return;
        }
        let is_in_prose = place & (VALUE | PROSE) != 0 && is_prose(raw, text);
        let mut scores = [0_u8; Attack::ALL.len()];
        for (number, (attack, weight)) in self.groups.iter().enumerate() {
            if found & (1 << number) != 0
                && let Some(score) = scores.get_mut(*attack as usize)
            {
                *score = score.saturating_add(*weight);
            }
        }
        for (attack, score) in Attack::ALL.into_iter().zip(scores) {
            let (extra_score, threshold) = match attack {
                Attack::PathTraversal if has_escaped_dots && place == PATH => {
                    (patterns::ESCAPED_DOTS_WEIGHT, THRESHOLD)
                }
                Attack::Scan => (not_found, THRESHOLD),
                Attack::Sqli if context::is_statement(text) => (0, 2 * THRESHOLD),
                _ => (0, THRESHOLD),
            };
            let threshold = if is_in_prose { threshold.max(PROSE_THRESHOLD) } else { threshold };
            if score > 0 && score.saturating_add(extra_score) >= threshold {
                attacks.insert(attack);
            }
        }
    }
}

/// Returns the target of a request without its query.
#[must_use]
#[inline]
pub fn path_of(target: &[u8]) -> &[u8] {
    target.split(|byte| *byte == b'?').next().unwrap_or_default()
}

/// Returns one bit for each group with a matching pattern in the text. Steps through the automaton directly,
/// because the library's search has a start-up cost that dominates for such short texts.
fn matching_groups(text: &[u8], place: PlaceSet, automaton: &DFA, patterns: &[Pattern]) -> u64 {
    let mut found = 0;
    let Ok(mut state) = automaton.start_state(Anchored::No) else { return found };
    for (end, byte) in (1..).zip(text) {
        state = automaton.next_state(Anchored::No, state, *byte);
        if !automaton.is_match(state) {
            continue;
        }
        for hit in (0..automaton.match_len(state)).map(|index| automaton.match_pattern(state, index)) {
            let Some(pattern) = patterns.get(hit.as_usize()) else { continue };
            let (bit, range) = (1 << pattern.group, end - automaton.pattern_len(hit)..end);
            if found & bit == 0 && pattern.allowed_places & place != 0 && pattern.context.matches(text, range)
            {
                found |= bit;
            }
        }
    }
    found
}

/// Returns whether a piece consists only of characters that match no pattern, as most parameters and all
/// methods do.
fn is_plain(piece: &[u8]) -> bool {
    piece.iter().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'=' | b'-'))
}
