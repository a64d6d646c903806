//! Builds the rules and sets of our table as `nft` input.
//!
//! Connection tracking is avoided: no rule has a `ct` expression, because the first one makes the kernel
//! track every connection of the host. Measured with `hping3 --flood --rand-source` at 106,000 SYN/s on a
//! host without tracking before: 262,144 entries (the limit, some 80 MB) within three seconds, and a quarter
//! of the packet rate lost. New TCP connections are recognised by their flags, and new flows of other
//! protocols by a short memory of what this host *sent* to throttled sources. Only `synproxy` needs tracking;
//! its rules exist only while something behind this host is shielded.
//!
//! Invariants:
//! * Everything is in `table inet netguard`.
//! * Applying the script twice changes nothing.
//! * Rules may be replaced; sets and their elements are kept.
//! * Each rule has a comment with the schema number, so that a listing shows whether the rules are current.

mod datagrams;
mod dynamic_sets;
mod early;
mod floods;
mod rule;
mod rules;
mod set_matches;
mod stage;
mod syn_proxy;
mod throttles;

pub(super) use dynamic_sets::STOPPED_SETS;

use super::{
    sets::Set,
    shards::{KernelSet, ShardedSets, shards_of},
};
use crate::backend::{MAX_MANAGEMENT_CONNECTIONS, Treatment, kernel::MIN_REMEMBERED_SOURCES};
use dynamic_sets::dynamic_sets;
use netguard_core::{decision::Verb, exposed::ExposedServices, policy::Policy};
use rule::Rule;
use set_matches::shard_chains;
use std::{borrow::Cow, collections::BTreeSet, fmt::Write as _};

/// Name of our table, of the `inet` family.
pub(super) const TABLE: &str = "netguard";
/// Name of the table that exists while enforcement is switched off on this host (`netguard-responder flush`).
pub(super) const OFF_TABLE: &str = "netguard_off";
/// Incremented with every change of the rules below. A table of another schema is replaced at the next start.
const SCHEMA: u32 = 12;

/// How often the kernel frees the expired elements of decisions.
const COLLECTION: &str = "gc-interval 1m;";

/// A chain, with its hook if it is a base chain.
#[derive(Debug, Clone)]
pub(super) struct Chain {
    pub name: Cow<'static, str>,
    /// Hook and priority.
    pub hook: Option<(&'static str, i32)>,
}

impl Chain {
    const fn new(name: &'static str, hook: Option<(&'static str, i32)>) -> Self {
        Self { name: Cow::Borrowed(name), hook }
    }
}

const INPUT: Chain = Chain::new("input", Some(("input", -10)));
const FORWARD: Chain = Chain::new("forward", Some(("forward", -10)));
const OUTPUT: Chain = Chain::new("output", Some(("output", -10)));
/// Ends the packets of blocked sources.
const STOP: Chain = Chain::new("stop", None);
/// Accepts the open connections that manage this host.
const MANAGEMENT: Chain = Chain::new("management", None);
/// Counts and drops the responder's own probes, and accepts all other traffic over loopback.
const PROBES: Chain = Chain::new("probes", None);
/// Looks up IPv6 sources. Those of IPv4, which most packets have, are looked up without a jump.
const SOURCES6: Chain = Chain::new("sources6", None);
/// Remembers the destinations of sent data.
const RECORD_SERVED: Chain = Chain::new("record_served", None);
/// Skips the lookup of sources for packets to decoys. Exists only while these are open to blocked sources.
const DECOY_CHAINS: &[Chain] = &[Chain::new("decoys", None)];
/// Hooked in before DNAT (priority -100), where a packet still has the port that its client chose.
const SCOPED: Chain = Chain::new("scoped", Some(("prerouting", -160)));
/// Closes the other endpoints of Kubernetes Services to scoped blocks. Exists only while there are such Services.
const SERVICE_CHAINS: &[Chain] = &[Chain::new("services", Some(("prerouting", -159)))];
/// Look up the scoped blocks of one group of ports.
const GROUP_CHAINS: [Chain; 3] =
    [Chain::new("at_web", None), Chain::new("at_mail", None), Chain::new("at_ssh", None)];
