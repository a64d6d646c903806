//! Rules for datagrams to shielded services: a source is admitted when it repeats a dropped first datagram.
//!
//! A datagram does not prove that its source is real, but a client whose first datagram is dropped sends
//! another one. A flood from random sources hardly ever repeats a source while it is remembered. If a flood
//! repeats a single spoofed source, `udp_rate` limits it.

use super::{RulesetConfig, rule::Rules, stage::Stage};
use crate::backend::limits::{DATAGRAMS_PER_SOURCE, UNCHECKED_PER_SECOND};

/// Drops and counts a packet to a shielded service.
pub(super) const DROP: &str = "counter name \"shielded\" drop";

/// Returns the statement that drops a source's packets above a rate.
pub(super) fn drop_over_rate(set: &str, per_second: u32, burst: u32) -> String {
    format!("update @{set} {{ $source limit rate over {per_second}/second burst {burst} packets }} {DROP}")
}

impl RulesetConfig {
    pub(super) fn udp_challenge_rules(stage: Stage) -> Rules {
        let [rate, admit] = ["udp_rate", "udp_admit"].map(|chain| stage.name(chain));
        Rules::default()
            // `sent4` and `sent6` have entries for these hosts only while a flood of any packets to a whole
            // host is held off.
            .rule("reply$v", stage.reply_rule())
            .rule("proven$v", format!("$source @proven$v goto {rate}"))
            .rule(
                "admitted$v",
                format!("$source @udp_admitted$v update @udp_admitted$v {{ $source }} goto {rate}"),
            )
            .rule("second$v", format!("$source @udp_seen_once$v goto {admit}"))
            .rule("first$v", format!("add @udp_seen_once$v {{ $source }} {DROP}"))
            .rule("not remembered", format!("limit rate {UNCHECKED_PER_SECOND}/second return"))
            .rule("too many", DROP)
    }

    /// Returns the rules that admit a source. If the set of admitted sources is full, the source stays in
    /// `udp_seen_once` for as long as it keeps sending, so that it is not refused.
    pub(super) fn udp_admit_rules(stage: Stage) -> Rules {
        let rate = stage.name("udp_rate");
        Rules::default()
            .rule("admit$v", "add @udp_admitted$v { $source } return")
            .rule("set full$v", format!("update @udp_seen_once$v {{ $source }} goto {rate}"))
    }

    pub(super) fn udp_rate_rules(stage: Stage) -> Rules {
        let set = stage.name("udp_rate$v");
        Rules::default().rule("over rate$v", drop_over_rate(&set, DATAGRAMS_PER_SOURCE, DATAGRAMS_PER_SOURCE))
    }
}
