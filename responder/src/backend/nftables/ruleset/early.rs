//! Rules that shield services whose destination this host translates: NodePorts, the addresses of load
//! balancers, and ports that Docker publishes.
//!
//! `input` and `forward` see only the translated destination. So a host that forwards packets filters them before
//! DNAT too. It cannot know there which of them will be translated, which has three consequences:
//! * A packet that is not translated passes both stages, so each stage counts its own rates.
//! * A reply to a masqueraded query does not have its final port yet, and is recognised by its source alone.
//! * A SYN is only noted. `forward` challenges it, unless it has gone to this host or to `synproxy`, which both
//!   answer without a delay. `synproxy` cannot answer for a translated destination: each packet of the handshake
//!   could be translated to another pod.

use super::{
    RulesetConfig,
    rule::Rules,
    rules::{LOOPBACK, NEW_TCP, OPEN_TCP, TO_SHIELDED, UDP},
    stage::Stage,
};

impl RulesetConfig {
    /// Whether packets are filtered before DNAT.
    pub(super) fn filters_early(&self) -> bool {
        self.forwards && (self.has_shields() || !self.flood_sets.is_empty())
    }

    pub(super) fn early_rules(&self) -> Rules {
        if !self.filters_early() {
            return Rules::default();
        }
        let note = "$source != @proven$v update @shielded_syn$v { $ip saddr . th sport }";
        let shields = Rules::default()
            .rule("datagrams$v", format!("{UDP} {TO_SHIELDED} jump early_udp_challenge"))
            .rule("note syn$v", format!("{NEW_TCP} {TO_SHIELDED} {note}"));
        Rules::default()
            .rule("own traffic", format!("iif {LOOPBACK} return"))
            .rule("management$v", format!("{OPEN_TCP} $ip saddr . th sport @management$v return"))
            // Address translation reassembles them first. Fragments that arrive here are left to the later stage.
            .rule("fragments4", "ip frag-off & 0x3fff != 0x0 return")
            .rule("fragments6", "exthdr frag exists return")
            .rules(self.flood_rules(Stage::Early))
            .rules_if(self.has_shields(), shields)
    }

    /// Returns the rules for noted SYNs. A client repeats its dropped SYN after a second (RFC 6298 section 2.1). A
    /// forged source that repeats too is held to the rate of one client.
    pub(super) fn syn_challenge_rules() -> Rules {
        Rules::default().rule("challenge", "jump udp_challenge").rule("rate", "goto connection_rate")
    }
}