/// Stops what this host and those behind it begin. Exists only while there are outgoing blocks.
const OUTGOING_CHAINS: &[Chain] = &[Chain::new("outgoing", Some(("postrouting", -10)))];
/// Ends the packets of scoped blocks. Before Linux 5.11, nothing can be rejected at that hook.
const STOP_SCOPED: Chain = Chain::new("stop_scoped", None);
const STOP_OUTGOING: Chain = Chain::new("stop_outgoing", None);
const THROTTLE: Chain = Chain::new("throttle", None);
const RECORD_SENT: Chain = Chain::new("record_sent", None);
/// Lets `synproxy` answer for shielded services behind this host. (`synproxy` itself is a reserved word of
/// nft.)
const SYN_PROXY: Chain = Chain::new("syn_proxy", None);
/// Drops the first packet of a source and admits the source when it sends another one, since a forged source
/// rarely repeats. For datagrams to shielded services; also for ICMP echo requests and stray TCP segments
/// during a flood of these.
const UDP_CHALLENGE: Chain = Chain::new("udp_challenge", None);
const UDP_RATE: Chain = Chain::new("udp_rate", None);
/// Admits sources that sent a second packet.
const UDP_ADMIT: Chain = Chain::new("udp_admit", None);
/// Hooked in before connection tracking (priority -200), where `notrack` works.
pub(super) const UNTRACK_OUTPUT: Chain = Chain::new("untrack_output", Some(("output", -300)));
/// Chains that exist only while `synproxy` is needed.
const SYNPROXY_CHAINS: &[Chain] = &[UNTRACK_OUTPUT];
/// Lets forwarded SYNs to shielded services pass once their source has repeated one.
const SYN_CHALLENGE: Chain = Chain::new("syn_challenge", None);
/// Filter floods before DNAT. `scoped` jumps to the last one.
const EARLY_CHAINS: [Chain; 6] = [
    Chain::new("early_udp_rate", None),
    Chain::new("early_udp_admit", None),
    Chain::new("early_udp_challenge", None),
    Chain::new("early_unsolicited", None),
    Chain::new("early_connection_rate", None),
    Chain::new("early", None),
];

/// Chains for floods, by the kind of packets; the first one records the queries of hosts under attack.
const RECORD_QUERIES: Chain = Chain::new("record_queries", None);
const UNSOLICITED: Chain = Chain::new("unsolicited", None);
const ICMP_RATE: Chain = Chain::new("icmp_rate", None);
const CONNECTION_RATE: Chain = Chain::new("connection_rate", None);
const FRAGMENT_RATE: Chain = Chain::new("fragment_rate", None);
/// Hooked in before the kernel reassembles fragments (priority -400), since a flood of fragments exhausts the
/// reassembly. Exists only while such a flood is held off.
const FRAGMENT_CHAINS: &[Chain] = &[Chain::new("fragments", Some(("prerouting", -450)))];

/// Chains that always exist and that other chains jump to. Each comes before the chains that jump to it.
const CALLED_CHAINS: &[Chain] = &[
    UDP_RATE,
    UDP_ADMIT,
    UDP_CHALLENGE,
    RECORD_QUERIES,
    UNSOLICITED,
    ICMP_RATE,
    CONNECTION_RATE,
    FRAGMENT_RATE,
    SYN_PROXY,
    SYN_CHALLENGE,
    RECORD_SENT,
    RECORD_SERVED,
    MANAGEMENT,
    THROTTLE,
    PROBES,
    STOP,
    STOP_SCOPED,
    STOP_OUTGOING,
];
const TOP_LEVEL_CHAINS: &[Chain] = &[SOURCES6, SCOPED, INPUT, FORWARD, OUTPUT];

pub(super) const COUNTERS: &[&str] =
    &["blocked", "throttled", "shielded", "proxied", PROBE_COUNTERS[0], PROBE_COUNTERS[1]];
/// Counters of stopped probes, for IPv4 and IPv6.
pub(super) const PROBE_COUNTERS: [&str; 2] = ["probed4", "probed6"];

/// Sets of remote endpoints (address and port) whose open connections are never cut: name and declaration.
pub(super) const MANAGEMENT_SETS: [(&str, &str); 2] =
    [("management4", "type ipv4_addr . inet_service;"), ("management6", "type ipv6_addr . inet_service;")];
/// The names of these sets in schema 7.
pub(super) const FORMER_MANAGEMENT_SETS: [&str; 2] = ["kept4", "kept6"];

/// The inputs that the rules are built from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RulesetConfig {
    pub throttle_per_minute: u32,
    /// Whether a service behind this host is shielded, so that `synproxy` has to answer for it.
    pub synproxy: bool,
    /// Whether this host forwards packets, and so may translate the destination of a shielded service.
    pub forwards: bool,
    /// On-demand sets that exist: one for each prefix length and each flood signature in use.
    pub on_demand_sets: BTreeSet<Set>,
    /// The flood sets among them that have rules, because their packets pass this host.
    pub flood_sets: BTreeSet<Set>,
    /// Sets that are divided into shards.
    pub sharded: ShardedSets,
    /// Sets that no rule looks up, because they are empty or all their elements are in shards.
    pub idle_sets: BTreeSet<Set>,
    /// Maximum number of elements of each set; `None`: unlimited. There is no limit by default because the
    /// number of decisions is limited elsewhere, and a kernel may allocate memory for the stated size in
    /// advance.
    pub set_size: Option<u32>,
    /// Maximum number of datagram sources remembered at a time while a service is shielded from a flood of
    /// them.
    pub remembered_sources: u32,
    pub services: ExposedServices,
    pub treatment: Treatment,
}

