//! Rules that limit the new connections of throttled sources.

use super::{
    RulesetConfig,
    rule::Rules,
    rules::{LOOPBACK, OPEN_TCP, TCP},
};
use crate::backend::limits::{FIRST_ATTEMPT_DIVISOR, SERVED_BURST, SERVED_PER_MINUTE, THROTTLE_BURST};

/// Protocols with ports except TCP: UDP, UDP-Lite, SCTP and DCCP.
const PORTS: &str = "meta l4proto { 17, 136, 132, 33 }";
/// Protocols without ports except ICMP and ICMPv6.
const PORTLESS: &str = "meta l4proto != { 6, 17, 136, 132, 33, 1, 58 }";

/// Returns the statement that lets a source's packets pass up to a rate.
fn within_rate(set: &str, per_minute: u32, burst: u32) -> String {
    format!("update @{set} {{ $source limit rate {per_minute}/minute burst {burst} packets }} return")
}

impl RulesetConfig {
    pub(super) fn throttle_rules(&self) -> Rules {
        let rate = self.throttle_per_minute;
        let served = within_rate("served_rate$v", SERVED_PER_MINUTE, SERVED_BURST);
        let repeated = within_rate("retry_rate$v", rate, THROTTLE_BURST);
        let first = within_rate("rate$v", rate.div_ceil(FIRST_ATTEMPT_DIVISOR), THROTTLE_BURST);
        Rules::default()
            .rule("own traffic", format!("iif {LOOPBACK} accept"))
            // NULL, FIN and XMAS probes: every segment of a connection has SYN, RST or ACK (RFC 9293 section
            // 3.10.7).
            .rule(
                "tcp probes",
                format!("{TCP} tcp flags & (syn | rst | ack) == 0x0 counter name \"throttled\" drop"),
            )
            .rule("tcp existing", format!("{TCP} {OPEN_TCP} return"))
            .rule("served$v", format!("{TCP} $source . th dport @served$v {served}"))
            .rule("retry$v", format!("{TCP} $ip saddr . th sport . th dport @dropped_syn$v {repeated}"))
            .rule(
                "icmp replies",
                "icmp type != { echo-request, timestamp-request, info-request, address-mask-request, router-solicitation } return",
            )
            .rule("icmpv6 replies", "icmpv6 type != echo-request return")
            .rule(
                "existing$v",
                format!("{PORTS} $ip saddr . meta l4proto . th sport . th dport @sent$v return"),
            )
            .rule("existing$v other", format!("{PORTLESS} $ip saddr . meta l4proto @sent$v_other return"))
            .rule(format!("rate$v {rate}/minute"), first)
            .rule(
                "dropped syn$v",
                format!("{TCP} add @dropped_syn$v {{ $ip saddr . th sport . th dport }}"),
            )
            .rule("over rate", "counter name \"throttled\" drop")
    }

    /// Returns the rules that record what was sent to throttled sources, so that their replies are recognised.
    pub(super) fn record_sent_rules() -> Rules {
        Rules::default()
            .rule(
                "sent$v",
                format!("{PORTS} update @sent$v {{ $ip daddr . meta l4proto . th dport . th sport }}"),
            )
            .rule("sent$v other", format!("{PORTLESS} update @sent$v_other {{ $ip daddr . meta l4proto }}"))
    }
}
