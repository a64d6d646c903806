//! Finds decisions by words that occur in them.

use super::only::locate;
use crate::service::error::ServiceError;
use netguard_core::{
    decision::{Decision, DecisionId, Target},
    kind::kind_title,
    location::Location,
    net::{Prefix, is_service_name, service_title},
};
use netguard_intel::Locations;
use netguard_ledger::Ledger;
use netguard_proto::json::SHORT_ID_DIGITS;
use std::fmt::Write as _;

/// The longest search, in bytes.
const MAX_BYTES: usize = 200;
/// The fewest digits of an id that count as one. Shorter numbers occur in nearly every id by chance.
const MIN_ID_DIGITS: usize = 8;
const ID_DIGITS: usize = 32;

/// Words that all have to occur in a decision, whatever their case.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Search {
    words: Vec<Word>,
    /// Whether a word could be a part of an address. If not, none is written for each of very many decisions.
    has_address: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Word {
    lowercase: String,
    /// The word as an address or prefix, which also finds decisions that overlap it.
    prefix: Option<Prefix>,
    /// The word as the beginning of an id, or as a short id: its value and its number of digits.
    id: Option<(u128, usize)>,
    /// Whether the word could name a country or a network. If not, none is looked up for each of very many decisions.
    may_be_place: bool,
}

impl Search {
    /// Errors: the text is too long.
    pub(crate) fn parse(text: &str) -> Result<Self, ServiceError> {
        if text.len() > MAX_BYTES {
            return Err(ServiceError::invalid(format!("a search has at most {MAX_BYTES} bytes")));
        }
        let words: Vec<Word> = text.split_whitespace().map(Word::new).collect();
        let is_of_address = |byte: u8| byte.is_ascii_hexdigit() || matches!(byte, b'.' | b':' | b'/');
        let has_address = words.iter().any(|word| word.lowercase.bytes().all(is_of_address));
        Ok(Self { words, has_address })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    /// Returns whether all words occur in a decision. `buffer` is reused, since there can be very many decisions.
    pub(super) fn matches(
        &self,
        ledger: &Ledger,
        locations: &Locations,
        decision: &Decision,
        buffer: &mut String,
    ) -> bool {
        buffer.clear();
        self.words.iter().all(|word| {
            if word.overlaps(&decision.target) || word.abbreviates(decision.id) {
                return true;
            }
            if buffer.is_empty() {
                self.write_text(ledger, decision, buffer);
            }
            buffer.contains(&word.lowercase)
                || (word.may_be_place && word.names(&locate(decision, locations)))
        })
    }

    /// Writes what people see of a decision, in lower case.
    fn write_text(&self, ledger: &Ledger, decision: &Decision, text: &mut String) {
        text.push_str(decision.verb.name());
        if self.has_address || !matches!(decision.target, Target::Source(_) | Target::SourceAt(_, _)) {
            // Writing to a text does not fail.
            let _ = write!(text, " {}", decision.target);
        }
        let reason = decision.reason_text();
        let service = decision.service_name();
        let service = service.iter().flat_map(|name| [name.as_str(), service_title(name)]);
        let kinds = decision.kinds.iter().flat_map(|kind| [kind.name(), kind_title(kind.name())]);
        let others = decision.sensors.iter().map(String::as_str).chain(ledger.claim_reasons(decision.id));
        for part in [decision.origin.name(), &*reason].into_iter().chain(kinds).chain(service).chain(others) {
            text.push(' ');
            text.push_str(part);
        }
        if text.is_ascii() {
            text.make_ascii_lowercase();
        } else {
            *text = text.to_lowercase();
        }
    }
}

impl Word {
    fn new(text: &str) -> Self {
        let is_id = (MIN_ID_DIGITS..=ID_DIGITS).contains(&text.len())
            && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let id = u128::from_str_radix(text, 16).ok().filter(|_| is_id);
        let (lowercase, prefix) = (text.to_lowercase(), text.parse::<Prefix>().ok());
        let may_be_place =
            prefix.is_none() && !is_service_name(&lowercase) && text.contains(char::is_alphabetic);
        Self { lowercase, prefix, id: id.map(|value| (value, text.len())), may_be_place }
    }

    /// Returns whether the word is the code of a country, a network such as `as64500`, or a part of its name.
    fn names(&self, location: &Location) -> bool {
        let word = self.lowercase.as_str();
        let asn = word.strip_prefix("as").and_then(|number| number.parse::<u32>().ok());
        location.country.as_ref().is_some_and(|country| country.eq_ignore_ascii_case(word))
            || (asn.is_some() && asn == location.asn)
            || location.as_name.as_ref().is_some_and(|name| name.to_lowercase().contains(word))
    }

