//! Builds our chains as input for `iptables-restore`.
//!
//! The rules work like those of the nftables table, and avoid connection tracking for the same reasons (ADR
//! 5): new TCP connections are recognised by their flags, and replies of other protocols by sets of what was
//! *sent* to throttled sources. Only `SYNPROXY` needs tracking; its rules exist only while something behind
//! this host is shielded.
//!
//! Invariants:
//! * Every chain is named `NETGUARD-…`, and every rule has a comment with the schema number.
//! * No other program's chain is emptied. Each base chain gets one jump to ours, as its first rule.
//! * Our chains never accept packets: those that they do not stop go on to the operator's own rules.

mod early;
mod floods;
mod hooks;
mod rates;
mod syn_challenge;
mod syn_proxy;

use super::sets::{Family, Set};
use crate::backend::{Refusal, Treatment};
use netguard_core::exposed::ExposedServices;
use std::collections::BTreeSet;

/// Prefix of all our chains' names.
pub(super) const CHAIN_PREFIX: &str = "NETGUARD-";
/// Incremented with every change of the rules below. Rules of another schema are replaced at the next start.
const SCHEMA: u32 = 8;

/// Size of most sets and hashlimit tables that packets fill. If one is full, throttled sources lose
/// connections and returning clients have to answer `SYNPROXY` again. Other clients are not affected.
pub(super) const DYNAMIC_SIZE: u32 = 65_536;

/// Number of recently sent packets that are remembered at a time: enough for a resolver with 4,000 queries a
/// second, each from another port.
pub(super) const SENT_SIZE: u32 = 1 << 18;

/// Number of datagram sources that are remembered at a time while a UDP service is under attack.
pub(super) const SEEN_ONCE_SIZE: u32 = 1 << 20;

const NEW_TCP: &str = "-p tcp -m tcp --tcp-flags SYN,ACK SYN";

/// Name of the rule that drops the responder's own probes.
pub(super) const PROBES: &str = "probes";

/// A table of iptables in which NetGuard has chains.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Table {
    Filter,
    Raw,
    /// It has only access rules, which surveys of the other tables leave alone.
    Mangle,
}

impl Table {
    pub(super) const ALL: [Self; 2] = [Self::Filter, Self::Raw];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Filter => "filter",
            Self::Raw => "raw",
            Self::Mangle => "mangle",
        }
    }
}

/// One of our chains.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Chain {
    pub table: Table,
    pub name: &'static str,
    /// The kernel's base chain whose first rule jumps to this chain.
    pub base: Option<&'static str>,
}

const fn chain(table: Table, name: &'static str, base: Option<&'static str>) -> Chain {
    Chain { table, name, base }
}

const CHAINS: &[Chain] = &[
    chain(Table::Filter, "NETGUARD-IN", Some("INPUT")),
    chain(Table::Filter, "NETGUARD-FWD", Some("FORWARD")),
    chain(Table::Filter, "NETGUARD-OUT", Some("OUTPUT")),
    chain(Table::Filter, "NETGUARD-SOURCES", None),
    chain(Table::Filter, "NETGUARD-FWD-SOURCES", None),
    chain(Table::Filter, "NETGUARD-BLOCKED", None),
    chain(Table::Filter, "NETGUARD-STOP", None),
    chain(Table::Filter, "NETGUARD-THROTTLE", None),
    chain(Table::Filter, "NETGUARD-RATE", None),
    chain(Table::Filter, "NETGUARD-RETRY", None),
    chain(Table::Filter, "NETGUARD-OVER-RATE", None),
    chain(Table::Filter, "NETGUARD-RECORD-SENT", None),
    chain(Table::Filter, "NETGUARD-UDP-CHALLENGE", None),
    chain(Table::Filter, "NETGUARD-UDP-RATE", None),
    chain(Table::Filter, "NETGUARD-UDP-ADMIT", None),
    chain(Table::Filter, "NETGUARD-RECORD-QUERIES", None),
    chain(Table::Filter, "NETGUARD-UNSOLICITED", None),
    chain(Table::Filter, "NETGUARD-ICMP-RATE", None),
    chain(Table::Filter, "NETGUARD-CONNECTION-RATE", None),
];

