//! What was found in a line about a source, before it is checked whether the source was connected.

use super::line_time::LineTime;
use crate::logs::{Author, Log};
use bytes::Bytes;
use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact},
    kind::RuleId,
    net::Protocol,
    time::Timestamp,
};
use netguard_detect::{
    honeytokens::Sighting,
    logins::Credential,
    logs::{LogFact, LogFinding, Trust},
};
use std::{
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

#[derive(Debug)]
pub(super) struct Finding {
    pub(super) found: Found,
    pub(super) at: LineTime,
    pub(super) log: Arc<Log>,
    pub(super) author: Author,
    pub(super) text: Bytes,
    pub(super) origin: Origin,
    /// Whether a web server wrote the line.
    pub(super) is_web: bool,
    /// Whether most visitors of the website come through addresses like the source.
    pub(super) is_of_gateway: bool,
    /// Whether the line is already listed for another finding.
    pub(super) is_listed: bool,
}

/// What was found in a line.
#[derive(Debug)]
pub(super) enum Found {
    /// Found by the reader of a known program.
    Fact(LogFact),
    /// Found by a rule of a pack. If the rule names no source, the finding is about this host.
    Match { source: Option<IpAddr>, port: Option<u16>, rule: RuleId, value: Option<u64>, sample: String },
    /// A honeytoken. It is evidence only if it may block, and its source is proven.
    Honeytoken { sighting: Sighting, source: IpAddr, port: Option<u16>, may_block: bool },
}

/// How certain it is which address in a line is the source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// The program writes the source at this place.
    Named,
    /// A listed proxy named the source.
    Proxy,
    /// A pattern matched the address. A client may have written it.
    Pattern,
    /// A pattern matched the address in a log that may contain a header there, which every client can choose.
    Unreliable,
    /// The address is the last of several sources that exceeded the limit of a rule only together.
    Shared,
}

impl Finding {
    /// Returns the source; the unspecified address if there is none.
    pub(super) fn source(&self) -> IpAddr {
        match &self.found {
            Found::Fact(fact) => fact.source,
            Found::Honeytoken { source, .. } => *source,
            Found::Match { source, .. } => source.unwrap_or(Ipv4Addr::UNSPECIFIED.into()),
        }
    }

    /// Whether it is left out unless its source is proven.
    pub(super) const fn needs_proof(&self) -> bool {
        matches!(
            self.found,
            Found::Fact(LogFact {
                finding: LogFinding::Entry { .. }
                    | LogFinding::RefusedLogin { credential: Credential::Key, .. }
                    | LogFinding::UnknownLogin,
                ..
            })
        )
    }

    /// Returns the port of the client, if the line names it.
    pub(super) fn port(&self) -> Option<u16> {
        match &self.found {
            Found::Fact(fact) => fact.port,
            Found::Match { port, .. } | Found::Honeytoken { port, .. } => *port,
        }
    }

    /// Returns the name of the fact or rule.
    pub(super) fn rule(&self) -> &'static str {
        match &self.found {
            Found::Fact(fact) => fact.rule(),
            Found::Honeytoken { .. } => Fact::Honeytoken.name(),
            Found::Match { rule, .. } => rule.name(),
        }
    }

    pub(super) fn sample(&self) -> Option<&str> {
        let sample = match &self.found {
            Found::Fact(fact) => fact.sample.as_deref(),
            Found::Honeytoken { .. } => None,
            Found::Match { sample, .. } => Some(sample.as_str()),
        };
        sample.filter(|sample| !sample.is_empty())
    }

    /// Adds the finding to a record. `service` is the one that was attacked. `count` is the number of refused
    /// logins or requests that packets have not shown.
    pub(super) fn add_to(
        &self,
        record: &mut EvidenceRecord,
        service: (IpAddr, u16),
        count: u64,
        trust: Trust,
        at: Timestamp,
    ) {
        match &self.found {
            Found::Fact(fact) => fact.add_to(record, service, count, trust),
            Found::Honeytoken { .. } => {
                record.counters.add(Fact::Honeytoken, 1);
                record.add_attacked(Protocol::TCP, service.1);
                record.proof = record.proof.max(Proof::Handshake);
            }
            // Without proof of the source, a rule leads to a throttle at most.
            Found::Match { source: Some(_), .. } if trust == Trust::Shown => {}
            Found::Match { rule, value, .. } => {
                record.add_rule_match_at(rule.name(), trust == Trust::Proven, *value, at);
                // Without a connection, the port of any other program is only a default.
                if self.is_web || trust == Trust::Proven {
                    record.add_attacked(Protocol::TCP, service.1);
                }
            }
        }
    }
}