    fn overlaps(&self, target: &Target) -> bool {
        self.prefix.is_some_and(|prefix| overlaps(target, &prefix))
    }

    fn abbreviates(&self, id: DecisionId) -> bool {
        self.id.is_some_and(|(value, digits)| {
            let other_bits = 4 * (ID_DIGITS - digits);
            id.0 >> other_bits == value
                || (digits == SHORT_ID_DIGITS && id.0 & (u128::MAX >> other_bits) == value)
        })
    }
}

/// Returns whether a target is within a prefix, or the other way round.
pub(super) fn overlaps(target: &Target, prefix: &Prefix) -> bool {
    match target {
        Target::Source(source) | Target::SourceAt(_, source) => source.overlaps(prefix),
        target => target.service().is_some_and(|service| prefix.contains(service.address)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        decision::Verb,
        identity::{Role, SpiffeId},
        time::Timestamp,
        trace::TraceParent,
    };
    use netguard_ledger::{Actor, Command, Import, ImportEntry, NEWEST_VERSION, Request, RequestId};

    /// Returns a ledger with one decision, for which there are two reasons.
    fn ledger() -> Ledger {
        let mut ledger = Ledger::default();
        let block = |reason: &str| Command::AdminBlock {
            id: DecisionId(0xfeed_beef_0000_0000_0000_0000_0000_0022),
            verb: Verb::Block,
            prefix: "198.51.100.0/24".parse().unwrap(),
            ttl_seconds: 60,
            reason: reason.into(),
            canary: false,
        };
        let import = Import {
            first_id: DecisionId(1),
            verb: Verb::Block,
            kind: None,
            reason: "Daily list of Spammers".into(),
            entries: vec![ImportEntry {
                prefix: "198.51.100.0/24".parse().unwrap(),
                ttl_seconds: 600,
                reason: None,
            }],
        };
        let commands = [
            Command::RaiseVersion { to: NEWEST_VERSION },
            block("Anfragen an das B\u{dc}RO"),
            Command::Import(Box::new(import)),
        ];
        for (index, command) in (1..).zip(commands) {
            let id = SpiffeId { cluster: "c".into(), role: Role::AdminOwner, id: "a".into() };
            let (id, actor) = (RequestId(u128::from(index)), Actor::Identity(id));
            let at = Timestamp::from_secs(1_000);
            let request = Request { id, at, actor, trace: TraceParent::default(), command };
            ledger.apply(index, &request).0.outcome.unwrap();
        }
        ledger
    }

    #[test]
    fn a_decision_is_found_by_words_that_people_see_and_by_addresses_in_its_target() {
        let ledger = ledger();
        let decision = ledger.decisions().next().unwrap();
        for (search, is_found) in [
            ("", true),
            ("  b\u{fc}ro   BLOCK ", true),
            ("spammers", true),
            ("spammers web-1", false),
            ("198.51.100.0/24", true),
            ("198.51.100.7", true),
            ("198.51.0.0/16 admin", true),
            ("198.51.101.7", false),
            ("feedbeef", true),
            ("feedbeef000000000000000000000022", true),
            ("beef0000", false),
            ("22", false),
        ] {
            let words = Search::parse(search).unwrap();
            assert_eq!(
                words.matches(&ledger, &Locations::default(), decision, &mut String::new()),
                is_found,
                "{search:?}"
            );
        }
        assert!(Search::parse(&"x".repeat(MAX_BYTES + 1)).is_err());
    }

    #[test]
    fn a_decision_is_found_by_its_service_the_title_of_its_kind_and_its_network() {
        let ledger = ledger();
        let decision = Decision {
            verb: Verb::Shield,
            target: Target::Service("tcp/10.0.0.1:22".parse().unwrap()),
            kinds: vec![netguard_core::kind::Kind::BruteForce],
            ..ledger.decisions().next().unwrap().clone()
        };
        for (search, is_found) in [("SSH", true), ("password guessing", true), ("smtp", false)] {
            let words = Search::parse(search).unwrap();
            assert_eq!(
                words.matches(&ledger, &Locations::default(), &decision, &mut String::new()),
                is_found,
                "{search}"
            );
        }
        let location =
            Location { country: Some("NL".into()), asn: Some(64_500), as_name: Some("Acme Hosting".into()) };
        let found = ["nl", "AS64500", "hosting", "AS6450", "de"].map(|word| Word::new(word).names(&location));
        assert_eq!(found, [true, true, true, false, false]);
    }
}
