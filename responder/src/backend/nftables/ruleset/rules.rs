//! The rules of each chain: to and through this host, and those that end the packets of blocked sources.

use super::{
    Chain, RulesetConfig,
    rule::Rules,
    set_matches::{BLOCKED, OUTGOING, SCOPED, SENT_TO_THROTTLED, SetMatch, THROTTLED},
    stage::Stage,
};
use crate::{
    backend::{Log, Refusal, nftables::sets::Set},
    probe::{SOURCE4, SOURCE6},
};
use netguard_core::decision::{Ports, Verb};
use std::net::IpAddr;

/// The index of the loopback interface in every network namespace. It is faster to compare than the name.
pub(super) const LOOPBACK: u32 = 1;
pub(super) const OPEN_TCP: &str = "tcp flags & (syn | ack) != syn";
pub(super) const NEW_TCP: &str = "tcp flags & (syn | ack) == syn";
/// Data on an open connection. The kernel sends data only after a handshake, which no spoofed packet
/// completes. (Conntrack's ESTABLISHED state would also accept a repeated SYN.)
const DATA: &str = "tcp flags & (syn | rst | psh | ack) == psh | ack";
/// Protocols are matched by number, because nft looks up names in /etc/protocols, which small images lack.
pub(super) const TCP: &str = "meta l4proto 6";
pub(super) const UDP: &str = "meta l4proto 17";
/// Packets to a shielded service.
pub(super) const TO_SHIELDED: &str = "$ip daddr . meta l4proto . th dport @shield$v";

impl RulesetConfig {
    /// Returns the rules of a chain in order.
    pub(super) fn rules(&self, chain: &Chain) -> Rules {
        match chain.name.as_ref() {
            "input" => self.input_rules(),
            "forward" => self.forward_rules(),
            "output" => self.output_rules(),
            "sources6" => self.family_lookup_rules(BLOCKED, false).rules(self.last_throttle_lookups(false)),
            "decoys" => self.decoy_rules("").rules(self.last_source_rules()),
            "management" => Rules::default()
                .rule("forwarded", "meta oif != 0 return")
                .rule("management$v", "$ip saddr . th sport @management$v accept"),
            "record_served" => Self::record_served_rules(),
            "scoped" => self.scoped_rules(),
            "services" => self.scoped_exemption_rules().rules(self.service_lookup_rules()),
            "at_web" => self.lookup_rules(SetMatch::of_group(Ports::Web)),
            "at_mail" => self.lookup_rules(SetMatch::of_group(Ports::Mail)),
            "at_ssh" => self.lookup_rules(SetMatch::of_group(Ports::Ssh)),
            "stop_outgoing" => Rules::default()
                .rule("stopped$v", "update @stopped$v { $ip daddr }")
                .rule("drop", "counter name \"blocked\" drop"),
            "outgoing" => Rules::default()
                .rule("open tcp", format!("{OPEN_TCP} accept"))
                .rules(self.lookup_rules(OUTGOING)),
            "stop_scoped" => self.stop_rules(Refusal::Drop),
            "probes" => Rules::default()
                .rule("own traffic4", format!("ip saddr != {SOURCE4} accept"))
                .rule("own traffic6", format!("ip6 saddr != {SOURCE6} accept"))
                .rule("probed4", "meta nfproto ipv4 counter name \"probed4\" drop")
                .rule("probed6", "counter name \"probed6\" drop"),
            "stop" => self.stop_rules(self.treatment.action),
            "throttle" => self.throttle_rules(),
            "record_sent" => Self::record_sent_rules(),
            "udp_challenge" => Self::udp_challenge_rules(Stage::Late),
            "udp_admit" => Self::udp_admit_rules(Stage::Late),
            "udp_rate" => Self::udp_rate_rules(Stage::Late),
            "early" => self.early_rules(),
            "early_udp_challenge" => Self::udp_challenge_rules(Stage::Early),
            "early_udp_admit" => Self::udp_admit_rules(Stage::Early),
            "early_udp_rate" => Self::udp_rate_rules(Stage::Early),
            "early_unsolicited" => Self::unsolicited_rules(Stage::Early),
            "early_connection_rate" => Self::connection_rate_rules(Stage::Early),
            "syn_challenge" => Self::syn_challenge_rules(),
            "syn_proxy" => self.syn_proxy_rules(),
            "untrack_output" => Self::untrack_output_rules(),
            "record_queries" => Self::record_queries_rules(),
            "unsolicited" => Self::unsolicited_rules(Stage::Late),
            "icmp_rate" => Self::icmp_rate_rules(),
            "connection_rate" => Self::connection_rate_rules(Stage::Late),
            "fragment_rate" => Self::fragment_rate_rules(),
            "fragments" => self.fragment_rules(),
            _ => Self::shard_rule(chain),
        }
    }

    fn input_rules(&self) -> Rules {
        let has_further_rules = self.has_shields() || !self.flood_sets.is_empty();
        // Decoys are exempted before the lookup, which counts a packet as stopped.
        let sources = if !self.treatment.decoys.is_empty() {
            Rules::default().rule("decoys", "jump decoys")
        } else if has_further_rules {
            self.source_rules()
        } else {
            self.last_source_rules()
        };
        if !has_further_rules {
            return sources;
        }
        let shields = Rules::default()
            .rule("shield$v", format!("{NEW_TCP} {TO_SHIELDED} counter name \"shielded\""))
            .rule("datagrams$v", format!("{UDP} {TO_SHIELDED} jump udp_challenge"));
        sources
            .rules(Self::exemption_rules("accept"))
            .rules(self.flood_rules(Stage::Late))
            .rules_if(self.has_shields(), shields)
    }

