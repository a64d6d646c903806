//! Rules that look up a packet's address in the decision sets, including sharded ones.

use super::{Chain, RulesetConfig, rule::Rules};
use crate::backend::nftables::{
    sets::Set,
    shards::{KernelSet, shard_expression, shards_of},
};
use netguard_core::{
    decision::{Ports, Verb},
    exposed::Endpoint,
};
use std::collections::BTreeSet;

/// How packets from or to the elements of a verb's sets are handled.
#[derive(Debug, Clone, Copy)]
pub(super) struct SetMatch {
    verb: Verb,
    is_scoped: bool,
    /// The group of ports whose chain has the rules.
    group: Option<Ports>,
    /// Prefix of the rules' names.
    name: &'static str,
    /// Spares packets the lookup if its result would not matter.
    condition: &'static str,
    address: &'static str,
    statement: &'static str,
    /// Suffix of the names of the shards' chains.
    suffix: &'static str,
}

pub(super) const SENT_TO_THROTTLED: SetMatch = SetMatch {
    verb: Verb::Throttle,
    is_scoped: false,
    group: None,
    name: "sent to ",
    condition: "meta l4proto != 6 ",
    address: "daddr",
    statement: "jump record_sent",
    suffix: "_sent",
};
pub(super) const BLOCKED: SetMatch = SetMatch {
    verb: Verb::Block,
    is_scoped: false,
    group: None,
    name: "",
    condition: "",
    address: "saddr",
    statement: "goto stop",
    suffix: "",
};
pub(super) const THROTTLED: SetMatch = SetMatch {
    verb: Verb::Throttle,
    is_scoped: false,
    group: None,
    name: "",
    condition: "",
    address: "saddr",
    statement: "jump throttle",
    suffix: "",
};

pub(super) const SCOPED: SetMatch = SetMatch { is_scoped: true, statement: "goto stop_scoped", ..BLOCKED };

pub(super) const OUTGOING: SetMatch =
    SetMatch { address: "daddr", statement: "goto stop_outgoing", ..SCOPED };

impl SetMatch {
    pub(super) const fn of_group(group: Ports) -> Self {
        Self { group: Some(group), ..SCOPED }
    }

    fn applies_to(self, set: Set) -> bool {
        (self.verb, self.is_scoped) == (set.verb(), set.ports.is_some())
            && set.is_outgoing() == (self.is_scoped && self.address == OUTGOING.address)
    }

    /// Returns the name of a shard's chain.
    fn shard_chain(self, place: KernelSet) -> String {
        format!("{place}{}", self.suffix)
    }
}

/// Returns the chains of a set's shards.
pub(super) fn shard_chains(set: Set) -> impl Iterator<Item = Chain> {
    let matched = [BLOCKED, SCOPED, OUTGOING, THROTTLED, SENT_TO_THROTTLED]
        .into_iter()
        .filter(move |matched| matched.applies_to(set));
    matched.flat_map(move |matched| {
        shards_of(set).map(move |place| Chain { name: matched.shard_chain(place).into(), hook: None })
    })
}

/// Returns the matches for the node ports among some endpoints, and for those with an address of one IP version.
fn destination_matches(endpoints: &BTreeSet<Endpoint>, is_ipv4: bool) -> Vec<String> {
    let (mut node_ports, mut addressed) = (Vec::new(), Vec::new());
    for Endpoint { address, port } in endpoints {
        match address {
            None => node_ports.push(port.to_string()),
            Some(address) if address.is_ipv4() == is_ipv4 => addressed.push(format!("{address} . {port}")),
            Some(_) => {}
        }
    }
    let with_address = if is_ipv4 { "ip daddr . th dport" } else { "ip6 daddr . th dport" };
    [("th dport", node_ports), (with_address, addressed)]
        .into_iter()
        .filter(|(_, elements)| !elements.is_empty())
        .map(|(fields, elements)| format!("{fields} {{ {} }} ", elements.join(", ")))
        .collect()
}

