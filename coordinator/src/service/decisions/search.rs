//! Finds decisions by words that occur in them.

use super::only::locate;
use crate::service::error::ServiceError;
use netguard_core::{
    decision::{Decision, DecisionId, Target},
    kind::kind_title,
    location::Location,
    net::{Prefix, service_title},
};
use netguard_intel::Locations;
use netguard_ledger::Ledger;
use netguard_report::{Search, Searched};
use std::fmt::Write as _;

/// The longest search, in bytes.
const MAX_BYTES: usize = 200;

/// Errors: the text is too long.
pub(crate) fn parse_search(text: &str) -> Result<Search, ServiceError> {
    (text.len() <= MAX_BYTES)
        .then(|| Search::new(text))
        .ok_or_else(|| ServiceError::invalid(format!("a search has at most {MAX_BYTES} bytes")))
}

pub(super) struct InForce<'a> {
    pub(super) ledger: &'a Ledger,
    pub(super) locations: &'a Locations,
    pub(super) decision: &'a Decision,
}

impl Searched for InForce<'_> {
    fn id(&self) -> DecisionId {
        self.decision.id
    }

    fn overlaps(&self, prefix: &Prefix) -> bool {
        overlaps(&self.decision.target, prefix)
    }

    fn location(&self) -> Location {
        locate(self.decision, self.locations)
    }

    fn write_text(&mut self, with_address: bool, text: &mut String) {
        let Self { ledger, decision, .. } = *self;
        text.push_str(decision.verb.name());
        if with_address || !matches!(decision.target, Target::Source(_) | Target::SourceAt(_, _)) {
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
            let words = parse_search(search).unwrap();
            assert_eq!(
                words.matches(
                    &mut InForce { ledger: &ledger, locations: &Locations::default(), decision },
                    &mut String::new()
                ),
                is_found,
                "{search:?}"
            );
        }
        assert!(parse_search(&"x".repeat(MAX_BYTES + 1)).is_err());
    }

    #[test]
    fn a_decision_is_found_by_its_service_and_the_title_of_its_kind() {
        let ledger = ledger();
        let decision = Decision {
            verb: Verb::Shield,
            target: Target::Service("tcp/10.0.0.1:22".parse().unwrap()),
            kinds: vec![netguard_core::kind::Kind::BruteForce],
            ..ledger.decisions().next().unwrap().clone()
        };
        for (search, is_found) in [("SSH", true), ("password guessing", true), ("smtp", false)] {
            let words = parse_search(search).unwrap();
            assert_eq!(
                words.matches(
                    &mut InForce { ledger: &ledger, locations: &Locations::default(), decision: &decision },
                    &mut String::new()
                ),
                is_found,
                "{search}"
            );
        }
    }
}