    pub(super) fn has_shields(&self) -> bool {
        Set::ALWAYS.iter().any(|set| set.verb() == Verb::Shield && !self.idle_sets.contains(set))
    }

    /// Returns the rules for packets that no decision stops: those of open management connections, and those over loopback.
    fn exemption_rules(on_loopback: &str) -> Rules {
        Rules::default()
            .rule("management", format!("{OPEN_TCP} jump management"))
            .rule("own traffic", format!("iif {LOOPBACK} {on_loopback}"))
    }

    fn source_rules(&self) -> Rules {
        self.block_rules().rules(self.family_lookup_rules(THROTTLED, true))
    }

    /// Returns the same for the end of a chain.
    fn last_source_rules(&self) -> Rules {
        self.block_rules().rules(self.last_throttle_lookups(true))
    }

    fn block_rules(&self) -> Rules {
        self.family_lookup_rules(BLOCKED, true).rule("sources6", "meta nfproto ipv6 jump sources6")
    }

    /// Most packets belong to open TCP connections, which no throttle concerns.
    fn last_throttle_lookups(&self, is_ipv4: bool) -> Rules {
        Rules::default()
            .rule("open tcp", "tcp flags & ack == ack return")
            .rules(self.family_lookup_rules(THROTTLED, is_ipv4))
    }

    /// Returns the rules that exempt packets to decoys from blocks and throttles. Shields still apply to them.
    fn decoy_rules(&self, condition: &str) -> Rules {
        self.treatment.decoys.iter().fold(Rules::default(), |rules, decoy| {
            let address = match decoy.address {
                Some(IpAddr::V4(address)) => format!("ip daddr {address} "),
                Some(IpAddr::V6(address)) => format!("ip6 daddr {address} "),
                None => String::new(),
            };
            rules.rule(
                format!("decoy {decoy}"),
                format!("{address}tcp dport {} {condition}return", decoy.port),
            )
        })
    }

    /// Returns the rules for packets that no scoped block stops.
    fn scoped_exemption_rules(&self) -> Rules {
        Rules::default()
            .rule("without ports", "meta l4proto != 6 meta l4proto != 17 accept")
            .rules(self.decoy_rules("fib daddr type local "))
    }

    fn scoped_rules(&self) -> Rules {
        let jumps = Ports::GROUPS
            .iter()
            .flat_map(|group| group.numbers().iter().map(move |port| format!("{port} : jump at_{group}")));
        Rules::default()
            .rules_if(self.filters_early(), Rules::default().rule("shields", "jump early"))
            .rules(self.scoped_exemption_rules())
            .rule("groups", format!("th dport vmap {{ {} }}", Vec::from_iter(jumps).join(", ")))
            .rules(self.lookup_rules(SCOPED))
    }

    fn forward_rules(&self) -> Rules {
        let shields = Rules::default()
            .rule("datagrams$v", format!("{UDP} {TO_SHIELDED} jump udp_challenge"))
            .rule("shield$v", format!("{TCP} {TO_SHIELDED} jump syn_proxy"))
            .rule(
                "noted syn$v",
                format!("{NEW_TCP} $ip saddr . th sport @shielded_syn$v jump syn_challenge"),
            );
        self.source_rules()
            .rules(self.sent_packet_rules("jump"))
            .rules(self.flood_rules(Stage::Late))
            .rules_if(self.has_shields(), shields)
    }

    fn output_rules(&self) -> Rules {
        Rules::default()
            .rule("own traffic", format!("oif {LOOPBACK} accept"))
            .rules(self.sent_packet_rules("goto"))
    }

    /// Returns the rules that remember what was sent, so that replies and proven sources are recognised. Only the
    /// first one concerns TCP data, so `verdict` may be `goto` if no other rules follow.
    fn sent_packet_rules(&self, verdict: &str) -> Rules {
        Rules::default()
            .rule("data", format!("{DATA} {verdict} record_served"))
            .rules(self.lookup_rules(SENT_TO_THROTTLED))
            .rules(self.query_recording_rules())
    }

    /// Returns the rules for sent data. Its destination has completed a handshake, and the port that sends it is a
    /// service that the destination uses.
    fn record_served_rules() -> Rules {
        Rules::default()
            .rule("recorded$v", "$destination . th sport @just_served$v return")
            .rule("proven$v", "update @proven$v { $destination }")
            .rule("served$v", "update @served$v { $destination . th sport }")
            .rule("just served$v", "add @just_served$v { $destination . th sport }")
    }

    /// Returns the rules that end blocked packets.
    fn stop_rules(&self, action: Refusal) -> Rules {
        const COUNTED: &str = "counter name \"blocked\"";
        // A full set ends the rule that updates it, so that one must not be the rule that drops.
        let mut rules =
            Self::exemption_rules("goto probes").rule("stopped$v", "update @stopped$v { $ip saddr }");
        if let Some(Log { prefix, per_second }) = &self.treatment.log {
            rules = rules.rule(
                format!("log {per_second}/second {prefix}"),
                format!("limit rate {per_second}/second burst {per_second} packets log prefix \"{prefix}\""),
            );
        }
        match action {
            Refusal::Drop => rules.rule("drop", format!("{COUNTED} drop")),
            Refusal::Reject => rules
                .rule("reset", format!("{TCP} {COUNTED} reject with tcp reset"))
                .rule("reject", format!("{COUNTED} reject with icmpx type admin-prohibited")),
        }
    }
}
