//! Rules that let `synproxy` complete handshakes for shielded services behind this host. They are the only ones
//! that need connection tracking.
//!
//! SYNs are tracked, since DNAT skips those that are not. The kernel stores a connection only once its first packet
//! has left, so a SYN that `synproxy` answers takes no place in the table.

use super::{RulesetConfig, rule::Rules, rules::TO_SHIELDED};

const BARE_ACK: &str = "tcp flags & (fin | syn | rst | psh | ack) == ack";
const ANSWER: &str = "counter name \"proxied\" synproxy mss 1460 wscale 7 timestamp sack-perm";

impl RulesetConfig {
    /// Returns the rules for packets forwarded to a shielded service. A source that recently completed a
    /// handshake passes; any other has to answer a SYN cookie first.
    pub(super) fn syn_proxy_rules(&self) -> Rules {
        if !self.synproxy {
            return Rules::default();
        }
        Rules::default()
            .rule("proven$v", "$source @proven$v return")
            .rule("translated", "ct status dnat return")
            // The client's ACK is new with nf_conntrack_tcp_loose=1 (the kernel's default), and invalid without.
            .rule("handshake", format!("ct state new,invalid,untracked {ANSWER}"))
            .rule("stray", "ct state invalid drop")
    }

    /// Returns the rules for the ACK by which `synproxy` completes the handshake with the service.
    ///
    /// If it were tracked, the kernel would shift its timestamp echo a second time; a service on Linux 6.15 or
    /// later would refuse it (TSEcrRejected) and wait a second before it tries again. Measured on 6.18: 1,020
    /// ms per new client with tracking, 0.3 ms without. No other program sends such a segment from an address
    /// that is not this host's.
    pub(super) fn untrack_output_rules() -> Rules {
        Rules::default()
            .rule("own handshake$v", format!("{BARE_ACK} {TO_SHIELDED} fib saddr type != local notrack"))
    }
}
