//! Rules for packets to, through and from this host, and those that end the packets of blocked sources.

use super::{NEW_TCP, PROBES, Rule, RulesetConfig, floods, in_set, in_set_uncounted, syn_challenge};
use crate::{
    backend::{Refusal, iptables::sets::Family},
    probe::{SOURCE4, SOURCE6},
};
use netguard_core::{decision::Ports, exposed::Endpoint};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

const OPEN_TCP: &str = "-p tcp -m tcp ! --tcp-flags SYN,ACK SYN";
/// Data on an open connection. The kernel sends data only after a completed handshake.
const DATA: &str = "-p tcp -m tcp --tcp-flags SYN,RST,PSH,ACK PSH,ACK";

impl RulesetConfig {
    pub(super) fn input_rules(&self, family: Family) -> Vec<Rule> {
        let f = family.digit();
        let shielded = format!("{NEW_TCP} {}", in_set(&format!("shield{f}"), "dst,dst"));
        let sources = if self.treatment.decoys.is_empty() { "SOURCES" } else { "DECOYS" };
        let mut rules = vec![loopback_rule(family)];
        rules.push(Rule::new("sources", "", &format!("-j NETGUARD-{sources}")));
        rules.extend((!self.floods.is_empty()).then(|| management_rule(family)));
        rules.extend(self.flood_rules(family));
        rules.extend([Rule::new("shield", &shielded, ""), datagram_rule(family)]);
        rules
    }

    /// Returns the rules that exempt packets to decoys from blocks and throttles. Shields still apply to them.
    pub(super) fn decoy_rules(&self, family: Family) -> Vec<Rule> {
        self.open_endpoints(family, "").chain([Rule::new("sources", "", "-j NETGUARD-SOURCES")]).collect()
    }

    fn open_endpoints(&self, family: Family, condition: &'static str) -> impl Iterator<Item = Rule> {
        self.treatment.decoys.iter().filter_map(move |decoy| {
            let address = match decoy.address {
                Some(address) if Family::of(address.is_ipv4()) != family => return None,
                Some(address) => format!("-d {address} "),
                None => String::new(),
            };
            let matches = format!("{address}-p tcp -m tcp --dport {}{condition}", decoy.port);
            Some(Rule::new(&format!("decoy {decoy}"), &matches, "-j RETURN"))
        })
    }

    pub(super) fn scoped_rules(&self, family: Family) -> Vec<Rule> {
        let mut rules = vec![loopback_rule(family)];
        rules.extend(self.open_endpoints(family, " -m addrtype --dst-type LOCAL"));
        for set in self.scoped.iter().filter(|set| set.family == family && set.ports != Some(Ports::Outgoing))
        {
            let (name, ports) = (set.name(), set.ports.map(Ports::list).unwrap_or_default());
            rules.extend(["tcp", "udp"].map(|protocol| {
                let matches =
                    format!("-p {protocol} -m multiport --dports {ports} -m set --match-set {name} src");
                Rule::new(&format!("{name} {protocol}"), &matches, "-g NETGUARD-STOP-SCOPED")
            }));
            let endpoints = set.ports.map(|scope| self.services.further_endpoints(scope)).unwrap_or_default();
            rules.extend(service_rules(&name, &endpoints, family));
        }
        rules
    }

    pub(super) fn forward_rules(&self, family: Family) -> Vec<Rule> {
        let mut rules = vec![Rule::new("sources", "", "-j NETGUARD-FWD-SOURCES")];
        rules.extend(self.outgoing_rules(family));
        rules.extend(sent_data_rules(family));
        rules.extend(self.query_recording_rules(family));
        rules.extend(self.flood_rules(family));
        rules.push(datagram_rule(family));
        if self.synproxy {
            let shielded =
                format!("-p tcp {}", in_set_uncounted(&format!("shield{}", family.digit()), "dst,dst"));
            rules.push(Rule::new("shield", &shielded, "-j NETGUARD-SYNPROXY"));
        }
        rules.extend(self.filters_early.then(|| syn_challenge::noted_syn_rule(family)));
        rules.extend(sent_to_throttled_rules(family));
        rules
    }

    pub(super) fn output_rules(&self, family: Family) -> Vec<Rule> {
        let mut rules = vec![Rule::new("own traffic", "-o lo", "-j RETURN")];
        rules.extend(self.outgoing_rules(family));
        rules.extend(sent_data_rules(family));
        rules.extend(self.query_recording_rules(family));
        rules.extend(sent_to_throttled_rules(family));
        rules
    }

    /// Returns the rules that end blocked packets.
    pub(super) fn stop_rules(&self, action: Refusal, family: Family) -> Vec<Rule> {
        // Only probes come from loopback to this chain. They are dropped without being logged or answered.
        let mut rules = vec![Rule::new(PROBES, "-i lo", "-j DROP")];
        if let Some(log) = &self.treatment.log {
            rules.push(Rule::new(
                &format!("log {}/s {}", log.per_second, log.prefix),
                &format!("-m limit --limit {0}/second --limit-burst {0}", log.per_second),
                &format!("-j LOG --log-prefix \"{}\"", log.prefix),
            ));
        }
        match action {
            Refusal::Drop => rules.push(Rule::new("blocked", "", "-j DROP")),
            Refusal::Reject => {
                let prohibited = match family {
                    Family::V4 => "icmp-admin-prohibited",
                    Family::V6 => "icmp6-adm-prohibited",
                };
                rules.push(Rule::new("blocked tcp", "-p tcp", "-j REJECT --reject-with tcp-reset"));
                rules.push(Rule::new("blocked", "", &format!("-j REJECT --reject-with {prohibited}")));
            }
        }
        rules
    }