/// Chains that exist only while `SYNPROXY` is needed.
const SYNPROXY_CHAINS: &[Chain] = &[
    chain(Table::Filter, "NETGUARD-SYNPROXY", None),
    chain(Table::Raw, "NETGUARD-UNTRACK-OUT", Some("OUTPUT")),
];

/// Name of the chain that filters floods before DNAT.
pub(super) const EARLY: &str = "NETGUARD-EARLY";
/// Chains that exist only while a host that forwards packets has shields.
const EARLY_CHAINS: &[Chain] = &[
    chain(Table::Filter, "NETGUARD-SYN-CHALLENGE", None),
    chain(Table::Raw, EARLY, Some("PREROUTING")),
    chain(Table::Raw, "NETGUARD-UDP-CHALLENGE", None),
    chain(Table::Raw, "NETGUARD-UDP-RATE", None),
    chain(Table::Raw, "NETGUARD-UDP-ADMIT", None),
    chain(Table::Raw, "NETGUARD-UNSOLICITED", None),
    chain(Table::Raw, "NETGUARD-CONNECTION-RATE", None),
];

/// Chains that exist only while there are scoped blocks. They run before DNAT, where a packet still has the port that its
/// client chose, and where nothing can be rejected.
const SCOPED_CHAINS: &[Chain] = &[
    chain(Table::Raw, "NETGUARD-SCOPED", Some("PREROUTING")),
    chain(Table::Raw, "NETGUARD-STOP-SCOPED", None),
];
/// Skips the lookup of sources for packets to decoys. Exists only while these are open to blocked sources.
const DECOYS: Chain = chain(Table::Filter, "NETGUARD-DECOYS", None);

/// A rule: which packets it matches, what it does, and its name, which its comment contains.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Rule {
    pub matches: String,
    /// `-j` or `-g` with its options; empty if the rule only counts.
    pub action: String,
    pub name: String,
}

impl Rule {
    fn new(name: &str, matches: &str, action: &str) -> Self {
        Self { matches: matches.to_owned(), action: action.to_owned(), name: name.to_owned() }
    }

    pub(super) fn comment(&self) -> String {
        format!("netguard {SCHEMA}: {}", self.name)
    }

    /// Returns the rule's line without the command and the chain's name.
    pub(super) fn text(&self) -> String {
        [self.matches.as_str(), &format!("-m comment --comment \"{}\"", self.comment()), &self.action]
            .into_iter()
            .filter(|part| !part.is_empty())
            .collect::<Vec<_>>()
            .join(" ")
    }

    /// Returns the chain or target that matching packets go to.
    pub(super) fn target(&self) -> &str {
        self.action.split(' ').nth(1).unwrap_or_default()
    }
}

/// Returns the rule's name in one of our comments, of any schema.
pub(super) fn name_of_comment(comment: &str) -> Option<&str> {
    comment.strip_prefix("netguard ")?.split_once(": ").map(|(_, name)| name)
}

/// Whether a rule's comment has another schema number.
pub(super) fn has_other_schema(comment: &str) -> bool {
    let schema = comment.strip_prefix("netguard ").and_then(|rest| rest.split_once(": "));
    schema.is_some_and(|(schema, _)| schema != SCHEMA.to_string())
}

/// Returns the throttle rate in a rule's name, if it is the rule with the rate.
pub(super) fn rate_of_name(name: &str) -> Option<u32> {
    name.strip_prefix("rate ")?.strip_suffix("/minute")?.parse().ok()
}

/// The inputs that the rules are built from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RulesetConfig {
    pub throttle_per_minute: u32,
    /// Whether a service behind this host is shielded, so that `SYNPROXY` has to answer for it.
    pub synproxy: bool,
    /// Whether floods are filtered before DNAT too.
    pub filters_early: bool,
    /// The flood sets that have rules.
    pub floods: BTreeSet<Set>,
    /// The sets of scoped blocks.
    pub scoped: BTreeSet<Set>,
    pub services: ExposedServices,
    pub treatment: Treatment,
}