impl Default for RulesetConfig {
    fn default() -> Self {
        Self {
            throttle_per_minute: Policy::default().throttle_per_minute,
            synproxy: false,
            forwards: false,
            on_demand_sets: BTreeSet::new(),
            flood_sets: BTreeSet::new(),
            sharded: ShardedSets::default(),
            idle_sets: optional_lookups(&ShardedSets::default()).collect(),
            set_size: None,
            remembered_sources: MIN_REMEMBERED_SOURCES,
            services: ExposedServices::default(),
            treatment: Treatment::default(),
        }
    }
}

impl RulesetConfig {
    /// Returns the maximum number of elements of a set.
    pub(super) fn set_size(&self) -> usize {
        self.set_size.map_or(usize::MAX, |size| usize::try_from(size).unwrap_or(usize::MAX))
    }

    /// Returns the kernel sets that decisions are stored in.
    pub(super) fn kernel_sets(&self) -> impl Iterator<Item = KernelSet> + '_ {
        let sets = Set::ALWAYS.iter().chain(&self.on_demand_sets).copied();
        sets.map(KernelSet::unsharded).chain(self.sharded.0.iter().copied().flat_map(shards_of))
    }

    /// Returns the names of all sets, including those that packets fill.
    pub(super) fn set_names(&self) -> impl Iterator<Item = String> + '_ {
        let others = dynamic_sets(self.remembered_sources)
            .map(|(name, _)| name)
            .chain(MANAGEMENT_SETS.map(|(name, _)| name));
        self.kernel_sets().map(|place| place.to_string()).chain(others.map(str::to_owned))
    }

    fn chains(&self) -> impl Iterator<Item = Chain> + '_ {
        let others = TOP_LEVEL_CHAINS.iter().chain(
            self.optional_chains()
                .into_iter()
                .filter(|(_, is_needed)| *is_needed)
                .flat_map(|(chains, _)| chains),
        );
        CALLED_CHAINS
            .iter()
            .cloned()
            .chain(self.all_shard_chains())
            .chain(GROUP_CHAINS)
            .chain(EARLY_CHAINS)
            .chain(others.cloned())
    }

    /// Returns the chains that exist only when needed, and whether they are needed now.
    fn optional_chains(&self) -> [(&'static [Chain], bool); 5] {
        [
            (SYNPROXY_CHAINS, self.synproxy),
            (OUTGOING_CHAINS, self.on_demand_sets.iter().any(Set::is_outgoing)),
            (FRAGMENT_CHAINS, self.limits_fragments()),
            (DECOY_CHAINS, !self.treatment.decoys.is_empty()),
            (SERVICE_CHAINS, !self.services.is_empty()),
        ]
    }

    /// Returns the rule comments that a listing has to show, by chain.
    pub(super) fn expected_comments(&self) -> Vec<(Chain, Vec<String>)> {
        let comments =
            |chain: &Chain| self.rules(chain).into_iter().map(|rule| rule_comment(&rule.name)).collect();
        self.chains().map(|chain| (chain.clone(), comments(&chain))).collect()
    }

    /// Returns the script of one transaction that brings the table to the wanted state from any state: it
    /// creates missing sets, never empties existing ones, and replaces all rules.
    pub(super) fn script(&self) -> String {
        let mut text = String::with_capacity(8 << 10);
        // Writing to a String cannot fail.
        let _ = writeln!(text, "add table inet {TABLE}");
        for name in COUNTERS {
            let _ = writeln!(text, "add counter inet {TABLE} {name}");
        }
        for place in self.kernel_sets() {
            // The kernel would walk each set every second. Expired elements match nothing, but they count for a size.
            let size =
                self.set_size.map_or_else(|| format!(" {COLLECTION}"), |size| format!(" size {size};"));
            let _ = writeln!(text, "add set inet {TABLE} {place} {{ {}{size} }}", place.set.declaration());
        }
        for (name, declaration) in MANAGEMENT_SETS {
            let _ = writeln!(
                text,
                "add set inet {TABLE} {name} {{ {declaration} size {MAX_MANAGEMENT_CONNECTIONS}; }}"
            );
        }
        for (name, declaration) in dynamic_sets(self.remembered_sources) {
            let _ = writeln!(text, "add set inet {TABLE} {name} {{ {declaration} }}");
        }
        for chain in self.chains() {
            Self::add_chain(&chain, &mut text);
        }
        for chain in self.chains() {
            self.replace_rules(&chain, &mut text);
        }
        // A chain can be deleted only after the jumps to it.
        for chain in self
            .optional_chains()
            .into_iter()
            .filter(|(_, is_needed)| !is_needed)
            .flat_map(|(chains, _)| chains)
        {
            // Deleting a chain that does not exist is an error, so it is added first.
            Self::add_chain(chain, &mut text);
            let _ = writeln!(text, "flush chain inet {TABLE} {}", chain.name);
            let _ = writeln!(text, "delete chain inet {TABLE} {}", chain.name);
        }
        text
    }

    /// Returns the script that removes unused shards and on-demand sets. It goes after [`Self::script`].
    pub(super) fn removal_script(
        unsharded: impl IntoIterator<Item = Set>,
        unused: impl IntoIterator<Item = Set>,
    ) -> String {
        let mut text = String::new();
        for set in unsharded {
            for Chain { name, .. } in shard_chains(set) {
                // Perhaps only the shard's set exists, so the chain is added before it is deleted.
                let _ = writeln!(text, "add chain inet {TABLE} {name}");
                let _ = writeln!(text, "flush chain inet {TABLE} {name}\ndelete chain inet {TABLE} {name}");
            }
            for place in shards_of(set) {
                let _ =
                    writeln!(text, "add set inet {TABLE} {place} {{ {} {COLLECTION} }}", set.declaration());
                let _ = writeln!(text, "delete set inet {TABLE} {place}");
            }
        }
        for set in unused {
            let _ = writeln!(text, "delete set inet {TABLE} {}", set.name());
        }
        text
    }

    /// Returns the script that changes a complete table with the rules of `before`. Another rate of throttled sources
    /// resets the rates used so far.
    pub(super) fn update_script(&self, before: &Self) -> String {
        let (throttle_per_minute, idle_sets) = (before.throttle_per_minute, before.idle_sets.clone());
        if (Self { throttle_per_minute, idle_sets, ..self.clone() }) != *before {
            return self.script();
        }
        let mut text = String::new();
        for chain in self.chains().filter(|chain| self.rules(chain) != before.rules(chain)) {
            self.replace_rules(&chain, &mut text);
        }
        if self.throttle_per_minute != throttle_per_minute {
            for set in ["rate4", "rate6", "retry_rate4", "retry_rate6"] {
                let _ = writeln!(text, "flush set inet {TABLE} {set}");
            }
        }
        text
    }

    fn add_chain(chain: &Chain, text: &mut String) {
        let _ = match chain.hook {
            Some((hook, priority)) => writeln!(
                text,
                "add chain inet {TABLE} {} {{ type filter hook {hook} priority {priority}; policy accept; }}",
                chain.name
            ),
            None => writeln!(text, "add chain inet {TABLE} {}", chain.name),
        };
    }

    fn replace_rules(&self, chain: &Chain, text: &mut String) {
        let _ = writeln!(text, "flush chain inet {TABLE} {}", chain.name);
        for Rule { name, statement } in self.rules(chain) {
            let _ = writeln!(
                text,
                "add rule inet {TABLE} {} {statement} comment \"{}\"",
                chain.name,
                rule_comment(&name)
            );
        }
    }
}

