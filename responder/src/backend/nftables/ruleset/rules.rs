//! The rules of each chain: to and through this host, and those that end the packets of blocked sources.

use super::{
    Chain, RulesetConfig,
    rule::Rules,
    set_matches::{BLOCKED, SCOPED, SENT_TO_THROTTLED, THROTTLED},
};
use crate::{
    backend::{Log, Refusal},
    probe::{SOURCE4, SOURCE6},
};
use std::net::IpAddr;

pub(super) const OPEN_TCP: &str = "tcp flags & (syn | ack) != syn";
pub(super) const NEW_TCP: &str = "tcp flags & (syn | ack) == syn";
/// Data on an open connection. The kernel sends data only after a handshake, which no spoofed packet
/// completes. (Conntrack's ESTABLISHED state would also accept a repeated SYN.)
const DATA: &str = "tcp flags & (syn | rst | psh | ack) == psh | ack";
/// Protocols are matched by number, because nft looks up names in /etc/protocols, which small images lack.
pub(super) const TCP: &str = "meta l4proto 6";
const UDP: &str = "meta l4proto 17";
/// Packets to a shielded service.
pub(super) const TO_SHIELDED: &str = "$ip daddr . meta l4proto . th dport @shield$v";

impl RulesetConfig {
    /// Returns the rules of a chain in order.
    pub(super) fn rules(&self, chain: &Chain) -> Rules {
        match chain.name.as_ref() {
            "input" => self.input_rules(),
            "forward" => self.forward_rules(),
            "output" => self.output_rules(),
            "sources" => self.lookup_rules(BLOCKED).rules(self.lookup_rules(THROTTLED)),
            "decoys" => self.decoy_rules("").rule("sources", "jump sources"),
            "scoped" => self.scoped_rules(),
            "stop_scoped" => self.stop_rules(Refusal::Drop),
            "loopback" => Rules::default()
                .rule("own traffic4", format!("ip saddr != {SOURCE4} accept"))
                .rule("own traffic6", format!("ip6 saddr != {SOURCE6} accept")),
            "probes" => Rules::default()
                .rule("probed4", "meta nfproto ipv4 counter name \"probed4\" drop")
                .rule("probed6", "counter name \"probed6\" drop"),
            "stop" => self.stop_rules(self.treatment.action),
            "throttle" => self.throttle_rules(),
            "record_sent" => Self::record_sent_rules(),
            "udp_challenge" => Self::udp_challenge_rules(),
            "udp_admit" => Self::udp_admit_rules(),
            "udp_rate" => Self::udp_rate_rules(),
            "syn_proxy" => self.syn_proxy_rules(),
            "untrack" => Self::untrack_rules(),
            "untrack_output" => Self::untrack_output_rules(),
            "record_queries" => Self::record_queries_rules(),
            "unsolicited" => Self::unsolicited_rules(),
            "icmp_rate" => Self::icmp_rate_rules(),
            "connection_rate" => Self::connection_rate_rules(),
            "fragment_rate" => Self::fragment_rate_rules(),
            "fragments" => self.fragment_rules(),
            _ => Self::shard_rule(chain),
        }
    }

    fn input_rules(&self) -> Rules {
        let sources = if self.treatment.decoys.is_empty() { "sources" } else { "decoys" };
        Rules::default()
            .rule("own traffic", "iifname \"lo\" jump loopback")
            // Comes before any rule that can drop. It matches open connections only, never new ones.
            .rule("management$v", format!("{OPEN_TCP} $ip saddr . th sport @management$v accept"))
            .rule(sources, format!("jump {sources}"))
            .rules(self.flood_rules())
            .rule("shield$v", format!("{NEW_TCP} {TO_SHIELDED} counter name \"shielded\""))
            .rule("datagrams$v", format!("{UDP} {TO_SHIELDED} jump udp_challenge"))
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

    fn scoped_rules(&self) -> Rules {
        Rules::default()
            .rule("without ports", "meta l4proto != { 6, 17 } accept")
            .rule("own traffic", "iifname \"lo\" jump loopback")
            .rule("management$v", format!("{OPEN_TCP} $ip saddr . th sport @management$v accept"))
            .rules(self.decoy_rules("fib daddr type local "))
            .rules(self.lookup_rules(SCOPED))
    }

    fn forward_rules(&self) -> Rules {
        Rules::default()
            .rule("sources", "jump sources")
            .rules(self.sent_packet_rules())
            .rules(self.flood_rules())
            .rule("datagrams$v", format!("{UDP} {TO_SHIELDED} jump udp_challenge"))
            .rule("shield$v", format!("{TCP} {TO_SHIELDED} jump syn_proxy"))
    }

    fn output_rules(&self) -> Rules {
        Rules::default().rule("own traffic", "oifname \"lo\" accept").rules(self.sent_packet_rules())
    }

    /// Returns the rules that remember what was sent, so that replies and proven sources are recognised. A
    /// destination that is sent data has completed a handshake, and the port that sends it is a service that
    /// it uses.
    fn sent_packet_rules(&self) -> Rules {
        Rules::default()
            .rule("proven$v", format!("{DATA} update @proven$v {{ $destination }}"))
            .rule("served$v", format!("{DATA} update @served$v {{ $destination . th sport }}"))
            .rules(self.lookup_rules(SENT_TO_THROTTLED))
            .rules(self.query_recording_rules())
    }

    /// Returns the rules that end blocked packets.
    fn stop_rules(&self, action: Refusal) -> Rules {
        const COUNTED: &str = "counter name \"blocked\"";
        let mut rules = Rules::default().rule("probes", "iifname \"lo\" goto probes");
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