impl RulesetConfig {
    pub(super) fn chains(&self) -> impl Iterator<Item = &'static Chain> {
        let decoys = (!self.treatment.decoys.is_empty()).then_some(&DECOYS);
        let scoped = if self.scoped.is_empty() { &[] } else { SCOPED_CHAINS };
        let early = if self.filters_early { EARLY_CHAINS } else { &[] };
        let synproxy = if self.synproxy { SYNPROXY_CHAINS } else { &[] };
        CHAINS.iter().chain(decoys).chain(scoped).chain(early).chain(synproxy)
    }

    /// Returns the jump to one of our chains, which is the first rule of the kernel's base chain.
    pub(super) fn jump_to(chain: &Chain) -> Rule {
        Rule::new(chain.name, "", &format!("-j {}", chain.name))
    }

    /// Returns the rules of a chain in order.
    pub(super) fn rules(&self, chain: &Chain, family: Family) -> Vec<Rule> {
        match chain.name {
            "NETGUARD-IN" => self.input_rules(family),
            "NETGUARD-FWD" => self.forward_rules(family),
            "NETGUARD-OUT" => self.output_rules(family),
            "NETGUARD-SOURCES" => hooks::source_rules(family, "-g NETGUARD-BLOCKED"),
            "NETGUARD-FWD-SOURCES" => hooks::source_rules(family, "-g NETGUARD-STOP"),
            "NETGUARD-BLOCKED" => {
                vec![hooks::management_rule(family), Rule::new("stop", "", "-g NETGUARD-STOP")]
            }
            "NETGUARD-DECOYS" => self.decoy_rules(family),
            "NETGUARD-STOP" => self.stop_rules(self.treatment.action, family),
            "NETGUARD-STOP-SCOPED" => {
                [vec![hooks::management_rule(family)], self.stop_rules(Refusal::Drop, family)].concat()
            }
            "NETGUARD-SCOPED" => self.scoped_rules(family),
            "NETGUARD-THROTTLE" => rates::throttle_rules(family),
            "NETGUARD-RATE" => rates::rate_rules(self.throttle_per_minute, family),
            "NETGUARD-RETRY" => rates::retry_rules(self.throttle_per_minute, family),
            "NETGUARD-OVER-RATE" => rates::over_rate_rules(family),
            "NETGUARD-RECORD-SENT" => rates::record_sent_rules(family),
            "NETGUARD-UDP-CHALLENGE" => rates::udp_challenge_rules(chain.table, family),
            "NETGUARD-UDP-ADMIT" => rates::udp_admit_rules(family),
            "NETGUARD-UDP-RATE" => rates::udp_rate_rules(chain.table, family),
            "NETGUARD-RECORD-QUERIES" => floods::record_queries_rules(family),
            "NETGUARD-UNSOLICITED" => floods::unsolicited_rules(chain.table, family),
            "NETGUARD-ICMP-RATE" => floods::icmp_rate_rules(family),
            "NETGUARD-CONNECTION-RATE" => floods::connection_rate_rules(chain.table, family),
            EARLY => self.early_rules(family),
            "NETGUARD-SYN-CHALLENGE" => syn_challenge::syn_challenge_rules(family),
            "NETGUARD-SYNPROXY" => syn_proxy::syn_proxy_rules(family),
            "NETGUARD-UNTRACK-OUT" => syn_proxy::untrack_output_rules(family),
            _ => Vec::new(),
        }
    }
}

/// Matches packets that one of our sets contains; `directions` says which of their addresses and ports. The
/// element counts them.
fn in_set(set: &str, directions: &str) -> String {
    format!("-m set --match-set netguard-{set} {directions}")
}

/// Like [`in_set`], without counting: the elements' counters are for stopped packets only.
fn in_set_uncounted(set: &str, directions: &str) -> String {
    format!("{} ! --update-counters", in_set(set, directions))
}

#[cfg(test)]
mod tests;