    /// Returns the rules that stop what this host and those behind it begin.
    fn outgoing_rules(&self, family: Family) -> impl Iterator<Item = Rule> {
        let sets =
            self.scoped.iter().filter(move |set| set.family == family && set.ports == Some(Ports::Outgoing));
        sets.map(|set| set.name()).flat_map(|name| {
            [("tcp", NEW_TCP), ("others", "! -p tcp")].map(|(packets, matches)| {
                Rule::new(
                    &format!("{name} {packets}"),
                    &format!("{matches} -m set --match-set {name} dst"),
                    "-j DROP",
                )
            })
        })
    }

    pub(super) fn flood_rules(&self, family: Family) -> impl Iterator<Item = Rule> {
        self.floods.iter().copied().filter(move |set| set.family == family).flat_map(floods::flood_rules)
    }

    fn query_recording_rules(&self, family: Family) -> impl Iterator<Item = Rule> {
        let sets = self.floods.iter().copied().filter(move |set| set.family == family);
        sets.flat_map(floods::query_recording_rules)
    }
}

/// Returns the rules that close the further endpoints of Services to the sources in a set.
fn service_rules(set: &str, endpoints: &BTreeSet<Endpoint>, family: Family) -> Vec<Rule> {
    let mut by_address: BTreeMap<Option<IpAddr>, Vec<String>> = BTreeMap::new();
    for Endpoint { address, port } in endpoints {
        if address.is_none_or(|address| Family::of(address.is_ipv4()) == family) {
            by_address.entry(*address).or_default().push(port.to_string());
        }
    }
    let mut rules = Vec::new();
    for (address, ports) in by_address {
        let to = address.map(|address| format!("-d {address} ")).unwrap_or_default();
        for ports in ports.chunks(floods::MAX_PORTS_PER_RULE).map(|ports| ports.join(",")) {
            rules.extend(["tcp", "udp"].map(|protocol| {
                let matches =
                    format!("{to}-p {protocol} -m multiport --dports {ports} -m set --match-set {set} src");
                let place = address.map_or_else(|| "nodes".to_owned(), |address| address.to_string());
                Rule::new(&format!("{set} {protocol} {place} {ports}"), &matches, "-g NETGUARD-STOP-SCOPED")
            }));
        }
    }
    rules
}

pub(super) fn loopback_rule(family: Family) -> Rule {
    // Only the responder's own probes are filtered on loopback.
    let probe_source = match family {
        Family::V4 => format!("{SOURCE4}/32"),
        Family::V6 => format!("{SOURCE6}/128"),
    };
    Rule::new("own traffic", &format!("-i lo ! -s {probe_source}"), "-j RETURN")
}

/// Returns the rule that comes before any that can drop a segment of an open connection to this host.
pub(super) fn management_rule(family: Family) -> Rule {
    let endpoints = in_set(&format!("kept{}", family.digit()), "src,src");
    Rule::new("management", &format!("{OPEN_TCP} {endpoints}"), "-j RETURN")
}

/// Returns the rules that look up the source of a packet.
pub(super) fn source_rules(family: Family, if_blocked: &str) -> Vec<Rule> {
    let f = family.digit();
    let (throttle, throttle_net) = (format!("throttle{f}"), format!("throttle{f}-net"));
    vec![
        Rule::new("block", &in_set(&format!("block{f}"), "src"), if_blocked),
        Rule::new("block prefixes", &in_set(&format!("block{f}-net"), "src"), if_blocked),
        // No throttle limits these, and most packets are such.
        Rule::new("open tcp", "-p tcp -m tcp --tcp-flags ACK ACK", "-j RETURN"),
        Rule::new("throttle", &in_set_uncounted(&throttle, "src"), "-g NETGUARD-THROTTLE"),
        Rule::new("throttle prefixes", &in_set_uncounted(&throttle_net, "src"), "-g NETGUARD-THROTTLE"),
    ]
}

/// Returns the rule for datagrams to shielded services.
pub(super) fn datagram_rule(family: Family) -> Rule {
    let shielded = in_set_uncounted(&format!("shield{}", family.digit()), "dst,dst");
    Rule::new("datagrams", &format!("-p udp {shielded}"), "-j NETGUARD-UDP-CHALLENGE")
}

/// Returns the rules that remember proven sources and the services that they use.
fn sent_data_rules(family: Family) -> [Rule; 2] {
    let f = family.digit();
    [
        Rule::new("proven", DATA, &format!("-j SET --add-set netguard-proven{f} dst --exist")),
        Rule::new("served", DATA, &format!("-j SET --add-set netguard-served{f} dst,src --exist")),
    ]
}

/// Returns the rules that remember what was sent to throttled sources.
fn sent_to_throttled_rules(family: Family) -> [Rule; 2] {
    let f = family.digit();
    [
        ("sent to throttled", format!("throttle{f}")),
        ("sent to throttled prefixes", format!("throttle{f}-net")),
    ]
    .map(|(name, set)| {
        Rule::new(name, &format!("! -p tcp {}", in_set_uncounted(&set, "dst")), "-g NETGUARD-RECORD-SENT")
    })
}