/// Returns the sets that can be idle. The first block or throttle must not wait for a new rule.
pub(super) fn optional_lookups(sharded: &ShardedSets) -> impl Iterator<Item = Set> {
    Set::ALWAYS.iter().filter(|set| set.verb() == Verb::Shield).chain(&sharded.0).copied()
}

/// Returns the kernel's number of a hook of the inet family (linux/netfilter.h).
pub(super) fn hook_number(hook: &str) -> u32 {
    match hook {
        "prerouting" => 0,
        "input" => 1,
        "forward" => 2,
        "output" => 3,
        _ => 4,
    }
}

pub(super) fn rule_comment(name: &str) -> String {
    format!("netguard {SCHEMA}: {name}")
}

/// Whether a rule's comment has another schema number.
pub(super) fn has_other_schema(comment: &str) -> bool {
    let schema = comment.strip_prefix("netguard ").and_then(|rest| rest.split_once(": "));
    schema.is_some_and(|(schema, _)| schema != SCHEMA.to_string())
}

/// Returns the flood set that a rule looks up, according to the rule's comment.
pub(super) fn flood_set_of_comment(comment: &str) -> Option<Set> {
    let (_, name) = comment.strip_prefix("netguard ")?.split_once(": ")?;
    Set::from_name(name.rsplit_once(' ')?.0).filter(Set::is_for_floods)
}

/// Returns the throttle rate in a rule's comment, of any schema, if it is the rule with the rate.
pub(super) fn rate_of_comment(comment: &str) -> Option<u32> {
    let (_, name) = comment.strip_prefix("netguard ")?.split_once(": ")?;
    name.strip_prefix("rate4 ")?.strip_suffix("/minute")?.parse().ok()
}

#[cfg(test)]
mod tests;