impl RulesetConfig {
    /// Returns the sets for decisions with this verb; sets of single addresses come first.
    fn sets_of_verb(&self, verb: Verb) -> impl Iterator<Item = Set> {
        let always = Set::ALWAYS.iter().copied();
        always.chain(self.on_demand_sets.iter().copied()).filter(move |set| set.verb() == verb)
    }

    /// Returns one rule for each set of a verb, which handles packets whose `address` is in the set. A
    /// sharded set has a second rule, which jumps to the chain of the address' shard; the set itself is then
    /// empty, and loses its rule once it is idle.
    pub(super) fn lookup_rules(&self, matched: SetMatch) -> Rules {
        self.family_lookup_rules(matched, true).rules(self.family_lookup_rules(matched, false))
    }

    /// Returns those of [`Self::lookup_rules`] that are for one IP version.
    pub(super) fn family_lookup_rules(&self, matched: SetMatch, is_ipv4: bool) -> Rules {
        let mut rules = Rules::default();
        for set in
            self.sets_of_verb(matched.verb).filter(|set| matched.applies_to(*set) && set.is_ipv4() == is_ipv4)
        {
            if set.ports.filter(|ports| Ports::GROUPS.contains(ports)) != matched.group {
                continue;
            }
            let ports = set
                .ports
                .filter(|ports| matches!(ports, Ports::One(_)))
                .map(|it| format!("th dport {{ {} }} ", it.list()))
                .unwrap_or_default();
            rules = rules.rules(self.set_lookup_rules(set, matched, matched.name, &ports));
        }
        rules
    }

    /// Returns the rules that close the further endpoints of Services to the sources of scoped blocks.
    pub(super) fn service_lookup_rules(&self) -> Rules {
        let mut rules = Rules::default();
        for set in self.sets_of_verb(Verb::Block).filter(|set| SCOPED.applies_to(*set)) {
            let endpoints = set.ports.map(|scope| self.services.further_endpoints(scope)).unwrap_or_default();
            for destinations in destination_matches(&endpoints, set.is_ipv4()) {
                // A listing is compared by the names of its rules, which are too short for all endpoints.
                let name = format!("{:08x} ", crc32c::crc32c(destinations.as_bytes()));
                rules = rules.rules(self.set_lookup_rules(set, SCOPED, &name, &destinations));
            }
        }
        rules
    }

    /// Returns the rules for one set. Their names begin with `name`, and they apply only to `destinations`.
    fn set_lookup_rules(&self, set: Set, matched: SetMatch, name: &str, destinations: &str) -> Rules {
        let SetMatch { condition, address, statement, .. } = matched;
        let mut rules = Rules::default();
        if !self.idle_sets.contains(&set) {
            rules = rules.rule(
                format!("{name}{}", set.name()),
                format!("{condition}{destinations}{} {statement}", KernelSet::unsharded(set).lookup(address)),
            );
        }
        if self.sharded.contains(set) {
            let jumps: Vec<String> = shards_of(set)
                .enumerate()
                .map(|(number, place)| format!("{number} : jump {}", matched.shard_chain(place)))
                .collect();
            rules = rules.rule(
                format!("{name}{} in shards", set.name()),
                format!(
                    "{condition}{destinations}{} vmap {{ {} }}",
                    shard_expression(set, address),
                    jumps.join(", ")
                ),
            );
        }
        rules
    }

    /// Returns the chains of all shards.
    pub(super) fn all_shard_chains(&self) -> impl Iterator<Item = Chain> + '_ {
        self.sharded.0.iter().flat_map(|set| shard_chains(*set))
    }

    /// Returns the rule of a shard's chain.
    pub(super) fn shard_rule(chain: &Chain) -> Rules {
        let found =
            [BLOCKED, SCOPED, OUTGOING, THROTTLED, SENT_TO_THROTTLED].into_iter().find_map(|matched| {
                let place = KernelSet::from_name(chain.name.strip_suffix(matched.suffix)?)?;
                (place.shard.is_some() && matched.applies_to(place.set)).then_some((matched, place))
            });
        found.map_or_else(Rules::default, |(matched, place)| {
            Rules::default()
                .rule(place.to_string(), format!("{} {}", place.lookup(matched.address), matched.statement))
        })
    }
}
